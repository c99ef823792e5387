package dev.ashlar.csi;

import com.google.protobuf.Timestamp;
import dev.ashlar.csi.v1.CreateSnapshotRequest;
import dev.ashlar.csi.v1.DeleteRequest;
import dev.ashlar.csi.v1.Empty;
import dev.ashlar.csi.v1.ListRequest;
import dev.ashlar.csi.v1.Snapshot;
import dev.ashlar.csi.v1.SnapshotPage;
import dev.ashlar.csi.v1.SnapshotResponse;
import io.grpc.Status;
import java.io.IOException;
import java.time.Instant;
import java.util.Optional;

/** The controller's calls for snapshots. */
record SnapshotService(Cluster cluster) {
  void register(RpcServer server) {
    server.add(Rpc.CREATE_SNAPSHOT, CreateSnapshotRequest::getSourceVolumeId, this::create);
    server.add(Rpc.DELETE_SNAPSHOT, request -> request.getId().split("@", 2)[0], this::delete);
    server.add(Rpc.LIST_SNAPSHOTS, this::list);
  }

  private static Id idOf(String record) {
    return Id.parse(record.split(" ", 2)[0]).orElseThrow();
  }

  private SnapshotResponse create(CreateSnapshotRequest request) throws IOException {
    String key = Id.key(Refusals.required("a name", request.getName()));
    String source = Refusals.required("the source volume", request.getSourceVolumeId());
    Requirements.requireOnly(request.getParametersMap());
    String record = cluster.snapshots().get(key).orElse(null);
    if (record == null) {
      Id volume = cluster.existing(source);
      record =
          cluster
              .snapshots()
              .putIfAbsent(key, volume.at(key) + " " + cluster.size(volume).orElse(0));
    }
    Id id = idOf(record);
    if (!id.volume().toString().equals(source)) {
      throw Refusals.of(
          Status.ALREADY_EXISTS,
          "The snapshot " + request.getName() + " exists, and is of " + id.volume());
    }
    cluster.storage(id).createSnapshot(id);
    return respond(describe(id).orElseThrow());
  }

  private static SnapshotResponse respond(Snapshot snapshot) {
    return SnapshotResponse.newBuilder().setSnapshot(snapshot).build();
  }

  /** Describes a snapshot, even one that was taken outside of Kubernetes. */
  Optional<Snapshot> describe(Id id) throws IOException {
    Instant created = cluster.storage(id).snapshots(id.volume()).get(id.snapshot());
    if (created == null) {
      return Optional.empty();
    }
    long bytes =
        id.kind() == Id.Kind.BLOCK
            ? cluster.blocks().size(id).orElse(0)
            : record(id).map(record -> Long.parseLong(record.split(" ", 2)[1])).orElse(0L);
    return Optional.of(
        Snapshot.newBuilder()
            .setSnapshotId(id.toString())
            .setSourceVolumeId(id.volume().toString())
            .setSizeBytes(bytes)
            .setCreationTime(
                Timestamp.newBuilder()
                    .setSeconds(created.getEpochSecond())
                    .setNanos(created.getNano()))
            .setReadyToUse(true)
            .build());
  }

  private Optional<String> record(Id id) throws IOException {
    return cluster.snapshots().get(id.snapshot()).filter(record -> idOf(record).equals(id));
  }

  private Empty delete(DeleteRequest request) throws IOException {
    Id id = Id.ofSnapshot(request.getId()).orElse(null);
    if (id != null) {
      cluster.storage(id).deleteSnapshot(id);
      cluster.snapshots().removeIf(id.snapshot(), record -> idOf(record).equals(id));
      cluster.collect(id.volume());
    }
    return Empty.getDefaultInstance();
  }

  private SnapshotPage list(ListRequest request) throws IOException {
    String source = request.getSourceVolumeId();
    Page<Snapshot> page =
        request.getSnapshotId().isEmpty()
            ? Page.of(
                cluster.snapshots(),
                request,
                key -> describe(cluster.snapshots().get(key).map(SnapshotService::idOf), source))
            : new Page<>(
                describe(Id.ofSnapshot(request.getSnapshotId()), source).stream().toList(), "");
    return SnapshotPage.newBuilder()
        .addAllEntries(page.items().stream().map(SnapshotService::respond).toList())
        .setNextToken(page.nextToken())
        .build();
  }

  private Optional<Snapshot> describe(Optional<Id> id, String source) throws IOException {
    return id.isPresent() && (source.isEmpty() || id.get().volume().toString().equals(source))
        ? describe(id.get())
        : Optional.empty();
  }
}
