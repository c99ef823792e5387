package dev.ashlar.cli.repair;

import dev.ashlar.cli.fsck.GoodCopy;
import dev.ashlar.protocol.message.ExtentReply;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.Arrays;

/** Finds out whether a copy is the same version as a damaged file or volume. */
final class Versions {
  private static final int BUFFER_BYTES = 1 << 20;

  private Versions() {}

  /**
   * A copy in another cluster is judged by its metadata, and a local one by all readable bytes.
   *
   * @param lost the ranges that cannot be read, in order
   */
  static boolean areSame(GoodCopy damaged, GoodCopy copy, Iterable<ExtentReply.Range> lost)
      throws IOException {
    if (damaged.size() != copy.size()) {
      return false;
    }
    if (copy.version().isPresent()) { // a live volume has an empty one
      return !copy.version().get().isEmpty() && copy.version().equals(damaged.version());
    }
    long from = 0;
    for (ExtentReply.Range range : lost) {
      if (!areEqual(damaged, copy, from, range.offset())) {
        return false;
      }
      from = range.offset() + range.length();
    }
    return areEqual(damaged, copy, from, damaged.size());
  }

  private static boolean areEqual(GoodCopy damaged, GoodCopy copy, long from, long to)
      throws IOException {
    int capacity = Math.clamp(to - from, 0, BUFFER_BYTES);
    ByteBuffer ours = ByteBuffer.allocate(capacity);
    ByteBuffer theirs = ByteBuffer.allocate(capacity);
    for (long at = from; at < to; at += capacity) {
      int length = (int) Math.min(capacity, to - at);
      damaged.read(at, ours.clear().limit(length));
      copy.read(at, theirs.clear().limit(length));
      if (!Arrays.equals(ours.array(), 0, length, theirs.array(), 0, length)) {
        return false;
      }
    }
    return true;
  }
}
