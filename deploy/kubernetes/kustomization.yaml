# kubectl apply -k deploy/kubernetes. The secrets must be there first: docs/operations.md.
#
# RabbitMQ and PostgreSQL run separately; their URLs are in the secrets. Use this folder as the base of your own
# kustomization, with your image, sites and mail recipients.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: symphony
resources: [namespace.yaml, web.yaml, manager.yaml, scraper.yaml, ftp.yaml, browser.yaml, network.yaml]
images:
  - { name: symphony, newName: symphony, newTag: local }
  - { name: symphony-browser, newName: symphony-browser, newTag: local }
configMapGenerator:
  - name: symphony
    files: [symphony.toml]
