# Generated from deploy/helm/ashlar by dist/render-manifests. See docs/use/KUBERNETES.md.
# Needs the snapshot controller and its resource definitions.
apiVersion: snapshot.storage.k8s.io/v1
kind: VolumeSnapshotClass
metadata:
  name: ashlar
driver: csi.ashlar.dev
deletionPolicy: Delete
