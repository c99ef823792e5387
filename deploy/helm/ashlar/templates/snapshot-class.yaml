{{- $wanted := toString .Values.snapshotClass }}
{{- if or (eq $wanted "true") (and (eq $wanted "auto") (.Capabilities.APIVersions.Has "snapshot.storage.k8s.io/v1")) -}}
# Needs the snapshot controller and its resource definitions.
apiVersion: snapshot.storage.k8s.io/v1
kind: VolumeSnapshotClass
{{ include "ashlar.clusterMetadata" (list . "ashlar") }}
driver: csi.ashlar.dev
deletionPolicy: Delete
{{- end }}
