{{- with $servers := include "ashlar.servers" . }}
{{- $cluster := $.Values.cluster }}
{{- $claims := include "ashlar.disks" $ | fromYaml | keys | sortAlpha }}
{{- $args := list "--listen=$(POD).chunk-server:7430" "--masters=$(ASHLAR_CLUSTER)" }}
{{- range $claims }}
  {{- $args = append $args (printf "--%s=/data/%s" (regexFind "[a-z]+" .) .) }}
{{- end }}
{{- include "ashlar.servers.manifest" (dict "root" $ "role" "chunk-server" "replicas" $servers "http" 7439
      "ports" "[{name: data, port: 7430}]" "args" (concat $args $cluster.chunkServerArgs)
      "claims" $claims "size" $cluster.claims.diskSize) }}
{{- end }}
