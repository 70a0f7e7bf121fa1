# Prometheus accepts only clients with its own certificate or Grafana's.
tls_server_config:
  cert_file: /run/symphony/certificate.pem
  key_file: /run/symphony/certificate.key
  client_ca_file: /run/symphony/ca.pem
  client_auth_type: RequireAndVerifyClientCert
  client_allowed_sans: [prometheus, grafana]
