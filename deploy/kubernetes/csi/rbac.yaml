# Generated from deploy/helm/ashlar by dist/render-manifests. See docs/use/KUBERNETES.md.
# What the controller's sidecars need. The plugin itself does not use the Kubernetes API.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: "ashlar-csi-controller"
  labels:
    app.kubernetes.io/name: ashlar
    app.kubernetes.io/instance: "ashlar"
    app.kubernetes.io/version: "0.8.0"
  namespace: "ashlar"
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: "ashlar-csi-controller"
  labels:
    app.kubernetes.io/name: ashlar
    app.kubernetes.io/instance: "ashlar"
    app.kubernetes.io/version: "0.8.0"
rules:
  - {apiGroups: [""], resources: [persistentvolumes], verbs: [get, list, watch, create, patch, update, delete]}
  - {apiGroups: [""], resources: [persistentvolumeclaims], verbs: [get, list, watch, update]}
  - {apiGroups: [""], resources: [persistentvolumeclaims/status], verbs: [patch]}
  - {apiGroups: [""], resources: [nodes, pods], verbs: [get, list, watch]}
  - {apiGroups: [""], resources: [events], verbs: [list, watch, create, patch, update]}
  - {apiGroups: [storage.k8s.io], resources: [storageclasses, csinodes, volumeattributesclasses], verbs: [get, list, watch]}
  - {apiGroups: [storage.k8s.io], resources: [volumeattachments], verbs: [get, list, watch, patch]}
  - {apiGroups: [storage.k8s.io], resources: [volumeattachments/status], verbs: [patch]}
  - {apiGroups: [snapshot.storage.k8s.io], resources: [volumesnapshotclasses], verbs: [get, list, watch]}
  - {apiGroups: [snapshot.storage.k8s.io], resources: [volumesnapshots], verbs: [get, list, watch, update]}
  - {apiGroups: [snapshot.storage.k8s.io], resources: [volumesnapshotcontents], verbs: [get, list, watch, patch, update]}
  - {apiGroups: [snapshot.storage.k8s.io], resources: [volumesnapshotcontents/status], verbs: [patch, update]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: "ashlar-csi-controller"
  labels:
    app.kubernetes.io/name: ashlar
    app.kubernetes.io/instance: "ashlar"
    app.kubernetes.io/version: "0.8.0"
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: ashlar-csi-controller}
subjects: [{kind: ServiceAccount, name: ashlar-csi-controller, namespace: "ashlar"}]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: "ashlar-csi-controller"
  labels:
    app.kubernetes.io/name: ashlar
    app.kubernetes.io/instance: "ashlar"
    app.kubernetes.io/version: "0.8.0"
  namespace: "ashlar"
rules:
  - {apiGroups: [coordination.k8s.io], resources: [leases], verbs: [get, list, watch, create, update, delete]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: "ashlar-csi-controller"
  labels:
    app.kubernetes.io/name: ashlar
    app.kubernetes.io/instance: "ashlar"
    app.kubernetes.io/version: "0.8.0"
  namespace: "ashlar"
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: ashlar-csi-controller}
subjects: [{kind: ServiceAccount, name: ashlar-csi-controller, namespace: "ashlar"}]
