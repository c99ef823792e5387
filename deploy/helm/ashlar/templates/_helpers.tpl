{{/* 'helm upgrade --reuse-values' omits the values that the earlier chart lacked, so their defaults are in the templates. */}}
{{- define "ashlar.prefix" }}{{ .Values.cluster.namePrefix | default "" }}{{ end }}
{{- define "ashlar.rbac" }}{{ if ne (toString (.Values.rbac).create) "false" }}true{{ end }}{{ end }}
{{- define "ashlar.consoleHost" }}{{ (.Values.console).host | default "localhost" }}{{ end }}

{{/* Takes the root and the sidecar's name. */}}
{{- define "ashlar.sidecar" -}}
{{- $csi := (first .).Values.csi }}
{{- $tags := dict "attacher" "v4.9.0" "node-driver-registrar" "v2.14.0" "provisioner" "v6.4.0" "resizer" "v2.3.1" "snapshotter" "v8.3.0" }}
{{- printf "%s/csi-%s:%s" $csi.sidecarRegistry (last .) (get (merge dict ($csi.sidecarTags | default dict) $tags) (last .)) | quote }}
{{- end }}

{{/* The metadata of an object without a namespace. Takes the root and the name. */}}
{{- define "ashlar.clusterMetadata" -}}
{{- $root := first . -}}
metadata:
  name: {{ last . | quote }}
  labels:
    app.kubernetes.io/name: ashlar
    app.kubernetes.io/instance: {{ quote $root.Release.Name }}
    app.kubernetes.io/version: {{ quote $root.Chart.AppVersion }}
    app.kubernetes.io/managed-by: {{ $root.Release.Service }}
    helm.sh/chart: {{ print $root.Chart.Name "-" $root.Chart.Version | replace "+" "_" }}
{{- end }}

{{- define "ashlar.metadata" -}}
{{ include "ashlar.clusterMetadata" . }}
  namespace: {{ quote (first .).Release.Namespace }}
{{- end }}

{{/* Takes the root, and the labels app and role, which the selectors use. */}}
{{- define "ashlar.podLabels" -}}
{app: {{ index . 1 }}, role: {{ last . }}, app.kubernetes.io/name: ashlar, app.kubernetes.io/instance: {{ quote (first .).Release.Name }}}
{{- end }}

{{/* A container's command. Takes the root, and the files in scripts/ that run one after the other. */}}
{{- define "ashlar.script" -}}
{{- $text := "" }}
{{- range rest . }}{{ $text = print $text ((first $).Files.Get (print "scripts/" .)) }}{{ end -}}
[bash, -c, {{ replace "$" "$$" $text | toJson }}]
{{- end }}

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
  {{- $name := print (include "ashlar.prefix" .) "master" }}
  {{- range $i := until (int $cluster.masters) }}{{ if $i }},{{ end }}{{ $name }}-{{ $i }}.{{ $name }}:7420{{ end }}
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

{{/* The servers' claims as JSON. With cluster.nodes, each has its node and its path. */}}
{{- define "ashlar.places" -}}
{{- $cluster := .Values.cluster }}
{{- $prefix := include "ashlar.prefix" . }}
{{- $places := dict }}
{{- range $i := until (int (include "ashlar.servers" .)) }}
  {{- $paths := dict }}
  {{- range $name, $path := include "ashlar.disks" $ | fromYaml }}
    {{- $_ := set $paths (printf "%s-%schunk-server-%d" $name $prefix $i) $path }}
  {{- end }}
  {{- if lt $i (int $cluster.masters) }}
    {{- $_ := set $paths (printf "metadata-%smaster-%d" $prefix $i) (clean $cluster.metadata) }}
  {{- end }}
  {{- range $claim, $path := $paths }}
    {{- $_ := set $places $claim dict }}
    {{- with $cluster.nodes }}{{ $_ := set $places $claim (dict "node" (index . $i) "path" $path) }}{{ end }}
  {{- end }}
{{- end }}
{{- toJson $places }}
{{- end }}

