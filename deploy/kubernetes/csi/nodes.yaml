# Generated from deploy/helm/ashlar by dist/render-manifests. See docs/use/KUBERNETES.md.
# The processes that serve the volumes of a node run in this pod. Drain a node before you delete its pod.
apiVersion: apps/v1
kind: DaemonSet
metadata:
  name: "ashlar-csi-mounter"
  labels:
    app.kubernetes.io/name: ashlar
    app.kubernetes.io/instance: "ashlar"
    app.kubernetes.io/version: "0.8.0"
  namespace: "ashlar"
spec:
  updateStrategy: {type: OnDelete}
  selector:
    matchLabels: {app: ashlar-csi, role: mounter}
  template:
    metadata:
      labels: {app: ashlar-csi, role: mounter}
    spec:
      imagePullSecrets: []
      priorityClassName: system-node-critical
      automountServiceAccountToken: false
      shareProcessNamespace: true  # its init reaps the processes that end
      nodeSelector: {}
      tolerations: [{operator: Exists}]
      containers:
        - name: mounter
          image: "localhost/ashlar:0.8.0"
          args: [csi, "--endpoint=unix:///run/ashlar-csi/mounter.sock", --serve-mounter]
          securityContext: {privileged: true, runAsUser: 0, runAsGroup: 0}
          env:
            - {name: ASHLAR_CLUSTER, valueFrom: {configMapKeyRef: {name: ashlar-csi, key: cluster}}}
            - {name: ASHLAR_CREDENTIALS, valueFrom: {configMapKeyRef: {name: ashlar-csi, key: credentials}}}
            - {name: ASHLAR_MAPPINGS, value: /run/ashlar-csi/mappings}
            - {name: HOME, value: /run/ashlar-csi}  # for the logs
          resources: {"requests":{"cpu":"250m","memory":"1Gi"}}
          volumeMounts:
            - {name: kubelet, mountPath: "/var/lib/kubelet", mountPropagation: Bidirectional}
            - {name: dev, mountPath: /dev}
            - {name: run, mountPath: /run/ashlar-csi}
            - {name: credentials, mountPath: /etc/ashlar/credentials, readOnly: true}
      volumes:
        - {name: kubelet, hostPath: {path: "/var/lib/kubelet", type: Directory}}
        - {name: dev, hostPath: {path: /dev, type: Directory}}
        - {name: run, hostPath: {path: /run/ashlar-csi, type: DirectoryOrCreate}}
        - name: credentials
          secret: {secretName: ashlar-csi-node, optional: true, defaultMode: 256}  # 0400
---
# This pod can be restarted and upgraded at any time.
apiVersion: apps/v1
kind: DaemonSet
metadata:
  name: "ashlar-csi-node"
  labels:
    app.kubernetes.io/name: ashlar
    app.kubernetes.io/instance: "ashlar"
    app.kubernetes.io/version: "0.8.0"
  namespace: "ashlar"
spec:
  selector:
    matchLabels: {app: ashlar-csi, role: node}
  template:
    metadata:
      labels: {app: ashlar-csi, role: node, app.kubernetes.io/name: ashlar, app.kubernetes.io/instance: "ashlar"}
      annotations: {ashlar.dev/cluster: "master-0.master:7420,master-1.master:7420,master-2.master:7420 tls=false"}
    spec:
      imagePullSecrets: []
      priorityClassName: system-node-critical
      automountServiceAccountToken: false
      nodeSelector: {}
      tolerations: [{operator: Exists}]
      containers:
        - name: node
          image: "localhost/ashlar:0.8.0"
          args: [csi, "--endpoint=unix:///var/lib/kubelet/plugins/csi.ashlar.dev/csi.sock", "--node=$(NODE)",
                 "--mounter=unix:///run/ashlar-csi/mounter.sock", --max-volumes=64, --block-driver=loop]
          securityContext: {privileged: true, runAsUser: 0, runAsGroup: 0}
          env:
            - {name: ASHLAR_CLUSTER, valueFrom: {configMapKeyRef: {name: ashlar-csi, key: cluster}}}
            - {name: ASHLAR_CREDENTIALS, valueFrom: {configMapKeyRef: {name: ashlar-csi, key: credentials}}}
            - {name: NODE, valueFrom: {fieldRef: {fieldPath: spec.nodeName}}}
          resources: {"requests":{"cpu":"50m","memory":"256Mi"}}
          volumeMounts:
            - {name: kubelet, mountPath: "/var/lib/kubelet", mountPropagation: Bidirectional}
            - {name: dev, mountPath: /dev}
            - {name: run, mountPath: /run/ashlar-csi}
            - {name: credentials, mountPath: /etc/ashlar/credentials, readOnly: true}
        - name: registrar
          image: "registry.k8s.io/sig-storage/csi-node-driver-registrar:v2.14.0"
          args: [--csi-address=/csi/csi.sock, "--kubelet-registration-path=/var/lib/kubelet/plugins/csi.ashlar.dev/csi.sock"]
          resources: {"requests":{"cpu":"10m","memory":"32Mi"}}
          volumeMounts:
            - {name: socket, mountPath: /csi}
            - {name: registry, mountPath: /registration}
      volumes:
        - {name: kubelet, hostPath: {path: "/var/lib/kubelet", type: Directory}}
        - {name: dev, hostPath: {path: /dev, type: Directory}}
        - {name: run, hostPath: {path: /run/ashlar-csi, type: DirectoryOrCreate}}
        - {name: socket, hostPath: {path: "/var/lib/kubelet/plugins/csi.ashlar.dev", type: DirectoryOrCreate}}
        - {name: registry, hostPath: {path: "/var/lib/kubelet/plugins_registry", type: Directory}}
        - name: credentials
          secret: {secretName: ashlar-csi-node, optional: true, defaultMode: 256}  # 0400
