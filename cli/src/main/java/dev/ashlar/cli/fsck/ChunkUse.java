package dev.ashlar.cli.fsck;

import dev.ashlar.protocol.BlockLayout;
import dev.ashlar.protocol.Policy;
import dev.ashlar.protocol.message.ChunkPlace;
import java.util.List;
import java.util.stream.IntStream;

/**
 * A file's reference to a chunk.
 *
 * @param index the position of the chunk in the file
 */
record ChunkUse(String path, int index, Policy policy) {
  /** Returns the indexes of the blocks that are stored; empty blocks are not. */
  List<Integer> storedBlocks(ChunkPlace chunk) {
    long stored = BlockLayout.storedMask(policy, chunk.storedLength());
    return IntStream.range(0, policy.width()).filter(i -> (stored >>> i & 1) != 0).boxed().toList();
  }

  /** Describes a problem of the whole chunk. */
  Problem problem(Problem.Kind kind, ChunkPlace chunk, String detail) {
    return new Problem(kind, path, index, Long.toHexString(chunk.chunk()), -1, "", "", detail);
  }
}
