apiVersion: 1
datasources:
  - name: Prometheus
    uid: prometheus
    type: prometheus
    access: proxy
    url: https://prometheus:9090
    isDefault: true
    # Grafana authenticates with its client certificate.
    jsonData: { tlsAuth: true, tlsAuthWithCACert: true, serverName: prometheus }
    secureJsonData:
      tlsCACert: $__file{/run/symphony/ca.pem}
      tlsClientCert: $__file{/run/symphony/certificate.pem}
      tlsClientKey: $__file{/run/symphony/certificate.key}
