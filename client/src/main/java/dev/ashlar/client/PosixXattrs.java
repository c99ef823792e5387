package dev.ashlar.client;

import dev.ashlar.client.internal.delegation.WriteBack;
import dev.ashlar.client.internal.posix.NodeQueries;
import dev.ashlar.client.internal.posix.OpenFileTable;
import dev.ashlar.client.internal.posix.SharedFile;
import dev.ashlar.protocol.Acl;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.Attrs;
import dev.ashlar.protocol.message.Command;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The extended attributes of a {@link PosixFileSystem}'s files, including the access control lists
 * {@link Acl#ACCESS} and {@link Acl#DEFAULT}. The absence of {@code system.} and {@code security.}
 * attributes may be half a second old, because Linux asks for those all the time. Thread-safe.
 */
public final class PosixXattrs {
  private final AshlarFileSystem fs;
  private final OpenFileTable files;
  private final NodeQueries queries;
  private final WriteBack writeBack;

  PosixXattrs(AshlarFileSystem fs, OpenFileTable files, NodeQueries queries, WriteBack writeBack) {
    this.fs = fs;
    this.files = files;
    this.queries = queries;
    this.writeBack = writeBack;
  }

  /** Returns null if the inode has no such attribute. */
  public byte @Nullable [] get(long inode, String name) throws AshlarException {
    boolean cacheable = name.startsWith("system.") || name.startsWith("security.");
    if (!name.startsWith("ashlar.") && writeBack.getattr(inode) != null) {
      return null;
    }
    if ((cacheable && queries.lacksXattrs(inode)) || isDropped(inode, name)) {
      return null;
    }
    return Calls.orNull(() -> fs.getxattr(inode, name), ErrorCode.NO_ATTRIBUTE);
  }

  /** Whether this is the capability attribute, which committing the buffered writes will remove. */
  private boolean isDropped(long inode, String name) {
    return name.equals(Attrs.CAPABILITY)
        && files.find(inode).filter(SharedFile::isDirty).isPresent();
  }

  /** Lists the names, except for those that hold the settings of a bucket. */
  public List<String> list(long inode) throws AshlarException {
    return writeBack.getattr(inode) != null
        ? List.of()
        : new BucketView(fs)
            .xattrs(inode).stream().filter(name -> !isDropped(inode, name)).toList();
  }

  /**
   * See {@link AshlarFileSystem#setxattr}. Earlier buffered writes do not remove new capabilities.
   */
  public void set(long inode, String name, byte[] value, boolean create, boolean replace)
      throws AshlarException {
    BucketView.requireVisible(name);
    Attr delegated = name.equals(Acl.ACCESS) && !replace ? writeBack.getattr(inode) : null;
    Acl acl = delegated == null ? null : Acl.parse(value);
    if (delegated != null
        && acl != null
        && acl.isMinimal()
        && writeBack.tryApply(
                AttrChange.NONE.mode((delegated.mode() & 07000) | acl.mode()).toCommand(inode))
            != null) {
      return; // cp -a sets such a list on every file
    }
    writeBack.handOver(inode);
    if (name.equals(Attrs.CAPABILITY)) {
      files.publish(inode);
    }
    var _ = writeBack.tryApply(new Command.SetXattr(inode, name, value, create, replace));
    try {
      fs.setxattr(inode, name, value, create, replace);
    } finally {
      queries.xattrWasSet();
    }
  }

  /** Fails with NO_ATTRIBUTE if there is no such attribute. */
  public void remove(long inode, String name) throws AshlarException {
    BucketView.requireVisible(name);
    if (writeBack.getattr(inode) != null) {
      throw new AshlarException(
          ErrorCode.NO_ATTRIBUTE, "inode " + inode + ": has no attribute " + name);
    }
    writeBack.order(false);
    fs.removexattr(inode, name);
  }
}
