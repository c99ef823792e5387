package dev.ashlar.cli.fsck;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.BlockKey;
import dev.ashlar.protocol.message.ChunkPlace;
import dev.ashlar.protocol.message.ChunkReply;
import dev.ashlar.protocol.message.ClusterStatus;
import dev.ashlar.protocol.message.ExtentReply.ContentPage;
import dev.ashlar.protocol.message.ExtentRequest.ScanContent;
import dev.ashlar.protocol.message.MasterReply.BlockFate;
import dev.ashlar.protocol.message.MasterRequest.BlockEntry;
import java.time.Duration;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** What fsck asks of masters and chunk servers. Nothing here changes anything. Thread-safe. */
public interface FsckCluster {
  ClusterStatus status() throws AshlarException;

  ContentPage scanContent(ScanContent request) throws AshlarException;

  /** A chunk as it is now, or null if no file refers to it any more. */
  @Nullable ChunkPlace inspect(long group, long chunk) throws AshlarException;

  /**
   * @param server host:port
   */
  ChunkReply.Blocks listBlocks(String server, long disk, BlockKey after, int limit)
      throws AshlarException;

  ChunkReply.BlockInfo statBlock(String server, long disk, BlockKey block) throws AshlarException;

  /**
   * What the leader thinks of blocks that no file seems to need, one answer each, at most 1,000.
   */
  List<BlockFate> fates(long disk, List<BlockEntry> blocks) throws AshlarException;

  /** Lets the cluster go on for a while. */
  void pause(Duration time) throws AshlarException;

  /**
   * Reads every block of a chunk and compares parity with data.
   *
   * @return one sentence for each thing that is wrong
   */
  List<String> verify(String policy, ChunkPlace chunk) throws AshlarException;
}
