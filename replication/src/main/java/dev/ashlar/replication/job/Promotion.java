package dev.ashlar.replication.job;

import dev.ashlar.client.diff.PathDifferences;
import dev.ashlar.client.transfer.Replica.Point;
import dev.ashlar.client.transfer.SideRoles;
import dev.ashlar.client.transfer.TreeRestore;
import dev.ashlar.client.tree.TreeLock;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.internal.names.CopyHolds;
import dev.ashlar.protocol.internal.names.ReceiveMarker;
import dev.ashlar.protocol.internal.text.ShellWords;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.JobNote;
import dev.ashlar.protocol.message.ObjectReply;
import dev.ashlar.protocol.message.ObjectVersion;
import dev.ashlar.protocol.message.ReplicaState;
import dev.ashlar.replication.directory.CopySettings;
import dev.ashlar.replication.directory.DirectorySide;
import dev.ashlar.replication.directory.ReplicatedDirectory;
import dev.ashlar.replication.directory.TreeReceiver;
import java.io.IOException;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** Lets a copy take over from its source. The side that was promoted last is the one in use. */
public final class Promotion {
  /** Ends a job whose copy has taken over. */
  public static final class JobStopped extends IOException {
    private static final long serialVersionUID = 1L;

    public JobStopped(String message) {
      super(message);
    }

    JobStopped() {
      this(
          "The copy has been promoted, so this job has stopped. To fail back, replicate from the copy to the source, and then run 'ashlar promote' at the source");
    }
  }

  private Promotion() {}

  /** It may be repeated. */
  public static void promote(ReplicationJob.Side side, Consumer<String> notices)
      throws IOException {
    requireNoMember(side);
    promote(side, null, notices, notices);
  }

  /**
   * Promotes one member of a job for a site.
   *
   * @param state the snapshot whose content it is to have; null for its own last round
   */
  public static void promoteMember(
      ReplicationJob.Side side, @Nullable String state, Consumer<String> notices)
      throws IOException {
    promote(side, state, notices, _ -> {});
  }

  /** Refuses to take one member out of a job for a site, which would stop or undo that. */
  public static void requireNoMember(ReplicationJob.Side side) throws IOException {
    SideRoles roles = SnapshotList.roles(side.replica()).orElse(null);
    for (ReplicaState state : roles == null ? List.<ReplicaState>of() : roles.states()) {
      if (state.role().isReadOnly() && !state.siteJob().isEmpty()) {
        throw new AshlarException(
            ErrorCode.CONFLICT,
            "%s belongs to job %s, which fails over as a whole: run %s, or get writable clones with %s"
                .formatted(
                    state.title(),
                    state.siteJob(),
                    ShellWords.command("ashlar replication promote %s", state.siteJob()),
                    ShellWords.command("ashlar replication drill %s", state.siteJob())));
      }
    }
  }

  /**
   * @param summary receives the messages that are the same for all members of a job
   */
  private static void promote(
      ReplicationJob.Side side,
      @Nullable String state,
      Consumer<String> notices,
      Consumer<String> summary)
      throws IOException {
    SnapshotList copy = new SnapshotList(side.replica());
    SideRoles roles = SnapshotList.roles(side.replica()).orElse(null);
    ReplicaState demoted = roles == null ? null : copy.demotion(roles).orElse(null);
    if (roles != null && demoted != null) {
      revert(side, state, notices, () -> roles.reinstate(demoted));
      summary.accept("This side is writable again. It lacks what was written to " + demoted.peer());
      summary.accept(
          "Its job makes it read-only again while that side is promoted. To drop the writes there, end the job at the copy with 'ashlar replicate --end', and run one round with --force");
      return;
    }
    JobNote note =
        copy.note(CopyHolds.COPY)
            .orElseThrow(() ->
                new AshlarException(
                    ErrorCode.NOT_FOUND,
                    side.title()
                        + " is no copy: give a directory or volume that 'ashlar replicate' has written to, at the site that takes over"));
    List<String> lacks = new ArrayList<>();
    // A round looks for the hold once it has the tree lock or the marker.
    revert(
        side,
        state,
        notices,
        () -> {
          // A round may have arrived, but not been held.
          SnapshotList after = new SnapshotList(side.replica());
          Point round =
              after.named(SnapshotList.prefix(note.job().id())).stream()
                  .reduce(after.heldBy(CopyHolds.COPY).getLast(), (_, later) -> later);
          if (side.replica() instanceof ReplicatedDirectory directory) {
            lacks.addAll(CopySettings.activate(DirectorySide.of(directory), round, notices));
          }
          after.moveHold(round, CopyHolds.PROMOTED, after.note(CopyHolds.COPY).orElse(note));
        });
    JobNote last = new SnapshotList(side.replica()).note(CopyHolds.PROMOTED).orElse(note);
    summary.accept("This side has taken over. A job that replicates to it stops at its next round");
    summary.accept(
        "It lacks what was written to "
            + last.peer()
            + " after "
            + Instant.ofEpochSecond(last.takenMs() / 1_000));
    lacks.forEach(lack -> notices.accept("It lacks " + lack));
  }

