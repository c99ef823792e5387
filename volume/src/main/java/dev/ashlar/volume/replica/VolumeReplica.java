package dev.ashlar.volume.replica;

import dev.ashlar.client.Guard;
import dev.ashlar.client.Snapshots;
import dev.ashlar.client.transfer.Change;
import dev.ashlar.client.transfer.ChangeSink;
import dev.ashlar.client.transfer.DifferenceFilter;
import dev.ashlar.client.transfer.Replica;
import dev.ashlar.client.transfer.Replica.Point;
import dev.ashlar.client.transfer.SideRoles;
import dev.ashlar.client.tree.OrderedTasks;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.internal.names.ReceiveMarker;
import dev.ashlar.protocol.internal.volume.VolumeFiles;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.JobNote;
import dev.ashlar.protocol.message.TreeReply;
import dev.ashlar.protocol.message.VolumeRow;
import dev.ashlar.volume.catalog.Catalog;
import dev.ashlar.volume.catalog.VolumeRef;
import dev.ashlar.volume.engine.MapComparison;
import dev.ashlar.volume.inspection.VolumeDiff;
import dev.ashlar.volume.lease.LeasedLog;
import dev.ashlar.volume.lifecycle.Drafts;
import dev.ashlar.volume.lifecycle.VolumeService;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** A volume as the source or target of replication. */
public final class VolumeReplica implements Replica, SideRoles.OfVolume {
  /** Smaller than a record may be, because many reads are under way at once. */
  private static final int PIECE_BYTES = 256 << 10;

  private final VolumeService volumes;
  private final Catalog catalog;
  private final VolumeRef name;
  private final Consumer<String> notices;

  /**
   * @param name a volume, which need not exist yet
   * @param notices receives messages for the user
   */
  public VolumeReplica(VolumeService volumes, VolumeRef name, Consumer<String> notices) {
    this.volumes = volumes;
    this.name = name;
    this.notices = notices;
    catalog = volumes.attacher().catalog();
  }

  @Override
  public SideRoles roles() throws AshlarException {
    return new SideRoles(
        catalog.fs, catalog.fs.resolve(VolumeFiles.DIRECTORY + "/.").attr().inode(), name.volume());
  }

  @Override
  public void revert(String snapshot, Calls.Action<IOException> then) throws IOException {
    // The masters let only the holder of a transfer's lease replace the log of a read-only volume.
    Drafts drafts = volumes.drafts();
    try (Drafts.Scope marker = new Drafts.Scope(drafts.blank(drafts.spec(name, ""), true));
        LeasedLog leased = drafts.leases().acquire(name, marker.draft())) {
      Guard guard = leased.guard(at(ReceiveMarker.NAME));
      roles().requireNotPromoted();
      boolean differs;
      try (VolumeDiff diff = volumes.diff(at(snapshot), name)) {
        differs = !diff.isEmpty();
      }
      if (differs) {
        guard
            .call(() -> volumes.restore(at(snapshot)))
            .ifPresent(kept ->
                notices.accept(
                    "Volume "
                        + name
                        + " has returned to the last complete round; "
                        + kept
                        + " keeps the previous state"));
      }
      guard.run(then::run);
    }
  }

  @Override
  public List<Point> snapshots() throws AshlarException {
    return points().snapshots();
  }

  @Override
  public Point named(String snapshot) throws AshlarException {
    return points().named(snapshot);
  }

  private SnapshotPoints points() {
    return new SnapshotPoints(catalog, name);
  }

  private VolumeRef at(String snapshot) {
    return points().at(snapshot);
  }

  @Override
  public @Nullable Point sharedOrigin(Replica other) throws AshlarException {
    Optional<VolumeRef> origin = volumes.origin(name, volumes.identity(name));
    VolumeReplica copy = (VolumeReplica) other;
    if (origin.isEmpty() || !copy.catalog.hasRows()) {
      return null;
    }
    List<Point> candidates = new ArrayList<>();
    try {
      for (Point point :
          new SnapshotPoints(catalog, origin.get().withoutSnapshot()).snapshots().reversed()) {
        candidates.add(
            point.name().equals(origin.get().snapshot()) ? 0 : candidates.size(),
            new Point(origin.get().volume() + "@" + point.name(), point.guid(), point.createdNs()));
      }
      List<VolumeRef> names = copy.volumes.names();
      for (Point point : candidates) {
        if (copy.points().findAmong(names, at(point.name()).snapshot(), point.guid()).isPresent()) {
          return point;
        }
      }
    } catch (AshlarException e) {
      if (e.code() != ErrorCode.PERMISSION) { // credentials for one volume see no other
        throw e;
      }
    }
    return null;
  }

  @Override
  public Point snapshot(String snapshot, boolean current) throws AshlarException {
    volumes.snapshot(at(snapshot));
    return named(snapshot);
  }

