package dev.ashlar.volume.internal.files;

import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;

/**
 * The chunks of a store's files that could not be read. They are remembered across the versions of
 * the store, because finding each again would take seconds. Thread-safe.
 */
final class FailedChunks {
  private final Map<Long, Set<Long>> byInode = new ConcurrentHashMap<>();

  /** The modifiable set of one file. */
  Set<Long> of(long inode) {
    return byInode.computeIfAbsent(inode, _ -> ConcurrentHashMap.newKeySet());
  }
}
