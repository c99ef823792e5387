package dev.ashlar.protocol.message;

import dev.ashlar.protocol.BlockLayout;
import dev.ashlar.protocol.codec.Tag;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Replies from a chunk server. */
public sealed interface ChunkReply extends Message {
  /**
   * The bytes were received and checked, but are not durable yet.
   *
   * @param length of the block so far
   */
  @Tag(600)
  record Written(long length) implements ChunkReply {}

  /**
   * The whole block is durable.
   *
   * @param root CRC root over all slices
   * @param crcs every slice of the block, kept ones included, if it shares any with a base; else
   *     empty
   */
  @Tag(601)
  record Sealed(long length, int root, int[] crcs) implements ChunkReply {}

  /**
   * The payload is the bytes.
   *
   * @param offset of the first payload byte, a multiple of the slice size
   * @param crcs CRC32C of each slice of the payload, as the writer computed them
   */
  @Tag(602)
  record BlockData(long offset, int[] crcs, long blockLength) implements ChunkReply {
    /** The length of the payload. */
    public int length() {
      return (int) Math.min(blockLength - offset, (long) crcs.length * BlockLayout.SLICE_BYTES);
    }
  }

  /** The payload is the bytes of these reads, one after the other. */
  @Tag(3021)
  record BlocksData(List<BlockData> reads) implements ChunkReply {}

  /** The payload is a partial sum, which has not been verified. */
  @Tag(5901)
  record Sum() implements ChunkReply {}

  @Tag(603)
  record BlockInfo(long length, int root, int[] crcs, boolean sealed, long epoch)
      implements ChunkReply {}

  @Tag(604)
  record Blocks(List<MasterRequest.BlockEntry> blocks, boolean more) implements ChunkReply {}

  /**
   * @param progress describes the disks' recoveries, and changes only when one advances
   */
  @Tag(605)
  record ServerState(String server, List<MasterRequest.DiskReport> disks, String progress)
      implements ChunkReply {}

  /**
   * The end of a fenced journal replica.
   *
   * @param lastRecord 0 if it has none
   * @param intact whether it is certain that the replica never had a later record. That is so only
   *     if the disk has stayed open since it stored the last one.
   * @param log how far a replica that is not intact can be trusted
   */
  @Tag(2160)
  record JournalEnd(int lastRecord, boolean intact, LogCondition log) implements ChunkReply {
    /** The findings of the disk's recoveries that may concern the replica. Append only. */
    public enum LogCondition {
      /** Synced records were lost. */
      DAMAGED,
      /** Invalid records were dropped from the end: a torn write, or damage to the last one. */
      TAIL_DROPPED,
      /** Nothing was found. A device that has lost its write cache looks the same. */
      CLEAN
    }

    public JournalEnd(int lastRecord, boolean intact) {
      this(lastRecord, intact, intact ? LogCondition.CLEAN : LogCondition.DAMAGED);
    }
  }

  /**
   * The effect of the records whose data a server has stored as a block.
   *
   * @param end after those records; or before an unreadable one, and then nothing was stored
   * @param edits empty if nothing was stored. Later ones win
   * @param root the CRC root of the block
   */
  @Tag(2162)
  record JournalFolded(
      ChunkRequest.FoldJournal.Position end,
      List<ExtentCommand.Edit> edits,
      long size,
      long modifiedNs,
      int length,
      int root)
      implements ChunkReply {
    public boolean stored() {
      return !edits.isEmpty();
    }
  }

  @Tag(2161)
  record JournalDeleted() implements ChunkReply {}

  /**
   * @param manifest null if the disk has none
   */
  @Tag(3170)
  record Manifest(@Nullable BackupManifest manifest) implements ChunkReply {}

  @Tag(4195)
  record Notes(@Nullable RecoveryNotes notes) implements ChunkReply {}

  /** The files of the metadata archive on one disk, and the cluster of that disk. */
  @Tag(6604)
  record ArchiveFiles(long cluster, List<Entry> files) implements ChunkReply {
    public record Entry(String name, long bytes) {}
  }

  @Tag(6605)
  record ArchiveDone() implements ChunkReply {}

  /**
   * @param lostSlices the slices that the block still lacks
   */
  @Tag(7060)
  record Repaired(int lostSlices) implements ChunkReply {}
}
