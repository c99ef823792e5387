package dev.ashlar.protocol.message;

import dev.ashlar.protocol.codec.Tag;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Replies to {@link TreeRequest} and {@link TreeCommand}. */
public sealed interface TreeReply extends MasterReply.Tree {
  /**
   * A snapshot of a directory.
   *
   * @param id grows with each snapshot of the cluster
   * @param path the present path of the directory
   * @param root the inode number of the directory inside the snapshot
   * @param guid equal for a snapshot and its received copies
   * @param heldBytes the data that neither a newer snapshot nor the live files have, before
   *     encoding
   */
  record Snapshot(
      long id,
      long directory,
      String path,
      String name,
      long root,
      long guid,
      long createdNs,
      long heldBytes) {}

  /**
   * @param next 0 on the last page
   */
  @Tag(3150)
  record SnapshotPage(List<Snapshot> snapshots, long next) implements TreeReply {}

  /** See {@link TreeCommand.SetSchedule}. Here, {@code keep} includes what a retention keeps. */
  record Schedule(long directory, String path, String volume, long everyMs, int keep) {}

  /** A schedule with all its settings. */
  record ScheduleDetails(String path, TreeCommand.ConfigureSchedule settings) {}

  /**
   * @param settings one for each schedule
   */
  @Tag(3151)
  record Schedules(List<Schedule> schedules, List<TreeCommand.ConfigureSchedule> settings)
      implements TreeReply {}

  /**
   * A changed inode, or a changed entry of a directory. Paths start with a slash, which stands for
   * the compared directory.
   *
   * @param oldPath a path of the inode, or of the directory of the entry
   * @param name empty for the inode itself
   * @param before null if the entry did not exist
   * @param after null if the entry no longer exists
   * @param xattrs whether the inode's extended attributes differ
   */
  record Difference(
      String oldPath,
      String newPath,
      String name,
      @Nullable Attr before,
      @Nullable Attr after,
      boolean xattrs) {}

  /**
   * @param next empty on the last page; any page may have no items
   */
  @Tag(3152)
  record Differences(List<Difference> differences, byte[] next) implements TreeReply {}

  /** A file and one of its paths, in the form of {@link Difference}. */
  record Located(String path, Attr attr) {}

  /**
   * @param files those that were found
   * @param examined how many of the requested files this reply covers
   */
  @Tag(3153)
  record Locations(List<Located> files, int examined) implements TreeReply {}

  /**
   * The totals of everything below a directory. A file with several names counts under its first.
   *
   * @param bytes the lengths of the files
   * @param allocatedBytes the same without holes
   * @param inodes files, directories and symbolic links
   */
  record Totals(long bytes, long allocatedBytes, long files, long inodes) {
    public static final Totals NONE = new Totals(0, 0, 0, 0);

    public Totals plus(Totals other) {
      return new Totals(
          bytes + other.bytes,
          allocatedBytes + other.allocatedBytes,
          files + other.files,
          inodes + other.inodes);
    }

    public Totals negated() {
      return new Totals(-bytes, -allocatedBytes, -files, -inodes);
    }
  }

  /**
   * The limits of a tree.
   *
   * @param maxBytes for {@link Totals#allocatedBytes}; 0 for no limit
   * @param maxFiles for {@link Totals#inodes}; 0 for no limit
   * @param used its allocated bytes include the {@link PendingUsage}
   */
  record Quota(long directory, String path, long maxBytes, long maxFiles, Totals used) {}

  /**
   * @param totals null for a file, in a snapshot, for credentials with a uid, and while the masters
   *     are counting after an upgrade
   * @param quotas those of the directory and of the directories above it, nearest first
   */
  @Tag(3154)
  record TreeUsage(@Nullable Totals totals, List<Quota> quotas) implements TreeReply {}

  /**
   * @param next 0 on the last page
   */
  @Tag(3155)
  record QuotaPage(List<Quota> quotas, long next) implements TreeReply {}

  /**
   * The lock and the holds of a snapshot that has either.
   *
   * @param name as in {@link TreeCommand.LockSnapshot}
   * @param lockedUntilMs when the lock is expected to end; 0 if there is none
   */
  record Protection(long directory, String name, long lockedUntilMs, List<Hold> holds) {
    public List<String> holders() {
      return holds.stream().map(Hold::holder).toList();
    }
  }

  /** See {@link TreeCommand.HoldSnapshot}. */
  record Hold(String holder, String note, @Nullable JobNote job) {}

  /**
   * @param next empty on the last page; any page may have no items
   */
  @Tag(4101)
  record ProtectionPage(List<Protection> protections, byte[] next) implements TreeReply {}

  /**
   * @param earlier files of the earlier snapshot that share some of the data
   * @param shared whether another file of the same snapshot shares some of it
   * @param next 0 on the last page
   */
  @Tag(4131)
  record Clones(List<Located> earlier, boolean shared, long next) implements TreeReply {}

  /**
   * The parts of a quota's used bytes that are not in the files of its tree.
   *
   * @param unnamedBytes in files without a name, and in writes that are not committed
   * @param uploadBytes in the unfinished S3 uploads to this bucket
   */
  record PendingUsage(long unnamedBytes, long uploadBytes) {
    public static final PendingUsage NONE = new PendingUsage(0, 0);
  }

  /**
   * @param usage in the order of the request
   */
  @Tag(4170)
  record PendingPage(List<PendingUsage> usage) implements TreeReply {}

  /**
   * The settings of a directory in a snapshot. The limits are those of {@link Quota}.
   *
   * @param path in the form of {@link Difference}
   */
  record FrozenSettings(
      long directory, String path, long maxBytes, long maxFiles, boolean scheduled) {}

  /**
   * @param next 0 on the last page
   */
  @Tag(4171)
  record FrozenSettingsPage(List<FrozenSettings> settings, long next) implements TreeReply {}

  /** A snapshot that the masters remove at a time, in ms since 1970, or when space is short. */
  record SafetySnapshot(Snapshot snapshot, long expiresMs) {}

  /**
   * The oldest comes first.
   *
   * @param next 0 on the last page
   */
  @Tag(7160)
  record SafetySnapshots(List<SafetySnapshot> snapshots, long next) implements TreeReply {}

  @Tag(7151)
  record SiteJobs(List<SiteJob> jobs) implements TreeReply {}

  @Tag(7150)
  record Replicas(List<ReplicaState> sides) implements TreeReply {}

  /**
   * The directories and the files of volumes that a replication writes to, and that have not been
   * promoted. Their schedules and lifecycle rules are paused.
   */
  @Tag(5231)
  record Copies(List<String> paths) implements TreeReply {
    public boolean contains(String path) {
      return paths.stream()
          .anyMatch(copy -> copy.equals("/") || (path + "/").startsWith(copy + "/"));
    }

    public boolean contains(ScheduleDetails schedule) {
      String volume = schedule.settings().volume();
      return contains(volume.isEmpty() ? schedule.path() : schedule.path() + "/" + volume);
    }
  }

  /**
   * The owner of a slot.
   *
   * @param snapshot its id, or 0 if the slot is free
   * @param nextId all later snapshots get this id or a higher one
   */
  @Tag(8211)
  record Slot(long snapshot, long nextId) implements TreeReply {}
}
