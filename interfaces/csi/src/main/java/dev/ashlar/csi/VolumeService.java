package dev.ashlar.csi;

import dev.ashlar.cli.Program;
import dev.ashlar.csi.v1.CapacityRange;
import dev.ashlar.csi.v1.CapacityRequest;
import dev.ashlar.csi.v1.CapacityResponse;
import dev.ashlar.csi.v1.ContentSource;
import dev.ashlar.csi.v1.ControllerExpandRequest;
import dev.ashlar.csi.v1.CreateVolumeRequest;
import dev.ashlar.csi.v1.DeleteRequest;
import dev.ashlar.csi.v1.Empty;
import dev.ashlar.csi.v1.ExpandResponse;
import dev.ashlar.csi.v1.ListRequest;
import dev.ashlar.csi.v1.Snapshot;
import dev.ashlar.csi.v1.ValidateRequest;
import dev.ashlar.csi.v1.ValidateResponse;
import dev.ashlar.csi.v1.Volume;
import dev.ashlar.csi.v1.VolumeCapability;
import dev.ashlar.csi.v1.VolumePage;
import dev.ashlar.csi.v1.VolumeResponse;
import dev.ashlar.protocol.Policy;
import dev.ashlar.protocol.SnapshotNames;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.volume.hosting.Attachments;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.concurrent.ThreadLocalRandom;
import org.jspecify.annotations.Nullable;

/** The controller's calls that create, list, expand and delete volumes. */
record VolumeService(Cluster cluster) {
  /** Stands for an absent field of a record. */
  private static final String NONE = "-";

  void register(RpcServer server) {
    server.add(Rpc.CREATE_VOLUME, request -> "the name " + request.getName(), this::create);
    server.add(Rpc.DELETE_VOLUME, DeleteRequest::getId, this::delete);
    server.add(Rpc.CONTROLLER_EXPAND_VOLUME, ControllerExpandRequest::getVolumeId, this::expand);
    server.add(Rpc.VALIDATE_VOLUME_CAPABILITIES, this::validate);
    server.add(Rpc.LIST_VOLUMES, this::list);
    server.add(Rpc.GET_CAPACITY, this::capacity);
  }

  /** The record comes first, so that a repeated call continues with the same volume. */
  private VolumeResponse create(CreateVolumeRequest request) throws IOException {
    String key = Id.key(Refusals.required("a name", request.getName()));
    Requirements.requireComplete(request.getVolumeCapabilitiesList());
    Requirements.requireOnly(request.getModifiableMap());
    String policy = Requirements.policy(request.getParametersMap());
    Map<String, String> context = Requirements.context(request.getParametersMap());
    Id source = source(request.getVolumeContentSource());
    Id.Kind kind = Requirements.kind(request, source);
    String settings =
        " " + (policy.isEmpty() ? NONE : policy) + " " + (source == null ? NONE : source);
    String record = cluster.volumes().get(key).orElse(null);
    if (record == null) {
      long sourceBytes = sizeOfSource(source);
      requireMountable(request, kind, source);
      var _ = Requirements.bytes(kind, request, sourceBytes);
      record =
          cluster
              .volumes()
              .putIfAbsent(
                  key, Id.fresh(kind, key, ThreadLocalRandom.current().nextInt()) + settings);
    }
    Id id = idOf(record);
    if (id.kind() != kind || !record.equals(id + settings)) {
      throw exists(request, "another kind, policy or source");
    }
    long bytes;
    try {
      bytes = provision(id, request, policy, source);
    } catch (IOException | StatusRuntimeException e) {
      if (Refusals.isFinal(e) && cluster.size(id).isEmpty()) { // nobody will call again
        abandon(id, source);
        var _ = sizeOfSource(source); // names a source that was deleted meanwhile
      } else if (Refusals.isFinal(e) && e instanceof IOException) { // a retry must finish it
        throw Refusals.of(Status.ABORTED, id + " is not complete yet: " + Program.explain(e));
      }
      throw e;
    }
    Volume.Builder volume =
        Volume.newBuilder()
            .setVolumeId(id.toString())
            .setCapacityBytes(bytes)
            .putAllVolumeContext(context);
    return VolumeResponse.newBuilder()
        .setVolume(
            source == null ? volume : volume.setContentSource(request.getVolumeContentSource()))
        .build();
  }

