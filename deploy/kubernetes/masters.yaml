# Generated from deploy/helm/ashlar by dist/render-manifests. See docs/use/KUBERNETES.md.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: "master"
  labels:
    app.kubernetes.io/name: ashlar
    app.kubernetes.io/instance: "ashlar"
    app.kubernetes.io/version: "0.8.0"
  namespace: "ashlar"
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app: ashlar, role: master}
---
apiVersion: v1
kind: Service
metadata:
  name: "master"
  labels:
    app.kubernetes.io/name: ashlar
    app.kubernetes.io/instance: "ashlar"
    app.kubernetes.io/version: "0.8.0"
  namespace: "ashlar"
spec:
  clusterIP: None
  publishNotReadyAddresses: true  # a server resolves its own name before it listens
  selector: {app: ashlar, role: master}
  ports: [{name: client, port: 7420}, {name: raft, port: 7425}]
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: "master"
  labels:
    app.kubernetes.io/name: ashlar
    app.kubernetes.io/instance: "ashlar"
    app.kubernetes.io/version: "0.8.0"
  namespace: "ashlar"
spec:
  serviceName: master
  replicas: 3
  podManagementPolicy: Parallel
  updateStrategy:
    type: OnDelete  # restart one pod at a time, with 'ashlar wait-healthy --ignore-moves' in between
  selector:
    matchLabels: {app: ashlar, role: master}
  template:
    metadata:
      labels: {app: ashlar, role: master, app.kubernetes.io/name: ashlar, app.kubernetes.io/instance: "ashlar"}
    spec:
      imagePullSecrets: []
      priorityClassName: system-cluster-critical
      automountServiceAccountToken: false
      enableServiceLinks: false
      terminationGracePeriodSeconds: 120
      securityContext: {runAsNonRoot: true, fsGroup: 7420, fsGroupChangePolicy: OnRootMismatch}
      tolerations: []
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: {app: ashlar, role: master}
      containers:
        - name: master
          image: "localhost/ashlar:0.8.0"
          env:
            - name: POD
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            - name: ASHLAR_CLUSTER
              value: "master-0.master:7420,master-1.master:7420,master-2.master:7420"
          args:
            - master
            - --name=$(POD)
            - --http=0.0.0.0:7429
            - --insecure
            - --dir=/data/metadata/master
            - --policy=rs-4-2
            - --client=$(POD).master:7420
            - --raft=$(POD).master:7425
            - --peers=master-0=master-0.master:7425/master-0.master:7420,master-1=master-1.master:7425/master-1.master:7420,master-2=master-2.master:7425/master-2.master:7420
            - --rejoin
            - --http-names=localhost
          ports:
            - {name: http, containerPort: 7429}
          startupProbe:
            httpGet: {path: /healthz, port: http, scheme: HTTP}
            timeoutSeconds: 5
            failureThreshold: 360
          readinessProbe:
            httpGet: {path: /readyz, port: http, scheme: HTTP}
            periodSeconds: 5
            failureThreshold: 1  # the disruption budget counts on it
            timeoutSeconds: 5
          livenessProbe:
            httpGet: {path: /healthz, port: http, scheme: HTTP}
            timeoutSeconds: 5
            failureThreshold: 12
          resources: {"requests":{"cpu":"500m","memory":"2Gi"}}
          volumeMounts:
            - {name: metadata, mountPath: /data/metadata}
  volumeClaimTemplates:
    - metadata: {name: metadata}
      spec:
        accessModes: [ReadWriteOnce]
        resources: {requests: {storage: 20Gi}}
