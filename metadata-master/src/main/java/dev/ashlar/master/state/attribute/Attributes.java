package dev.ashlar.master.state.attribute;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.ashlar.master.state.table.Changes;
import dev.ashlar.master.state.table.Inodes;
import dev.ashlar.master.state.table.Keys;
import dev.ashlar.master.state.table.OldLevel;
import dev.ashlar.master.state.table.Refusal;
import dev.ashlar.master.state.table.Rows.InodeRow;
import dev.ashlar.master.state.table.Tables;
import dev.ashlar.protocol.Acl;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.FileNames;
import dev.ashlar.protocol.internal.names.BucketXattrs;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.Attrs;
import dev.ashlar.protocol.message.Command;
import dev.ashlar.protocol.message.Command.SetAttr;
import dev.ashlar.protocol.message.FileType;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.MasterReply.AttrReply;
import dev.ashlar.protocol.message.MasterReply.Done;
import java.util.List;
import java.util.Objects;

/**
 * Applies the commands on attributes and extended attributes. Names that start with {@code ashlar.}
 * are reserved, and only {@link #POLICY} among them can be set.
 */
public record Attributes(Changes c) {
  public static final String POLICY = "ashlar.policy";
  static final int MAX_VALUE_BYTES = 64 << 10;
  private static final String RESERVED = "ashlar.";

  public MasterReply set(SetAttr s) {
    InodeRow row = Inodes.existing(c, s.inode());
    int known = SetAttr.MODE | SetAttr.UID | SetAttr.GID | SetAttr.ACCESSED | SetAttr.MODIFIED;
    if ((s.mask() & ~known) != 0) {
      throw new Refusal(
          ErrorCode.INVALID,
          "This master does not know all of the attributes to set (mask " + s.mask() + ")");
    }
    Attr changed = Attrs.set(row.attr(), s, c.nowNs());
    if ((s.mask() & (SetAttr.UID | SetAttr.GID)) != 0 && !changed.isDirectory()) {
      Inodes.dropCapability(c, s.inode());
    }
    c.putAttr(row, changed);
    return new AttrReply(changed);
  }

  public MasterReply setXattr(Command.SetXattr x) {
    InodeRow row = Inodes.existing(c, x.inode());
    validName(c, x.name());
    requireValueSize(x.value());
    boolean policy = x.name().equals(POLICY);
    boolean present =
        policy
            ? !row.attr().policy().isEmpty()
            : c.bytes(Inodes.xattrKey(x.inode(), x.name())) != null;
    if (Acls.governs(c, x.name())) {
      var _ = Acls.parse(row.attr().type(), x.name(), x.value());
    }
    if (x.create() && present) {
      throw new Refusal(
          ErrorCode.EXISTS,
          Inodes.path(c, x.inode()) + ": has an attribute " + x.name() + " already");
    }
    if (x.replace() && !present) {
      throw noAttribute(c, x.inode(), x.name());
    }
    if (policy) {
      String text = Inodes.requestedPolicy(c, new String(x.value(), UTF_8).strip()).toString();
      policyHolder(row);
      c.putAttr(row, Inodes.policy(row.attr(), text, c.nowNs()));
    } else {
      touch(row, x.name());
      store(x.inode(), x.name(), x.value());
    }
    return new Done();
  }

  /** Stores an extended attribute that has been checked. */
  public void store(long inode, String name, byte[] value) {
    if (name.equals(Acl.ACCESS) && Acls.governs(c, name)) {
      Acls.setAccess(c, inode, Objects.requireNonNull(Acl.parse(value)));
    } else {
      c.put(Inodes.xattrKey(inode, name), value);
    }
  }

  public MasterReply removeXattr(Command.RemoveXattr x) {
    InodeRow row = Inodes.existing(c, x.inode());
    validName(c, x.name());
    if (x.name().equals(POLICY)) {
      policyHolder(row);
      if (row.attr().policy().isEmpty()) {
        throw noAttribute(c, x.inode(), x.name());
      }
      c.putAttr(row, Inodes.policy(row.attr(), "", c.nowNs()));
      return new Done();
    }
    byte[] key = Inodes.xattrKey(x.inode(), x.name());
    if (c.bytes(key) == null) {
      throw noAttribute(c, x.inode(), x.name());
    }
    c.delete(key);
    touch(row, x.name());
    return new Done();
  }

  /** Refuses an extended attribute that a new file cannot have. */
  public static void requireInitial(Tables t, String name, byte[] value) {
    validName(t, name);
    requireValueSize(value);
    if (Acls.governs(t, name)) {
      var _ = Acls.parse(FileType.FILE, name, value);
    }
    if (name.equals(POLICY)) {
      throw new Refusal(
          ErrorCode.INVALID,
          POLICY + " can be set only on a directory; give a new file its policy as an option");
    }
  }

  private static void requireValueSize(byte[] value) {
    if (value.length > MAX_VALUE_BYTES) {
      throw new Refusal(
          ErrorCode.TOO_LARGE,
          "An extended attribute of "
              + value.length
              + " bytes is too large: at most "
              + MAX_VALUE_BYTES
              + " are allowed");
    }
  }

  private void policyHolder(InodeRow row) {
    if (!row.attr().isDirectory()) {
      throw new Refusal(
          ErrorCode.INVALID,
          Inodes.path(c, row.attr().inode())
              + ": "
              + POLICY
              + " can be set only on a directory; use 'ashlar policy set' to re-encode a file");
    }
  }

  /** As in S3, tags and an ACL leave the age of an object as it is. */
  private void touch(InodeRow row, String xattr) {
    long inode = row.attr().inode();
    if (c.level() < OldLevel.BUCKET_HISTORY
        || !List.of(BucketXattrs.TAGS, BucketXattrs.ACL, BucketXattrs.COPY_NOTE).contains(xattr)) {
      c.putAttr(row, Attrs.links(row.attr(), row.attr().links(), c.nowNs()));
      return;
    }
    Inodes.noteChange(c, inode);
    if (xattr.equals(BucketXattrs.TAGS)) {
      stamp(c, inode, BucketXattrs.TAGGED);
    }
  }

  public static void stamp(Changes c, long inode, String xattr) {
    c.put(Inodes.xattrKey(inode, xattr), Long.toString(c.nowNs() / 1_000_000).getBytes(UTF_8));
  }

  private static void validName(Tables t, String name) {
    int bytes = FileNames.toBytes(name).length;
    if (bytes == 0 || !Inodes.isStorable(t, name)) {
      throw new Refusal(
          ErrorCode.INVALID, "The name of an extended attribute must not be empty nor contain NUL");
    }
    if (bytes > Keys.MAX_NAME_BYTES) {
      throw new Refusal(
          ErrorCode.NAME_TOO_LONG,
          "An attribute name of "
              + bytes
              + " bytes is too long: at most "
              + Keys.MAX_NAME_BYTES
              + " are allowed");
    }
    if (name.startsWith(RESERVED)
        && !name.equals(POLICY)
        && !(name.equals(BucketXattrs.COPY_NOTE) && t.level() >= OldLevel.BUCKET_HISTORY)) {
      throw new Refusal(
          ErrorCode.INVALID,
          "Attribute names that start with '"
              + RESERVED
              + "' are reserved, and there is no "
              + name);
    }
  }

  public static Refusal noAttribute(Tables t, long inode, String name) {
    return new Refusal(
        ErrorCode.NO_ATTRIBUTE, Inodes.path(t, inode) + ": has no attribute " + name);
  }
}
