package dev.ashlar.volume.replica;

import dev.ashlar.client.transfer.Change;
import dev.ashlar.client.transfer.Replica;
import dev.ashlar.client.transfer.TreeRestore;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.SnapshotNames;
import dev.ashlar.protocol.internal.names.ReceiveMarker;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.VolumeCommand;
import dev.ashlar.protocol.message.VolumeRow;
import dev.ashlar.volume.attachment.AttachedVolume;
import dev.ashlar.volume.attachment.Attacher;
import dev.ashlar.volume.attachment.SharedLog;
import dev.ashlar.volume.catalog.AbsorptionWait;
import dev.ashlar.volume.catalog.Catalog;
import dev.ashlar.volume.catalog.VolumeRef;
import dev.ashlar.volume.engine.Volume;
import dev.ashlar.volume.files.LogHead;
import dev.ashlar.volume.inspection.VolumeDiff;
import dev.ashlar.volume.lease.Draft;
import dev.ashlar.volume.lease.LeaseSource;
import dev.ashlar.volume.lease.LeasedLog;
import dev.ashlar.volume.lifecycle.Drafts;
import dev.ashlar.volume.lifecycle.SnapshotTaker;
import dev.ashlar.volume.lifecycle.VolumeService;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.Optional;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Receives one replicated snapshot of a volume. The changes go into a draft that begins as the base
 * snapshot. At the end, one command makes it the content of the volume and takes the snapshot.
 * Until then the volume is unchanged.
 */
final class VolumeReceiver implements Replica.Receiver {

  private static final long SAVE_EVERY_BYTES = 64L << 20;

  private final VolumeService volumes;
  private final SnapshotPoints points;
  private final Consumer<String> notices;
  private final Catalog catalog;
  private final Attacher attacher;
  private final Drafts drafts;
  private final VolumeRef name;
  private final VolumeRef marker;
  private final Change.Header header;

  /** The lease of the volume, if that exists. */
  private @Nullable LeasedLog old;

  /** Null if the snapshot was already received. */
  private @Nullable Work work;

  private record Work(Draft draft, AttachedVolume volume) {}

  /** The safety snapshot with the content that a forced transfer replaces, or null. */
  private MasterReply.@Nullable Entry forced;

  private long delivered;
  private long end;
  private long unsavedBytes;

  private VolumeReceiver(
      VolumeService volumes, VolumeRef name, Consumer<String> notices, Change.Header header) {
    this.volumes = volumes;
    this.name = name;
    this.notices = notices;
    this.header = header;
    attacher = volumes.attacher();
    drafts = volumes.drafts();
    catalog = attacher.catalog();
    points = new SnapshotPoints(catalog, name);
    marker = points.at(ReceiveMarker.NAME);
  }

  static VolumeReceiver begin(
      VolumeService volumes,
      VolumeRef name,
      Consumer<String> notices,
      Change.Header header,
      boolean force)
      throws IOException {
    VolumeReceiver receiver = new VolumeReceiver(volumes, name, notices, header);
    try {
      receiver.prepare(force);
      return receiver;
    } catch (IOException | RuntimeException e) {
      receiver.close();
      throw e;
    }
  }

