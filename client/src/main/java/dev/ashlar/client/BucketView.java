package dev.ashlar.client;

import dev.ashlar.client.internal.session.DirectoryCursor;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.internal.names.BucketXattrs;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.ObjectVersion;
import java.util.Iterator;
import java.util.List;

/**
 * Shows an S3 bucket to programs that handle files, such as the mount and {@code sync}. They see
 * the current objects, but neither the bucket's settings nor its old versions, and so cannot copy
 * or remove these.
 */
public record BucketView(AshlarFileSystem fs) {
  /** Lists a directory from a name on. */
  public interface Pages {
    MasterReply.Entries after(String name) throws AshlarException;
  }

  /** Returns an empty page only at the end. */
  public MasterReply.Entries page(long directory, String after, Pages pages)
      throws AshlarException {
    MasterReply.Entries page = pages.after(after);
    List<MasterReply.Entry> shown =
        page.entries().stream()
            .filter(entry -> !entry.name().equals(ObjectVersion.DIRECTORY))
            .toList();
    if (shown.size() == page.entries().size() || !isVersioned(directory)) {
      return page;
    }
    return shown.isEmpty() && page.more()
        ? pages.after(ObjectVersion.DIRECTORY)
        : new MasterReply.Entries(shown, page.more());
  }

  /** Whether a directory is a bucket with versioning. False if it is gone or cannot be read. */
  public boolean isVersioned(long directory) throws AshlarException {
    return Calls.attempt(
        () -> fs.getxattr(directory, BucketXattrs.VERSIONING),
        ErrorCode.NO_ATTRIBUTE,
        ErrorCode.PERMISSION,
        ErrorCode.NOT_FOUND);
  }

  /** Like {@link AshlarFileSystem#list}. */
  public Iterator<MasterReply.Entry> list(long directory) {
    return new DirectoryCursor(after ->
        page(directory, after, from -> fs.readdir(directory, from, DirectoryCursor.PAGE)))
        .unchecked();
  }

  public List<String> xattrs(long inode) throws AshlarException {
    return fs.listxattrs(inode).stream().filter(name -> !BucketXattrs.isHidden(name)).toList();
  }

  static void requireVisible(String xattr) throws AshlarException {
    if (BucketXattrs.isHidden(xattr)) {
      throw new AshlarException(ErrorCode.PERMISSION, "Only an S3 client can change " + xattr);
    }
  }
}
