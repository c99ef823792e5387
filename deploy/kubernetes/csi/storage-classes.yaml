apiVersion: storage.k8s.io/v1
kind: StorageClass
metadata:
  name: ashlar-block
provisioner: csi.ashlar.dev
allowVolumeExpansion: true
parameters:
  kind: block
  csi.storage.k8s.io/fstype: ext4  # or xfs
  # policy: rs-4-2
---
apiVersion: storage.k8s.io/v1
kind: StorageClass
metadata:
  name: ashlar-shared
provisioner: csi.ashlar.dev
allowVolumeExpansion: true
parameters:
  kind: directory
