package dev.ashlar.cli.fsck;

import dev.ashlar.client.internal.damage.ChunkSurvey;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.BlockKey;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.Policy;
import dev.ashlar.protocol.message.ChunkPlace;
import dev.ashlar.protocol.message.ChunkReply;
import dev.ashlar.protocol.message.ClusterStatus;
import dev.ashlar.protocol.message.ExtentReply;
import dev.ashlar.protocol.message.ExtentReply.Chunk;
import dev.ashlar.protocol.message.ExtentReply.ContentPage;
import dev.ashlar.protocol.message.ExtentReply.FileContent;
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
  default List<JournalReply.JournalInfo> journals() throws AshlarException {
    return List.of();
  }

  /** A page of files. */
  ContentPage scanContent(ScanContent request) throws AshlarException;

  /** A chunk as it is now, or null if no file refers to it any more. The default scans for it. */
  default @Nullable ChunkPlace inspect(long group, long chunk) throws AshlarException {
    for (ScanContent request = ScanContent.all(1_000); request != null; ) {
      ContentPage page = scanContent(request);
      for (FileContent file : page.files()) {
        for (Chunk candidate : file.chunks()) {
          if (candidate.place().chunk() == chunk) {
            return candidate.place();
          }
        }
      }
      request = page.next();
    }
    return null;
  }

  /**
   * @param server host:port
   */
  ChunkReply.Blocks listBlocks(String server, long disk, BlockKey after, int limit)
      throws AshlarException;

  ChunkReply.BlockInfo statBlock(String server, long disk, BlockKey block) throws AshlarException;

  /** Asks the leader to classify up to 1,000 unreferenced blocks. Returns one result per block. */
  List<BlockFate> fates(long disk, List<BlockEntry> blocks) throws AshlarException;

  /** A page of a file's extents. Its places also have the blocks that may be partly intact. */
  default ExtentReply.Extents extents(ExtentRequest.GetExtents request) throws AshlarException {
    throw new AshlarException(
        ErrorCode.UNSUPPORTED_VERSION,
        "It refers to a damaged chunk, and its extents cannot be listed");
  }

  /**
   * Finds out what is left of a chunk. The default reads nothing, and takes the suspects for lost.
   *
   * @param suspects a bit mask of the blocks to read; the others count as intact
   */
  default ChunkSurvey survey(Policy policy, ChunkPlace chunk, long suspects)
      throws AshlarException {
    return ChunkSurvey.read(
        (_, _) -> {
          throw new AshlarException(ErrorCode.CORRUPT, "The block is suspect");
        },
        policy,
        chunk,
        suspects);
  }

  /** The snapshots of all directories, oldest first. */
  default List<TreeReply.Snapshot> snapshots() throws AshlarException {
    return List.of();
  }

  /** Finds files below a directory. The keys are their inode numbers outside of snapshots. */
  default Map<Long, TreeReply.Located> locate(long directory, long[] inodes)
      throws AshlarException {
    return Map.of();
  }

  /** The name that S3 has for a live file, if any. */
  default DamagedFile.@Nullable S3Version objectAt(String path) throws AshlarException {
    return null;
  }

  /** Waits before a recheck. */
  void pause(Duration time) throws AshlarException;

  /**
   * Reads every block of a chunk and compares parity with data.
   *
   * @return one message per problem
   */
  List<String> verify(String policy, ChunkPlace chunk) throws AshlarException;

  /** Visits the chunks whose loss an admin has accepted. */
  default void visitAcceptedLosses(LongConsumer visitor) throws AshlarException {}

  /** Asks the masters to have a block verified. */
  default void reportBad(BlockKey block, long disk) throws AshlarException {}
}
