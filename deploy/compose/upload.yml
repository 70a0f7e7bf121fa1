# Publishes the FTP server, so that you can upload price lists: docs/compose.md, "Upload a price list".

services:
  ftp:
    environment:
      SYMPHONY_FTP_SERVER__PASSIVE_ADDRESS: ${FTP_ADDRESS:-127.0.0.1}
      # Docker starts a process for each published port.
      SYMPHONY_FTP_SERVER__PASSIVE_PORT_MIN: 30000
      SYMPHONY_FTP_SERVER__PASSIVE_PORT_MAX: 30019
    networks: [uploads]
    ports:
      - "${FTP_ADDRESS:-127.0.0.1}:${FTP_PORT:-2121}:2121"
      - "${FTP_ADDRESS:-127.0.0.1}:30000-30019:30000-30019"

networks:
  # Docker publishes no port of an internal network.
  uploads: {}
