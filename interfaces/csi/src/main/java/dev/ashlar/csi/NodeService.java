package dev.ashlar.csi;

import dev.ashlar.csi.v1.Empty;
import dev.ashlar.csi.v1.ExpandResponse;
import dev.ashlar.csi.v1.NodeInfo;
import dev.ashlar.csi.v1.PathRequest;
import dev.ashlar.csi.v1.PublishRequest;
import dev.ashlar.csi.v1.StageRequest;
import dev.ashlar.csi.v1.VolumeCapability;
import dev.ashlar.csi.v1.VolumeStats;
import dev.ashlar.linux.Programs;
import dev.ashlar.mount.linux.KernelMount;
import io.grpc.Status;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.BasicFileAttributes;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/** The calls that make volumes available on a node. The mount table is their only local state. */
record NodeService(Cluster cluster, String node, Mounter mounter) {
  private static final Empty DONE = Empty.getDefaultInstance();

  void register(RpcServer server) {
    server.add(Rpc.NODE_GET_INFO, _ -> announce());
    server.add(Rpc.NODE_STAGE_VOLUME, request -> subject(request.getVolumeId()), this::stage);
    server.add(Rpc.NODE_UNSTAGE_VOLUME, request -> subject(request.getVolumeId()), this::unstage);
    server.add(Rpc.NODE_PUBLISH_VOLUME, request -> subject(request.getVolumeId()), this::publish);
    server.add(Rpc.NODE_UNPUBLISH_VOLUME, request -> request.getPath(), NodeService::unpublish);
    server.add(Rpc.NODE_EXPAND_VOLUME, request -> subject(request.getVolumeId()), this::expand);
    server.add(
        Rpc.NODE_GET_VOLUME_STATS,
        request -> "the statistics of " + request.getPath(),
        NodeService::stats);
  }

  /** The key that serializes calls: per node, so that a hung node cannot block its fencing. */
  private String subject(String volumeId) {
    return volumeId + " on " + node;
  }

  NodeInfo announce() throws IOException {
    var _ = cluster.nodes().putIfAbsent(Id.key(node), node);
    return NodeInfo.newBuilder().setNodeId(node).build();
  }

  private BlockDevices devices() {
    return new BlockDevices(cluster, mounter);
  }

  private static Path path(String field, String text) {
    if (!Refusals.required(field, text).startsWith("/") || text.contains("\0")) {
      throw Refusals.invalid("The path '" + text + "' is not absolute");
    }
    return Path.of(text).normalize();
  }

  private Empty stage(StageRequest request) throws IOException, InterruptedException {
    Path staging = path("the staging path", request.getStagingTargetPath());
    VolumeCapability capability = request.getVolumeCapability();
    Requirements.requireComplete(List.of(capability));
    Id id = cluster.existing(request.getVolumeId());
    Requirements.require(id.kind(), capability);
    Files.createDirectories(KernelMount.at(staging).isEmpty() ? staging : staging.getRoot());
    if (id.kind() == Id.Kind.DIRECTORY) {
      stageDirectory(id, staging, capability);
    } else {
      stageBlock(id, staging, capability, request.containsPublishContext(AttachmentService.NODE));
    }
    return DONE;
  }

  /** Replaces a mount whose process has died. */
  private void stageDirectory(Id id, Path staging, VolumeCapability capability)
      throws IOException, InterruptedException {
    if (KernelMount.at(staging).filter(mount -> !mount.isDead()).isPresent()) {
      return;
    }
    List<String> options =
        new ArrayList<>(List.of(Requirements.isReadOnly(capability) ? "ro" : "rw"));
    options.addAll(capability.getMount().getMountFlagsList());
    var _ =
        mounter.ashlar(
            "mount",
            staging.toString(),
            "--path=" + DirectoryStorage.path(id),
            "--allow-other",
            "--io-timeout=10m",
            "--options=" + String.join(",", options));
  }

