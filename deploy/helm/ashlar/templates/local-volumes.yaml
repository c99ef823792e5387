{{- /* Each volume is reserved for the claim of one pod, and so ties that pod to its node. */}}
{{- $cluster := .Values.cluster }}
{{- range $i, $node := $cluster.nodes }}
{{- $paths := dict }}
{{- range $name, $path := include "ashlar.disks" $ | fromYaml }}
  {{- $_ := set $paths (printf "%s-chunk-server-%d" $name $i) $path }}
{{- end }}
{{- if lt $i (int $cluster.masters) }}
  {{- $_ := set $paths (printf "metadata-master-%d" $i) (clean $cluster.metadata) }}
{{- end }}
{{- if ne (len $paths) (len (uniq (values $paths))) }}
  {{- fail "cluster.disks, cluster.ssds and cluster.metadata must name different directories" }}
{{- end }}
{{- range $claim, $path := $paths }}
{{- with (lookup "v1" "PersistentVolume" "" (print $.Release.Namespace "-" $claim)).spec }}
  {{- $was := first (first (first .nodeAffinity.required.nodeSelectorTerms).matchExpressions).values }}
  {{- if or (ne $was $node) (ne .local.path $path) }}
    {{- fail (printf "The data of %s is in %s on %s, but the values name %s on %s. Keep the order of nodes and disks, and add new ones at the end" $claim .local.path $was $path $node) }}
  {{- end }}
{{- end }}
---
apiVersion: v1
kind: PersistentVolume
metadata:
  name: {{ $.Release.Namespace }}-{{ $claim }}
  annotations: {helm.sh/resource-policy: keep}
spec:
  capacity: {storage: 1Gi}  # not a limit
  accessModes: [ReadWriteOnce]
  persistentVolumeReclaimPolicy: Retain
  claimRef: {namespace: {{ quote $.Release.Namespace }}, name: {{ $claim }}}
  local: {path: {{ quote $path }}}
  nodeAffinity:
    required:
      nodeSelectorTerms:
        - matchExpressions: [{key: kubernetes.io/hostname, operator: In, values: [{{ quote $node }}]}]
{{- end }}
{{- end }}
