package dev.ashlar.protocol.message;

import dev.ashlar.protocol.codec.Tag;

/** Requests to the leader about scrubbing. */
public sealed interface ScrubRequest extends MasterRequest.Scrub {
  /** Has every disk scrubbed at full speed. Answered by {@link ScrubReply.Status}. */
  @Tag(1300)
  @Needs(Privilege.ADMIN)
  record Start() implements ScrubRequest {}

  /** Answered by {@link ScrubReply.Status}. */
  @Tag(1301)
  @Needs(Privilege.READ_ALL)
  record GetProgress() implements ScrubRequest {}

  /** From a chunk server. Answered by {@link ScrubReply.Located}. */
  @Tag(1302)
  @Needs(Privilege.CHUNK_SERVER)
  record Locate(long group, long chunk) implements ScrubRequest {}

  /**
   * From a chunk server that found parity which does not follow from the data. The masters record
   * the right checksum roots and have those blocks rebuilt. Answered by Done.
   *
   * @param parityRoots of the m parity blocks, as computed from the data blocks
   */
  @Tag(3010)
  @Needs(Privilege.CHUNK_SERVER)
  record CorrectParity(long group, long chunk, long version, int[] parityRoots)
      implements ScrubRequest {}
}