  private void stageBlock(Id id, Path staging, VolumeCapability capability, boolean attached)
      throws IOException, InterruptedException {
    String device = mapAnewIfStale(id, Requirements.isReadOnly(capability), attached, staging);
    if (capability.hasBlock()) {
      cluster.formatting().remove(id.toString()); // from now on the content is the user's
      return;
    }
    if (KernelMount.at(staging).isEmpty()) {
      devices().mount(id, device, staging, capability);
    }
    KernelMount mount = KernelMount.at(staging).orElseThrow();
    if (!mount.device().equals(numberOf(device))) {
      throw Refusals.of(Status.ALREADY_EXISTS, "Another file system is mounted on " + staging);
    }
    if (!isReadOnly(staging)) { // the volume may be larger than the snapshot that it came from
      var _ = BlockDevices.growFileSystem(device, mount);
    }
  }

  /** Maps a volume, replacing a stale mapping. Fails while pods still use the failed device. */
  private String mapAnewIfStale(Id id, boolean readOnly, boolean attached, Path staging)
      throws IOException, InterruptedException {
    try {
      return map(id, readOnly, attached);
    } catch (IOException e) {
      if (!BlockDevices.isStale(e)) {
        throw e;
      }
      unmount(staging);
      devices().unmap(id);
      return map(id, readOnly, attached);
    }
  }

  /** A node that has lost its attachment must not map the volume again. */
  private String map(Id id, boolean readOnly, boolean attached)
      throws IOException, InterruptedException {
    if (mayUse(id, attached)) {
      String device = devices().map(id, readOnly);
      if (mayUse(id, attached)) {
        return device;
      }
      devices().unmap(id);
    }
    throw Refusals.of(Status.FAILED_PRECONDITION, id + " is not attached to the node " + node);
  }

  private boolean mayUse(Id id, boolean attached) throws IOException {
    return cluster.attachments().get(id.toString()).map(node::equals).orElse(!attached);
  }

  private static String numberOf(String device) throws IOException {
    return Files.readString(
            Path.of("/sys/class/block", Path.of(device).getFileName().toString(), "dev"))
        .strip();
  }

  private static boolean isReadOnly(Path mount) throws IOException, InterruptedException {
    return Programs.output("findmnt", "-n", "-o", "VFS-OPTIONS", "-M", mount.toString())
        .startsWith("ro");
  }

  /** Needs no cluster, so that a node can release a volume during an outage. */
  private Empty unstage(PathRequest request) throws IOException, InterruptedException {
    Path staging = path("the staging path", request.getPath());
    Id id =
        Id.ofVolume(request.getVolumeId())
            .orElseThrow(() -> Refusals.notFound("The volume " + request.getVolumeId()));
    if (id.kind() == Id.Kind.BLOCK) {
      unmount(staging);
      devices().unmap(id);
    } else if (KernelMount.at(staging).isPresent()) {
      var _ = mounter.ashlar("umount", staging.toString());
    }
    return DONE;
  }

  private static void unmount(Path target) throws IOException, InterruptedException {
    while (KernelMount.at(target).isPresent()) {
      var _ = Programs.output("umount", "--internal-only", "--no-canonicalize", target.toString());
    }
  }

  private Empty publish(PublishRequest request) throws IOException, InterruptedException {
    Path target = path("the target path", request.getTargetPath());
    VolumeCapability capability = request.getVolumeCapability();
    Requirements.requireComplete(List.of(capability));
    Path staging = path("the staging path", request.getStagingTargetPath());
    Id id = cluster.existing(request.getVolumeId());
    Requirements.require(id.kind(), capability);
    boolean readOnly = request.getReadonly() || Requirements.isReadOnly(capability);
    boolean attached = request.containsPublishContext(AttachmentService.NODE);
    Path source = staging;
    if (capability.hasBlock()) { // a read-only mount does not protect a device
      source = Path.of(mapAnewIfStale(id, readOnly, attached, staging));
    } else if (KernelMount.at(staging).isEmpty() && !attached) {
      throw Refusals.of(Status.FAILED_PRECONDITION, id + " is not staged at " + staging);
    } else if (id.kind() == Id.Kind.BLOCK) { // the kubelet does not stage again after a failure
      stageBlock(id, staging, capability, attached);
    } else {
      stageDirectory(id, staging, capability);
      if (KernelMount.at(target).filter(KernelMount::isDead).isPresent()) {
        unmount(target);
      }
    }
    if (KernelMount.at(target).isEmpty()) {
      bind(source, target, readOnly);
    } else if (!Files.isSameFile(source, target)
        || (isReadOnly(target) != readOnly && (readOnly || !isReadOnly(staging)))) {
      throw Refusals.of(
          Status.ALREADY_EXISTS, target + " is published with another volume or mode");
    }
    return DONE;
  }

