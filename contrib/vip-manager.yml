# Keeps a floating address on the leader's machine, with vip-manager 3 (in Debian: vip-manager2).
# The same file on all machines. Replace the interface and the address.
# It needs vip-manager-haproxy.cfg, because vip-manager 3.0 keeps the address while its check gets no response at all.
ip: 192.0.2.101
netmask: 24
interface: eth0

dcs-type: patroni
dcs-endpoints:
  - http://127.0.0.1:8089
# The former leader gives the address up within the interval (ms) plus HAProxy's timeouts. "for" must be longer.
trigger-key: /leader?for=5s
trigger-value: "200"
interval: 500
