package dev.ashlar.csi;

import dev.ashlar.cli.Program;
import dev.ashlar.csi.v1.VolumeCapability;
import dev.ashlar.linux.MountEntry;
import dev.ashlar.mount.linux.KernelMount;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.volume.hosting.Attachments;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Makes a volume ready on this node, once for all of its pods, and replaces what has failed. */
record Staging(Cluster cluster, String node, Mappings mappings) {
  private static final Logger LOG = LoggerFactory.getLogger(Staging.class);
  private static final Duration POLL = Duration.ofSeconds(1);

  /** Longer than an election. */
  private static final Duration OUTAGE = Duration.ofSeconds(10);

  /**
   * What a call asks for.
   *
   * @param attached whether the controller has attached the volume for this call
   */
  record Request(Id id, Path path, VolumeCapability capability, boolean attached) {}

  void stage(Request request) throws IOException {
    Targets.requireShared(request.path);
    boolean readOnly = Requirements.isReadOnly(request.capability);
    if (request.id.kind() == Id.Kind.DIRECTORY) {
      stageDirectory(request, readOnly);
    } else if (request.capability.hasBlock()) {
      var _ = device(request, readOnly);
      cluster.formatting().remove(request.id.toString()); // from now on the content is the user's
    } else {
      stageFileSystem(request, readOnly);
    }
  }

  private void stageDirectory(Request request, boolean readOnly) throws IOException {
    String remote = DirectoryStorage.path(request.id);
    if (KernelMount.at(request.path).filter(mount -> !mount.isDead()).isPresent()) {
      if (!MountEntry.at(request.path).orElseThrow().source().endsWith(":" + remote)) {
        throw occupied(request);
      }
      return;
    }
    List<String> options = new ArrayList<>(MountFlags.forMountCommand(request.capability));
    if (readOnly || options.isEmpty()) {
      options.add(readOnly ? "ro" : "rw");
    }
    var _ =
        mappings
            .mounter()
            .ashlar(
                "mount",
                request.path.toString(),
                "--path=" + remote,
                "--allow-other",
                mappings.timeoutOption(),
                "--options=" + String.join(",", options));
  }

  private static StatusRuntimeException occupied(Request request) {
    return Refusals.of(
        Status.ALREADY_EXISTS,
        request.path + " is staged with another volume, file system or mode");
  }

  private void stageFileSystem(Request request, boolean readOnly) throws IOException {
    if (!readOnly && access(request.id, request.attached) != Attachments.Access.EXCLUSIVE) {
      throw Refusals.of(
          Status.FAILED_PRECONDITION,
          request.id + " is attached for several nodes, so its file system cannot be writable");
    }
    MountEntry staged = MountEntry.at(request.path).orElse(null);
    if (staged != null
        && (Targets.deviceOf(staged).isEmpty()
            || !Requirements.accepts(request.capability, staged.type()))) {
      throw occupied(request);
    }
    String device = device(request, readOnly);
    if (KernelMount.at(request.path).isPresent()
        && staged != null
        && (!staged.source().equals(device) || FileSystems.hasFailed(staged))) {
      removeUnusable(request, staged, device, readOnly);
      device = device(request, readOnly);
    }

    if (KernelMount.at(request.path).isEmpty()) {
      try {
        mount(request, device, readOnly);
      } catch (IOException e) {
        throw explainIfFull(request.id, e);
      }
    }
    MountEntry mount = MountEntry.at(request.path).orElseThrow();
    // The volume may be larger than the snapshot that it came from.
    if (mount.options().contains("rw")) {
      try {
        var _ = new FileSystems(cluster).grow(request.id, device, mount);
      } catch (IOException e) {
        if (e instanceof AshlarException || FileSystems.hasFailed(mount)) {
          throw e;
        }
        LOG.warn("{} keeps its old size: {}", request.id, Program.explain(e));
      }
    }
  }

  /** Without space for its writes, e2fsck takes a sound file system for a damaged one. */
  private IOException explainIfFull(Id id, IOException failure) {
    try {
      if (failure instanceof AshlarException || cluster.blocks().freeBytes(id) > 0) {
        return failure;
      }
    } catch (AshlarException e) {
      failure.addSuppressed(e);
      return failure;
    }
    return new AshlarException(
        ErrorCode.NO_SPACE,
        "The cluster is full, so "
            + id
            + " cannot be mounted. First free some space (see 'ashlar health'). "
            + Program.explain(failure));
  }

