apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: disk
spec:
  storageClassName: ashlar-block
  accessModes: [ReadWriteOnce]
  resources: {requests: {storage: 1Gi}}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: shared
spec:
  storageClassName: ashlar-shared
  accessModes: [ReadWriteMany]
  resources: {requests: {storage: 1Gi}}
---
apiVersion: v1
kind: Pod
metadata:
  name: writer
spec:
  containers:
    - name: writer
      image: busybox:1.37
      command: [sh, -c, "while date | tee -a /disk/log >>/shared/log; do sleep 1; done"]
      volumeMounts:
        - {name: disk, mountPath: /disk}
        - {name: shared, mountPath: /shared}
  volumes:
    - {name: disk, persistentVolumeClaim: {claimName: disk}}
    - {name: shared, persistentVolumeClaim: {claimName: shared}}
