package dev.ashlar.cli.transfer;

import dev.ashlar.cli.internal.FileAttributes;
import dev.ashlar.protocol.NodeType;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.replication.internal.Subtrees;
import java.io.IOException;
import java.nio.channels.WritableByteChannel;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** The source or the destination of a {@link Sync}: a local tree or one in the cluster. */
interface SyncTree {
  /**
   * An entry of any type.
   *
   * @param parent the inode of its directory
   */
  record Item(long parent, String name, String path, Attr attr) {
    Item child(String childName, Attr childAttr) {
      return new Item(attr.inode(), childName, Subtrees.child(path, childName), childAttr);
    }

    NodeType type() {
      return NodeType.of(attr);
    }
  }

  /** Follows symbolic links. Returns null if there is nothing at the path. */
  @Nullable Item find(String path) throws IOException;

  List<Item> list(Item directory) throws IOException;

  /** Whether a name belongs to the cluster itself, so that neither side's entry is touched. */
  default boolean isReserved(Item directory, String name) {
    return false;
  }

  /** Is equal for the hard links of one file. */
  Object identity(Item file) throws IOException;

  Map<String, byte[]> xattrs(Item item) throws IOException;

  /** Writes the content of a file, or the target of a symbolic link. */
  void read(Item item, WritableByteChannel sink) throws IOException;

  /** Creates a directory that only its owner can enter. */
  Item mkdir(Item parent, String name) throws IOException;

  /** Lets the owner change the entries of a directory. */
  void makeWritable(Item directory) throws IOException;

  /** Creates or replaces an entry with a file or symbolic link of the other tree. Thread-safe. */
  void copy(Item source, Item parent, String name, @Nullable Item old, FileAttributes attributes)
      throws IOException;

  /** Creates or replaces an entry with a hard link. */
  void link(Item existingParent, String existingName, Item parent, String name) throws IOException;

  /** Thread-safe. */
  void update(Item item, FileAttributes attributes, long modifiedNs) throws IOException;

  /** Removes an entry, which is an empty directory or no directory. Thread-safe. */
  void remove(Item item) throws IOException;

  /** Makes the changes durable. */
  default void finish() throws IOException {}
}
