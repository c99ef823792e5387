{{- if (.Values.s3).replicas }}
{{- $s3 := .Values.s3 }}
{{- $scheme := ternary "HTTPS" "HTTP" .Values.tls }}
{{- $args := list "s3" "--listen=0.0.0.0:7480" "--http=0.0.0.0:7449" }}
{{- if $s3.tlsSecret }}
  {{- $args = concat $args (list "--tls-cert=/etc/ashlar/https/tls.crt" "--tls-key=/etc/ashlar/https/tls.key") }}
{{- end -}}
apiVersion: v1
kind: Service
{{ include "ashlar.metadata" (list . "ashlar-s3") }}
spec:
  type: {{ $s3.serviceType | default "ClusterIP" }}
  selector: {app: ashlar-s3}
  ports: [{name: s3, port: 7480}]
---
apiVersion: apps/v1
kind: Deployment
{{ include "ashlar.metadata" (list . "ashlar-s3") }}
spec:
  replicas: {{ $s3.replicas }}
  selector:
    matchLabels: {app: ashlar-s3}
  template:
    metadata:
      labels: {{ include "ashlar.podLabels" (list . "ashlar-s3" "s3") }}
      annotations: {ashlar.dev/cluster: {{ print (include "ashlar.masters" .) " tls=" .Values.tls | quote }}}
    spec:
      {{ include "ashlar.pullSecrets" . }}
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext: {runAsNonRoot: true, fsGroup: 7420}
      topologySpreadConstraints:
        - {topologyKey: kubernetes.io/hostname, maxSkew: 1, whenUnsatisfiable: ScheduleAnyway, labelSelector: {matchLabels: {app: ashlar-s3}}}
      containers:
        - name: s3
          image: {{ quote .Values.image }}
          args: {{ concat $args ($s3.args | default list) | toJson }}
          env:
            {{- include "ashlar.csiEnv" . | nindent 12 }}
          ports: [{name: s3, containerPort: 7480}, {name: http, containerPort: 7449}]
          readinessProbe:
            httpGet: {path: /readyz, port: http, scheme: {{ $scheme }}}
            timeoutSeconds: 5
          resources: {{ $s3.resources | default dict | toJson }}
          volumeMounts:
            - {name: credentials, mountPath: /etc/ashlar/credentials, readOnly: true}
            {{- if $s3.tlsSecret }}
            - {name: https, mountPath: /etc/ashlar/https, readOnly: true}
            {{- end }}
      volumes:
        - name: credentials
          secret: {secretName: ashlar-s3, optional: {{ not .Values.tls }}, defaultMode: 288}  # 0440
        {{- if $s3.tlsSecret }}
        - name: https
          secret: {secretName: {{ quote $s3.tlsSecret }}, defaultMode: 288}
        {{- end }}
{{- end }}
