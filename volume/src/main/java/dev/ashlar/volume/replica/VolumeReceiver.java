package dev.ashlar.volume.replica;

import dev.ashlar.client.Guard;
import dev.ashlar.client.transfer.Change;
import dev.ashlar.client.transfer.Replica;
import dev.ashlar.client.transfer.TreeRestore;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.SnapshotNames;
import dev.ashlar.protocol.internal.names.ReceiveMarker;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.volume.attachment.AttachedVolume;
import dev.ashlar.volume.attachment.Attacher;
import dev.ashlar.volume.attachment.SharedLog;
import dev.ashlar.volume.catalog.Catalog;
import dev.ashlar.volume.catalog.UnfinishedLog;
import dev.ashlar.volume.catalog.VolumeRef;
import dev.ashlar.volume.engine.Volume;
import dev.ashlar.volume.inspection.VolumeDiff;
import dev.ashlar.volume.lease.LeaseAcquirer;
import dev.ashlar.volume.lease.LeasedLog;
import dev.ashlar.volume.lifecycle.LogDerivation;
import dev.ashlar.volume.lifecycle.SnapshotTaker;
import dev.ashlar.volume.lifecycle.VolumeService;
import dev.ashlar.volume.previous.PreviousRelease;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.Optional;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Receives one replicated snapshot of a volume. The changes go into a clone of the base snapshot,
 * kept under a reserved snapshot name, the marker. At the end, a clone of the marker replaces the
 * volume, and the marker is renamed to the received snapshot. Until then the volume is unchanged.
 */
final class VolumeReceiver implements Replica.Receiver {
  /** On the marker: the transfer, and the offset below which all of it is durable. */
  private static final String POSITION = "system.volume.received";

  private static final long SAVE_EVERY_BYTES = 64L << 20;

  record Position(long transfer, long offset) {}

  private final VolumeService volumes;
  private final SnapshotPoints points;
  private final Consumer<String> notices;
  private final Catalog catalog;
  private final Attacher attacher;
  private final VolumeRef name;
  private final VolumeRef marker;
  private final Change.Header header;

  /** The lease of the volume, if that exists. */
  private @Nullable LeasedLog old;

  /** The marker snapshot, attached for writing. Null if the snapshot was already received. */
  private @Nullable AttachedVolume work;

  /** The safety snapshot with the content that a forced transfer replaces, or null. */
  private MasterReply.@Nullable Entry forced;

  private long inode;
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

