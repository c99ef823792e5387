apiVersion: storage.k8s.io/v1
kind: CSIDriver
{{ include "ashlar.clusterMetadata" (list . "csi.ashlar.dev") }}
spec:
  attachRequired: true
  fsGroupPolicy: ReadWriteOnceWithFSType
---
apiVersion: v1
kind: ConfigMap
{{ include "ashlar.metadata" (list . "ashlar-csi") }}
data:
  cluster: {{ include "ashlar.masters" . | quote }}
  credentials: {{ ternary "/etc/ashlar/credentials" "" .Values.tls | quote }}  # in a secure cluster: /etc/ashlar/credentials
---
apiVersion: apps/v1
kind: Deployment
{{ include "ashlar.metadata" (list . "ashlar-csi-controller") }}
spec:
  replicas: 1
  strategy: {type: Recreate}
  selector:
    matchLabels: {app: ashlar-csi, role: controller}
  template:
    metadata:
      labels: {{ include "ashlar.podLabels" (list . "ashlar-csi" "controller") }}
      annotations: {ashlar.dev/cluster: {{ print (include "ashlar.masters" .) " tls=" .Values.tls | quote }}}
    spec:
      {{ include "ashlar.pullSecrets" . }}
      serviceAccountName: ashlar-csi-controller
      priorityClassName: system-cluster-critical
      securityContext: {fsGroup: 7420}
      nodeSelector: {{ toJson .Values.csi.nodeSelector }}
      tolerations:  # leaves a dead node sooner than the pods that wait for it
        - {key: node.kubernetes.io/unreachable, operator: Exists, effect: NoExecute, tolerationSeconds: 30}
        - {key: node.kubernetes.io/not-ready, operator: Exists, effect: NoExecute, tolerationSeconds: 30}
      containers:
        - name: plugin
          image: {{ quote .Values.image }}
          args: [csi, "--endpoint=unix:///csi/csi.sock", --controller]
          env:
            {{- include "ashlar.csiEnv" . | nindent 12 }}
            - {name: SERVERS, value: {{ include "ashlar.servers" . | default 1 | quote }}}
          readinessProbe:
            exec:
              command: {{ include "ashlar.script" (list . "await-cluster") }}
            timeoutSeconds: 60
          resources: {{ toJson .Values.csi.resources.controller }}
          volumeMounts:
            - {name: socket, mountPath: /csi}
            - {name: credentials, mountPath: /etc/ashlar/credentials, readOnly: true}
        {{- range $name := list "attacher" "provisioner" "resizer" "snapshotter" }}
        - name: {{ $name }}
          image: {{ include "ashlar.sidecar" (list $ $name) }}
          args: [--csi-address=/csi/csi.sock, --leader-election, --timeout=10m{{ if has $name (list "provisioner" "attacher") }}, --default-fstype=ext4{{ end }}]
          resources: {{ toJson $.Values.csi.resources.sidecar }}
          volumeMounts: [{name: socket, mountPath: /csi}]
        {{- end }}
      volumes:
        - {name: socket, emptyDir: {}}
        - name: credentials
          secret: {secretName: ashlar-csi-controller, optional: {{ not .Values.tls }}, defaultMode: 288}  # 0440
