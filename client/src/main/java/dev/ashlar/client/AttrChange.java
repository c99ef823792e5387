package dev.ashlar.client;

import dev.ashlar.protocol.message.Command;

/**
 * Attributes to set; start from {@link #NONE}. Times are nanoseconds since 1970.
 *
 * @param mask the fields to set, as bits of {@link Command.SetAttr}
 */
public record AttrChange(int mask, int mode, int uid, int gid, long accessedNs, long modifiedNs) {
  /** Changes nothing. */
  public static final AttrChange NONE = new AttrChange(0, 0, 0, 0, 0, 0);

  /** Also sets the permission bits. */
  public AttrChange mode(int bits) {
    return new AttrChange(mask | Command.SetAttr.MODE, bits, uid, gid, accessedNs, modifiedNs);
  }

  /** Also sets the owner. */
  public AttrChange uid(int id) {
    return new AttrChange(mask | Command.SetAttr.UID, mode, id, gid, accessedNs, modifiedNs);
  }

  /** Also sets the group. */
  public AttrChange gid(int id) {
    return new AttrChange(mask | Command.SetAttr.GID, mode, uid, id, accessedNs, modifiedNs);
  }

  /** Also sets the access time. */
  public AttrChange accessedNs(long ns) {
    return new AttrChange(mask | Command.SetAttr.ACCESSED, mode, uid, gid, ns, modifiedNs);
  }

  /** Also sets the modification time. */
  public AttrChange modifiedNs(long ns) {
    return new AttrChange(mask | Command.SetAttr.MODIFIED, mode, uid, gid, accessedNs, ns);
  }

  /** The command that makes this change. */
  public Command.SetAttr toCommand(long inode) {
    return new Command.SetAttr(inode, mask, mode, uid, gid, accessedNs, modifiedNs);
  }
}
