# Generated from deploy/helm/ashlar by dist/render-manifests. See docs/use/KUBERNETES.md.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: "chunk-server"
  labels:
    app.kubernetes.io/name: ashlar
    app.kubernetes.io/instance: "ashlar"
    app.kubernetes.io/version: "0.8.0"
  namespace: "ashlar"
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app: ashlar, role: chunk-server}
---
apiVersion: v1
kind: Service
metadata:
  name: "chunk-server"
  labels:
    app.kubernetes.io/name: ashlar
    app.kubernetes.io/instance: "ashlar"
    app.kubernetes.io/version: "0.8.0"
  namespace: "ashlar"
spec:
  clusterIP: None
  publishNotReadyAddresses: true  # a server resolves its own name before it listens
  selector: {app: ashlar, role: chunk-server}
  ports: [{name: data, port: 7430}]
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: "chunk-server"
  labels:
    app.kubernetes.io/name: ashlar
    app.kubernetes.io/instance: "ashlar"
    app.kubernetes.io/version: "0.8.0"
  namespace: "ashlar"
spec:
  serviceName: chunk-server
  replicas: 3
  podManagementPolicy: Parallel
  updateStrategy:
    type: OnDelete  # restart one pod at a time, with 'ashlar wait-healthy --ignore-moves' in between
  selector:
    matchLabels: {app: ashlar, role: chunk-server}
  template:
    metadata:
      labels: {app: ashlar, role: chunk-server, app.kubernetes.io/name: ashlar, app.kubernetes.io/instance: "ashlar"}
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
                matchLabels: {app: ashlar, role: chunk-server}
      containers:
        - name: chunk-server
          image: "localhost/ashlar:0.8.0"
          env:
            - name: POD
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            - name: ASHLAR_CLUSTER
              value: "master-0.master:7420,master-1.master:7420,master-2.master:7420"
          args:
            - chunk-server
            - --name=$(POD)
            - --http=0.0.0.0:7439
            - --insecure
            - --listen=$(POD).chunk-server:7430
            - --masters=$(ASHLAR_CLUSTER)
            - --disk=/data/disk1
            - --disk=/data/disk2
          ports:
            - {name: http, containerPort: 7439}
          startupProbe:
            httpGet: {path: /healthz, port: http, scheme: HTTP}
            timeoutSeconds: 5
            failureThreshold: 360
          readinessProbe:
            httpGet: {path: /drainz, port: http, scheme: HTTP}
            periodSeconds: 5
            failureThreshold: 1  # the disruption budget counts on it
            timeoutSeconds: 5
          livenessProbe:
            httpGet: {path: /healthz, port: http, scheme: HTTP}
            timeoutSeconds: 5
            failureThreshold: 12
          resources: {"requests":{"cpu":"500m","memory":"2Gi"}}
          volumeMounts:
            - {name: disk1, mountPath: /data/disk1}
            - {name: disk2, mountPath: /data/disk2}
  volumeClaimTemplates:
    - metadata: {name: disk1}
      spec:
        accessModes: [ReadWriteOnce]
        resources: {requests: {storage: 100Gi}}
    - metadata: {name: disk2}
      spec:
        accessModes: [ReadWriteOnce]
        resources: {requests: {storage: 100Gi}}
