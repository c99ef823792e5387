package dev.ashlar.erasure;

import java.lang.foreign.MemorySegment;

/** The transform of a mirror code: copies the single source shard to every target. */
final class CopyTransform implements Transform {
  @Override
  public void apply(MemorySegment[] sources, MemorySegment[] targets, long length) {
    for (MemorySegment target : targets) {
      MemorySegment.copy(sources[0], 0, target, 0, length);
    }
  }
}
