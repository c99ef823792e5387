package dev.ashlar.master.state.access;

import dev.ashlar.protocol.access.Caller;
import dev.ashlar.protocol.message.Attr;

/** The owner and permission bits of an inode. */
record Mode(int bits, int uid, int gid) {
  static final int READ = 4;
  static final int WRITE = 2;
  static final int SEARCH = 1;
  static final int STICKY = 01000;
  static final int SET_GID = 02000;
  private static final int SET_UID = 04000;
  private static final int GROUP_EXECUTE = 010;
  private static final int ALL_SEARCH = 0111;

  static Mode of(Attr attr) {
    return new Mode(attr.mode() & 07777, attr.uid(), attr.gid());
  }

  boolean allows(Caller caller, int wanted) {
    int shift = caller.uid() == uid ? 6 : caller.gid() == gid ? 3 : 0;
    return caller.uid() == 0 || ((bits >> shift) & wanted) == wanted;
  }

  boolean isSearchableByAll() {
    return (bits & ALL_SEARCH) == ALL_SEARCH;
  }

  /** The bits that remain after a write or a change of owner. */
  int withoutSetId() {
    return bits & ~((bits & GROUP_EXECUTE) == 0 ? SET_UID : SET_UID | SET_GID);
  }
}
