# Runs the scripts of sites with `browser = true`. It is off until you scale it to one replica: docs/operations.md.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: browser
spec:
  replicas: 0
  selector: { matchLabels: { app: browser } }
  template:
    metadata: { labels: { app: browser } }
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      # The pod's first process then collects Chromium's orphans.
      shareProcessNamespace: true
      securityContext:
        runAsNonRoot: true
        runAsUser: 10002
        runAsGroup: 10002
        seccompProfile: { type: RuntimeDefault }
      containers:
        - name: browser
          image: symphony-browser
          ports: [{ name: devtools, containerPort: 9222 }]
          readinessProbe: { httpGet: { path: /json/version, port: devtools }, periodSeconds: 5, timeoutSeconds: 4 }
          resources: { requests: { cpu: 100m, memory: 256Mi }, limits: { memory: 2Gi } }
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts: [{ name: profile, mountPath: /tmp }]
      volumes: [{ name: profile, emptyDir: {} }]
---
apiVersion: v1
kind: Service
metadata:
  name: browser
spec:
  clusterIP: None
  selector: { app: browser }
  ports: [{ name: devtools, port: 9222 }]
---
# Only scrapers reach it, and it reaches nothing: they fetch for it.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: browser
spec:
  podSelector: { matchLabels: { app: browser } }
  policyTypes: [Ingress, Egress]
  ingress:
    - from: [{ podSelector: { matchLabels: { app: scraper } } }]
      ports: [{ port: 9222 }]
