{{- /* The API server applies this to every update, also to those of 'helm rollback' and of tools that render the chart. */}}
{{- if and (include "ashlar.servers" .) (semverCompare ">=1.30.0-0" .Capabilities.KubeVersion.Version) }}
{{- $prefix := include "ashlar.prefix" . -}}
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
{{ include "ashlar.clusterMetadata" (list . "ashlar") }}
spec:
  matchConstraints:
    namespaceSelector:
      matchLabels: {kubernetes.io/metadata.name: {{ quote .Release.Namespace }}}
    resourceRules:  # not statefulsets/scale: 'kubectl scale' is the deliberate way
      - {apiGroups: [apps], apiVersions: [v1], operations: [UPDATE], resources: [statefulsets], resourceNames: [{{ $prefix }}master, {{ $prefix }}chunk-server]}
      - {apiGroups: [""], apiVersions: [v1], operations: [UPDATE], resources: [configmaps], resourceNames: [ashlar-csi]}
  variables:
    - name: settings
      expression: >-
        [dyn(oldObject), dyn(object)].map(o, o.kind == 'ConfigMap' ? [o.data.cluster, o.data.credentials]
        : o.spec.template.spec.containers[0].env.filter(e, e.name in ['ASHLAR_CLUSTER', 'ASHLAR_CREDENTIALS']).map(e, e.value))
  validations:
    - expression: object.kind == 'ConfigMap' || dyn(object).spec.replicas >= dyn(oldObject).spec.replicas
      message: This would stop Ashlar servers that hold data. Repeat the present nodes and masters in the values, or remove a node as docs/use/KUBERNETES.md describes
    - expression: variables.settings[0] == variables.settings[1]
      message: The masters, cluster.namePrefix and tls of a running Ashlar cluster cannot change. Repeat their present values
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
{{ include "ashlar.clusterMetadata" (list . "ashlar") }}
spec:
  policyName: ashlar
  validationActions: [Deny]
{{- end }}
