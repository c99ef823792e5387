{{- $csi := .Values.csi }}
{{- $kubelet := clean $csi.kubeletDir }}
{{- $socket := print $kubelet "/plugins/csi.ashlar.dev/csi.sock" }}
{{- /* Helm 4 waits until a DaemonSet has replaced its pods, which this one never does. So running mounters keep their image. */}}
{{- $image := .Values.image }}
{{- $running := lookup "apps/v1" "DaemonSet" .Release.Namespace "ashlar-csi-mounter" }}
{{- if and (dig "status" "numberReady" 0 $running) (not (hasPrefix "v3" .Capabilities.HelmVersion.Version)) }}
  {{- $image = (first $running.spec.template.spec.containers).image }}
{{- end }}
{{- $driver := ternary "" ", --block-driver=loop" $csi.nbd }}
{{- $timeout := ternary "" (print ", --io-timeout=" $csi.ioTimeout) (empty $csi.ioTimeout) -}}
# The processes that serve the volumes of a node run in this pod. Drain a node before you delete its pod.
apiVersion: apps/v1
kind: DaemonSet
{{ include "ashlar.metadata" (list . "ashlar-csi-mounter") }}
spec:
  updateStrategy: {type: OnDelete}
  selector:
    matchLabels: {app: ashlar-csi, role: mounter}
  template:
    metadata:
      labels: {app: ashlar-csi, role: mounter}
    spec:
      {{ include "ashlar.pullSecrets" . }}
      priorityClassName: system-node-critical
      automountServiceAccountToken: false
      shareProcessNamespace: true  # its init reaps the processes that end
      {{- if $csi.nbd }}
      hostNetwork: true  # before Linux 6.4, the NBD driver answers only there
      dnsPolicy: ClusterFirstWithHostNet
      {{- end }}
      nodeSelector: {{ toJson $csi.nodeSelector }}
      tolerations: [{operator: Exists}]
      containers:
        - name: mounter
          image: {{ $csi.mounterImage | default $image | quote }}
          args: [csi, "--endpoint=unix:///run/ashlar-csi/mounter.sock", --serve-mounter{{ $timeout }}]
          securityContext: {privileged: true, runAsUser: 0, runAsGroup: 0}
          env:
            {{- include "ashlar.csiEnv" . | nindent 12 }}
            - {name: ASHLAR_MAPPINGS, value: /run/ashlar-csi/mappings}
            - {name: HOME, value: /run/ashlar-csi}  # for the logs
          resources: {{ toJson $csi.resources.mounter }}
          volumeMounts:
            - {name: kubelet, mountPath: {{ quote $kubelet }}, mountPropagation: Bidirectional}
            - {name: dev, mountPath: /dev}
            - {name: run, mountPath: /run/ashlar-csi}
            - {name: credentials, mountPath: /etc/ashlar/credentials, readOnly: true}
            {{- if $csi.nbd }}
            - {name: modules, mountPath: /lib/modules, readOnly: true}
            {{- end }}
      volumes:
        - {name: kubelet, hostPath: {path: {{ quote $kubelet }}, type: Directory}}
        - {name: dev, hostPath: {path: /dev, type: Directory}}
        - {name: run, hostPath: {path: /run/ashlar-csi, type: DirectoryOrCreate}}
        - name: credentials
          secret: {secretName: ashlar-csi-node, optional: {{ not .Values.tls }}, defaultMode: 256}  # 0400
        {{- if $csi.nbd }}
        - {name: modules, hostPath: {path: /lib/modules}}
        {{- end }}
---
# This pod can be restarted and upgraded at any time.
apiVersion: apps/v1
kind: DaemonSet
{{ include "ashlar.metadata" (list . "ashlar-csi-node") }}
spec:
  selector:
    matchLabels: {app: ashlar-csi, role: node}
  template:
    metadata:
      labels: {{ include "ashlar.podLabels" (list . "ashlar-csi" "node") }}
      annotations: {ashlar.dev/cluster: {{ print (include "ashlar.masters" .) " tls=" .Values.tls | quote }}}
    spec:
      {{ include "ashlar.pullSecrets" . }}
      priorityClassName: system-node-critical
      automountServiceAccountToken: false
      nodeSelector: {{ toJson $csi.nodeSelector }}
      tolerations: [{operator: Exists}]
      containers:
        - name: node
          image: {{ quote .Values.image }}
          args: [csi, {{ print "--endpoint=unix://" $socket | quote }}, "--node=$(NODE)",
                 "--mounter=unix:///run/ashlar-csi/mounter.sock", --max-volumes={{ $csi.maxVolumesPerNode }}{{ $timeout }}{{ $driver }}]
          securityContext: {privileged: true, runAsUser: 0, runAsGroup: 0}
          env:
            {{- include "ashlar.csiEnv" . | nindent 12 }}
            - {name: NODE, valueFrom: {fieldRef: {fieldPath: spec.nodeName}}}
          resources: {{ toJson $csi.resources.node }}
          volumeMounts:
            - {name: kubelet, mountPath: {{ quote $kubelet }}, mountPropagation: Bidirectional}
            - {name: dev, mountPath: /dev}
            - {name: run, mountPath: /run/ashlar-csi}
            - {name: credentials, mountPath: /etc/ashlar/credentials, readOnly: true}
        - name: registrar
          image: {{ include "ashlar.sidecar" (list . "node-driver-registrar") }}
          args: [--csi-address=/csi/csi.sock, {{ print "--kubelet-registration-path=" $socket | quote }}]
          resources: {{ toJson $csi.resources.sidecar }}
          volumeMounts:
            - {name: socket, mountPath: /csi}
            - {name: registry, mountPath: /registration}
      volumes:
        - {name: kubelet, hostPath: {path: {{ quote $kubelet }}, type: Directory}}
        - {name: dev, hostPath: {path: /dev, type: Directory}}
        - {name: run, hostPath: {path: /run/ashlar-csi, type: DirectoryOrCreate}}
        - {name: socket, hostPath: {path: {{ dir $socket | quote }}, type: DirectoryOrCreate}}
        - {name: registry, hostPath: {path: {{ print $kubelet "/plugins_registry" | quote }}, type: Directory}}
        - name: credentials
          secret: {secretName: ashlar-csi-node, optional: {{ not .Values.tls }}, defaultMode: 256}  # 0400
