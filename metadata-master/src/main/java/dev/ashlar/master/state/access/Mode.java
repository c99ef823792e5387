package dev.ashlar.master.state.access;

import dev.ashlar.master.state.attribute.Acls;
import dev.ashlar.master.state.table.Tables;
import dev.ashlar.protocol.Acl;
import dev.ashlar.protocol.access.Caller;
import dev.ashlar.protocol.message.Attr;
import org.jspecify.annotations.Nullable;

/** The owner, permission bits and access control list of an inode. */
record Mode(int bits, int uid, int gid, @Nullable Acl acl) {
  static final int READ = 4;
  static final int WRITE = 2;
  static final int SEARCH = 1;
  static final int STICKY = 01000;

  private static final int ALL_SEARCH = 0111;

  static Mode of(Tables t, Attr attr) {
    return new Mode(
        attr.mode() & 07777, attr.uid(), attr.gid(), Acls.find(t, attr.inode(), Acl.ACCESS));
  }

  boolean allows(Caller caller, int wanted) {
    if (caller.uid() == 0) {
      return true;
    }
    // Linux ignores a list whose mask is empty.
    if (acl != null && caller.uid() != uid && (bits & 070) != 0) {
      return acl.allows(bits, gid, caller.uid(), caller::isMember, wanted);
    }
    int shift = caller.uid() == uid ? 6 : caller.isMember(gid) ? 3 : 0;
    return ((bits >> shift) & wanted) == wanted;
  }

  boolean isSearchableByAll() {
    return acl == null && (bits & ALL_SEARCH) == ALL_SEARCH;
  }
}
