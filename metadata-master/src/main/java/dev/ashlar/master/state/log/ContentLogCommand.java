package dev.ashlar.master.state.log;

import dev.ashlar.master.state.Continuations;
import dev.ashlar.master.state.extent.Reclamation;
import dev.ashlar.master.state.table.Continuation;
import dev.ashlar.master.state.table.MaxLock;
import dev.ashlar.master.state.table.ProtectionRow;
import dev.ashlar.protocol.codec.Tag;
import dev.ashlar.protocol.message.ClockReading;
import dev.ashlar.protocol.message.LossRequest;
import dev.ashlar.protocol.message.ScrubRequest;
import java.util.List;

/** The leader's commands on the feature level and on extent maps. */
public sealed interface ContentLogCommand extends LogCommand.Content {
  /** Creates a cluster at a feature level. Does nothing if the cluster exists. */
  @Tag(1000)
  record InitAtLevel(LogCommand.InitCluster init, int level) implements ContentLogCommand {}

  /** Raises the feature level. The leader has checked that every server supports it. */
  @Tag(1001)
  record RaiseLevel(int level) implements ContentLogCommand {}

  /** Converts about {@code rows} level-1 rows to extents. */
  @Tag(1002)
  record Migrate(int rows) implements ContentLogCommand {}

  /** Drops retired extents that no reader has pinned. */
  @Tag(1003)
  record ReclaimExtents(List<Reclamation.Batch> batches) implements ContentLogCommand {}

  /** Drops a bounded number of extents of deleted files that no reader has pinned. */
  @Tag(1004)
  record PurgeFiles(long[] inodes) implements ContentLogCommand {}

  /** Does the next step of a command's continuations; see {@link Continuations}. */
  @Tag(3000)
  record Continue(Continuation.Owner owner) implements ContentLogCommand {}

  /** Replaces the roots of wrong parity blocks, and marks those blocks as missing. */
  @Tag(3001)
  record CorrectParity(ScrubRequest.CorrectParity correction) implements ContentLogCommand {}

  /** Records that a disk has all that is left of a block. */
  @Tag(7020)
  record BlockSalvaged(LossRequest.Salvaged result) implements ContentLogCommand {}

  /**
   * @param blocks a bit mask of the blocks that are not intact
   */
  record LostBlocks(long group, long chunk, long version, long blocks) {}

  /** Records that an admin has accepted the loss in these chunks. */
  @Tag(7021)
  record AcceptLosses(List<LostBlocks> chunks) implements ContentLogCommand {}

  /** Adds the next inodes to the totals of their directories. */
  @Tag(3100)
  record CountUsage() implements ContentLogCommand {}

  /**
   * The snapshots that keep the retired extents of a file, or the current ones if it is {@code
   * deleted}.
   *
   * @param stamp its REWRITTEN_FILES value when the extents were read; 0 to read them again
   * @param bytes for each snapshot, the bytes that no newer one has
   */
  record Retained(long inode, boolean deleted, long stamp, long[] snapshots, long[] bytes) {}

  /** Records the space that snapshots keep, and takes those files out of the reclamation queues. */
  @Tag(3101)
  record RetainFiles(List<Retained> files) implements ContentLogCommand {}

  /** Advances the lock clock, and ends those of the listed locks whose term is over. */
  @Tag(4100)
  record EndLocks(ClockReading now, List<ProtectionRow.Target> due) implements ContentLogCommand {}

  /** Stores the longest terms that a default retention in compliance mode gives a new object. */
  @Tag(5300)
  record SetMaxLock(MaxLock max) implements ContentLogCommand {}

  /** Deletes staged files whose uploads nobody has resumed. */
  @Tag(5500)
  record DropParts(long[] inodes) implements ContentLogCommand {}

  /** Deletes safety snapshots that have expired, or whose space is needed. */
  @Tag(6111)
  record DropSafetySnapshots(long[] ids) implements ContentLogCommand {}

  /** Takes the deleted files whose extents these frozen files show out of the queue. */
  @Tag(6500)
  record KeepOrigins(long[] frozenFiles) implements ContentLogCommand {}

  /** Retires the current extents of deleted files if snapshots need only earlier versions. */
  @Tag(3102)
  record RetireDeleted(long[] inodes) implements ContentLogCommand {}
}
