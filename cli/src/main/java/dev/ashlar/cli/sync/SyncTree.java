package dev.ashlar.cli.sync;

import dev.ashlar.cli.remote.FileAttributes;
import dev.ashlar.cli.walk.TreeWalk.Node;
import dev.ashlar.protocol.message.MasterReply.Entry;
import java.io.IOException;
import java.nio.channels.WritableByteChannel;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** The source or the destination of {@code ashlar sync}: a local tree or one in the cluster. */
public interface SyncTree {
  /** Follows symbolic links. Returns null if there is nothing at the path. */
  @Nullable Node find(String path) throws IOException;

  /** Follows no symbolic link. Returns null if the directory has no such entry. */
  @Nullable Node lookup(Node directory, String name) throws IOException;

  /** The entry that has a listed name now, or null if the name is gone. Thread-safe. */
  @Nullable Node refresh(Node listed) throws IOException;

  List<Entry> list(Node directory) throws IOException;

  /** Whether a name belongs to the cluster itself, so that neither side's entry is touched. */
  default boolean isReserved(Node directory, String name) {
    return false;
  }

  /** Refuses the directory of the volumes, if it has any, and each file in it. */
  default void requireNoVolumes(Node source) throws IOException {}

  /** Whether a name is that of a file which some transfer has not finished. */
  boolean isTemporary(String name);

  /** The mount points that have been unmounted since this object was created. */
  default List<String> lostMountPoints() throws IOException {
    return List.of();
  }

  /** Whether it may be on FAT or exFAT. */
  default boolean mayRoundTimes() {
    return false;
  }

  /** Whether a directory is on another file system than its parent. */
  default boolean isMountPoint(Node directory) throws IOException {
    return false;
  }

  /** Whether a file of this tree is known to differ from its copy, whatever their times are. */
  default boolean isOtherVersion(Node file, Node copy) {
    return false;
  }

  /** Is equal for the hard links of one file. */
  Object identity(Node file) throws IOException;

  Map<String, byte[]> xattrs(Node item) throws IOException;

  /** Writes the content of a file, or the target of a symbolic link. */
  void read(Node item, WritableByteChannel sink) throws IOException;

  /** Creates a directory that only its owner can enter. */
  Node mkdir(Node parent, String name) throws IOException;

  /** Lets the owner change the entries of a directory, and gives the others this mode. */
  void makeWritable(Node directory, int mode) throws IOException;

  /** Creates or replaces an entry with a file or symbolic link of the other tree. Thread-safe. */
  void copy(Node source, Node parent, String name, @Nullable Node old, FileAttributes attributes)
      throws IOException;

  /** Creates or replaces an entry with a hard link. */
  void link(Node existingParent, String existingName, Node parent, String name) throws IOException;

  /** Thread-safe. */
  void update(Node item, FileAttributes attributes, long modifiedNs) throws IOException;

  /** Removes an entry, which is an empty directory or no directory. Thread-safe. */
  void remove(Node item) throws IOException;

  /** Makes the changes durable. */
  default void finish() throws IOException {}
}
