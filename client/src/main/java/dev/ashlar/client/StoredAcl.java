package dev.ashlar.client;

import dev.ashlar.protocol.Acl;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.access.Modes;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.message.Attr;
import org.jspecify.annotations.Nullable;

/** Reads the access control list of a file in the cluster. */
public final class StoredAcl {
  private StoredAcl() {}

  /** The value of {@link Acl#ACCESS}; null if the file has none, or is gone. */
  public static byte @Nullable [] find(AshlarFileSystem fs, long inode) throws AshlarException {
    return Calls.orNull(
        () -> fs.getxattr(inode, Acl.ACCESS), ErrorCode.NO_ATTRIBUTE, ErrorCode.NOT_FOUND);
  }

  /** The widest mode that opens a file without an ACL to no more users than this file. */
  public static int modeWithout(AshlarFileSystem fs, Attr file) throws AshlarException {
    return Modes.withoutAcl(file.mode(), find(fs, file.inode()));
  }
}
