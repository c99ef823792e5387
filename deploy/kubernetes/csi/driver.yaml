# Generated from deploy/helm/ashlar by dist/render-manifests. See docs/use/KUBERNETES.md.
apiVersion: v1
kind: ConfigMap
metadata:
  name: "ashlar-csi"
  labels:
    app.kubernetes.io/name: ashlar
    app.kubernetes.io/instance: "ashlar"
    app.kubernetes.io/version: "0.8.0"
  namespace: "ashlar"
data:
  cluster: "master-0.master:7420,master-1.master:7420,master-2.master:7420"
  credentials: ""  # in a secure cluster: /etc/ashlar/credentials
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: "ashlar-csi-controller"
  labels:
    app.kubernetes.io/name: ashlar
    app.kubernetes.io/instance: "ashlar"
    app.kubernetes.io/version: "0.8.0"
  namespace: "ashlar"
spec:
  replicas: 1
  strategy: {type: Recreate}
  selector:
    matchLabels: {app: ashlar-csi, role: controller}
  template:
    metadata:
      labels: {app: ashlar-csi, role: controller, app.kubernetes.io/name: ashlar, app.kubernetes.io/instance: "ashlar"}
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
          image: "localhost/ashlar:0.8.0"
          args: [csi, "--endpoint=unix:///csi/csi.sock", --controller]
          env:
            - {name: ASHLAR_CLUSTER, valueFrom: {configMapKeyRef: {name: ashlar-csi, key: cluster}}}
            - {name: ASHLAR_CREDENTIALS, valueFrom: {configMapKeyRef: {name: ashlar-csi, key: credentials}}}
            - {name: SERVERS, value: "3"}
          readinessProbe:
            exec:
              command: [bash, -c, "#!/bin/bash\n# The controller's readiness probe, for 'helm --wait': passes once the cluster has worked, with SERVERS chunk servers.\nset -euo pipefail\n[ ! -e /csi/ready ] || exit 0\nashlar status --json | jq -r --argjson servers \"$$SERVERS\" '\n  ([.disks[].server] | unique | length) as $$known\n  | if any(.disks[]; .error // \"\" | contains(\"another cluster\")) then\n      \"The disks hold data of a cluster whose masters are missing. Install with the earlier order of cluster.nodes and\"\n      + \" the earlier cluster.metadata. If those directories are lost, set cluster.recovery: see docs/use/KUBERNETES.md.\\n\"\n      | halt_error\n    elif $$known \u003c $$servers then \"Only \\($$known) of \\($$servers) chunk servers have reported a disk.\\n\" | halt_error\n    else empty end'\n# Waiting does not bring lost files back.\n{ ashlar health --json || true; } | jq -ne '\n  [input.reasons[] | select(.severity == \"ERROR\" and .code != \"DATA_LOST\") | .message + \"\\n\"]\n  | . == [] or (add | halt_error)' \u003e/dev/null\ntouch /csi/ready\n"]
            timeoutSeconds: 60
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
          image: "registry.k8s.io/sig-storage/csi-provisioner:v6.4.0"
          args: [--csi-address=/csi/csi.sock, --leader-election, --timeout=10m, --default-fstype=ext4]
          resources: {"requests":{"cpu":"10m","memory":"32Mi"}}
          volumeMounts: [{name: socket, mountPath: /csi}]
        - name: resizer
          image: "registry.k8s.io/sig-storage/csi-resizer:v2.3.1"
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
  name: "csi.ashlar.dev"
  labels:
    app.kubernetes.io/name: ashlar
    app.kubernetes.io/instance: "ashlar"
    app.kubernetes.io/version: "0.8.0"
spec:
  attachRequired: true
  fsGroupPolicy: ReadWriteOnceWithFSType
