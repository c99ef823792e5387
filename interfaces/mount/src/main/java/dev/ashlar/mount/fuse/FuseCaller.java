package dev.ashlar.mount.fuse;

import dev.ashlar.linux.ProcFs;

/** The thread whose system call caused a request. */
public record FuseCaller(int uid, int gid, int pid) {
  static final ScopedValue<FuseCaller> CURRENT = ScopedValue.newInstance();

  /** The caller of the request that this thread is answering. */
  public static FuseCaller current() {
    return CURRENT.get();
  }

  public boolean isMember(int group) {
    return gid == group || ProcFs.hasSupplementaryGroup(pid, group);
  }
}
