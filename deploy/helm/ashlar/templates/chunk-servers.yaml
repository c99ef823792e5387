{{- with $servers := include "ashlar.servers" . }}
{{- $cluster := $.Values.cluster }}
{{- $claims := include "ashlar.disks" $ | fromYaml | keys | sortAlpha }}
{{- $args := list (printf "--listen=$(POD).%schunk-server:7430" (include "ashlar.prefix" $)) "--masters=$(ASHLAR_CLUSTER)" }}
{{- range $claims }}
  {{- $args = append $args (printf "--%s=/data/%s" (regexFind "[a-z]+" .) .) }}
{{- end }}
{{- /* If the other nodes have fewer than two disks, no node could ever be drained. */}}
{{- $guarded := and (ge (mul (sub $servers 1) (len $cluster.disks)) 2) (ne (toString $cluster.guardDrains) "false") }}
{{- include "ashlar.servers.manifest" (dict "root" $ "role" "chunk-server" "replicas" $servers "http" 7439
      "probe" (ternary "/drainz" "/readyz" $guarded)
      "ports" "[{name: data, port: 7430}]" "args" (concat $args $cluster.chunkServerArgs)
      "claims" $claims "size" $cluster.claims.diskSize) }}
{{- end }}
