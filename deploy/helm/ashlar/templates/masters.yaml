{{- with $servers := include "ashlar.servers" . }}
{{- $cluster := $.Values.cluster }}
{{- if lt (int $servers) (int $cluster.masters) }}
  {{- fail (printf "%v masters need as many nodes: add nodes, or set cluster.masters=1" $cluster.masters) }}
{{- end }}
{{- $peers := list }}
{{- range until (int $cluster.masters) }}
  {{- $peers = append $peers (printf "master-%d=master-%d.master:7425/master-%d.master:7420" . . .) }}
{{- end }}
{{- $args := list "--dir=/data/metadata/master" (print "--policy=" (include "ashlar.policy" $))
      "--client=$(POD).master:7420" "--raft=$(POD).master:7425" (print "--peers=" (join "," $peers)) }}
{{- include "ashlar.servers.manifest" (dict "root" $ "role" "master" "replicas" $cluster.masters "http" 7429
      "ports" "[{name: client, port: 7420}, {name: raft, port: 7425}]" "args" (concat $args $cluster.masterArgs)
      "claims" (list "metadata") "size" $cluster.claims.metadataSize) }}
{{- end }}