  /** Refuses now what a node would refuse, or the claim would be bound but useless. */
  private void requireMountable(CreateVolumeRequest request, Id.Kind kind, @Nullable Id source)
      throws IOException {
    List<VolumeCapability> all = request.getVolumeCapabilitiesList();
    List<VolumeCapability.Mode> modes =
        all.stream().map(each -> each.getAccessMode().getMode()).toList();
    if (modes.containsAll(
            List.of(
                VolumeCapability.Mode.MULTI_NODE_READER_ONLY,
                VolumeCapability.Mode.SINGLE_NODE_MULTI_WRITER))
        && !modes.contains(VolumeCapability.Mode.MULTI_NODE_MULTI_WRITER)) {
      throw Refusals.invalid(
          "Kubernetes cannot attach a claim that is both ReadWriteOnce and ReadOnlyMany: choose one");
    }
    for (VolumeCapability capability : all.stream().filter(VolumeCapability::hasMount).toList()) {
      String type = "";
      if (kind == Id.Kind.BLOCK) {
        String found = source == null ? "" : cluster.blocks().fileSystem(source);
        if (found.isEmpty() && all.stream().allMatch(Requirements::isReadOnly)) {
          throw Refusals.invalid(
              "An empty read-only volume has no file system: add a data source, or use ReadWriteOnce instead");
        }
        type = found.isEmpty() ? Requirements.fileSystem(capability) : found;
        if (!Requirements.accepts(capability, type)) {
          throw Refusals.invalid(
              source + " holds " + type + ": change the fsType, or use it as a raw device");
        }
      }
      MountFlags.requireKnown(type, capability);
    }
  }

  private void abandon(Id id, @Nullable Id source) throws IOException {
    cluster.storage(id).delete(id);
    if (source != null) {
      cluster.storage(id).deleteSnapshot(source.at(Storage.TEMPORARY_SNAPSHOT + id.name()));
    }
    forget(id);
  }

  /** Frees the name of the request, unless a later volume has it. */
  private void forget(Id id) throws IOException {
    cluster.volumes().removeIf(id.key(), record -> idOf(record).equals(id));
  }

  private static StatusRuntimeException exists(CreateVolumeRequest request, String difference) {
    return Refusals.of(
        Status.ALREADY_EXISTS, "The volume " + request.getName() + " exists with " + difference);
  }

  private static Id idOf(String record) {
    return Id.parse(record.split(" ", 2)[0]).orElseThrow();
  }

  private static @Nullable Id source(ContentSource source) {
    String id = source.hasSnapshot() ? source.getSnapshot().getId() : source.getVolume().getId();
    return source.hasSnapshot() || source.hasVolume()
        ? (source.hasSnapshot() ? Id.ofSnapshot(id) : Id.ofVolume(id))
            .orElseThrow(() -> Refusals.notFound("The source " + id))
        : null;
  }

  private long sizeOfSource(@Nullable Id source) throws IOException {
    if (source == null) {
      return 0;
    }
    return (source.snapshot().isEmpty()
            ? cluster.size(source)
            : new SnapshotService(cluster)
                .describe(source).stream().mapToLong(Snapshot::getSizeBytes).findAny())
        .orElseThrow(() -> Refusals.notFound("The source " + source));
  }

  /** Returns the size. A volume is cloned through a snapshot that exists only meanwhile. */
  private long provision(Id id, CreateVolumeRequest request, String policy, @Nullable Id source)
      throws IOException {
    Storage storage = cluster.storage(id);
    CapacityRange range = request.getCapacityRange();
    Id temporary =
        source != null && source.snapshot().isEmpty()
            ? source.at(Storage.TEMPORARY_SNAPSHOT + id.name())
            : null;
    OptionalLong present = storage.size(id);
    if (present.isPresent()
        && ((range.getLimitBytes() > 0 && present.getAsLong() > range.getLimitBytes())
            || (present.getAsLong() < range.getRequiredBytes()
                && (source == null || id.kind() == Id.Kind.DIRECTORY)))) {
      throw exists(request, present.getAsLong() + " bytes");
    }
    long bytes =
        Requirements.bytes(
            id.kind(), request, present.isPresent() ? present.getAsLong() : sizeOfSource(source));
    if (temporary != null && present.isEmpty()) {
      storage.createSnapshot(temporary);
    }
    storage.create(id, bytes, policy, temporary == null ? source : temporary);
    if (temporary != null) {
      storage.deleteSnapshot(temporary);
    }
    return growTo(id, bytes);
  }