  /** Bind-mounts. A read-only mount is prepared elsewhere, so the target is never writable. */
  private static void bind(Path source, Path target, boolean readOnly)
      throws IOException, InterruptedException {
    Path first = readOnly ? draftOf(target) : target;
    remove(first);
    for (Path point : List.of(first, target)) {
      Files.createDirectories(Files.isDirectory(source) ? point : point.resolveSibling(""));
      if (!Files.exists(point)) {
        Files.createFile(point);
      }
    }
    var _ =
        Programs.output(
            "mount", "-o", readOnly ? "bind,ro" : "bind", source.toString(), first.toString());
    if (readOnly) {
      var _ = Programs.output("mount", "-o", "bind", first.toString(), target.toString());
      remove(first);
    }
  }

  private static Path draftOf(Path target) {
    return target.resolveSibling(target.getFileName() + ".ashlar-draft");
  }

  private static void remove(Path mountPoint) throws IOException, InterruptedException {
    unmount(mountPoint);
    Files.deleteIfExists(mountPoint);
  }

  private static Empty unpublish(PathRequest request) throws IOException, InterruptedException {
    var _ = Refusals.required("the volume's id", request.getVolumeId());
    Path target = path("the target path", request.getPath());
    remove(draftOf(target));
    remove(target);
    return DONE;
  }

  private static KernelMount published(PathRequest request) throws IOException {
    String text = Refusals.required("the volume's path", request.getPath());
    Optional<KernelMount> mount =
        Id.ofVolume(request.getVolumeId()).isEmpty() || text.contains("\0")
            ? Optional.empty()
            : KernelMount.at(Path.of(text));
    return mount.orElseThrow(
        () -> Refusals.notFound("The volume " + request.getVolumeId() + " at " + text));
  }

  private ExpandResponse expand(PathRequest request) throws IOException, InterruptedException {
    KernelMount mount = published(request);
    Id id = cluster.existing(request.getVolumeId());
    long bytes = cluster.size(id).orElse(0);
    if (id.kind() == Id.Kind.BLOCK) {
      if (!devices().isServed(id)) {
        throw Refusals.of(Status.FAILED_PRECONDITION, id + " is not mapped for writing on " + node);
      }
      String device = map(id, false, false);
      if (Files.isDirectory(mount.target()) && !BlockDevices.growFileSystem(device, mount)) {
        throw Refusals.of(
            Status.FAILED_PRECONDITION,
            "Without CAP_SYS_RESOURCE, ext4 grows only when it is mounted anew: restart the pod");
      }
    }
    return ExpandResponse.newBuilder().setCapacityBytes(bytes).build();
  }

  private static VolumeStats stats(PathRequest request) throws IOException, InterruptedException {
    Path path = published(request).target();
    VolumeStats.Usage.Builder bytes =
        VolumeStats.Usage.newBuilder().setUnit(VolumeStats.Unit.BYTES);
    if (!Files.readAttributes(path, BasicFileAttributes.class).isDirectory()) {
      long size = Long.parseLong(Programs.output("blockdev", "--getsize64", path.toString()));
      return VolumeStats.newBuilder().addUsage(bytes.setTotal(size)).build();
    }
    long[] n =
        Stream.of(
                Programs.output("stat", "-f", "-c", "%S %b %f %a %c %d", path.toString())
                    .split(" ", -1))
            .mapToLong(Long::parseLong)
            .toArray();
    return VolumeStats.newBuilder()
        .addUsage(
            bytes.setTotal(n[0] * n[1]).setUsed(n[0] * (n[1] - n[2])).setAvailable(n[0] * n[3]))
        .addUsage(
            VolumeStats.Usage.newBuilder()
                .setUnit(VolumeStats.Unit.INODES)
                .setTotal(n[4])
                .setUsed(n[4] - n[5])
                .setAvailable(n[5]))
        .build();
  }
}
