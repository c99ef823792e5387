package dev.ashlar.replication.job;

import dev.ashlar.client.transfer.Replica.Point;
import dev.ashlar.client.tree.TreeLock;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.Plural;
import dev.ashlar.protocol.SnapshotNames;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.internal.names.CopyHolds;
import dev.ashlar.protocol.internal.names.ReceiveMarker;
import dev.ashlar.protocol.message.JobNote;
import dev.ashlar.replication.directory.DirectorySide;
import dev.ashlar.replication.directory.ReplicatedDirectory;
import dev.ashlar.replication.directory.TreeReceiver;
import dev.ashlar.replication.job.ReplicationJob.Side;
import java.io.IOException;
import java.util.List;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** Ends a {@link ReplicationJob}, and removes what it has left on either side. */
public final class JobEnd {
  private JobEnd() {}

  /**
   * Removes all snapshots of a copy that has left its job, once the job's history no longer reaches
   * back to that time. Returns false, and changes nothing, while one of them is locked, is held by
   * someone else, or is no round.
   *
   * @param removeContent runs while the side is still a read-only copy, so that an interruption
   *     never leaves content that is writable and belongs to no job
   */
  public static boolean expire(Side copy, long leftMs, Calls.Action<IOException> removeContent)
      throws IOException {
    SnapshotList own = new SnapshotList(copy.replica());
    JobNote note = own.note(CopyHolds.COPY).orElse(null);
    Point left = new Point("", 0, leftMs * 1_000_000);
    if (note == null
        || JobSettings.of(note.job()).expiredByAge(List.of(left), 0, own.now()).isEmpty()
        || !own.points.stream().allMatch(own::belongsToJob)) {
      return false;
    }
    own.release(CopyHolds.SITE);
    own.release(CopyHolds.HISTORY);
    var _ = own.remove(own.points); // it stays a copy, with its last round, if this fails
    removeContent.run();
    own.release(CopyHolds.COPY);
    var _ = own.remove(own.heldBy(CopyHolds.COPY));
    return true;
  }

  /**
   * Ends a member of a job for a site, in whichever direction it has run.
   *
   * @param outgoing the id of the job from {@code to} to the other side
   */
  public static void leave(
      @Nullable Side from,
      Side to,
      String outgoing,
      @Nullable Integer keep,
      Consumer<String> notices)
      throws IOException {
    SnapshotList own = new SnapshotList(to.replica());
    boolean wasCopy =
        !own.heldBy(CopyHolds.COPY).isEmpty() || !own.heldBy(CopyHolds.PROMOTED).isEmpty();
    if (to.replica() instanceof ReplicatedDirectory tree && tree.interrupted().isPresent()) {
      try (TreeLock lock = new TreeLock(tree.fs(), DirectorySide.of(tree).top())) {
        TreeReceiver.abandon(tree.fs(), DirectorySide.of(tree).world(), lock, tree.path(), notices);
      }
    }
    if (wasCopy) {
      end(from, to, keep, _ -> {});
    } else {
      var _ = own.remove(List.of(new Point(ReceiveMarker.NAME, 0, 0)));
    }
    own.release(CopyHolds.SOURCE + outgoing);
    var _ = own.remove(own.named(SnapshotList.prefix(outgoing)));
    if (from != null) {
      SnapshotList source = new SnapshotList(from.replica());
      source.release(CopyHolds.COPY);
      source.release(CopyHolds.PROMOTED);
      source.release(CopyHolds.SOURCE + to.id());
      var _ = source.remove(source.named(SnapshotList.prefix(to.id())));
    }
  }

  /**
   * Ends a job: releases its holds, and removes its snapshots from the source.
   *
   * @param from null if the source is gone
   * @param keep the number of rounds that stay on the copy; null for all
   */
  public static void end(
      @Nullable Side from, Side to, @Nullable Integer keep, Consumer<String> notices)
      throws IOException {
    SnapshotList source = from == null ? null : new SnapshotList(from.replica());
    SnapshotList copy = new SnapshotList(to.replica());
    List<Point> bases = source == null ? List.of() : source.named(SnapshotList.prefix(to.id()));
    List<Point> rounds = copy.named(SnapshotList.prefix(to.id()));
    if (bases.isEmpty()
        && rounds.isEmpty()
        && copy.heldBy(CopyHolds.COPY).isEmpty()
        && copy.heldBy(CopyHolds.PROMOTED).isEmpty()) {
      throw new AshlarException(
          ErrorCode.NOT_FOUND,
          "No job writes to " + to.title() + ": give the arguments with which it was started");
    }
    to.replica().requireComplete();
    // A volume is complete without its unfinished transfer.
    var _ = copy.remove(List.of(new Point(ReceiveMarker.NAME, 0, 0)));
    if (source != null) {
      source.release(CopyHolds.SOURCE + to.id());
      notices.accept(
          "Removed "
              + source.remove(bases)
              + " of the job's "
              + Plural.of(bases.size(), "snapshot")
              + " on the source");
    }
    if (from != null && source != null && !source.named(SnapshotList.prefix(from.id())).isEmpty()) {
      notices.accept(
          "The source is or was a copy too. 'ashlar replicate --end --keep 0' without --to removes that history");
    }
    List<Point> scheduled = copy.heldBy(CopyHolds.HISTORY);
    copy.release(CopyHolds.HISTORY);
    if (copy.heldBy(CopyHolds.PROMOTED).isEmpty()) {
      notices.accept("Any snapshot schedules and lifecycle rules of the copy apply from now on");
    }
    copy.release(CopyHolds.COPY);
    copy.release(CopyHolds.PROMOTED);
    // Safety snapshots may hold the only copy of some writes, so only the user removes them.
    copy.where(point -> SnapshotNames.isGenerated(point.name()) && !SnapshotList.isRound(point))
        .forEach(point ->
            notices.accept(
                "The copy's safety snapshot " + point.name() + " stays until you remove it"));
    int removed = 0;
    for (List<Point> series : List.of(rounds, scheduled)) {
      removed +=
          keep == null ? 0 : copy.remove(series.subList(0, Math.max(0, series.size() - keep)));
    }
    notices.accept(
        "Removed "
            + removed
            + " of the job's "
            + Plural.of(rounds.size() + scheduled.size(), "snapshot")
            + " on the copy");
  }
}
