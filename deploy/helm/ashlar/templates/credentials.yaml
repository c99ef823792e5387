{{- if and (include "ashlar.servers" .) .Values.tls }}
{{- $metadata := `{name: ashlar-credentials, annotations: {helm.sh/hook: "pre-install,pre-upgrade", helm.sh/hook-weight: "%d", helm.sh/hook-delete-policy: "before-hook-creation,hook-succeeded"}}` -}}
apiVersion: v1
kind: ServiceAccount
metadata: {{ printf $metadata 0 }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: {{ printf $metadata 0 }}
rules: [{apiGroups: [""], resources: [secrets], verbs: [create]}]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {{ printf $metadata 1 }}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: ashlar-credentials}
subjects: [{kind: ServiceAccount, name: ashlar-credentials, namespace: {{ quote .Release.Namespace }}}]
---
apiVersion: batch/v1
kind: Job
metadata: {{ printf $metadata 2 }}
spec:
  template:
    spec:
      {{ include "ashlar.pullSecrets" . }}
      serviceAccountName: ashlar-credentials
      restartPolicy: Never
      securityContext: {runAsNonRoot: true, fsGroup: 7420}
      tolerations: {{ toJson .Values.cluster.tolerations }}
      containers:
        - name: issue
          image: {{ quote .Values.image }}
          command: [bash, -c, {{ .Files.Get "issue-credentials" | replace "$" "$$" | toJson }}]
          resources: {{ toJson .Values.csi.resources.controller }}
          volumeMounts:
            - {name: ca, mountPath: /etc/ashlar/ca, readOnly: true}
            - {name: master, mountPath: /etc/ashlar/master, readOnly: true}
      volumes:
        - name: master
          secret: {secretName: ashlar-master, optional: true, items: [{key: ca.pem, path: ca.pem}]}
        - name: ca
          secret: {secretName: ashlar-ca, optional: true, defaultMode: 288}  # 0440
{{- end }}