  private long growTo(Id id, long bytes) throws IOException {
    long present = cluster.storage(id).size(id).orElseThrow();
    if (present < bytes) {
      cluster.storage(id).grow(id, bytes);
    }
    return Math.max(present, bytes);
  }

  private Empty delete(DeleteRequest request) throws IOException {
    Id id = Id.ofVolume(request.getId()).orElse(null);
    if (id != null) {
      requireDetached(id);
      cluster.storage(id).requireDeletable(id);
      var _ = cluster.deleted().putIfAbsent(id.toString(), NONE);
      forget(id);
      Storage storage = cluster.storage(id);
      storage.unschedule(id);
      for (String snapshot : storage.snapshots(id).keySet()) {
        if (isOwn(id.at(snapshot))) {
          storage.deleteSnapshot(id.at(snapshot));
        }
      }
      cluster.collect(id);
    }
    return Empty.getDefaultInstance();
  }

  /** Whether the driver has taken a snapshot: for a growth, or for a clone that it has recorded. */
  private boolean isOwn(Id snapshot) throws IOException {
    String name = snapshot.snapshot();
    if (!name.startsWith(Storage.TEMPORARY_SNAPSHOT)) {
      return false;
    }
    Id clone = new Id(snapshot.kind(), name.substring(Storage.TEMPORARY_SNAPSHOT.length()), "");
    return name.equals(Storage.GROWTH_SNAPSHOT)
        || (SnapshotNames.isValid(clone.key())
            && cluster
                .volumes()
                .get(clone.key())
                .map(VolumeService::idOf)
                .equals(Optional.of(clone)));
  }

  private void requireDetached(Id id) throws IOException {
    List<Attachments.Attachment> users =
        id.kind() == Id.Kind.BLOCK ? cluster.attachments(id).some() : List.of();
    if (!users.isEmpty()) {
      throw id.attachedTo(users.getFirst().node());
    }
  }

  private ExpandResponse expand(ControllerExpandRequest request) throws IOException {
    var _ = Refusals.required("the volume's id", request.getVolumeId());
    if (!request.hasCapacityRange()) {
      throw Refusals.invalid("The request lacks a capacity range");
    }
    Id id = cluster.existing(request.getVolumeId());
    long bytes =
        Requirements.bytes(id.kind(), request.getCapacityRange(), cluster.size(id).orElse(0));
    return ExpandResponse.newBuilder()
        .setCapacityBytes(growTo(id, bytes))
        .setNodeExpansionRequired(id.kind() == Id.Kind.BLOCK)
        .build();
  }

  private ValidateResponse validate(ValidateRequest request) throws IOException {
    List<VolumeCapability> wanted = request.getVolumeCapabilitiesList();
    Requirements.requireComplete(wanted);
    Id id = cluster.existing(request.getVolumeId());
    return wanted.stream()
        .flatMap(each -> Requirements.objection(id.kind(), each).stream())
        .findFirst()
        .map(ValidateResponse.newBuilder()::setMessage)
        .orElseGet(() ->
            ValidateResponse.newBuilder()
                .setConfirmed(
                    ValidateResponse.Confirmed.newBuilder().addAllVolumeCapabilities(wanted)))
        .build();
  }

  private VolumePage list(ListRequest request) throws IOException {
    Page<VolumeResponse> page = Page.of(cluster.volumes(), request, this::describe);
    return VolumePage.newBuilder()
        .addAllEntries(page.items())
        .setNextToken(page.nextToken())
        .build();
  }

  private Optional<VolumeResponse> describe(String key) throws IOException {
    Id id = cluster.volumes().get(key).map(VolumeService::idOf).orElse(null);
    OptionalLong size = id == null ? OptionalLong.empty() : cluster.size(id);
    return size.stream()
        .mapToObj(bytes ->
            VolumeResponse.newBuilder()
                .setVolume(
                    Volume.newBuilder().setVolumeId(String.valueOf(id)).setCapacityBytes(bytes))
                .build())
        .findAny();
  }

  private CapacityResponse capacity(CapacityRequest request) throws IOException {
    String text = Requirements.policy(request.getParametersMap());
    MasterReply.Space space = cluster.fs().admin().space(text);
    Policy usual = Policy.parse(space.policy());
    Policy wanted = text.isEmpty() ? usual : Policy.parse(text);
    double ratio = (double) (wanted.k() * usual.width()) / (wanted.width() * usual.k());
    return CapacityResponse.newBuilder()
        .setAvailableCapacity((long) (space.usableFreeBytes() * ratio))
        .build();
  }
}
