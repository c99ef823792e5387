package dev.ashlar.client.internal.batch;

import dev.ashlar.protocol.AshlarException;
import java.util.List;

/** Writes packs: chunks with the concatenated content of small files. Not thread-safe. */
public interface PackWriter extends AutoCloseable {
  /** The name of a pack in messages. */
  String NAME = "a pack of small files";

  /** The maximum size of a pack. It is below a chunk's, to bound the latency. */
  int MAX_BYTES = 4 << 20;

  /**
   * Writes and commits files that ask for the same policy and are either all new or all leased.
   * Gives each file its outcome, unless it was withdrawn.
   *
   * @param more whether to stage a chunk for the next pack
   * @throws AshlarException an error for all the files that have no outcome. After CONFLICT or
   *     LEASE_LOST the staged data is gone, and they can be written again.
   */
  void write(List<SmallFile> files, boolean more) throws AshlarException;

  /** Releases what was staged ahead. The writer stays usable. */
  @Override
  void close();
}