  private void prepare(boolean force) throws IOException {
    if (header.volumeBytes() == 0) {
      throw new AshlarException(
          ErrorCode.INVALID, "This is the stream of a directory; use 'ashlar receive'");
    }
    Volume.checkSize(header.volumeBytes());
    volumes.requireSupport();
    List<Replica.Point> snapshots = points.snapshots();
    VolumeRef target = points.at(header.name());
    if (snapshots.stream()
        .anyMatch(point -> point.name().equals(header.name()) && point.guid() == header.guid())) {
      notices.accept(target + " was received before");
      return;
    }
    if (target.equals(marker) || catalog.find(target).isPresent()) {
      throw new AshlarException(
          ErrorCode.EXISTS,
          target.title()
              + " exists and is another snapshot than the one that is sent; remove it first");
    }
    VolumeRef base = header.base().isEmpty() ? null : findBase(snapshots);
    long baseInode = base == null ? 0 : catalog.get(base).inode();
    if (base != null && base.volume().equals(name.volume())) {
      var _ =
          new AbsorptionWait(catalog, baseInode)
              .briefly(() -> LogHead.isStub(catalog.requireSame(base, baseInode).size()));
    } else if (base != null && catalog.hasRows()) {
      var _ = drafts.awaitShareable(base, baseInode);
    }

    Drafts.Unfinished earlier = drafts.unfinished(name).orElse(null);
    LeasedLog left =
        earlier == null ? null : attacher.leases().acquireAfterWriter(name, earlier.draft());
    try {
      Attr present = catalog.find(name).orElse(null);
      if (present != null) {
        old =
            attacher
                .leases()
                .acquireUnused(
                    name,
                    present.inode(),
                    left == null ? LeaseSource.DETACH_WAIT : LeaseSource.TAKEOVER_WAIT);
        requireUnchanged(
            old,
            base,
            snapshots,
            force,
            earlier == null ? VolumeRow.Transfer.NONE : earlier.position());
      }
      if (earlier != null
          && left != null
          && !earlier.position().equals(VolumeRow.Transfer.NONE)
          && earlier.position().id() == header.transfer()) {
        delivered = earlier.position().offset();
        work = new Work(earlier.draft(), attacher.attach(name, left));
        left = null;
      } else {
        createDraft(base, baseInode);
      }
    } finally {
      if (left != null) {
        left.close();
      }
    }
  }

  /** The base of a clone is a snapshot of its origin, which may have another name here. */
  private VolumeRef findBase(List<Replica.Point> snapshots) throws AshlarException {
    Optional<VolumeRef> base =
        snapshots.stream()
            .filter(point -> point.guid() == header.baseGuid())
            .findFirst()
            .map(point -> points.at(point.name()));
    if (base.isEmpty() && header.base().contains("@")) {
      base =
          points.findAmong(volumes.names(), points.at(header.base()).snapshot(), header.baseGuid());
    }
    return base.orElseThrow(() ->
        new AshlarException(
            ErrorCode.CONFLICT,
            "The stream has the changes since the snapshot '"
                + header.base()
                + "', which volume "
                + name
                + " has not received; send that first, or give --since a snapshot that both sides have"));
  }

  /** Fails if the transfer would replace unsaved changes: content that no snapshot has. */
  private void requireUnchanged(
      LeasedLog volume,
      @Nullable VolumeRef base,
      List<Replica.Point> snapshots,
      boolean force,
      VolumeRow.Transfer earlier)
      throws AshlarException {
    if (base != null && equalsVolume(base)) {
      return;
    }
    if (earlier.offset() == Long.MAX_VALUE && equalsVolume(marker)) {
      return; // only the last step of a transfer is missing
    }
    Optional<Replica.Point> newest =
        snapshots.stream()
            .reduce((_, later) -> later)
            .filter(point -> SnapshotNames.isTimed(TreeRestore.SAFETY_PREFIX, point.name()));
    if (newest.isPresent()
        && (force || !earlier.equals(VolumeRow.Transfer.NONE))
        && equalsVolume(points.at(newest.get().name()))) {
      return; // an earlier attempt was forced
    }
    if (!force) {
      throw new AshlarException(
          ErrorCode.CONFLICT,
          name.title()
              + (base == null
                  ? " exists, and has no snapshot in common with the source; choose another name, or add --force to replace its content"
                  : " has changed since its snapshot '"
                      + base.snapshot()
                      + "'; add --force to undo the changes"));
    }
    VolumeRef safety =
        points.at(
            SnapshotNames.unused(
                TreeRestore.SAFETY_PREFIX,
                catalog.world.wallMs(),
                snapshots.stream().map(Replica.Point::name).toList()));
    Attr file =
        volume.guard(name).call(() -> new SnapshotTaker(catalog).take(List.of(safety))).getFirst();
    forced = new MasterReply.Entry(safety.toString(), file);
    notices.accept("The content of volume " + name + " will be replaced; " + safety + " has it");
  }

