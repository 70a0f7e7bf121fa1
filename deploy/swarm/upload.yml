# Publishes the FTP server on all addresses of its machine, so that you can upload price lists: docs/operations.md.

services:
  ftp:
    environment:
      SYMPHONY_FTP_SERVER__PASSIVE_ADDRESS: "${FTP_ADDRESS:-}"
      SYMPHONY_FTP_SERVER__PASSIVE_PORT_MIN: "30000"
      SYMPHONY_FTP_SERVER__PASSIVE_PORT_MAX: "30009"
    # Past the load balancer, because both connections of a client must come from one address. This form has no ranges.
    ports:
      - { mode: host, target: 2121, published: 2121 }
      - { mode: host, target: 30000, published: 30000 }
      - { mode: host, target: 30001, published: 30001 }
      - { mode: host, target: 30002, published: 30002 }
      - { mode: host, target: 30003, published: 30003 }
      - { mode: host, target: 30004, published: 30004 }
      - { mode: host, target: 30005, published: 30005 }
      - { mode: host, target: 30006, published: 30006 }
      - { mode: host, target: 30007, published: 30007 }
      - { mode: host, target: 30008, published: 30008 }
      - { mode: host, target: 30009, published: 30009 }
