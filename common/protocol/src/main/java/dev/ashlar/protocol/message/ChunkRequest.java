package dev.ashlar.protocol.message;

import dev.ashlar.protocol.BlockKey;
import dev.ashlar.protocol.BlockToken;
import dev.ashlar.protocol.codec.Tag;
import java.util.List;

/** Requests to a chunk server. */
public sealed interface ChunkRequest extends Message {
  /** Requests about fsync journals. */
  sealed interface Journal extends ChunkRequest permits ReplicaRequest {}

  /** Requests about metadata backups. */
  sealed interface Backup extends ChunkRequest permits ManifestRequest {}

  /** Requests about the archive of the metadata. */
  sealed interface Archive extends ChunkRequest permits ArchiveRequest {}

  /**
   * Adds bytes (the frame's payload) to the end of a staged block. Writes of one block come in
   * order of offset; a repeated write of the same bytes succeeds. Only the last write of a block
   * may end inside a slice.
   *
   * @param base version whose first {@code keep} bytes this version shares, 0 for none; used when
   *     offset == keep (the first write)
   * @param keep bytes shared with base, a multiple of the slice size
   * @param offset where the payload goes, from the start of the block, a multiple of the slice size
   * @param crcs CRC32C of each slice of the payload
   * @param seal this is the last write: sync, then answer with {@link ChunkReply.Sealed}; otherwise
   *     answered by {@link ChunkReply.Written} (not yet durable)
   */
  @Tag(500)
  @Needs(Privilege.WRITE_FILES)
  record WriteBlock(
      BlockKey block,
      long disk,
      long group,
      BlockToken token,
      long base,
      long keep,
      long offset,
      int[] crcs,
      boolean seal)
      implements ChunkRequest {}

  /**
   * Makes a staged block of exactly this length durable. Also makes a block that only shares
   * (length == keep of base). Answered by Sealed.
   */
  @Tag(501)
  @Needs(Privilege.WRITE_FILES)
  record SealBlock(
      BlockKey block, long disk, long group, BlockToken token, long base, long keep, long length)
      implements ChunkRequest {}

  /**
   * Bytes of a block; widened by the server to whole slices. Answered by {@link
   * ChunkReply.BlockData} with the bytes as payload.
   */
  @Tag(502)
  @Needs(Privilege.ANY)
  record ReadBlock(BlockKey block, long disk, BlockToken token, long offset, int length)
      implements ChunkRequest {}

  /**
   * Several small reads from one disk, which cost much less together. Answered by {@link
   * ChunkReply.BlocksData} for as many of the first ones as succeed. The client sends the others
   * one by one, to learn their errors.
   */
  @Tag(3020)
  @Needs(Privilege.ANY)
  record ReadBlocks(List<ReadBlock> reads) implements ChunkRequest {
    public static final int MAX_READS = 32;

    /** The maximum length of each read. */
    public static final int MAX_BYTES = 64 << 10;
  }

  /**
   * The contribution of some blocks to a range of the block that a rebuild decodes. Needs a token
   * for any chunk. Answered by {@link ChunkReply.Sum}.
   *
   * @param sources the indexes of all blocks that it is decoded from
   * @param summed those among them whose contribution is wanted
   */
  @Tag(5900)
  @Needs(Privilege.CHUNK_SERVER)
  record SumBlocks(
      MasterReply.Task.Rebuild task, int[] sources, int[] summed, long offset, int length)
      implements ChunkRequest {}

  /**
   * Offers bytes for lost slices of a block; the payload has them in order. The server takes those
   * that have the committed checksums. Admin only. Answered by {@link ChunkReply.Repaired}.
   *
   * @param crcs the checksums of all slices of the block if the sender knows them, and else none
   */
  @Tag(7010)
  @Needs(Privilege.ADMIN)
  record RepairBlock(long group, BlockKey block, int[] slices, int[] crcs) implements ChunkRequest {
    public static final int MAX_SLICES = 256;
  }

  /** Length and checksums of a block. Answered by {@link ChunkReply.BlockInfo}. */
  @Tag(503)
  @Needs(Privilege.ANY)
  record StatBlock(BlockKey block, long disk, BlockToken token) implements ChunkRequest {}

  /**
   * Blocks of a disk after {@code after} in key order, at most {@code limit}. Needs a token for any
   * chunk. Answered by {@link ChunkReply.Blocks}.
   */
  @Tag(504)
  @Needs(Privilege.READ_ALL)
  record ListBlocks(long disk, BlockToken token, BlockKey after, int limit)
      implements ChunkRequest {}

  /**
   * Makes a server read records of a fenced journal, and store their data as one copy of a mirrored
   * chunk. Leader only. Answered by {@link ChunkReply.JournalFolded}.
   *
   * @param token names the journal
   * @param ssd whether the limits for SSDs apply to it
   * @param last the block takes the records after {@code start} up to this one, as far as they fit
   * @param chunk the staged chunk, whose block {@code index} this server stores
   */
  @Tag(2123)
  @Needs(Privilege.MASTER)
  record FoldJournal(
      BlockToken token,
      List<BlockPlace> replicas,
      boolean ssd,
      Position start,
      int last,
      ChunkPlace chunk,
      int index)
      implements ChunkRequest {
    /** The totals of a journal's first records. */
    public record Position(int records, long bytes, int ranges) {}
  }

  /** Answered by {@link ChunkReply.ServerState}. */
  @Tag(505)
  @Needs(Privilege.ANY)
  record GetServerState() implements ChunkRequest {}

  /** Like {@link MonitorRequest.CallBack}. */
  @Tag(6950)
  @Needs(Privilege.MASTER)
  record CallMaster(String address) implements ChunkRequest {}

  /** Like {@link AlertRequest.GetMasterTold}. */
  @Tag(5119)
  @Needs(Privilege.SERVER)
  record GetServerTold(long sinceMs) implements ChunkRequest {}
}
