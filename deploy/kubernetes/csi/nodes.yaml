# The processes that serve the volumes of a node run in this pod. Drain a node before you delete its pod.
apiVersion: apps/v1
kind: DaemonSet
metadata: {name: ashlar-csi-mounter, namespace: ashlar}
spec:
  updateStrategy: {type: OnDelete}
  selector:
    matchLabels: {app: ashlar-csi, role: mounter}
  template:
    metadata:
      labels: {app: ashlar-csi, role: mounter}
    spec:
      priorityClassName: system-node-critical
      automountServiceAccountToken: false
      shareProcessNamespace: true  # its init reaps the processes that end
      tolerations: [{operator: Exists}]
      containers:
        - name: mounter
          image: ashlar:0.5.0
          args: [csi, "--endpoint=unix:///run/ashlar-csi/mounter.sock", --serve-mounter]
          securityContext: {privileged: true, runAsUser: 0, runAsGroup: 0}
          env:
            - {name: ASHLAR_CLUSTER, valueFrom: {configMapKeyRef: {name: ashlar-csi, key: cluster}}}
            - {name: ASHLAR_CREDENTIALS, valueFrom: {configMapKeyRef: {name: ashlar-csi, key: credentials}}}
            - {name: ASHLAR_MAPPINGS, value: /run/ashlar-csi/mappings}
            - {name: HOME, value: /run/ashlar-csi}  # for the logs
          volumeMounts:
            - {name: kubelet, mountPath: /var/lib/kubelet, mountPropagation: Bidirectional}
            - {name: dev, mountPath: /dev}
            - {name: run, mountPath: /run/ashlar-csi}
            - {name: credentials, mountPath: /etc/ashlar/credentials, readOnly: true}
      volumes:
        - {name: kubelet, hostPath: {path: /var/lib/kubelet, type: Directory}}
        - {name: dev, hostPath: {path: /dev, type: Directory}}
        - {name: run, hostPath: {path: /run/ashlar-csi, type: DirectoryOrCreate}}
        - name: credentials
          secret: {secretName: ashlar-csi-node, optional: true, defaultMode: 256}  # 0400
---
# This pod can be restarted and upgraded at any time.
apiVersion: apps/v1
kind: DaemonSet
metadata: {name: ashlar-csi-node, namespace: ashlar}
spec:
  selector:
    matchLabels: {app: ashlar-csi, role: node}
  template:
    metadata:
      labels: {app: ashlar-csi, role: node}
    spec:
      priorityClassName: system-node-critical
      automountServiceAccountToken: false
      tolerations: [{operator: Exists}]
      containers:
        - name: node
          image: ashlar:0.5.0
          args: [csi, "--endpoint=unix:///var/lib/kubelet/plugins/csi.ashlar.dev/csi.sock", "--node=$(NODE)",
                 "--mounter=unix:///run/ashlar-csi/mounter.sock"]
          securityContext: {privileged: true, runAsUser: 0, runAsGroup: 0}
          env:
            - {name: ASHLAR_CLUSTER, valueFrom: {configMapKeyRef: {name: ashlar-csi, key: cluster}}}
            - {name: ASHLAR_CREDENTIALS, valueFrom: {configMapKeyRef: {name: ashlar-csi, key: credentials}}}
            - {name: NODE, valueFrom: {fieldRef: {fieldPath: spec.nodeName}}}
          volumeMounts:
            - {name: kubelet, mountPath: /var/lib/kubelet, mountPropagation: Bidirectional}
            - {name: dev, mountPath: /dev}
            - {name: run, mountPath: /run/ashlar-csi}
            - {name: credentials, mountPath: /etc/ashlar/credentials, readOnly: true}
        - name: registrar
          image: registry.k8s.io/sig-storage/csi-node-driver-registrar:v2.14.0
          args: [--csi-address=/csi/csi.sock, --kubelet-registration-path=/var/lib/kubelet/plugins/csi.ashlar.dev/csi.sock]
          volumeMounts:
            - {name: socket, mountPath: /csi}
            - {name: registry, mountPath: /registration}
      volumes:
        - {name: kubelet, hostPath: {path: /var/lib/kubelet, type: Directory}}
        - {name: dev, hostPath: {path: /dev, type: Directory}}
        - {name: run, hostPath: {path: /run/ashlar-csi, type: DirectoryOrCreate}}
        - {name: socket, hostPath: {path: /var/lib/kubelet/plugins/csi.ashlar.dev, type: DirectoryOrCreate}}
        - {name: registry, hostPath: {path: /var/lib/kubelet/plugins_registry, type: Directory}}
        - name: credentials
          secret: {secretName: ashlar-csi-node, optional: true, defaultMode: 256}  # 0400
