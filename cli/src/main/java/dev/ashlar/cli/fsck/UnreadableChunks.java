package dev.ashlar.cli.fsck;

import org.jspecify.annotations.Nullable;

/**
 * Remembers the chunks that are away in {@link ScratchSpace}, so that fsck reports each once for
 * every file that refers to it. Files must be visited one at a time. Not thread-safe.
 */
final class UnreadableChunks {
  private final ScratchSpace scratch;
  private final SparseArray problemByChunk;
  private final SparseArray lastFileByChunk;

  UnreadableChunks(ScratchSpace scratch) {
    this.scratch = scratch;
    problemByChunk = new SparseArray(scratch);
    lastFileByChunk = new SparseArray(scratch);
  }

  void add(long chunk, long inode, Problem problem) {
    problemByChunk.set(chunk, scratch.write(problem));
    lastFileByChunk.set(chunk, inode);
  }

  boolean contains(long chunk) {
    return problemByChunk.get(chunk) != 0;
  }

  /** Returns the chunk's problem, or null if it is readable or was reported for this file. */
  @Nullable Problem visit(long chunk, long inode) {
    long address = problemByChunk.get(chunk);
    if (address == 0 || lastFileByChunk.get(chunk) == inode) {
      return null;
    }
    lastFileByChunk.set(chunk, inode);
    return scratch.read(Problem.class, address);
  }
}
