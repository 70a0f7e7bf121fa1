apiVersion: v1
kind: Namespace
metadata:
  name: symphony
  labels:
    # Refuses pods that run as root, can gain privileges or do not drop their capabilities.
    pod-security.kubernetes.io/enforce: restricted
