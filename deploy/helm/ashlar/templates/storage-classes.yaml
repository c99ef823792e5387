{{- range $name, $class := .Values.storageClasses }}
{{- if $class }}
{{- with lookup "storage.k8s.io/v1" "StorageClass" "" $name }}
  {{- if ne (toJson (list (.parameters | default dict) .reclaimPolicy)) (toJson (list ($class.parameters | default dict) ($class.reclaimPolicy | default "Delete"))) }}
    {{- fail (printf "Kubernetes cannot change a storage class. First run 'kubectl delete storageclass %s', which leaves its volumes as they are" $name) }}
  {{- end }}
{{- end }}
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
