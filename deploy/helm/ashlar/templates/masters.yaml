{{- with $servers := include "ashlar.servers" . }}
{{- $cluster := $.Values.cluster }}
{{- if lt (int $servers) (int $cluster.masters) }}
  {{- fail (printf "%v masters need as many nodes: add nodes, or set cluster.masters=1" $cluster.masters) }}
{{- end }}
{{- $name := print (include "ashlar.prefix" $) "master" }}
{{- $peers := list }}
{{- range until (int $cluster.masters) }}
  {{- $peers = append $peers (printf "%[1]s-%[2]d=%[1]s-%[2]d.%[1]s:7425/%[1]s-%[2]d.%[1]s:7420" $name .) }}
{{- end }}
{{- $args := list "--dir=/data/metadata/master" (print "--policy=" (include "ashlar.policy" $))
      (printf "--client=$(POD).%s:7420" $name) (printf "--raft=$(POD).%s:7425" $name)
      (print "--peers=" (join "," $peers)) "--rejoin" (print "--http-names=" (include "ashlar.consoleHost" $)) }}
{{- include "ashlar.servers.manifest" (dict "root" $ "role" "master" "replicas" $cluster.masters "http" 7429 "probe" "/readyz"
      "ports" "[{name: client, port: 7420}, {name: raft, port: 7425}]" "args" (concat $args $cluster.masterArgs)
      "claims" (list "metadata") "size" $cluster.claims.metadataSize) }}
{{- end }}
