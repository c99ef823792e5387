{{/* The number of chunk servers; empty if the cluster runs elsewhere. */}}
{{- define "ashlar.servers" -}}
{{- with len .Values.cluster.nodes | default (int .Values.cluster.claims.servers) }}{{ . }}{{ end }}
{{- end }}

{{/* The client addresses of the masters. */}}
{{- define "ashlar.masters" -}}
{{- $cluster := .Values.cluster }}
{{- if ne (len (compact (list .Values.masters $cluster.nodes (int $cluster.claims.servers)))) 1 }}
  {{- fail "Set exactly one of masters (a cluster elsewhere), cluster.nodes and cluster.claims.servers" }}
{{- end }}
{{- if .Values.masters }}
  {{- join "," .Values.masters }}
{{- else }}
  {{- range $i := until (int $cluster.masters) }}{{ if $i }},{{ end }}master-{{ $i }}.master:7420{{ end }}
{{- end }}
{{- end }}

{{- define "ashlar.policy" -}}
{{- $disks := mul (include "ashlar.servers" .) (len .Values.cluster.disks) }}
{{- if not $disks }}{{ fail "Set cluster.disks to the mount points of each node's disks, such as {/mnt/disk1,/mnt/disk2}" }}
{{- else if .Values.cluster.policy }}
  {{- $width := 0 }}
  {{- range regexFindAll "[0-9]+" .Values.cluster.policy -1 }}{{ $width = add $width . }}{{ end }}
  {{- if gt $width $disks }}{{ fail (printf "cluster.policy needs %d disks, but there are %d" $width $disks) }}{{ end }}
  {{- .Values.cluster.policy }}
{{- else if ge $disks 6 }}rs-4-2
{{- else if ge $disks 4 }}rs-2-2
{{- else if ge $disks 2 }}mirror-{{ $disks }}
{{- else }}{{ fail "One disk has no redundancy: add disks, or accept that with cluster.policy=mirror-1" }}
{{- end }}
{{- end }}

{{/* The directories of a chunk server's node, by the names of their claims. */}}
{{- define "ashlar.disks" -}}
{{- range $i, $path := .Values.cluster.disks }}
disk{{ add1 $i }}: {{ clean $path | quote }}
{{- end }}
{{- range $i, $path := .Values.cluster.ssds }}
ssd{{ add1 $i }}: {{ clean $path | quote }}
{{- end }}
{{- end }}

{{- define "ashlar.pullSecrets" -}}
imagePullSecrets: [{{ range .Values.imagePullSecrets }}{name: {{ quote . }}}, {{ end }}]
{{- end }}

{{- define "ashlar.csiEnv" -}}
- {name: ASHLAR_CLUSTER, valueFrom: {configMapKeyRef: {name: ashlar-csi, key: cluster}}}
- {name: ASHLAR_CREDENTIALS, valueFrom: {configMapKeyRef: {name: ashlar-csi, key: credentials}}}
{{- end }}

{{/* The StatefulSet of a role, with its Service and its disruption budget. Takes root, role, replicas, ports, args and claims. */}}
{{- define "ashlar.servers.manifest" -}}
{{- $values := .root.Values }}
{{- $selector := printf "{app: ashlar, role: %s}" .role }}
{{- $scheme := ternary "HTTPS" "HTTP" $values.tls -}}
apiVersion: v1
kind: Service
metadata:
  name: {{ .role }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true  # a server resolves its own name before it listens
  selector: {{ $selector }}
  ports: {{ .ports }}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ .role }}
spec:
  serviceName: {{ .role }}
  replicas: {{ .replicas }}
  podManagementPolicy: Parallel
  updateStrategy:
    type: OnDelete  # restart one pod at a time, with 'ashlar wait-healthy' in between
  selector:
    matchLabels: {{ $selector }}
  template:
    metadata:
      labels: {{ $selector }}
    spec:
      {{ include "ashlar.pullSecrets" .root }}
      priorityClassName: system-cluster-critical
      automountServiceAccountToken: false
      enableServiceLinks: false
      terminationGracePeriodSeconds: 120
      securityContext: {runAsNonRoot: true, fsGroup: 7420, fsGroupChangePolicy: OnRootMismatch}
      tolerations: {{ toJson $values.cluster.tolerations }}
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: {{ $selector }}
      containers:
        - name: {{ .role }}
          image: {{ quote $values.image }}
          env:
            - name: POD
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            - name: ASHLAR_CLUSTER
              value: {{ include "ashlar.masters" .root | quote }}
            {{- if $values.tls }}
            - {name: ASHLAR_CREDENTIALS, value: /etc/ashlar/credentials}
            {{- end }}
          args:
            - {{ .role }}
            - --name=$(POD)
            - --http=0.0.0.0:{{ .http }}
            {{- toYaml .args | nindent 12 }}
          ports:
            - {name: http, containerPort: {{ .http }}}
          startupProbe:
            httpGet: {path: /healthz, port: http, scheme: {{ $scheme }}}
            timeoutSeconds: 5
            failureThreshold: 360
          readinessProbe:
            httpGet: {path: /readyz, port: http, scheme: {{ $scheme }}}
            timeoutSeconds: 5
          livenessProbe:
            httpGet: {path: /healthz, port: http, scheme: {{ $scheme }}}
            timeoutSeconds: 5
            failureThreshold: 12
          resources: {{ toJson $values.cluster.resources }}
          volumeMounts:
            {{- range .claims }}
            - {name: {{ . }}, mountPath: /data/{{ . }}}
            {{- end }}
      {{- if $values.tls }}
            - {name: credentials, mountPath: /etc/ashlar/credentials, readOnly: true}
      volumes:
        - name: credentials
          secret: {secretName: ashlar-{{ .role }}, defaultMode: 288}  # 0440
      {{- end }}
  volumeClaimTemplates:
    {{- range .claims }}
    - metadata: {name: {{ . }}}
      spec:
        accessModes: [ReadWriteOnce]
        {{- if $values.cluster.nodes }}
        storageClassName: ""
        {{- else if $values.cluster.claims.storageClass }}
        storageClassName: {{ quote $values.cluster.claims.storageClass }}
        {{- end }}
        resources: {requests: {storage: {{ ternary "1Gi" $.size (not (empty $values.cluster.nodes)) }}}}
    {{- end }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ .role }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {{ $selector }}
{{- end }}