  private void removeUnusable(Request request, MountEntry staged, String device, boolean readOnly)
      throws IOException {
    if (staged.source().equals(device)) {
      discard(request, readOnly);
      return;
    }
    Mappings.Row owner =
        mappings.all().stream()
            .filter(row -> row.device().equals(staged.source()))
            .findAny()
            .orElse(null);
    if (owner == null) {
      Targets.unmount(request.path);
    } else if (readOnly
        && owner.name().equals(request.id.name())
        && staged.options().contains("ro")) {
      mappings.release(request.id, request.path); // the replay of a journal was interrupted
    } else {
      throw occupied(request);
    }
  }

  /**
   * The snapshot of a mounted file system needs its journal replayed, which a read-only device does
   * not allow. The first reader therefore mounts it writable for a moment.
   */
  private void mount(Request request, String device, boolean readOnly) throws IOException {
    FileSystems fileSystems = new FileSystems(cluster);
    String type = fileSystems.prepare(request.id, device, request.capability, readOnly);
    List<String> flags = MountFlags.of(request.capability);
    try {
      FileSystems.mount(device, type, request.path, readOnly, flags);
    } catch (IOException e) {
      if (!readOnly) {
        throw e;
      }
      mappings.release(request.id, request.path);
      try {
        FileSystems.mount(
            mappings.map(request.id.name(), List.of()), type, request.path, true, flags);
      } finally {
        mappings.release(request.id, request.path);
      }
      FileSystems.mount(device(request, true), type, request.path, true, flags);
    }
  }

  /** Maps a volume, and replaces a mapping that has failed. */
  String device(Request request, boolean readOnly) throws IOException {
    try {
      return map(request.id, request.attached, readOnly);
    } catch (IOException e) {
      if (!Mappings.isStale(e)) {
        throw e;
      }
      discard(request, readOnly);
      return map(request.id, request.attached, readOnly);
    }
  }

  private void discard(Request request, boolean readOnly) throws IOException {
    mappings.discard(request.id, readOnly);
    Targets.unmount(request.path);
  }

  /** A node that has lost its attachment must not map the volume again. */
  String map(Id id, boolean attached, boolean readOnly) throws IOException {
    Attachments.Access access = access(id, attached);
    List<String> options = List.of();
    if (readOnly || access == Attachments.Access.READ) {
      options = List.of("--read-only");
    } else if (access != Attachments.Access.EXCLUSIVE) {
      String mode = access == Attachments.Access.MOVABLE ? "--movable" : "--shared";
      options = List.of(mode, "--while=" + cluster.attachments(id).sharedPath(node));
    }
    String device = mappings.map(id.name(), options);
    try {
      var _ = access(id, attached);
    } catch (StatusRuntimeException e) {
      mappings.discard(id, readOnly);
      throw e;
    }
    return device;
  }

  private Attachments.Access access(Id id, boolean attached) throws IOException {
    Attachments attachments = cluster.attachments(id);
    Optional<Attachments.Attachment> own = attachments.of(node);
    if (own.isEmpty() && (attached || !attachments.some().isEmpty())) {
      throw Refusals.of(
          Status.FAILED_PRECONDITION,
          id
              + " is not attached to the node "
              + node
              + ". If it was detached by force, delete its VolumeAttachment");
    }
    return own.map(Attachments.Attachment::access).orElse(Attachments.Access.EXCLUSIVE);
  }

  /**
   * Needs no cluster. While that is unreachable, the device stays in the background until its cache
   * is written or the node is fenced.
   */
  void unstage(Id id, Path path) throws IOException, InterruptedException {
    if (id.kind() == Id.Kind.DIRECTORY) {
      Targets.unmount(path);
      KernelMount.removeCopies(path);
      return;
    }
    Background release = Background.call(() -> mappings.release(id, path));
    while (!release.await(POLL)) {
      if (!cluster.answers(OUTAGE) && KernelMount.at(path).isEmpty()) {
        release.logFailure("release " + id);
        return;
      }
    }
  }
}
