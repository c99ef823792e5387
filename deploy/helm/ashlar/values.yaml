# See docs/use/KUBERNETES.md. Give either masters or cluster.nodes.

# Built by dist/build-image. Push it to a registry that the nodes can reach: this name needs the image on every node.
image: localhost/ashlar:0.8.0
imagePullSecrets: []  # the names of Secrets

# The masters of a cluster that runs elsewhere, such as [host1:7420, host2:7420, host3:7420].
masters: []

# The chart issues the credentials of its own cluster. For another, create the two Secrets that the manual names.
tls: true

# With false, grant the accounts ashlar-csi-controller and ashlar-prepare the roles that 'helm template' prints.
rbac:
  create: true

cluster:
  # Precedes the names master and chunk-server, such as ashlar- in a shared namespace. It cannot change later.
  namePrefix: ""
  # The nodes that store the data, by their label kubernetes.io/hostname. Add new ones at the end, and keep the order.
  nodes: []
  # Directories that exist on each of those nodes. Each is the mount point of one disk.
  disks: []
  ssds: []
  # The first nodes also run a master, which keeps its data in this directory. The number cannot change later.
  masters: 3
  metadata: /var/lib/ashlar
  # Instead of nodes: this many chunk servers, on claims of a storage class. The disks are then only counted.
  claims:
    servers: 0
    storageClass: ""  # the default class
    diskSize: 100Gi
    metadataSize: 20Gi
  # The default is the first of rs-4-2, rs-2-2, mirror-3 and mirror-2 that fits the disks.
  policy: ""
  # Holds back the drain of a node while data or writes depend on it. A change applies to new pods.
  guardDrains: true
  # Only after the loss of a majority of the masters: a label that you have not used before.
  # Each label triggers one recovery of the metadata. An upgrade with a label is refused while the cluster works.
  recovery: ""
  # Further flags, such as --require-encryption.
  masterArgs: []
  chunkServerArgs: []
  resources:
    requests: {cpu: 500m, memory: 2Gi}
  tolerations: []

console:
  # ClusterIP or LoadBalancer creates the Service ashlar-console.
  serviceType: ""
  # The name under which browsers reach port 7429.
  host: localhost

monitoring:
  # Creates a ServiceMonitor for the masters, chunk servers and S3 gateways. It needs the Prometheus Operator.
  serviceMonitor: false
  # The labels by which your Prometheus selects ServiceMonitors, such as {release: kube-prometheus-stack}.
  labels: {}

s3:
  replicas: 0  # the number of gateways, behind the Service ashlar-s3 on port 7480
  serviceType: ClusterIP
  tlsSecret: ""  # a Secret of the type kubernetes.io/tls, for HTTPS
  args: []  # further flags, such as --allow-public
  resources:
    requests: {cpu: 250m, memory: 1Gi}

csi:
  # The kubelet's real directory, not a link to it. On MicroK8s: /var/snap/microk8s/common/var/lib/kubelet
  kubeletDir: /var/lib/kubelet
  # Lets the mounter use the kernel's NBD driver, whose devices outlive the mounter's pod. That needs the host's network.
  # With false, volumes are loop devices.
  nbd: true
  maxVolumesPerNode: 64
  # How long I/O waits for the cluster before it fails, such as 10m. Empty means no limit.
  ioTimeout: ""
  nodeSelector: {}
  sidecarRegistry: registry.k8s.io/sig-storage
  # Other tags than the chart's, by attacher, node-driver-registrar, provisioner, resizer and snapshotter.
  sidecarTags: {}
  # The default is image. Under Helm 4, it is the image that the mounters already have.
  mounterImage: ""
  # Set no memory limit for the mounter: all volumes of a node depend on it.
  resources:
    controller:
      requests: {cpu: 50m, memory: 256Mi}
    node:
      requests: {cpu: 50m, memory: 256Mi}
    mounter:
      requests: {cpu: 250m, memory: 1Gi}
    sidecar:
      requests: {cpu: 10m, memory: 32Mi}

# Each entry takes parameters, mountOptions, reclaimPolicy and default. Set an entry to null to leave it out.
storageClasses:
  ashlar-block:
    parameters:
      kind: block
      csi.storage.k8s.io/fstype: ext4
  ashlar-vm:
    parameters:
      kind: block
      mapping: movable
  ashlar-shared:
    parameters:
      kind: directory

# The class ashlar. With auto, it is created if the snapshot controller's resource definitions are installed.
snapshotClass: auto
