package dev.ashlar.protocol.message;

import dev.ashlar.protocol.codec.OptionalTail;
import dev.ashlar.protocol.codec.Tag;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Commands on whole directory trees: snapshots and quotas. They are answered by {@link
 * MasterReply.Done} unless stated otherwise.
 */
public sealed interface TreeCommand extends Command.Extension {
  long directory();

  /**
   * Freezes a tree, with every fsync that was acknowledged. Answered by a {@link
   * TreeReply.SnapshotPage} with the new snapshot.
   *
   * @param guid identifies the content across clusters
   * @param recall whether to wait for the queued operations of mounts with write-back
   * @param replaces if not 0, the id of a snapshot of this directory, which is deleted in the same
   *     step; CONFLICT if it is gone
   */
  @Tag(3100)
  @Needs(Privilege.WRITE_FILES)
  record CreateSnapshot(long directory, String name, long guid, boolean recall, long replaces)
      implements TreeCommand {
    /** At this many snapshots in a cluster, restricted clients can create no more. */
    public static final int UNRESERVED = 14_336;

    /** The snapshots reserved beyond that limit, of which each schedule gets a share. */
    public static final int RESERVE = 2_048;
  }

  /**
   * Creates a snapshot that expires by itself, gives way when space is short, and goes with its
   * directory. Answered like {@link CreateSnapshot}. The fields after the guid count from level 8.
   *
   * @param uid its owner, who alone can read it, apart from the superuser
   * @param deletedEntries the number of entries that the sender is about to delete
   * @param lostBytes the length of the files that it is about to delete or replace
   * @param job is equal for the runs of one command line; 0 for a run that is never routine
   */
  @Tag(6110)
  @Needs(Privilege.WRITE_FILES)
  record CreateSafetySnapshot(
      long directory,
      String name,
      long guid,
      int uid,
      long deletedEntries,
      long lostBytes,
      long job)
      implements TreeCommand {
    /**
     * The ordinary command with the same fields.
     *
     * @param replaces the id of a snapshot to delete in the same step, or 0
     */
    public CreateSnapshot snapshot(long replaces) {
      return new CreateSnapshot(directory, name, guid, true, replaces);
    }
  }

  @Tag(3101)
  @Needs(Privilege.WRITE_FILES)
  record DeleteSnapshot(long directory, String name) implements TreeCommand {}

  /**
   * Sets the interval of a snapshot schedule and the number to keep. Its retention and lock stay.
   *
   * @param volume empty for the directory itself, or the name of a volume in it
   * @param everyMs 0 to remove the schedule
   */
  @Tag(3102)
  @Needs(Privilege.WRITE_FILES)
  record SetSchedule(long directory, String volume, long everyMs, int keep) implements TreeCommand {
    public static final long MIN_EVERY_MS = 1_000;
    public static final int MAX_KEEP = 1_000;
  }

  /**
   * Replaces all settings of a snapshot schedule; see {@link SetSchedule}.
   *
   * @param retain the periods to keep beside the newest {@code keep}, such as {@code 24h,30d,12m},
   *     or {@code none}
   * @param lockMs the term of each new snapshot's lock, or 0
   */
  @Tag(4190)
  @Needs(Privilege.WRITE_FILES)
  record ConfigureSchedule(
      long directory, String volume, long everyMs, int keep, String retain, long lockMs)
      implements TreeCommand {}

  /** Replaces the limits of a tree; see {@link TreeReply.Quota}. */
  @Tag(3103)
  @Needs(Privilege.ADMIN)
  record SetQuota(long directory, long maxBytes, long maxFiles) implements TreeCommand {}

  /** Sets a quota that a promoted copy has from its source. Answered by Done. */
  @Tag(5304)
  @Needs(Privilege.REPLICATE)
  record SetReplicatedQuota(long directory, long maxBytes, long maxFiles) implements TreeCommand {
    public SetQuota quota() {
      return new SetQuota(directory, maxBytes, maxFiles);
    }
  }

