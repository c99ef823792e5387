package dev.ashlar.master.state.access;

import dev.ashlar.master.state.attribute.Acls;
import dev.ashlar.master.state.attribute.Attributes;
import dev.ashlar.master.state.table.Changes;
import dev.ashlar.master.state.table.Inodes;
import dev.ashlar.master.state.table.OldLevel;
import dev.ashlar.master.state.table.Rows.InodeRow;
import dev.ashlar.protocol.Acl;
import dev.ashlar.protocol.NodeType;
import dev.ashlar.protocol.access.Caller;
import dev.ashlar.protocol.internal.names.BucketXattrs;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.Attrs;
import dev.ashlar.protocol.message.Command;
import dev.ashlar.protocol.message.Command.SetAttr;
import dev.ashlar.protocol.message.ObjectCommand;
import java.time.Duration;

/** The permissions for changing attributes and extended attributes, as on Linux. */
public record AttributeRules(Changes c, Caller caller, Permissions permissions) {
  /** The protocol has no "now", so a time this close to the command's own stands for it. */
  private static final long NOW_TOLERANCE_NS = Duration.ofMinutes(5).toNanos();

  private static final String SUPERUSER_ONLY =
      "only the superuser can change trusted and security attributes, or a bucket policy";

  /** Returns the command without the set-ID bits that the caller cannot set or keep. */
  public SetAttr set(SetAttr m) {
    InodeRow row = permissions.visible(m.inode());
    Attr old = row.attr();
    if (!isAllowedToWriters(m, old) || !permissions.mayUse(m.inode(), Mode.WRITE)) {
      permissions.requireOwnerToChange(row, "change its attributes");
    }
    if (caller.uid() == 0) {
      return m;
    }
    int gid = sets(m, SetAttr.GID) ? m.gid() : old.gid();
    if ((sets(m, SetAttr.UID) && m.uid() != old.uid())
        || (gid != old.gid() && !caller.isMember(gid))) {
      throw permissions.denied(row, "only the superuser can give it to another user or group");
    }
    int mode = old.mode();
    if (sets(m, SetAttr.MODE)) {
      mode = caller.isMember(gid) ? m.mode() : m.mode() & ~Attrs.SET_GID;
      if (old.uid() != caller.uid()) {
        mode = permissions.withoutSetId(mode, gid);
      }
    } else if (sets(m, SetAttr.UID | SetAttr.GID) && !old.isDirectory()) {
      mode = permissions.withoutSetId(old.mode(), old.gid());
    }
    return new SetAttr(
        m.inode(), m.mask() | SetAttr.MODE, mode, m.uid(), m.gid(), m.accessedNs(), m.modifiedNs());
  }

  /** The side effects of a write: current times and cleared set-ID bits. */
  private boolean isAllowedToWriters(SetAttr m, Attr old) {

    return !sets(m, SetAttr.UID | SetAttr.GID)
        && (!sets(m, SetAttr.MODE)
            || (!old.isDirectory()
                && m.mode() != (old.mode() & 07777)
                && m.mode() == permissions.withoutSetId(old.mode(), old.gid())))
        && (!sets(m, SetAttr.ACCESSED) || isNow(m.accessedNs()))
        && (!sets(m, SetAttr.MODIFIED) || isNow(m.modifiedNs()));
  }

  private boolean isNow(long timeNs) {
    return timeNs > c.nowNs() - NOW_TOLERANCE_NS && timeNs < c.nowNs() + NOW_TOLERANCE_NS;
  }

  private static boolean sets(SetAttr m, int fields) {
    return (m.mask() & fields) != 0;
  }

  /** Checks an extended attribute of a file that the caller creates. */
  void initialXattr(String file, String name) {
    if (needsSuperuser(name)) {
      throw permissions.denied(file, SUPERUSER_ONLY);
    }
  }

  private boolean needsSuperuser(String xattr) {
    return caller.uid() != 0
        && (xattr.startsWith("trusted.")
            || (xattr.equals(BucketXattrs.COPY_NOTE) && c.level() >= OldLevel.BUCKET_HISTORY)
            || xattr.startsWith("security.")
            || isS3Setting(xattr, "policy")
            || (c.level() >= OldLevel.TENANT_GUARDS && isS3Setting(xattr, "public-access-block")));
  }

  /** A gateway ignores modes, so these attributes can publish or destroy the files of others. */
  private boolean isS3Setting(String xattr, String setting) {
    return c.level() >= OldLevel.OBJECT_VERSIONS
        && xattr.equals(ObjectCommand.XATTR_PREFIX + setting);
  }

  /** A writer may remove the capabilities, as its write would. */
  public void removeXattr(Command.RemoveXattr m) {
    if (!m.name().equals(Attrs.CAPABILITY)
        || !c.has(OldLevel.POSIX_PERMISSIONS)
        || !permissions.mayUse(m.inode(), Mode.WRITE)) {
      changeXattr(m.inode(), m.name());
    }
  }

  private void changeXattr(long inode, String name) {
    InodeRow row = permissions.visible(inode);
    if (needsSuperuser(name)) {
      throw permissions.denied(row, SUPERUSER_ONLY);
    }
    boolean system = name.startsWith("system.") || name.equals(Attributes.POLICY);
    boolean shared =
        row.attr().isDirectory()
            ? (row.attr().mode() & Mode.STICKY) != 0
            : row.attr().nodeType() != NodeType.FILE;
    if (system || shared || isS3Setting(name, "acl") || isS3Setting(name, "versioning")) {
      permissions.requireOwnerToChange(row, "change this attribute");
    }
    if (!system) {
      permissions.require(inode, Mode.WRITE);
    }
  }

  /** Keeps a writer from planting code that runs as another user or group. */
  void clearSetId(long inode) {
    InodeRow file = c.inode(inode);
    if (file != null && !file.attr().isDirectory() && permissions.losesSetId(file.attr())) {
      setMode(inode, permissions.withoutSetId(file.attr().mode(), file.attr().gid()));
    }
  }

  /** An access control list sets the mode, and so clears set-group-ID as a chmod does. */
  public void setXattr(Command.SetXattr m) {
    changeXattr(m.inode(), m.name());
    Attr file = Inodes.existing(c, m.inode()).attr();
    if (m.name().equals(Acl.ACCESS)
        && Acls.governs(c, m.name())
        && caller.uid() != 0
        && !caller.isMember(file.gid())) {
      setMode(m.inode(), file.mode() & ~Attrs.SET_GID);
    }
  }

  private void setMode(long inode, int mode) {
    new Attributes(c).set(new SetAttr(inode, SetAttr.MODE, mode, 0, 0, 0, 0));
  }
}
