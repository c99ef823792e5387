{{- range $name, $class := .Values.storageClasses }}
{{- if $class }}
---
apiVersion: storage.k8s.io/v1
kind: StorageClass
{{ include "ashlar.clusterMetadata" (list $ $name) }}
  {{- if $class.default }}
  annotations: {storageclass.kubernetes.io/is-default-class: "true"}
  {{- end }}
provisioner: csi.ashlar.dev
allowVolumeExpansion: true
{{ merge (omit $class "default") (dict "reclaimPolicy" "Delete") | toYaml }}
{{- end }}
{{- end }}
