package dev.ashlar.block.mapping;

import dev.ashlar.linux.Errno;
import dev.ashlar.linux.Libc;

/**
 * Keeps the processes of a mapping from waiting for the writeback of their own devices when memory
 * is short. The kernel's mark belongs to a thread and is inherited. To reach the JVM's own threads,
 * the thread that starts a process must have it already.
 */
final class IoFlusher {
  private IoFlusher() {}

  /** Marks the calling platform thread, and returns whether that is permitted. */
  static boolean mark() {
    try {
      Libc.setIoFlusher();
      return true;
    } catch (Errno e) {
      return false;
    }
  }
}
