# Generated from deploy/helm/ashlar by dist/render-manifests. See docs/use/KUBERNETES.md.
apiVersion: storage.k8s.io/v1
kind: StorageClass
metadata:
  name: "ashlar-block"
  labels:
    app.kubernetes.io/name: ashlar
    app.kubernetes.io/instance: "ashlar"
    app.kubernetes.io/version: "0.8.0"
provisioner: csi.ashlar.dev
allowVolumeExpansion: true
parameters:
  csi.storage.k8s.io/fstype: ext4
  kind: block
reclaimPolicy: Delete
---
apiVersion: storage.k8s.io/v1
kind: StorageClass
metadata:
  name: "ashlar-shared"
  labels:
    app.kubernetes.io/name: ashlar
    app.kubernetes.io/instance: "ashlar"
    app.kubernetes.io/version: "0.8.0"
provisioner: csi.ashlar.dev
allowVolumeExpansion: true
parameters:
  kind: directory
reclaimPolicy: Delete
---
apiVersion: storage.k8s.io/v1
kind: StorageClass
metadata:
  name: "ashlar-vm"
  labels:
    app.kubernetes.io/name: ashlar
    app.kubernetes.io/instance: "ashlar"
    app.kubernetes.io/version: "0.8.0"
provisioner: csi.ashlar.dev
allowVolumeExpansion: true
parameters:
  kind: block
  mapping: movable
reclaimPolicy: Delete
