# The voters. Each has its state on a volume of its own. A pod with an empty volume adds itself under a new id.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: web
spec:
  serviceName: web
  replicas: 3
  # Start at web-1, because node ids start at 1.
  ordinals: { start: 1 }
  # Start all pods together, because an election needs a majority. Updates still replace one pod at a time.
  podManagementPolicy: Parallel
  selector: { matchLabels: { app: web } }
  template:
    metadata: { labels: { app: web, symphony: role } }
    spec:
      terminationGracePeriodSeconds: 30
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        runAsGroup: 10001
        fsGroup: 10001
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: { type: RuntimeDefault }
      affinity:
        podAntiAffinity:
          # Two voters on one machine fail together.
          requiredDuringSchedulingIgnoredDuringExecution:
            - labelSelector: { matchLabels: { app: web } }
              topologyKey: kubernetes.io/hostname
      containers:
        - name: web
          image: symphony
          args: [web]
          env:
            - { name: POD, valueFrom: { fieldRef: { fieldPath: metadata.name } } }
            - { name: SYMPHONY_CONFIG, value: /etc/symphony/symphony.toml }
            # The first members. Later ones ask these for the leader, so this list never changes.
            - name: SYMPHONY_NODE__MEMBERS
              value: '[{id=1,address="web-1.web:7400"},{id=2,address="web-2.web:7400"},{id=3,address="web-3.web:7400"}]'
            - { name: SYMPHONY_NODE__ADDRESS, value: "$(POD).web:7400" }
            - { name: SYMPHONY_WEB__URL, value: "https://$(POD).web:8080" }
            - { name: SYMPHONY_API__TOKEN_FILE, value: /run/symphony/api.token }
            - { name: SYMPHONY_DATABASE__URL_FILE, value: /run/symphony/database.url }
          ports:
            - { name: http, containerPort: 8080 }
            - { name: election, containerPort: 7400, protocol: UDP }
          livenessProbe: { httpGet: { path: /healthz, port: http, scheme: HTTPS }, periodSeconds: 10, timeoutSeconds: 5 }
          readinessProbe:
            httpGet: { path: /readyz, port: http, scheme: HTTPS }
            periodSeconds: 3
            timeoutSeconds: 3
            # A new pod has a new address. The other voters miss it until the cluster's DNS cache expires (30 s) and they
            # look again. Updates and drains must not stop the next voter before that. The pod works meanwhile.
            initialDelaySeconds: 40
          resources: { requests: { cpu: 100m, memory: 64Mi }, limits: { memory: 320Mi } }
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: node, mountPath: /var/lib/symphony }
            - { name: config, mountPath: /etc/symphony, readOnly: true }
            - { name: secrets, mountPath: /run/symphony, readOnly: true }
      volumes:
        - { name: config, configMap: { name: symphony } }
        # Symphony accepts a group-readable key file only if root owns it.
        - name: secrets
          projected:
            defaultMode: 0440
            sources: [{ secret: { name: symphony-web } }, { secret: { name: symphony-web-tls } }]
  volumeClaimTemplates:
    - metadata: { name: node }
      spec:
        accessModes: [ReadWriteOnce]
        resources: { requests: { storage: 1Gi } }
---
# DNS names for the voters. They must be able to find each other before they are ready.
apiVersion: v1
kind: Service
metadata:
  name: web
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: { app: web }
  ports:
    - { name: http, port: 8080 }
    - { name: election, port: 7400, protocol: UDP }
---
# Draining machines evicts at most one voter at a time.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: web
spec:
  maxUnavailable: 1
  selector: { matchLabels: { app: web } }