  /**
   * Ends an unfinished round, returns to a snapshot, and then changes the role before the job can
   * come between.
   */
  private static void revert(
      ReplicationJob.Side side,
      @Nullable String state,
      Consumer<String> notices,
      Calls.Action<IOException> changeRole)
      throws IOException {
    if (side.replica() instanceof ReplicatedDirectory directory) {
      DirectorySide site = DirectorySide.of(directory);
      try (TreeLock lock = new TreeLock(site.fs(), site.top())) {
        TreeReceiver.abandon(site.fs(), site.world(), lock, site.path(), notices);
        if (state != null) {
          SnapshotList.roles(directory).orElseThrow().requireNotPromoted();
          TreeRestore.revertCopy(
              site.fs(), site.world(), lock, site.fs().snapshots().get(site.top(), state), notices);
        }
        changeRole.run();
      }
    } else if (side.replica() instanceof SideRoles.OfVolume volume && state != null) {
      volume.revert(state, changeRole);
    } else {
      changeRole.run();
      var _ = new SnapshotList(side.replica()).remove(List.of(new Point(ReceiveMarker.NAME, 0, 0)));
    }
  }

  /**
   * Whether the last fetch of a failback has missed something that clients wrote to a copy. Its
   * lifecycle rules go on until the next round. They only remove objects and add markers, so these
   * changes do not count in a bucket that has such rules.
   */
  static boolean wasWrittenSince(DirectorySide copy, Point fetched) throws IOException {
    Set<String> withRules =
        copy.byPath(copy.top(), lifecycles(copy), ObjectReply.Lifecycle::bucket).keySet();
    AtomicBoolean written = new AtomicBoolean();
    PathDifferences.compare(
        copy.fs(),
        copy.root(fetched.guid()),
        copy.top(),
        item -> {
          if (written.get()) {
            return;
          }
          if (item.kind() == PathDifferences.Kind.REMOVED) {
            written.set(
                withRules.stream()
                    .noneMatch(
                        bucket -> bucket.equals("/") || item.path().startsWith(bucket + "/")));
            return;
          }
          Attr added =
              item.kind() == PathDifferences.Kind.ADDED ? copy.find(copy.top(), item.path()) : null;
          written.set(
              !(item.path() + "/").contains("/" + ObjectVersion.DIRECTORY + "/")
                  || (added != null && !added.isDirectory() && added.size() > 0));
        });
    return written.get();
  }

  private static List<ObjectReply.Lifecycle> lifecycles(DirectorySide site) throws AshlarException {
    return Calls.orElse(() -> site.versions().lifecycles(), List.of(), ErrorCode.PERMISSION);
  }

  /** Fails unless a side has taken over, so that its state may replace the other's. */
  public static void requirePromoted(ReplicationJob.Side side) throws IOException {
    if (new SnapshotList(side.replica()).heldBy(CopyHolds.PROMOTED).isEmpty()) {
      throw new AshlarException(
          ErrorCode.CONFLICT,
          side.title()
              + " has not been promoted, so the source is in use. To replace the source with this copy anyway, add --force");
    }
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
