# Generated from deploy/helm/ashlar by dist/render-manifests. See docs/use/KUBERNETES.md.
apiVersion: v1
kind: ConfigMap
metadata: {name: ashlar-csi, namespace: "ashlar"}
data:
  cluster: "master-0.master:7420,master-1.master:7420,master-2.master:7420"
  credentials: ""  # in a secure cluster: /etc/ashlar/credentials
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: ashlar-csi-controller, namespace: "ashlar"}
spec:
  replicas: 1
  strategy: {type: Recreate}
  selector:
    matchLabels: {app: ashlar-csi, role: controller}
  template:
    metadata:
      labels: {app: ashlar-csi, role: controller}
      annotations: {ashlar.dev/cluster: "master-0.master:7420,master-1.master:7420,master-2.master:7420 tls=false"}
    spec:
      imagePullSecrets: []
      serviceAccountName: ashlar-csi-controller
      priorityClassName: system-cluster-critical
      securityContext: {fsGroup: 7420}
      nodeSelector: {}
      tolerations:  # leaves a dead node sooner than the pods that wait for it
        - {key: node.kubernetes.io/unreachable, operator: Exists, effect: NoExecute, tolerationSeconds: 30}
        - {key: node.kubernetes.io/not-ready, operator: Exists, effect: NoExecute, tolerationSeconds: 30}
      containers:
        - name: plugin
          image: "ashlar:0.6.0"
          args: [csi, "--endpoint=unix:///csi/csi.sock", --controller]
          env:
            - {name: ASHLAR_CLUSTER, valueFrom: {configMapKeyRef: {name: ashlar-csi, key: cluster}}}
            - {name: ASHLAR_CREDENTIALS, valueFrom: {configMapKeyRef: {name: ashlar-csi, key: credentials}}}
          resources: {"requests":{"cpu":"50m","memory":"256Mi"}}
          volumeMounts:
            - {name: socket, mountPath: /csi}
            - {name: credentials, mountPath: /etc/ashlar/credentials, readOnly: true}
        - name: attacher
          image: "registry.k8s.io/sig-storage/csi-attacher:v4.9.0"
          args: [--csi-address=/csi/csi.sock, --leader-election, --timeout=10m, --default-fstype=ext4]
          resources: {"requests":{"cpu":"10m","memory":"32Mi"}}
          volumeMounts: [{name: socket, mountPath: /csi}]
        - name: provisioner
          image: "registry.k8s.io/sig-storage/csi-provisioner:v5.3.0"
          args: [--csi-address=/csi/csi.sock, --leader-election, --timeout=10m, --default-fstype=ext4]
          resources: {"requests":{"cpu":"10m","memory":"32Mi"}}
          volumeMounts: [{name: socket, mountPath: /csi}]
        - name: resizer
          image: "registry.k8s.io/sig-storage/csi-resizer:v1.14.0"
          args: [--csi-address=/csi/csi.sock, --leader-election, --timeout=10m]
          resources: {"requests":{"cpu":"10m","memory":"32Mi"}}
          volumeMounts: [{name: socket, mountPath: /csi}]
        - name: snapshotter
          image: "registry.k8s.io/sig-storage/csi-snapshotter:v8.3.0"
          args: [--csi-address=/csi/csi.sock, --leader-election, --timeout=10m]
          resources: {"requests":{"cpu":"10m","memory":"32Mi"}}
          volumeMounts: [{name: socket, mountPath: /csi}]
      volumes:
        - {name: socket, emptyDir: {}}
        - name: credentials
          secret: {secretName: ashlar-csi-controller, optional: true, defaultMode: 288}  # 0440
---
apiVersion: storage.k8s.io/v1
kind: CSIDriver
metadata:
  name: csi.ashlar.dev
spec:
  attachRequired: true
  fsGroupPolicy: ReadWriteOnceWithFSType
