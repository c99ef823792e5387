package dev.ashlar.replication.internal;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.internal.CopyHolds;
import dev.ashlar.replication.DirectoryReplica;
import dev.ashlar.replication.Replica.Point;
import dev.ashlar.replication.TreeReceiver;
import java.io.IOException;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;

/** Lets a copy take over from its source. The side that was promoted last is the one in use. */
public final class Promotion {
  /** Ends a job whose copy has taken over. */
  public static final class JobStopped extends IOException {
    private static final long serialVersionUID = 1L;

    JobStopped() {
      super(
          "The copy has been promoted, so this job has stopped. To fail back, replicate from the copy to the source, and then run 'ashlar promote' at the source");
    }
  }

  private Promotion() {}

  /** It may be repeated. */
  public static void promote(ReplicationJob.Side side, Consumer<String> notices)
      throws IOException {
    SnapshotList copy = new SnapshotList(side.replica());
    JobNote note =
        copy.note(CopyHolds.COPY)
            .orElseThrow(() ->
                new AshlarException(
                    ErrorCode.NOT_FOUND,
                    side.title()
                        + " is no copy: give a directory or volume that 'ashlar replicate' has written to, at the site that takes over"));
    Point round = copy.heldBy(CopyHolds.COPY).getLast();
    List<String> lacks = new ArrayList<>();
    if (side.replica() instanceof DirectoryReplica directory) {
      TreeReceiver.abandon(directory.fs(), directory.world(), directory.path(), notices);
      // A round may have arrived, but not been held.
      round =
          new SnapshotList(directory)
              .named(JobHistory.prefix(note.job().id())).stream()
                  .reduce(round, (_, later) -> later);
      lacks.addAll(CopySettings.activate(Site.of(directory), round, notices));
    } else {
      var _ = copy.remove(List.of(new Point(TreeReceiver.MARKER, 0, 0)));
    }
    copy.moveHold(round, CopyHolds.PROMOTED, note);
    lacks.addFirst(
        "what was written to "
            + note.peer()
            + " after "
            + Instant.ofEpochSecond(note.takenMs() / 1_000));
    notices.accept("The copy has taken over, and its job stops at the next round");
    lacks.forEach(lack -> notices.accept("It lacks " + lack));
  }

  /**
   * Fails if the copy has taken over, unless the source has done so since. Returns whether it has.
   */
  static boolean requireHandedBack(SnapshotList source, SnapshotList copy) throws JobStopped {
    List<Point> promoted = copy.heldBy(CopyHolds.PROMOTED);
    if (!promoted.isEmpty()
        && source.heldBy(CopyHolds.PROMOTED).stream()
            .map(copy::find)
            .noneMatch(back ->
                back != null
                    && copy.points.indexOf(back) > copy.points.indexOf(promoted.getLast()))) {
      throw new JobStopped();
    }
    return !promoted.isEmpty();
  }
}
