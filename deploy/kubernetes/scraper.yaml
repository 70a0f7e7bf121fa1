# The volume is a cache, and may be lost. Further replicas share the work.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: scraper
spec:
  serviceName: scraper
  replicas: 1
  selector: { matchLabels: { app: scraper } }
  template:
    metadata: { labels: { app: scraper, symphony: role } }
    spec:
      terminationGracePeriodSeconds: 40
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        runAsGroup: 10001
        fsGroup: 10001
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: { type: RuntimeDefault }
      containers:
        - name: scraper
          image: symphony
          args: [scraper]
          env:
            - { name: SYMPHONY_CONFIG, value: /etc/symphony/symphony.toml }
            - { name: SYMPHONY_BROKER__URL_FILE, value: /run/symphony/broker.url }
            - { name: SYMPHONY_FTP__PASSWORD_FILE, value: /run/symphony/ftp.password }
          ports: [{ name: operations, containerPort: 8092 }]
          livenessProbe: { httpGet: { path: /healthz, port: operations, scheme: HTTPS }, periodSeconds: 10, timeoutSeconds: 5 }
          readinessProbe: { httpGet: { path: /readyz, port: operations, scheme: HTTPS }, periodSeconds: 3, timeoutSeconds: 3 }
          resources: { requests: { cpu: 100m, memory: 64Mi }, limits: { memory: 320Mi } }
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: journal, mountPath: /var/lib/symphony }
            - { name: config, mountPath: /etc/symphony, readOnly: true }
            - { name: secrets, mountPath: /run/symphony, readOnly: true }
      volumes:
        - { name: config, configMap: { name: symphony } }
        - name: secrets
          projected:
            defaultMode: 0440
            sources: [{ secret: { name: symphony-scraper } }, { secret: { name: symphony-scraper-tls } }]
  volumeClaimTemplates:
    - metadata: { name: journal }
      spec:
        accessModes: [ReadWriteOnce]
        resources: { requests: { storage: 1Gi } }
---
apiVersion: v1
kind: Service
metadata:
  name: scraper
spec:
  clusterIP: None
  selector: { app: scraper }
  ports: [{ name: operations, port: 8092 }]
