{{- /* Where Helm sees the cluster, it refuses before anything is applied. The guards are guard.yaml and prepare.yaml. */}}
{{- $prefix := include "ashlar.prefix" . }}
{{- range $claim, $place := include "ashlar.places" . | fromJson }}
{{- with and $place (lookup "v1" "PersistentVolume" "" (print $.Release.Namespace "-" $claim)).spec }}
  {{- $was := include "ashlar.placeOf" . | fromJson }}
  {{- if and (has $was.node $.Values.cluster.nodes) (not (deepEqual $was $place)) }}
    {{- fail (printf "The data of %s is in %s on %s, but the values name %s on %s. Keep the order of nodes and disks, and add new ones at the end" $claim $was.path $was.node $place.path $place.node) }}
  {{- end }}
{{- end }}
{{- end }}
{{- if .Release.IsUpgrade }}
{{- $servers := int (include "ashlar.servers" .) }}
{{- with lookup "apps/v1" "StatefulSet" .Release.Namespace (print $prefix "chunk-server") }}
  {{- if and (gt (int .spec.replicas) $servers) (eq (dig "metadata" "annotations" "meta.helm.sh/release-name" "" .) $.Release.Name) }}
    {{- fail (printf "%v chunk servers run, but the values name %d. Repeat the values of the installation, or remove the last node as docs/use/KUBERNETES.md describes" .spec.replicas $servers) }}
  {{- end }}
  {{- if and $servers (ne (len .spec.volumeClaimTemplates) (len (include "ashlar.disks" $ | fromYaml))) }}
    {{- fail (printf "The values name another number of disks than the chunk servers have. To add one, first run 'kubectl delete statefulset %s --cascade=orphan'" .metadata.name) }}
  {{- end }}
{{- end }}
{{- with lookup "v1" "ConfigMap" .Release.Namespace "ashlar-csi" }}
  {{- if and $servers (eq (empty .data.credentials) $.Values.tls) }}
    {{- fail "A change of tls needs a full stop: delete the pods that use claims, uninstall, and install again. The data stays" }}
  {{- end }}
{{- end }}
{{- with lookup "apps/v1" "StatefulSet" .Release.Namespace (print $prefix "master") }}
  {{- if and $servers (ne (int .spec.replicas) (int $.Values.cluster.masters)) }}
    {{- fail (printf "The number of masters cannot change: set cluster.masters=%v" .spec.replicas) }}
  {{- end }}
{{- end }}
{{- end }}
