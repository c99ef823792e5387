{{- /* Refuses an upgrade that would stop servers which still hold data, or be applied only in part. */}}
{{- if .Release.IsUpgrade }}
{{- $servers := int (include "ashlar.servers" .) }}
{{- with lookup "apps/v1" "StatefulSet" .Release.Namespace "chunk-server" }}
  {{- if and (gt (int .spec.replicas) $servers) (eq (dig "metadata" "annotations" "meta.helm.sh/release-name" "" .) $.Release.Name) }}
    {{- fail (printf "%v chunk servers run, but the values name %d. Repeat the values of the installation, or remove the last node as docs/use/KUBERNETES.md describes" .spec.replicas $servers) }}
  {{- end }}
  {{- if and $servers (ne (len .spec.volumeClaimTemplates) (len (include "ashlar.disks" $ | fromYaml))) }}
    {{- fail "The values name another number of disks than the chunk servers have. To add one, first run 'kubectl delete statefulset chunk-server --cascade=orphan'" }}
  {{- end }}
{{- end }}
{{- with lookup "v1" "ConfigMap" .Release.Namespace "ashlar-csi" }}
  {{- if and $servers (eq (empty .data.credentials) $.Values.tls) }}
    {{- fail "A change of tls needs a full stop: delete the pods that use claims, uninstall, and install again. The data stays" }}
  {{- end }}
{{- end }}
{{- with lookup "apps/v1" "StatefulSet" .Release.Namespace "master" }}
  {{- if and $servers (ne (int .spec.replicas) (int $.Values.cluster.masters)) }}
    {{- fail (printf "The number of masters cannot change: set cluster.masters=%v" .spec.replicas) }}
  {{- end }}
{{- end }}
{{- end }}
