package dev.ashlar.csi;

import dev.ashlar.csi.v1.CapacityRange;
import dev.ashlar.csi.v1.Empty;
import dev.ashlar.csi.v1.ExpandResponse;
import dev.ashlar.csi.v1.NodeInfo;
import dev.ashlar.csi.v1.PathRequest;
import dev.ashlar.csi.v1.PublishRequest;
import dev.ashlar.csi.v1.StageRequest;
import dev.ashlar.csi.v1.VolumeCapability;
import dev.ashlar.linux.MountEntry;
import dev.ashlar.mount.linux.KernelMount;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Predicate;

/**
 * The calls that make volumes available on a node. The mount table is their only local state.
 *
 * @param maxVolumes 0 for no limit
 */
record NodeService(Cluster cluster, String node, Mappings mappings, int maxVolumes) {
  private static final Empty DONE = Empty.getDefaultInstance();

  void register(RpcServer server) {
    Statistics statistics = new Statistics(mappings);
    server.add(
        Rpc.NODE_GET_INFO,
        _ -> NodeInfo.newBuilder().setNodeId(node).setMaxVolumesPerNode(maxVolumes).build());
    server.add(Rpc.NODE_STAGE_VOLUME, request -> subject(request.getVolumeId()), this::stage);
    server.add(Rpc.NODE_UNSTAGE_VOLUME, request -> subject(request.getVolumeId()), this::unstage);
    server.add(Rpc.NODE_PUBLISH_VOLUME, request -> subject(request.getVolumeId()), this::publish);
    server.add(Rpc.NODE_UNPUBLISH_VOLUME, request -> request.getPath(), NodeService::unpublish);
    server.add(Rpc.NODE_EXPAND_VOLUME, request -> subject(request.getVolumeId()), this::expand);
    server.add(
        Rpc.NODE_GET_VOLUME_STATS,
        request -> "the statistics of " + request.getPath(),
        request -> {
          MountEntry mount = published(request);
          return statistics.of(idOf(request), mount);
        });
  }

  /** The key that serializes calls: per node, so that a hung node cannot block its fencing. */
  private String subject(String volumeId) {
    return volumeId + " on " + node;
  }

  /** Lets the controller attach volumes to this node. */
  void announce() throws IOException {
    var _ = cluster.nodes().putIfAbsent(Id.key(node), node);
  }

  private Staging staging() {
    return new Staging(cluster, node, mappings);
  }

  private static Path path(String field, String text) {
    if (!Refusals.required(field, text).startsWith("/") || text.contains("\0")) {
      throw Refusals.invalid("The path '" + text + "' is not absolute");
    }
    return Path.of(text).normalize();
  }

  private static Id idOf(PathRequest request) {
    return Id.ofVolume(request.getVolumeId())
        .orElseThrow(() -> Refusals.notFound("The volume " + request.getVolumeId()));
  }

  private Staging.Request check(
      String volumeId, String stagingPath, VolumeCapability capability, Map<String, String> context)
      throws IOException {
    Path path = path("the staging path", stagingPath);
    Requirements.requireComplete(List.of(capability));
    Id id = cluster.existing(volumeId);
    Optional<String> objection = Requirements.objection(id.kind(), capability);
    if (objection.isPresent()) {
      throw Refusals.of(Status.FAILED_PRECONDITION, objection.get());
    }
    if (id.kind() == Id.Kind.DIRECTORY) {
      MountFlags.requireKnown("", capability);
    }
    return new Staging.Request(id, path, capability, context.containsKey(AttachmentService.NODE));
  }

  private Empty stage(StageRequest request) throws IOException {
    staging()
        .stage(
            check(
                request.getVolumeId(),
                request.getStagingTargetPath(),
                request.getVolumeCapability(),
                request.getPublishContextMap()));
    return DONE;
  }

  private Empty unstage(PathRequest request) throws IOException, InterruptedException {
    Path path = path("the staging path", request.getPath());
    staging().unstage(idOf(request), path);
    return DONE;
  }

  private Empty publish(PublishRequest request) throws IOException {
    var _ = Refusals.required("the volume's id", request.getVolumeId());
    Path target = path("the target path", request.getTargetPath());
    VolumeCapability capability = request.getVolumeCapability();
    Requirements.requireComplete(List.of(capability));
    if (request.getStagingTargetPath().isEmpty()) {
      throw Refusals.of(Status.FAILED_PRECONDITION, "The request lacks the staging path");
    }
    Staging.Request staged =
        check(
            request.getVolumeId(),
            request.getStagingTargetPath(),
            capability,
            request.getPublishContextMap());
    if (capability.hasMount() && KernelMount.at(staged.path()).isEmpty() && !staged.attached()) {
      throw Refusals.of(
          Status.FAILED_PRECONDITION, staged.id() + " is not staged at " + staged.path());
    }
    Targets.requireShared(target.resolveSibling(""));
    if (Requirements.hasOneTarget(capability) && KernelMount.at(target).isEmpty()) {
      requireUnpublished(staged);
    }
    boolean readOnly = request.getReadonly() || Requirements.isReadOnly(capability);
    List<String> options = new ArrayList<>(MountFlags.of(capability));
    options.add(readOnly ? "ro" : "rw");
    if (capability.hasBlock()) { // a read-only mount does not protect a device
      String device = staging().device(staged, readOnly);
      bind(Path.of(device), target, options, mount -> Targets.deviceOf(mount).equals(device));
    } else {
      staging().stage(staged); // the kubelet does not stage again after a failure
      MountEntry source = MountEntry.at(staged.path()).orElseThrow();
      options.addAll(source.options());
      bind(staged.path(), target, options, mount -> mount.device().equals(source.device()));
    }
    return DONE;
  }

