{{- /* Each volume is reserved for the claim of one pod, and so ties that pod to its node. Kubernetes refuses to change its place. */}}
{{- if .Values.cluster.nodes }}
{{- $places := include "ashlar.places" . | fromJson }}
{{- if ne (len $places) (len (uniq (values $places))) }}
  {{- fail "cluster.disks, cluster.ssds and cluster.metadata must name different directories" }}
{{- end }}
{{- range $claim, $place := $places }}
---
apiVersion: v1
kind: PersistentVolume
{{ include "ashlar.clusterMetadata" (list $ (print $.Release.Namespace "-" $claim)) }}
  annotations: {helm.sh/resource-policy: keep}
spec:
  capacity: {storage: 1Gi}  # not a limit
  accessModes: [ReadWriteOnce]
  persistentVolumeReclaimPolicy: Retain
  claimRef: {namespace: {{ quote $.Release.Namespace }}, name: {{ $claim }}}
  local: {path: {{ quote $place.path }}}
  nodeAffinity:
    required:
      nodeSelectorTerms:
        - matchExpressions: [{key: kubernetes.io/hostname, operator: In, values: [{{ quote $place.node }}]}]
{{- end }}
{{- end }}
