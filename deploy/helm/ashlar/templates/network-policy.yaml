{{- if and (include "ashlar.servers" .) (not .Values.tls) -}}
# Without TLS, only pods of the same namespace may connect.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
{{ include "ashlar.metadata" (list . "ashlar") }}
spec:
  podSelector:
    matchLabels: {app: ashlar}
  ingress:
    - from:
        - podSelector: {}
{{- if .Values.csi.nbd }}
  {{- fail "Without TLS, a network policy protects the cluster, and would keep out a mounter on the host's network: set csi.nbd=false" }}
{{- end }}
{{- end }}
