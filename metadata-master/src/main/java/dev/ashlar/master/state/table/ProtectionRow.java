package dev.ashlar.master.state.table;

import dev.ashlar.master.state.table.Keys.Table;
import dev.ashlar.master.state.table.ProtectionRow.Hold;
import dev.ashlar.master.state.table.ProtectionRow.Target;
import dev.ashlar.master.state.table.Rows.InodeRow;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.ErrorReason;
import dev.ashlar.protocol.codec.OptionalTail;
import dev.ashlar.protocol.message.JobNote;
import dev.ashlar.protocol.message.TreeReply;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The lock and the holds of a snapshot, stored only while it has either. A volume's snapshot is a
 * file, and has the row of its directory entry. The {@code @} in that name tells it from a snapshot
 * of the directory. Fields may only be appended.
 */
public record ProtectionRow(@Nullable LockTerm lock, List<Hold> holds) {
  public static final ProtectionRow NONE = new ProtectionRow(null, List.of());

  /**
   * @param clientLease 0 unless the hold ends with that lease
   * @param job null unless the snapshot is the last round of a replication job
   */
  public record Hold(
      String holder, String note, long clientLease, @OptionalTail @Nullable JobNote job) {
    /** Whether a job's hold only reserves a snapshot that is being sent. */
    public boolean isReservation() {
      return job == null && note.isEmpty();
    }
  }

  /** The key of a row, and the value of SEND_HOLDS. */
  public record Target(long directory, String name) {
    public static Target of(byte[] key) {
      return new Target(Keys.number(key, 0), Keys.name(key, 1));
    }

    public byte[] key() {
      return Table.SNAPSHOT_PROTECTIONS.key(directory, name);
    }

    public boolean isOfVolume() {
      return name.contains("@");
    }

    /** The snapshot as it is written on the command line: PATH@NAME or VOLUME@NAME. */
    public String operand(Tables t) {
      return isOfVolume() ? name : Inodes.path(t, directory) + "@" + name;
    }
  }

  public static ProtectionRow of(Tables t, Target target) {
    return t.getOrDefault(ProtectionRow.class, target.key(), NONE);
  }

  /** Whether an inode is a locked snapshot of a volume. Such a file has only one name. */
  public static boolean isLockedFile(Tables t, @Nullable InodeRow file) {
    return file != null
        && file.name().contains("@")
        && of(t, new Target(file.parent(), file.name())).lock != null;
  }

  public void store(Changes c, Target target) {
    if (equals(NONE)) {
      c.delete(target.key());
    } else {
      c.put(target.key(), this);
    }
  }

  public TreeReply.Protection describe(Target target, LockClock clock) {
    return new TreeReply.Protection(
        target.directory,
        target.name,
        lock == null ? 0 : lock.expectedEndMs(clock),
        holds.stream().map(hold -> new TreeReply.Hold(hold.holder, hold.note, hold.job)).toList());
  }

  /** The key prefix of all protected snapshots of the same directory or volume. */
  public static byte[] siblings(Target target) {
    return new Target(
            target.directory(), target.name().substring(0, target.name().indexOf('@') + 1))
        .key();
  }

  public static Refusal locked(Tables t, Target target, LockTerm lock, String consequence) {
    return new Refusal(
        ErrorCode.PERMISSION,
        ErrorReason.SNAPSHOT_LOCKED,
        "",
        "Snapshot "
            + target.operand(t)
            + " is locked until "
            + Instant.ofEpochMilli(lock.expectedEndMs(LockClock.of(t)))
                .truncatedTo(ChronoUnit.SECONDS)
            + ": "
            + consequence);
  }
}