  private void requireUnpublished(Staging.Request staged) throws IOException {
    List<String> devices =
        staged.id().kind() == Id.Kind.BLOCK
            ? mappings.of(staged.id()).stream().map(Mappings.Row::device).toList()
            : List.of();
    Optional<String> other =
        Targets.find(
            staged.path(),
            mount ->
                devices.contains(Targets.deviceOf(mount))
                    || mount.source().endsWith(":" + DirectoryStorage.path(staged.id())));
    if (other.isPresent()) {
      throw Refusals.of(
          Status.FAILED_PRECONDITION,
          "The access mode of " + staged.id() + " allows one target, which is " + other.get());
    }
  }

  /**
   * Replaces a target whose volume has failed, so that a container that restarts gets a new one.
   */
  private void bind(
      Path source, Path target, List<String> options, Predicate<MountEntry> isOfSource)
      throws IOException {
    MountEntry present = MountEntry.at(target).orElse(null);
    if (present != null && !isOfSource.test(present) && hasFailed(target, present)) {
      Targets.unmount(target);
      present = null;
    }
    if (present == null) {
      Targets.bind(source, target, MountFlags.bits(options.stream()));
    } else if (!isOfSource.test(present) || !MountFlags.hold(options, present.options())) {
      throw Refusals.of(
          Status.ALREADY_EXISTS, target + " is published with another volume or mode");
    }
  }

  private boolean hasFailed(Path target, MountEntry mount) throws IOException {
    String device = Targets.deviceOf(mount);
    return device.isEmpty()
        ? KernelMount.at(target).filter(KernelMount::isDead).isPresent()
        : mappings.all().stream().noneMatch(row -> row.device().equals(device));
  }

  private static Empty unpublish(PathRequest request) throws IOException {
    var _ = Refusals.required("the volume's id", request.getVolumeId());
    Targets.remove(path("the target path", request.getPath()));
    return DONE;
  }

  private static MountEntry published(PathRequest request) throws IOException {
    String text = Refusals.required("the volume's path", request.getPath());
    Optional<MountEntry> mount =
        Id.ofVolume(request.getVolumeId()).isEmpty() || text.contains("\0")
            ? Optional.empty()
            : MountEntry.at(Path.of(text));
    return mount.orElseThrow(
        () -> Refusals.notFound("The volume " + request.getVolumeId() + " at " + text));
  }

  /** A read-only device keeps the size and the content that it had at its start. */
  ExpandResponse expand(PathRequest request) throws IOException {
    MountEntry mount = published(request);
    Id id = cluster.existing(request.getVolumeId());
    long bytes = cluster.size(id).orElse(0);
    if (CapacityRange.parseFrom(request.getDetail()).getRequiredBytes() > bytes && bytes > 0) {
      throw Refusals.of(
          Status.OUT_OF_RANGE,
          id + " has only " + bytes + " bytes: expand it at the controller first");
    }
    if (id.kind() == Id.Kind.BLOCK) {
      boolean attached = cluster.attachments(id).of(node).isPresent();
      List<Mappings.Row> served = mappings.of(id).stream().filter(row -> !row.stopped()).toList();
      if (served.isEmpty()) {
        throw notMapped(id);
      }
      if (served.stream().anyMatch(row -> !row.readOnly())) {
        String device = staging().map(id, attached, /* readOnly= */ false);
        if (served.stream().noneMatch(row -> row.device().equals(device))) {
          mappings.discard(id, /* readOnly= */ false); // a fence had just removed the mapping
          throw notMapped(id);
        }
        grow(id, device, mount);
      }
    }
    return ExpandResponse.newBuilder().setCapacityBytes(bytes).build();
  }

  private StatusRuntimeException notMapped(Id id) {
    return Refusals.of(Status.FAILED_PRECONDITION, id + " is not mapped on " + node);
  }

  /** The pod's own mount may be read-only. */
  private void grow(Id id, String device, MountEntry published) throws IOException {
    Optional<MountEntry> writable =
        MountEntry.all().stream()
            .filter(mount ->
                mount.device().equals(published.device())
                    && mount.source().equals(device)
                    && mount.options().contains("rw"))
            .findFirst();
    Optional<String> obstacle =
        writable.isEmpty()
            ? Optional.empty()
            : new FileSystems(cluster).grow(id, device, writable.get());
    if (obstacle.isPresent()) { // with this code, the kubelet still starts the pod
      throw Refusals.of(Status.FAILED_PRECONDITION, obstacle.get());
    }
  }
}
