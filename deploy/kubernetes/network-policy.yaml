# Generated from deploy/helm/ashlar by dist/render-manifests. See docs/use/KUBERNETES.md.
# Without TLS, only pods of the same namespace may connect.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: "ashlar"
  labels:
    app.kubernetes.io/name: ashlar
    app.kubernetes.io/instance: "ashlar"
    app.kubernetes.io/version: "0.8.0"
  namespace: "ashlar"
spec:
  podSelector:
    matchLabels: {app: ashlar}
  ingress:
    - from:
        - podSelector: {}