  /** Removes a quota, unless it is the directory's own. It needs no admin. Answered by Done. */
  @Tag(5305)
  @Needs(Privilege.WRITE_ALL)
  record LiftReplicatedQuota(long directory) implements TreeCommand {}

  /** Creates and locks a snapshot in one step. */
  @Tag(4100)
  @Needs(Privilege.WRITE_FILES)
  record CreateLockedSnapshot(CreateSnapshot snapshot, long termMs, ClockReading now)
      implements TreeCommand {
    @Override
    public long directory() {
      return snapshot.directory();
    }
  }

  /**
   * Locks a snapshot for a term from now, or extends its lock.
   *
   * @param name a snapshot of the directory, or {@code VOLUME@SNAP} in the directory of the volumes
   */
  @Tag(4101)
  @Needs(Privilege.WRITE_FILES)
  record LockSnapshot(long directory, String name, long termMs, ClockReading now)
      implements TreeCommand {}

  /**
   * Keeps a snapshot, named as in {@link LockSnapshot}, until the hold is released.
   *
   * @param note the holder's own text; repeating the command replaces it
   * @param job null unless the snapshot is the last round of a replication job
   */
  @Tag(4102)
  @Needs(Privilege.WRITE_FILES)
  record HoldSnapshot(
      long directory, String name, String holder, String note, @OptionalTail @Nullable JobNote job)
      implements TreeCommand {}

  /** Holds a snapshot until a client lease ends. Each lease can hold one. */
  @Tag(4103)
  @Needs(Privilege.READ_FILES)
  record HoldSnapshotForSend(long directory, String name, long clientLease)
      implements TreeCommand {}

  /** Ends a hold of either kind; NOT_FOUND if there is none. */
  @Tag(4104)
  @Needs(Privilege.WRITE_FILES)
  record ReleaseSnapshot(long directory, String name, String holder) implements TreeCommand {}

  /**
   * Lets the sender's session exceed the quotas while it rebuilds a tree. A sender other than an
   * admin can at most double each quota. Zeros end the overdraft.
   */
  @Tag(4160)
  @Needs(Privilege.WRITE_FILES)
  record Overdraw(long directory, long bytes, long files) implements TreeCommand {}

  /**
   * Gives a directory the schedule that one in a snapshot has. EXISTS if it has one already.
   *
   * @param frozen the directory in the snapshot
   */
  @Tag(4161)
  @Needs(Privilege.WRITE_FILES)
  record RestoreSchedule(long directory, long frozen) implements TreeCommand {}

  /**
   * Makes a source read-only, because its copy has taken over or is about to.
   *
   * @param round the snapshot that the job holds, named as in {@link LockSnapshot}
   */
  @Tag(6100)
  @Needs(Privilege.WRITE_FILES)
  record Demote(long directory, String round, String job) implements TreeCommand {}

  /** Undoes {@link Demote}. */
  @Tag(6101)
  @Needs(Privilege.WRITE_FILES)
  record Reinstate(long directory, String round) implements TreeCommand {}

  /** Commands about the whole cluster, which need credentials without limits. */
  sealed interface OfSite extends TreeCommand {}

  /** Takes all of these snapshots at one moment, or none. */
  @Tag(6102)
  @Needs(Privilege.WRITE_FILES)
  record CreateSnapshotSet(List<CreateSnapshot> directories, List<ExtentCommand.Freeze> volumes)
      implements OfSite {
    @Override
    public long directory() {
      return Attr.ROOT;
    }
  }

  /** Stores a job under its next revision; CONFLICT unless it has the stored revision. */
  @Tag(6103)
  @Needs(Privilege.WRITE_FILES)
  record PutSiteJob(SiteJob job) implements OfSite {
    @Override
    public long directory() {
      return Attr.ROOT;
    }
  }

  @Tag(6104)
  @Needs(Privilege.WRITE_FILES)
  record RemoveSiteJob(String name) implements OfSite {
    @Override
    public long directory() {
      return Attr.ROOT;
    }
  }
}
