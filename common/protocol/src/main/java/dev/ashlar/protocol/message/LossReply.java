package dev.ashlar.protocol.message;

import dev.ashlar.protocol.codec.Tag;
import java.util.List;

/** Answers to a {@link LossRequest}. */
public sealed interface LossReply extends MasterReply.Loss {
  /**
   * @param task the block, its target disk and its chunk; the sources are not used
   * @param copies all places that may have a part of a block of the chunk
   * @param gains how often the chunk has gained slices so far
   */
  @Tag(7050)
  record SalvagePlan(MasterReply.Task.Rebuild task, List<Copy> copies, long gains)
      implements LossReply {}

  /** A place that may have the block with this index. */
  record Copy(int index, BlockPlace place) {}

  /**
   * @param place has the blocks that are not intact too
   * @param targets for each block, the server that takes a repair; empty if no disk can store it
   */
  @Tag(7051)
  record Located(String policy, ChunkPlace place, List<String> targets) implements LossReply {}

  /** The chunks whose loss is accepted. A listing has ended when it returns none. */
  @Tag(7052)
  record Chunks(List<LossRequest.Chunk> chunks) implements LossReply {}
}
