package dev.ashlar.cli.remote;

import dev.ashlar.protocol.Acl;
import dev.ashlar.protocol.message.Attr;
import java.util.Arrays;
import java.util.Map;

/**
 * The mode, owner and extended attributes that a command gives to a copied file. They come from the
 * source, or from the file that the copy replaces.
 *
 * @param uid {@link #ANY} keeps the owner that a new file gets; the same holds for the gid
 * @param xattrs the extended attributes for which {@link #isCopied} holds, including the ACLs
 */
public record FileAttributes(int mode, int uid, int gid, Map<String, byte[]> xattrs) {
  public static final int ANY = -1;

  /** The attributes of S3 describe one content, and those of the system belong to one host. */
  public static boolean isCopied(String xattr) {
    return Acl.isAttribute(xattr)
        || (xattr.startsWith("user.")
            && !xattr.startsWith("user.s3.")
            && !xattr.startsWith("user.s3-"));
  }

  /** The attributes of a file that is replaced. As after a write, it loses its set-ID bits. */
  public static FileAttributes keptFrom(Attr file, Map<String, byte[]> xattrs) {
    return new FileAttributes(file.mode() & 0777, file.uid(), file.gid(), xattrs);
  }

  /** Whether a file has the mode and the owner. */
  public boolean matches(Attr file) {
    return (file.mode() & 07777) == mode
        && (uid == ANY || uid == file.uid())
        && (gid == ANY || gid == file.gid());
  }

  public boolean hasXattrs(Map<String, byte[]> other) {
    return xattrs.size() == other.size()
        && xattrs.entrySet().stream()
            .allMatch(xattr -> Arrays.equals(xattr.getValue(), other.get(xattr.getKey())));
  }
}