  private boolean equalsVolume(VolumeRef snapshot) throws AshlarException {
    try (VolumeDiff diff = volumes.diff(snapshot, name)) {
      return diff.isEmpty();
    }
  }

  private void createDraft(@Nullable VolumeRef base, long baseInode) throws AshlarException {
    // The volume may have been given another policy since its base was received.
    VolumeCommand.Spec spec =
        drafts.spec(name, old == null ? "" : catalog.fs.getattr(old.inode()).policy());
    Draft draft =
        catalog
            .guard(name, old == null ? 0 : old.inode())
            .call(() ->
                base == null ? drafts.blank(spec, true) : drafts.copy(base, baseInode, spec, true));
    Attr origin =
        base == null || base.volume().equals(name.volume())
            ? null
            : catalog.find(base.withoutSnapshot()).orElse(null);
    if (origin != null) {
      new SharedLog(catalog, origin.inode()).noteCloned(catalog.fs.getattr(draft.log()).size());
    }
    LeasedLog log = attacher.leases().acquire(name, draft);
    Work started =
        new Work(
            draft, base == null ? attacher.attachEmpty(name, log) : attacher.attach(name, log));
    work = started;
    started.volume.resize(header.volumeBytes());
    save(started, 0);
  }

  private void save(Work current, long offset) throws AshlarException {
    current.volume.flush();
    current.draft.saveTransfer(new VolumeRow.Transfer(header.transfer(), offset));
    unsavedBytes = 0;
  }

  @Override
  public long delivered() {
    return work == null ? Long.MAX_VALUE : delivered;
  }

  @Override
  public void accept(Change change) throws IOException {
    Work current = work;
    if (current == null) {
      return;
    }
    AttachedVolume volume = current.volume;
    switch (change) {
      case Change.Data(long offset, byte[] bytes) -> {
        if (isNeeded(offset, bytes.length)) {
          volume.write(offset, ByteBuffer.wrap(bytes));
          unsavedBytes += bytes.length;
        }
      }
      case Change.Hole(long offset, long length) -> {
        if (isNeeded(offset, length)) {
          volume.trim(offset, length);
        }
      }
      case Change.End _ -> finish(current);
      default -> throw damaged("it has a record for a directory");
    }
    if (unsavedBytes >= SAVE_EVERY_BYTES) {
      save(current, end);
    }
  }

  private boolean isNeeded(long offset, long length) throws AshlarException {
    if (offset < end || offset > header.volumeBytes() - length) {
      throw damaged("a range is out of order or outside the volume");
    }
    end = offset + length;
    return end > delivered;
  }

  private static AshlarException damaged(String reason) {
    return new AshlarException(
        ErrorCode.CORRUPT, "The stream is damaged: " + reason + ". Send it again");
  }

  private void finish(Work complete) throws AshlarException {
    save(complete, Long.MAX_VALUE);
    work = null;
    complete.volume.close();
    try (LeasedLog _ = attacher.leases().acquire(name, complete.draft)) {
      complete.draft.publish(old, null, new VolumeCommand.Received(header.name(), header.guid()));
    }
  }

  @Override
  public void undo() {
    try {
      if (work != null && !work.volume.isFenced()) {
        work.draft.discard();
        MasterReply.Entry safety = forced;
        if (safety != null && old != null) {
          long directory = catalog.directory();
          var _ =
              catalog
                  .guard(name, old.inode())
                  .named(directory, safety.name(), safety.attr().inode())
                  .attempt(() -> catalog.fs.unlink(directory, safety.name()));
          notices.accept(name.title() + " keeps its content");
        }
      }
    } catch (AshlarException e) {
      notices.accept(
          marker + " is left behind, and the next receive replaces it: " + e.getMessage());
    }
  }

  @Override
  public void close() {
    if (work != null) {
      work.volume.abandon();
    }
    if (old != null) {
      old.close();
    }
  }
}