{{/* The same for the spec of a PersistentVolume. */}}
{{- define "ashlar.placeOf" -}}
{{- toJson (dict "node" (first (first (first .nodeAffinity.required.nodeSelectorTerms).matchExpressions).values) "path" .local.path) }}
{{- end }}

{{- define "ashlar.pullSecrets" -}}
imagePullSecrets: [{{ range .Values.imagePullSecrets }}{name: {{ quote . }}}, {{ end }}]
{{- end }}

{{- define "ashlar.csiEnv" -}}
- {name: ASHLAR_CLUSTER, valueFrom: {configMapKeyRef: {name: ashlar-csi, key: cluster}}}
- {name: ASHLAR_CREDENTIALS, valueFrom: {configMapKeyRef: {name: ashlar-csi, key: credentials}}}
{{- end }}

{{/* The StatefulSet of a role, with its Service and its disruption budget. Takes root, role, replicas, http, probe, ports, args, claims and size. */}}
{{- define "ashlar.servers.manifest" -}}
{{- $values := .root.Values }}
{{- $selector := printf "{app: ashlar, role: %s}" .role }}
{{- $name := print (include "ashlar.prefix" .root) .role }}
{{- $scheme := ternary "HTTPS" "HTTP" $values.tls -}}
apiVersion: v1
kind: Service
{{ include "ashlar.metadata" (list .root $name) }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true  # a server resolves its own name before it listens
  selector: {{ $selector }}
  ports: {{ .ports }}
---
apiVersion: apps/v1
kind: StatefulSet
{{ include "ashlar.metadata" (list .root $name) }}
spec:
  serviceName: {{ $name }}
  replicas: {{ .replicas }}
  podManagementPolicy: Parallel
  updateStrategy:
    type: OnDelete  # restart one pod at a time, with 'ashlar wait-healthy --ignore-moves' in between
  selector:
    matchLabels: {{ $selector }}
  template:
    metadata:
      labels: {{ include "ashlar.podLabels" (list .root "ashlar" .role) }}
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
      {{- $recovers := and (eq .role "master") $values.cluster.recovery }}
      {{- if $recovers }}
      initContainers:
        - name: recover
          image: {{ quote $values.image }}
          command: {{ include "ashlar.script" (list .root "cluster-works" "recover-metadata") }}
          env:
            {{- $set := print (include "ashlar.prefix" .root) "chunk-server" }}
            - {name: SERVERS, value: "{{ range $i := until (int (include "ashlar.servers" .root)) }}{{ if $i }},{{ end }}{{ $set }}-{{ $i }}.{{ $set }}:7430{{ end }}"}
            - {name: RECOVERY, valueFrom: {configMapKeyRef: {name: ashlar-recovery, key: word, optional: true}}}
            {{- include "ashlar.csiEnv" .root | nindent 12 }}
          volumeMounts:
            - {name: metadata, mountPath: /data/metadata}
            {{- if $values.tls }}
            - {name: admin, mountPath: /etc/ashlar/credentials, readOnly: true}
            {{- end }}
      {{- end }}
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
            {{- if not $values.tls }}
            - --insecure
            {{- end }}
            {{- toYaml .args | nindent 12 }}
          ports:
            - {name: http, containerPort: {{ .http }}}
          startupProbe:
            httpGet: {path: /healthz, port: http, scheme: {{ $scheme }}}
            timeoutSeconds: 5
            failureThreshold: 360
          readinessProbe:
            httpGet: {path: {{ .probe }}, port: http, scheme: {{ $scheme }}}
            periodSeconds: 5
            failureThreshold: 1  # the disruption budget counts on it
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
        {{- if $recovers }}
        - name: admin
          secret: {secretName: ashlar-admin, defaultMode: 288}
        {{- end }}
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
{{ include "ashlar.metadata" (list .root $name) }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {{ $selector }}
{{- end }}
