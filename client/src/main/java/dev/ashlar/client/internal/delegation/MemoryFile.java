package dev.ashlar.client.internal.delegation;

import dev.ashlar.protocol.Policy;
import dev.ashlar.protocol.World;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.Attrs;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** The content of a new, small file while it is open. Guarded by the lock of {@link WriteBack}. */
final class MemoryFile {
  /**
   * Each snapshot queues the whole content, so a file that needs more is better written in place.
   */
  private static final int MAX_SNAPSHOTS = 2;

  /** A larger file gets a hold and chunks of its own. */
  private static final int MAX_BYTES = 256 << 10;

  final Node node;
  final List<MemoryHandle> handles = new ArrayList<>();
  private final int maxBytes;
  private byte[] bytes = new byte[0];
  private int snapshots;

  /** When the first write after the last snapshot happened; null if there is none. */
  private @Nullable Long dirtyNs;

  MemoryFile(Node node) {
    this.node = node;
    // The file must fit into one chunk, also under the narrowest code.
    this.maxBytes = Math.min(MAX_BYTES, Policy.parse(node.attr.policy()).blockBytes());
  }

  int read(long offset, ByteBuffer target) {
    long size = node.attr.size();
    if (offset >= size) {
      return target.hasRemaining() ? -1 : 0;
    }
    int count = (int) Math.min(target.remaining(), size - offset);
    target.put(bytes, (int) offset, count);
    return count;
  }

  /**
   * Returns false, and writes nothing, if the file would have a hole or be too large, or is set-ID.
   */
  boolean tryWrite(long offset, ByteBuffer source, World world) {
    Attr attr = node.attr;
    long end = offset + source.remaining();
    if (offset < 0
        || offset > attr.size()
        || end > maxBytes
        || snapshots >= MAX_SNAPSHOTS
        || (attr.mode() & (Attrs.SET_UID | Attrs.SET_GID)) != 0) {
      return false;
    }
    if (end > bytes.length) {
      bytes = Arrays.copyOf(bytes, Math.clamp(2L * bytes.length, (int) end, maxBytes));
    }
    source.get(bytes, (int) offset, source.remaining());
    long nowNs = world.wallNs();
    node.attr =
        Attrs.content(
            attr, Math.max(attr.size(), end), attr.version(), nowNs, Attrs.changedNs(attr, nowNs));
    if (dirtyNs == null) {
      dirtyNs = world.nanoTime();
    }
    return true;
  }

  boolean isDirty() {
    return dirtyNs != null;
  }

  boolean isDirtySince(long timeNs) {
    return dirtyNs != null && dirtyNs - timeNs <= 0;
  }

  /** Queues the content as the file's next version, if it has changed. */
  void queueContent(OperationQueue queue) {
    if (dirtyNs != null) {
      Attr attr = node.attr;
      node.lastOperation =
          queue.addContent(attr, ByteBuffer.wrap(Arrays.copyOf(bytes, (int) attr.size())));
      node.attr =
          Attrs.content(attr, attr.size(), attr.version() + 1, attr.modifiedNs(), attr.changedNs());
      dirtyNs = null;
      snapshots++;
    }
  }
}
