package dev.ashlar.volume;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.SnapshotIds;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.replication.Change;
import dev.ashlar.replication.ChangeSink;
import dev.ashlar.replication.OrderedTasks;
import dev.ashlar.replication.Replica;
import dev.ashlar.replication.Replica.Point;
import dev.ashlar.replication.TreeReceiver;
import dev.ashlar.replication.internal.DifferenceFilter;
import dev.ashlar.volume.engine.MapComparison;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.OptionalLong;
import java.util.SplittableRandom;
import java.util.function.Consumer;
import org.jspecify.annotations.NullMarked;
import org.jspecify.annotations.Nullable;

/**
 * A volume as one side of a replication. A snapshot's guid is in {@link Catalog#GUID} if it was
 * received, and otherwise derives from its inode.
 */
@NullMarked
record VolumeReplica(Volumes volumes, Catalog catalog, VolumeName name, Consumer<String> notices)
    implements Replica {
  /** Smaller than a record may be, because many reads are under way at once. */
  private static final int PIECE_BYTES = 256 << 10;

  VolumeName at(String snapshot) {
    return new VolumeName(name.volume(), snapshot);
  }

  @Override
  public List<Point> snapshots() throws AshlarException {
    List<MasterReply.Entry> entries =
        catalog.snapshots(name).stream()
            .sorted(Comparator.comparingLong(entry -> entry.attr().inode()))
            .toList();
    long cluster = entries.isEmpty() ? 0 : catalog.fs.admin().status().cluster();
    List<Point> points = new ArrayList<>();
    for (MasterReply.Entry entry : entries) {
      String snapshot = entry.name().substring(entry.name().indexOf('@') + 1);
      if (!snapshot.equals(TreeReceiver.MARKER)) {
        points.add(point(snapshot, entry.attr(), cluster));
      }
    }
    return points;
  }

  /** Also finds the volume in a snapshot of its directory. */
  @Override
  public Point named(String snapshot) throws AshlarException {
    return point(snapshot, catalog.get(at(snapshot)), catalog.fs.admin().status().cluster());
  }

  private Point point(String snapshot, Attr log, long cluster) throws AshlarException {
    // The slot in a frozen inode number is used again, with another version of the log.
    long derived =
        new SplittableRandom(cluster + log.inode()).nextLong()
            + (SnapshotIds.isFrozen(log.inode()) ? log.size() : 0);
    return new Point(
        snapshot,
        catalog.attribute(log.inode(), Catalog.GUID).map(Long::parseLong).orElse(derived),
        log.changedNs());
  }

  @Override
  public Point snapshot(String snapshot, boolean current) throws AshlarException {
    volumes.snapshot(at(snapshot));
    return named(snapshot);
  }

  @Override
  public void remove(Point snapshot) throws AshlarException {
    volumes.remove(at(snapshot.name()));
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
    try (VolumeDiff diff =
            volumes.diff(base == null ? null : at(base.name()), at(snapshot.name()));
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
    try (VolumeDiff original = copy.volumes.diff(null, copy.at(base.name()))) {
      long common = Math.min(original.size(), header(null, snapshot).volumeBytes());
      send(null, snapshot, new DifferenceFilter(sink, original::read, common, ""));
    }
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
    return VolumeReceiver.position(this).stream()
        .mapToLong(VolumeReceiver.Position::transfer)
        .findFirst();
  }

  @Override
  public Receiver receive(Change.Header header, boolean force) throws IOException {
    return VolumeReceiver.begin(this, header, force);
  }
}
