package dev.ashlar.protocol.message;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.codec.Tag;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Answers to a {@link RecoveryRequest}. */
public sealed interface RecoveryReply extends MasterReply.Recovery {
  /**
   * @param holdReason why the masters are read-only; empty if they are not
   * @param retaining whether blocks that the metadata does not know are kept
   * @param backupTimeMs when the restored backup was taken; 0 if none was restored since the last
   *     purge
   * @param group identifies the Raft group, which is new after each restore
   * @param firstChunk grows with each acceptance; like the group, it is 0 from masters before 0.8.0
   */
  @Tag(1450)
  record State(String holdReason, boolean retaining, long backupTimeMs, long group, long firstChunk)
      implements RecoveryReply {
    /** Fails if a decision is pending for another recovery than the one that a command has seen. */
    public void requireRecoveryOf(State seen) throws AshlarException {
      boolean acceptedSince = holdReason.isEmpty() && !seen.holdReason.isEmpty();
      if (retaining
          && (backupTimeMs != seen.backupTimeMs
              || group != seen.group
              || (firstChunk != seen.firstChunk && !acceptedSince))) {
        throw new AshlarException(
            ErrorCode.CONFLICT,
            "The cluster has been recovered again since this command began: see 'ashlar metadata status', and run the command again");
      }
    }
  }

  /**
   * The inodes that the lost masters changed after the restored backup, as far as the disks know.
   * Empty once that backup is accepted.
   *
   * @param incomplete whether there were more than the disks record
   */
  @Tag(4197)
  record Changes(long[] inodes, boolean incomplete) implements RecoveryReply {}

  /** Rows of the metadata store in key order. */
  @Tag(1451)
  record BackupPage(BackupInfo info, long page, List<Row> rows, boolean last)
      implements RecoveryReply {}

  /** Identifies a backup by its cluster and its position in the Raft log. */
  record BackupInfo(
      long cluster, long term, long index, int featureLevel, long timeMs, long files) {}

  record Row(byte[] key, byte[] value) {}

  /**
   * Where the log of one master ends.
   *
   * @param cluster 0 if it has no metadata
   * @param group a hash of the id of its Raft group
   * @param timeline increases whenever an operator accepts older metadata
   * @param restored whether its metadata was restored, and is not accepted yet
   */
  @Tag(6701)
  record MasterPosition(
      long cluster, long group, long timeline, long term, long index, boolean restored)
      implements RecoveryReply {}

  /**
   * @param name the path of the file within the state
   * @param files how many the state has
   * @param bytes empty at the end of the file
   */
  @Tag(6703)
  record RestoredPart(String name, int files, long size, byte[] bytes) implements RecoveryReply {}

  /**
   * The archive of the metadata on the disks.
   *
   * @param enabled false if it is turned off, or if all chunk servers are too old for it
   * @param state what the disks can restore; null if they have no complete archive. Its time is the
   *     present if they have everything
   * @param appliedIndex the last log entry of the leader
   * @param behindMs the age of the oldest change that the disks lack; without a state, for how long
   *     this leader has had none
   * @param bytes the size of one copy
   * @param problem why it cannot be written; empty unless it has been behind for some time
   * @param testedMs the time of the last successful restore test, or 0
   * @param testing whether a test runs or has been requested
   * @param testProblem why the last test failed; empty unless it did
   * @param ahead whether read-only masters have found that it has a later state than theirs
   */
  @Tag(6608)
  record Archive(
      boolean enabled,
      @Nullable BackupInfo state,
      long appliedIndex,
      long behindMs,
      long bytes,
      String problem,
      long testedMs,
      boolean testing,
      String testProblem,
      boolean ahead)
      implements RecoveryReply {
    public static final Archive NONE = new Archive(false, null, 0, 0, 0, "", 0, false, "", false);
  }

  /**
   * A backup whose data is kept.
   *
   * @param bytes deleted data that no newer backup needs, before encoding
   */
  record BackupPin(long backup, long createdMs, long expiresMs, long bytes) {}

  /** A backup on the cluster's own disks, which is a version of a deleted file. */
  record DiskBackup(long backup, BackupInfo info, long inode, long version, long size) {}

  /**
   * The backups and snapshots of a cluster. The lists start with the newest.
   *
   * @param snapshotBytes the data that only directory snapshots have, before encoding
   */
  @Tag(3160)
  record Protection(
      List<DiskBackup> backups, List<BackupPin> pins, long snapshots, long snapshotBytes)
      implements RecoveryReply {
    public static final Protection NONE = new Protection(List.of(), List.of(), 0, 0);

    public long pinnedBytes() {
      return pins.stream().mapToLong(BackupPin::bytes).sum();
    }
  }
}