  @Override
  public void remove(Point snapshot) throws AshlarException {
    volumes.remove(at(snapshot.name()), inodeOf(snapshot));
  }

  /** Fails with NOT_FOUND if the name now belongs to another snapshot. A guid of 0 matches any. */
  private long inodeOf(Point snapshot) throws AshlarException {
    VolumeRef full = at(snapshot.name());
    Attr log = catalog.get(full);
    if (snapshot.guid() != 0
        && snapshot.guid()
            != points().point(snapshot.name(), log, catalog.fs.admin().status().cluster()).guid()) {
      throw new AshlarException(ErrorCode.NOT_FOUND, full.title() + " was replaced by another");
    }
    return log.inode();
  }

  @Override
  public Protector protector() {
    return new Protections();
  }

  private final class Protections implements Protector {
    @Override
    public Map<String, TreeReply.Protection> protections() throws AshlarException {
      return volumes.protections(name);
    }

    @Override
    public void hold(Point snapshot, String holder, String note, @Nullable JobNote job)
        throws AshlarException {
      volumes.hold(at(snapshot.name()), holder, note, job);
    }

    @Override
    public void release(Point snapshot, String holder) throws AshlarException {
      var _ = volumes.release(at(snapshot.name()), holder);
    }

    @Override
    public void lock(Point snapshot, Duration term) throws AshlarException {
      VolumeRef full = at(snapshot.name());
      catalog.guard(full, inodeOf(snapshot)).run(() -> volumes.lock(full, term));
    }

    @Override
    public void checkLockTerm(Duration term) throws AshlarException {
      catalog.fs.snapshots().checkLockTerm(term);
    }

    @Override
    public Instant trustedTime() throws AshlarException {
      return catalog.fs.admin().trustedTime();
    }
  }

  @Override
  public Change.Header header(@Nullable Point base, Point snapshot) throws AshlarException {
    try (VolumeDiff content = volumes.diff(null, at(snapshot.name()))) {
      return new Change.Header(
          snapshot.name(),
          snapshot.guid(),
          base == null ? "" : base.name(),
          base == null ? 0 : base.guid(),
          content.size());
    }
  }

  @Override
  public void send(@Nullable Point base, Point snapshot, ChangeSink sink) throws IOException {
    try (var _ = holdWhileOpen(base);
        var _ = holdWhileOpen(snapshot);
        VolumeDiff diff = volumes.diff(base == null ? null : at(base.name()), at(snapshot.name()));
        OrderedTasks tasks = new OrderedTasks(catalog.world)) {
      for (long at = sink.delivered(); at < diff.size(); ) {
        long offset = at;
        MapComparison.Run run = diff.run(offset, diff.size() - offset);
        if (run.hasData()) {
          sendData(diff, offset, offset + run.length(), tasks, sink);
        } else if (run.changed()) {
          tasks.then(() -> sink.accept(new Change.Hole(offset, run.length())));
        }
        at += run.length();
      }
      tasks.drain();
    }
    sink.accept(new Change.End(null));
  }

  @Override
  public void sendDifferences(Replica other, Point base, Point snapshot, ChangeSink sink)
      throws IOException {
    VolumeReplica copy = (VolumeReplica) other;
    try (var _ = copy.holdWhileOpen(base);
        VolumeDiff original = copy.volumes.diff(null, copy.at(base.name()))) {
      long common = Math.min(original.size(), header(null, snapshot).volumeBytes());
      send(null, snapshot, new DifferenceFilter(sink, original::read, common, ""));
    }
  }

  private Snapshots.Hold holdWhileOpen(@Nullable Point snapshot) throws AshlarException {
    return snapshot == null ? () -> {} : volumes.holdWhileOpen(at(snapshot.name()));
  }

  @Override
  public boolean hasContent() throws AshlarException {
    return catalog.find(name).isPresent();
  }

  private static void sendData(
      VolumeDiff diff, long from, long to, OrderedTasks tasks, ChangeSink sink) throws IOException {
    for (long at = from; at < to; at += PIECE_BYTES) {
      long offset = at;
      tasks.start(() -> {
        Change.Data data =
            new Change.Data(offset, diff.read(offset, (int) Math.min(PIECE_BYTES, to - offset)));
        return () -> sink.accept(data);
      });
    }
  }

  @Override
  public OptionalLong interrupted() throws AshlarException {
    return volumes.drafts().unfinished(name).stream()
        .map(Drafts.Unfinished::position)
        .filter(position -> !position.equals(VolumeRow.Transfer.NONE))
        .mapToLong(VolumeRow.Transfer::id)
        .findFirst();
  }

  @Override
  public Receiver receive(Change.Header header, boolean force) throws IOException {
    return VolumeReceiver.begin(volumes, name, notices, header, force);
  }
}
