package dev.ashlar.client.internal.stripe;

import dev.ashlar.client.internal.session.Lease;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.message.CommitFiles;
import dev.ashlar.protocol.message.CommittedChunk;
import dev.ashlar.protocol.message.ExtentReply.FilesCommitted;
import java.util.List;

/**
 * Writes new files with the commands of older clusters, in which each chunk has a fixed position in
 * its file. Streams need this at feature level 1, and packs of new files below level 4.
 */
public interface FixedChunks {
  ChunkPlaces places(Lease lease);

  /** Uploads the content of a pack, which fits into one chunk. */
  List<CommittedChunk> upload(StagingFile pack, long bytes, ChunkUpload.Source content)
      throws AshlarException;

  /**
   * Commits chunks from this source, even if the cluster was upgraded meanwhile. The commit of a
   * pack ends its lease.
   */
  FilesCommitted commit(CommitFiles commit) throws AshlarException;
}
