# Only pods of the same namespace may connect. For authentication, see the patches in tls/.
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
