package dev.ashlar.cli.fsck;

import dev.ashlar.client.internal.damage.ChunkSurvey;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.BlockKey;
import dev.ashlar.protocol.Policy;
import dev.ashlar.protocol.message.ChunkPlace;
import dev.ashlar.protocol.message.ChunkReply;
import dev.ashlar.protocol.message.ClusterStatus;
import dev.ashlar.protocol.message.ExtentReply;
import dev.ashlar.protocol.message.ExtentReply.ContentPage;
import dev.ashlar.protocol.message.ExtentRequest;
import dev.ashlar.protocol.message.ExtentRequest.ScanContent;
import dev.ashlar.protocol.message.JournalReply;
import dev.ashlar.protocol.message.MasterReply.BlockFate;
import dev.ashlar.protocol.message.MasterRequest.BlockEntry;
import dev.ashlar.protocol.message.TreeReply;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.function.LongConsumer;
import org.jspecify.annotations.Nullable;

/** The read-only requests that fsck sends to masters and chunk servers. Thread-safe. */
public interface FsckCluster {
  ClusterStatus status() throws AshlarException;

  /** The open fsync journals. */
  List<JournalReply.JournalInfo> journals() throws AshlarException;

  /** A page of files. */
  ContentPage scanContent(ScanContent request) throws AshlarException;

  /** A chunk as it is now, or null if no file refers to it any more. */
  @Nullable ChunkPlace inspect(long group, long chunk) throws AshlarException;

  /**
   * @param server host:port
   */
  ChunkReply.Blocks listBlocks(String server, long disk, BlockKey after, int limit)
      throws AshlarException;

  ChunkReply.BlockInfo statBlock(String server, long disk, BlockKey block) throws AshlarException;

  /** Asks the leader to classify up to 1,000 unreferenced blocks. Returns one result per block. */
  List<BlockFate> fates(long disk, List<BlockEntry> blocks) throws AshlarException;

  /** A page of a file's extents. Its places also have the blocks that may be partly intact. */
  ExtentReply.Extents extents(ExtentRequest.GetExtents request) throws AshlarException;

  /**
   * Finds out what is left of a chunk.
   *
   * @param suspects a bit mask of the blocks to read; the others count as intact
   */
  ChunkSurvey survey(Policy policy, ChunkPlace chunk, long suspects) throws AshlarException;

  /** The snapshots of all directories, oldest first. */
  List<TreeReply.Snapshot> snapshots() throws AshlarException;

  /** Finds files below a directory. The keys are their inode numbers outside of snapshots. */
  Map<Long, TreeReply.Located> locate(long directory, long[] inodes) throws AshlarException;

  /** The name that S3 has for a live file, if any. */
  DamagedFile.@Nullable S3Version objectAt(String path) throws AshlarException;

  /** Waits before a recheck. */
  void pause(Duration time) throws AshlarException;

  /**
   * Reads every block of a chunk and compares parity with data.
   *
   * @return one message per problem
   */
  List<String> verify(String policy, ChunkPlace chunk) throws AshlarException;

  /** Visits the chunks whose loss an admin has accepted. */
  void visitAcceptedLosses(LongConsumer visitor) throws AshlarException;

  /** Asks the masters to have a block verified. */
  void reportBad(BlockKey block, long disk) throws AshlarException;
}
