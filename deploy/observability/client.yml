# TLS settings for the health check of Prometheus.
tls_config:
  ca_file: /run/symphony/ca.pem
  cert_file: /run/symphony/certificate.pem
  key_file: /run/symphony/certificate.key
