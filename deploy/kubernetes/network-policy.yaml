# Ashlar does not authenticate clients, so only pods of the same namespace may connect.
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
