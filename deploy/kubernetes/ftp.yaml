# One replica, because the files are on one volume. While it is down, the scraper keeps its files and the manager waits.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: ftp
spec:
  serviceName: ftp
  replicas: 1
  selector: { matchLabels: { app: ftp } }
  template:
    metadata: { labels: { app: ftp, symphony: role } }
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
        - name: ftp
          image: symphony
          args: [ftp]
          env:
            - { name: SYMPHONY_CONFIG, value: /etc/symphony/symphony.toml }
            - { name: SYMPHONY_FTP_SERVER__PASSWORD_FILE, value: /run/symphony/ftp.password }
          ports: [{ name: ftp, containerPort: 2121 }, { name: operations, containerPort: 8091 }]
          livenessProbe: { httpGet: { path: /healthz, port: operations, scheme: HTTPS }, periodSeconds: 10, timeoutSeconds: 5 }
          readinessProbe: { httpGet: { path: /readyz, port: operations, scheme: HTTPS }, periodSeconds: 3, timeoutSeconds: 3 }
          resources: { requests: { cpu: 100m, memory: 64Mi }, limits: { memory: 192Mi } }
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: folder, mountPath: /var/lib/symphony }
            - { name: config, mountPath: /etc/symphony, readOnly: true }
            - { name: secrets, mountPath: /run/symphony, readOnly: true }
      volumes:
        - { name: config, configMap: { name: symphony } }
        - name: secrets
          projected:
            defaultMode: 0440
            sources: [{ secret: { name: symphony-ftp } }, { secret: { name: symphony-ftp-tls } }]
  volumeClaimTemplates:
    - metadata: { name: folder }
      spec:
        accessModes: [ReadWriteOnce]
        resources: { requests: { storage: 10Gi } }
---
apiVersion: v1
kind: Service
metadata:
  name: ftp
spec:
  # Clients connect directly to the pod, because it chooses the ports of passive connections.
  clusterIP: None
  selector: { app: ftp }
  ports: [{ name: ftp, port: 2121 }, { name: operations, port: 8091 }]
