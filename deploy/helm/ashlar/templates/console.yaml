{{- if and (include "ashlar.servers" .) (.Values.console).serviceType -}}
# A login holds for one master, and 'ashlar console' chooses the first.
apiVersion: v1
kind: Service
{{ include "ashlar.metadata" (list . "ashlar-console") }}
spec:
  type: {{ .Values.console.serviceType }}
  publishNotReadyAddresses: true  # the console also explains a lost quorum
  selector: {statefulset.kubernetes.io/pod-name: {{ include "ashlar.prefix" . }}master-0}
  ports: [{name: console, port: 7429}]
{{- end }}