  /** The position at which an interrupted transfer can resume. */
  static Optional<Position> position(SnapshotPoints points) throws AshlarException {
    Optional<Attr> marker = points.catalog().find(points.at(ReceiveMarker.NAME));
    return (marker.isEmpty()
            ? Optional.<String>empty()
            : points.catalog().attribute(marker.get().inode(), POSITION))
        .map(text -> text.split(" ", -1))
        .map(parts -> new Position(Long.parseLong(parts[0]), Long.parseLong(parts[1])));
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
    if (base != null) {
      catalog.awaitAbsorbed(base);
    }
    LeasedLog left =
        catalog.find(marker).isEmpty() ? null : attacher.leases().acquireAfterWriter(marker);
    try {
      if (catalog.find(name).isPresent()) {
        old =
            attacher
                .leases()
                .acquireUnused(
                    name,
                    catalog.get(name).inode(),
                    left == null ? LeaseAcquirer.DETACH_WAIT : LeaseAcquirer.TAKEOVER_WAIT);
        requireUnchanged(old, base, snapshots, force);
      }
      Position position =
          position(points).filter(found -> found.transfer() == header.transfer()).orElse(null);
      if (left != null && position != null) {
        delivered = position.offset();
        inode = left.inode();
        work = attacher.attach(name, left);
      } else {
        createMarker(base, baseInode, left == null ? 0 : left.inode());
      }
    } finally {
      if (left != null && left.inode() != inode) {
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
      LeasedLog volume, @Nullable VolumeRef base, List<Replica.Point> snapshots, boolean force)
      throws AshlarException {
    if (base != null && equalsVolume(base)) {
      return;
    }
    if (position(points).filter(found -> found.offset() == Long.MAX_VALUE).isPresent()
        && equalsVolume(marker)) {
      return; // only the last step of a transfer is missing
    }
    Optional<Replica.Point> newest =
        snapshots.stream()
            .reduce((_, later) -> later)
            .filter(point -> SnapshotNames.isTimed(TreeRestore.SAFETY_PREFIX, point.name()));
    if (newest.isPresent()
        && (force || position(points).isPresent())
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

  /**
   * @param replaced the inode of an earlier transfer's marker, or 0
   */
  private void createMarker(@Nullable VolumeRef base, long baseInode, long replaced)
      throws AshlarException {
    try (UnfinishedLog file = new UnfinishedLog(catalog, name)) {
      inode =
          base == null
              ? catalog.fs.mknod(file.directory, file.name, Catalog.FILE_MODE, "").inode()
              : sameVolume()
                  .call(() -> new LogDerivation(catalog).derive(base, baseInode, name, file));
      // The volume may have been given another policy since its base was received.
      String policy = catalog.fs.getattr(old == null ? inode : old.inode()).policy();
      if (!policy.equals(catalog.fs.getattr(inode).policy())) {
        var _ = catalog.fs.setPolicy(inode, policy);
      }
      if (old != null && base != null && base.withoutSnapshot().equals(name)) {
        new SharedLog(catalog, old.inode()).passOn(inode);
      }
      LeasedLog log = attacher.leases().acquireUnpublished(name, inode);
      work = base == null ? attacher.attachEmpty(name, log) : attacher.attach(name, log);
      // New writes must lie beyond the later snapshots, or the cleaner would take them for shared.
      if (old != null) {
        work.skipLogTo(old.size());
      }
      work.resize(header.volumeBytes());
      save(work, 0);
      if (replaced == 0) {
        sameVolume().run(() -> file.publish(marker));
      } else {
        file.replace(marker, sameVolume().named(file.directory, marker.toString(), replaced));
      }
    }
  }

  /** Holds while the name has the volume that the transfer began with, or still has none. */
  private Guard sameVolume() throws AshlarException {
    return catalog.guard(name, old == null ? 0 : old.inode());
  }

  private void save(AttachedVolume volume, long offset) throws AshlarException {
    volume.flush();
    catalog.setAttribute(inode, POSITION, header.transfer() + " " + offset);
    unsavedBytes = 0;
  }

  @Override
  public long delivered() {
    return work == null ? Long.MAX_VALUE : delivered;
  }

  @Override
  public void accept(Change change) throws IOException {
    AttachedVolume volume = work;
    if (volume == null) {
      return;
    }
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
      case Change.End _ -> finish(volume);
      default -> throw damaged("it has a record for a directory");
    }
    if (unsavedBytes >= SAVE_EVERY_BYTES) {
      save(volume, end);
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

  private void finish(AttachedVolume volume) throws AshlarException {
    save(volume, Long.MAX_VALUE);
    PreviousRelease.markReceived(catalog, inode);
    catalog.setAttribute(inode, Catalog.GUID, Long.toString(header.guid()));
    // Record the time: mtime is from a client's clock, and serving the log changes ctime.
    catalog.setAttribute(
        inode, Catalog.RECEIVED_AT, Long.toString(catalog.fs.getattr(inode).changedNs()));
    work = null;
    volume.close();
    try (LeasedLog complete = attacher.leases().acquireUnpublished(name, inode);
        UnfinishedLog file = new UnfinishedLog(catalog, name)) {
      if (catalog.get(marker).inode() != inode) {
        throw new AshlarException(
            ErrorCode.CONFLICT, "Another receive or replicate has taken over volume " + name);
      }
      long received = new LogDerivation(catalog).copy(marker, inode, file);
      new SharedLog(catalog, inode).passOn(received);
      complete
          .guard(marker)
          .run(() -> {
            if (old == null) {
              file.publish(name);
            } else {
              file.replace(name, old.guard(name));
            }
          });
      String snapshot = points.at(header.name()).toString();
      complete
          .guard(marker)
          .named(file.directory, name.toString(), received)
          .run(() ->
              catalog.fs.rename(
                  file.directory, marker.toString(), file.directory, snapshot, true, false));
    }
  }

  @Override
  public void undo() {
    try {
      if (work != null && !work.isFenced()) {
        catalog
            .guard(marker, inode)
            .run(() -> catalog.fs.unlink(catalog.directory(), marker.toString()));
        MasterReply.Entry safety = forced;
        if (safety != null) {
          sameVolume().run(() -> catalog.unlinkIfPresent(safety));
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
      work.abandon();
    }
    if (old != null) {
      old.close();
    }
  }
}
