package dev.ashlar.replication;

import dev.ashlar.protocol.SnapshotNames;
import dev.ashlar.protocol.World;
import dev.ashlar.replication.Replica.Point;
import java.io.IOException;
import java.util.List;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.jspecify.annotations.NullMarked;
import org.jspecify.annotations.Nullable;

/**
 * Brings a copy up to date with its source. It keeps no state of its own: the snapshots on both
 * sides tell where to continue, so any interruption is harmless.
 *
 * @param target tells the snapshots for this copy from those for others
 * @param keep how many of its snapshots the copy keeps
 * @param progress receives each record
 */
@NullMarked
public record Replicator(
    World world, Replica from, Replica to, String target, int keep, Consumer<Change> progress) {
  private static final String PREFIX = "replica-";

  private String ownPrefix() {
    return PREFIX + target + "-";
  }

  /** The newest snapshot of the source that the copy has. */
  public Optional<Point> newestCommon() throws IOException {
    return newestCommon(from.snapshots(), to.snapshots());
  }

  private static Optional<Point> newestCommon(List<Point> source, List<Point> copy) {
    return source.reversed().stream().filter(point -> has(copy, point)).findFirst();
  }

  private static boolean has(List<Point> points, Point wanted) {
    return points.stream().anyMatch(point -> point.guid() == wanted.guid());
  }

  /**
   * Finishes an interrupted transfer, takes a snapshot and transfers that. Returns the snapshot.
   *
   * @param force whether to undo changes of the copy
   * @param current whether to wait for the queued operations of mounts with write-back
   */
  public Point round(boolean force, boolean current) throws IOException {
    from.requireComplete();
    List<Point> source = from.snapshots();
    Point base = newestCommon(source, to.snapshots()).orElse(null);
    OptionalLong interrupted = to.interrupted();
    for (Point point : source) {
      if (interrupted.isPresent()
          && interrupted.getAsLong()
              == Change.Header.transfer(point.guid(), base == null ? 0 : base.guid())) {
        transfer(base, point, force);
        base = point;
        break;
      }
    }
    removeUnsent(base == null);
    Point next =
        from.snapshot(
            SnapshotNames.unused(
                ownPrefix(),
                world.wallMs(),
                Stream.concat(source.stream(), to.snapshots().stream()).map(Point::name).toList()),
            current);
    transfer(base, next, force);
    removeOlder(next);
    List<Point> copies =
        to.snapshots().reversed().stream()
            .filter(point ->
                point.name().startsWith(PREFIX)
                    && (point.name().startsWith(ownPrefix()) || has(source, point)))
            .toList();
    for (Point old : copies.subList(Math.min(keep, copies.size()), copies.size())) {
      to.remove(old);
    }
    return next;
  }

  private void transfer(@Nullable Point base, Point snapshot, boolean force) throws IOException {
    try (Replica.Receiver receiver = to.receive(from.header(base, snapshot), force)) {
      from.send(base, snapshot, receiver.observed(progress));
    }
  }

  /**
   * Removes the snapshots of rounds that failed.
   *
   * @param keepOldest whether the copy may just be out of place, and still have that one
   */
  private void removeUnsent(boolean keepOldest) throws IOException {
    List<Point> own =
        from.snapshots().stream()
            .filter(point -> point.name().startsWith(ownPrefix()))
            .skip(keepOldest ? 1 : 0)
            .toList();
    List<Point> copy = to.snapshots();
    for (Point point : own) {
      if (!has(copy, point)) {
        from.remove(point);
      }
    }
  }

  /**
   * Removes the snapshots of earlier rounds, including those that the copy sent before a failover.
   */
  private void removeOlder(Point base) throws IOException {
    List<Point> copy = to.snapshots();
    List<Point> source = from.snapshots();
    for (Point point : source.subList(0, Math.max(0, source.indexOf(base)))) {
      if (point.name().startsWith(ownPrefix())
          || (point.name().startsWith(PREFIX) && has(copy, point))) {
        from.remove(point);
      }
    }
  }
}
