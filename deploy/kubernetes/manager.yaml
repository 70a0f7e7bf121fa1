apiVersion: apps/v1
kind: Deployment
metadata:
  name: manager
spec:
  replicas: 2
  selector: { matchLabels: { app: manager } }
  template:
    metadata: { labels: { app: manager, symphony: role } }
    spec:
      terminationGracePeriodSeconds: 40
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        runAsGroup: 10001
        fsGroup: 10001
        seccompProfile: { type: RuntimeDefault }
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector: { matchLabels: { app: manager } }
      containers:
        - name: manager
          image: symphony
          args: [manager]
          env:
            - { name: SYMPHONY_CONFIG, value: /etc/symphony/symphony.toml }
            - { name: SYMPHONY_API__TOKEN_FILE, value: /run/symphony/api.token }
            - { name: SYMPHONY_DATABASE__URL_FILE, value: /run/symphony/database.url }
            - { name: SYMPHONY_BROKER__URL_FILE, value: /run/symphony/broker.url }
            - { name: SYMPHONY_FTP__PASSWORD_FILE, value: /run/symphony/ftp.password }
            - { name: SYMPHONY_MAIL__URL_FILE, value: /run/symphony/mail.url }
            # `symphony backup` needs room for a copy of the database.
            - { name: TMPDIR, value: /var/lib/symphony }
          ports: [{ name: http, containerPort: 8000 }]
          livenessProbe: { httpGet: { path: /healthz, port: http, scheme: HTTPS }, periodSeconds: 10, timeoutSeconds: 5 }
          readinessProbe: { httpGet: { path: /readyz, port: http, scheme: HTTPS }, periodSeconds: 3, timeoutSeconds: 3 }
          # Keep serving until the Service no longer routes new connections to this pod.
          lifecycle: { preStop: { exec: { command: [sleep, "5"] } } }
          resources: { requests: { cpu: 100m, memory: 64Mi }, limits: { memory: 256Mi } }
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: scratch, mountPath: /var/lib/symphony }
            - { name: config, mountPath: /etc/symphony, readOnly: true }
            - { name: secrets, mountPath: /run/symphony, readOnly: true }
      volumes:
        - { name: scratch, emptyDir: {} }
        - { name: config, configMap: { name: symphony } }
        - name: secrets
          projected:
            defaultMode: 0440
            sources: [{ secret: { name: symphony-manager } }, { secret: { name: symphony-manager-tls } }]
---
# The entry point for users. Point your ingress at it.
apiVersion: v1
kind: Service
metadata:
  name: manager
spec:
  selector: { app: manager }
  ports: [{ name: http, port: 8000 }]
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: manager
spec:
  maxUnavailable: 1
  selector: { matchLabels: { app: manager } }
