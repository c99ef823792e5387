package dev.ashlar.client.transfer;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.tree.NameLookups;
import dev.ashlar.client.tree.TreeDeleter;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.World;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.TreeReply;
import java.io.IOException;

/**
 * A directory that holds the objects unlinked by a transfer until the transfer ends, so that they
 * can be linked again and the transfer can be undone.
 */
final class Trash {
  private final AshlarFileSystem fs;
  private final long parent;
  private final String name;

  private volatile long inode;

  /**
   * @param before the snapshot of the transfer. Its time keeps users from guessing the name
   */
  Trash(AshlarFileSystem fs, long parent, TreeReply.Snapshot before) throws AshlarException {
    this.fs = fs;
    this.parent = parent;
    String plain = ".ashlar-transfer-" + before.id(); // the name in 0.5.0, which may have begun it
    String timed = plain + "-" + Long.toHexString(before.createdNs());
    boolean isOlder =
        NameLookups.find(fs, parent, plain) != null
            && NameLookups.find(fs, parent, timed) == null
            && NameLookups.find(fs, before.root(), plain) == null;
    name = isOlder && parent == before.directory() ? plain : timed;
  }

  /** Call on one thread, before the other methods are used by several. */
  void create() throws AshlarException {
    if (inode == 0) {
      Attr existing = NameLookups.find(fs, parent, name);
      inode = (existing == null ? fs.mkdir(parent, name, 0700) : existing).inode();
    }
  }

  long inode() {
    return inode;
  }

  /** The name of an object in this directory. */
  static String nameOf(long object) {
    return Long.toString(object);
  }

  /** The name of a new file that will get further names. */
  static String nameOfLink(long link) {
    return "link" + link;
  }

  /** Moves an entry here. A further name of a file that is here already is removed. */
  void put(long directory, String entry, long object) throws AshlarException {
    fs.guard()
        .named(directory, entry, object)
        .run(() -> {
          if (!Calls.attempt(
              () -> fs.rename(directory, entry, inode, nameOf(object), true, false),
              ErrorCode.EXISTS)) {
            fs.unlink(directory, entry);
          }
        });
  }

  /** Deletes this directory with all that is left in it. */
  void delete(World world) throws IOException {
    new TreeDeleter(fs, world, true).delete(parent, name);
  }
}
