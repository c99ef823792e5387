# Generated from deploy/helm/ashlar by dist/render-manifests. See docs/use/KUBERNETES.md.
# Without TLS, only pods of the same namespace may connect.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: ashlar
spec:
  podSelector:
    matchLabels: {app: ashlar}
  ingress:
    - from:
        - podSelector: {}
