package dev.ashlar.cli.fsck;

import dev.ashlar.client.internal.damage.ChunkSurvey;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.BlockKey;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.Policy;
import dev.ashlar.protocol.message.ChunkPlace;
import dev.ashlar.protocol.message.ExtentReply;
import dev.ashlar.protocol.message.ExtentReply.Chunk;
import dev.ashlar.protocol.message.ExtentReply.ContentPage;
import dev.ashlar.protocol.message.ExtentReply.FileContent;
import dev.ashlar.protocol.message.ExtentRequest;
import dev.ashlar.protocol.message.ExtentRequest.ScanContent;
import dev.ashlar.protocol.message.JournalReply;
import dev.ashlar.protocol.message.TreeReply;
import java.util.List;
import java.util.Map;
import java.util.function.LongConsumer;
import org.jspecify.annotations.Nullable;

/** A cluster without journals or snapshots, whose suspect blocks are lost. */
interface MinimalFsckCluster extends FsckCluster {
  @Override
  default List<JournalReply.JournalInfo> journals() throws AshlarException {
    return List.of();
  }

  @Override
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

  @Override
  default ExtentReply.Extents extents(ExtentRequest.GetExtents request) throws AshlarException {
    throw new AshlarException(
        ErrorCode.UNAVAILABLE, "It refers to a damaged chunk, and its extents cannot be listed");
  }

  @Override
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

  @Override
  default List<TreeReply.Snapshot> snapshots() throws AshlarException {
    return List.of();
  }

  @Override
  default Map<Long, TreeReply.Located> locate(long directory, long[] inodes)
      throws AshlarException {
    return Map.of();
  }

  @Override
  default DamagedFile.@Nullable S3Version objectAt(String path) throws AshlarException {
    return null;
  }

  @Override
  default void visitAcceptedLosses(LongConsumer visitor) throws AshlarException {}

  @Override
  default void reportBad(BlockKey block, long disk) throws AshlarException {}
}
