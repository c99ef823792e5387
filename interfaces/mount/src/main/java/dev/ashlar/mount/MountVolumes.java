package dev.ashlar.mount;

import dev.ashlar.client.VolumeGuard;
import dev.ashlar.linux.Errno;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.internal.bounded.BoundedMap;
import dev.ashlar.protocol.internal.volume.VolumeFiles;
import dev.ashlar.protocol.message.Attr;
import java.util.SequencedMap;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Keeps a mount from changing the files of volumes; see {@link VolumeGuard}. A refused call fails
 * with EBUSY, and the reason is logged. The kernel opens files by inode, so this class remembers
 * the names that it saw in the volume directory. Thread-safe.
 */
final class MountVolumes {
  private static final Logger LOG = LoggerFactory.getLogger(MountVolumes.class);

  /** The kernel looks a name up shortly before it opens it, so old entries are not needed. */
  private static final int MAX_ENTRIES = 1 << 16;

  private record Entry(long parent, String name) {}

  private final VolumeGuard guard;
  private final SequencedMap<Long, Entry> entries = new BoundedMap<>(MAX_ENTRIES);

  MountVolumes(VolumeGuard guard) {
    this.guard = guard;
  }

  /**
   * Call before a lookup, a listing or a creation tells the kernel about a name. Remembers the name
   * for {@link #checkFile} if it is a file in the volume directory. Returns {@code attr} unchanged.
   */
  Attr seen(long parent, String name, Attr attr) throws AshlarException {
    named(parent, name);
    if (!attr.isDirectory() && guard.isVolumeDirectory(parent)) {
      synchronized (entries) {
        entries.putLast(attr.inode(), new Entry(parent, name));
      }
    }
    return attr;
  }

  /**
   * Call when a name may have come to mean another inode, as after a rename. If it is the name of
   * the volume directory, the guard's cached knowledge of that directory is dropped.
   */
  void named(long parent, String name) {
    if (parent == Attr.ROOT && VolumeFiles.DIRECTORY.equals("/" + name)) {
      guard.invalidate();
    }
  }

  /** Call before an entry is removed, moved or replaced. */
  void checkEntry(long parent, String name) throws AshlarException {
    try {
      guard.check(parent, name);
    } catch (AshlarException e) {
      if (e.code() != ErrorCode.CONFLICT) {
        throw e;
      }
      LOG.warn("Refused a change: {}", e.getMessage());
      throw new Errno(Errno.EBUSY, "volume");
    }
  }

  /** Call before a file is opened for writing, truncated or given another name. */
  void checkFile(long inode) throws AshlarException {
    Entry entry;
    synchronized (entries) {
      entry = entries.get(inode);
    }
    if (entry != null) {
      checkEntry(entry.parent, entry.name);
    }
  }
}
