# Generated from deploy/helm/ashlar by dist/render-manifests. See docs/use/KUBERNETES.md.
# Needs the snapshot controller and its resource definitions.
apiVersion: snapshot.storage.k8s.io/v1
kind: VolumeSnapshotClass
metadata:
  name: "ashlar"
  labels:
    app.kubernetes.io/name: ashlar
    app.kubernetes.io/instance: "ashlar"
    app.kubernetes.io/version: "0.8.0"
driver: csi.ashlar.dev
deletionPolicy: Delete
