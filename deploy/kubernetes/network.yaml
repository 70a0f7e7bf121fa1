# Ingress rules only. Egress rules depend on where your queue, database, mail server and sites are.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: closed
spec:
  podSelector: {}
  policyTypes: [Ingress]
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: election
spec:
  podSelector: { matchLabels: { app: web } }
  ingress:
    - from: [{ podSelector: { matchLabels: { app: web } } }]
      ports: [{ port: 7400, protocol: UDP }, { port: 8080 }]
    - from: [{ podSelector: { matchLabels: { app: manager } } }]
      ports: [{ port: 8080 }]
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: users
spec:
  podSelector: { matchLabels: { app: manager } }
  ingress: [{ ports: [{ port: 8000 }] }]
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: files
spec:
  podSelector: { matchLabels: { app: ftp } }
  ingress:
    - from: [{ podSelector: { matchExpressions: [{ key: app, operator: In, values: [scraper, manager] }] } }]
      ports: [{ port: 2121 }, { port: 30000, endPort: 30099 }]
---
# The manager asks the scraper for previews, and for its part of the pipeline page.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: pipeline
spec:
  podSelector: { matchLabels: { app: scraper } }
  ingress:
    - from: [{ podSelector: { matchLabels: { app: manager } } }]
      ports: [{ port: 8092 }]
---
# Metrics, for Prometheus in whichever namespace it runs.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: metrics
spec:
  podSelector: { matchLabels: { symphony: role } }
  ingress:
    - from: [{ namespaceSelector: {}, podSelector: { matchLabels: { app.kubernetes.io/name: prometheus } } }]
      ports: [{ port: 8080 }, { port: 8000 }, { port: 8091 }, { port: 8092 }]
