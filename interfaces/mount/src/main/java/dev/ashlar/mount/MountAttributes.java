package dev.ashlar.mount;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.AttrChange;
import dev.ashlar.client.PosixFileSystem;
import dev.ashlar.linux.Errno;
import dev.ashlar.mount.fuse.AttributeOperations;
import dev.ashlar.mount.fuse.FuseCaller;
import dev.ashlar.mount.fuse.FuseFileSystem;
import dev.ashlar.mount.fuse.NodeInfo;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.NodeType;
import dev.ashlar.protocol.RealWorld;
import dev.ashlar.protocol.internal.concurrent.BackgroundCall;
import dev.ashlar.protocol.internal.concurrent.Retry;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.Attrs;
import dev.ashlar.protocol.message.Command;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.TreeReply;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.locks.LockSupport;

/** Reads and sets attributes. The kernel has checked the caller's permissions. */
record MountAttributes(
    AshlarFileSystem fs,
    PosixFileSystem posix,
    Inodes inodes,
    HandleTable handles,
    Retry retry,
    MountVolumes volumes)
    implements AttributeOperations {
  private static final Duration RECENT = Duration.ofMillis(100);
  private static final Duration LONG_TIMEOUT = Duration.ofHours(1);
  private static final Duration ROOT_WAIT = Duration.ofSeconds(5);

  /** There is no fixed limit, but programs take zero for a full file system. */
  private static final long FREE_INODES = 1_000_000_000;

  private static final int PREFERRED_IO_BYTES = 128 << 10;

  @Override
  public NodeInfo getattr(long node) throws IOException {
    inodes.moved().attributesRead(FuseCaller.current().pid(), node);
    long inode = inodes.inode(node);
    if (inodes.temporary().isNew(node)) {
      // Until a cached name has expired, a rename can still take it as its source.
      LockSupport.parkNanos(inodes.recent().cachedForNs(inode, System.nanoTime()));
      inodes.recent().expired(inode);
    }
    if (node < 0) {
      inodes.recent().used(FuseCaller.current().pid(), inode);
    }
    NodeInfo info = attributes(node, inode);
    if (node < 0 && NodeType.ofMode(info.stat().mode()).isSpecial()) {
      // The kernel opens these itself, and a FIFO must have only one node.
      throw new Errno(Errno.ESTALE, "temporary node");
    }
    return info;
  }

  private NodeInfo attributes(long node, long inode) throws IOException {
    HandleTable.RecentOpen open = handles.recentOpen(inode);
    Duration age = open == null ? RECENT : Duration.ofNanos(System.nanoTime() - open.startedNs());
    if (open != null && age.compareTo(RECENT) < 0) {
      return inodes.describe(open.file().attr(), Duration.ZERO, KernelCaching.TTL.minus(age));
    }
    boolean bounded = node == FuseFileSystem.ROOT && retry.timeout().compareTo(LONG_TIMEOUT) > 0;
    return inodes.describe(
        ErrorNumbers.unlessRemoved(
            () -> bounded ? rootAttributes(inode) : posix.getattr(inode),
            () -> inodes.last().ofRemoved(inode)));
  }

  /**
   * Falls back to the last known attributes during an outage. The kubelet calls stat on a mount
   * point before it has it unmounted, and would otherwise wait as long as I/O does.
   */
  private Attr rootAttributes(long inode) throws IOException {
    Attr last = inodes.last().root;
    try (BackgroundCall<Attr> call =
        new BackgroundCall<>("mount-root-attributes", () -> posix.getattr(inode))) {
      Attr root = call.await(last == null ? retry.timeout() : ROOT_WAIT).orElse(last);
      if (root == null) {
        throw new AshlarException(ErrorCode.TIMEOUT, "The masters have not answered");
      }
      inodes.last().root = root;
      return root;
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new AshlarException(ErrorCode.TIMEOUT, "Interrupted while waiting for the masters", e);
    }
  }

  @Override
  public NodeInfo setattr(long node, Update update) throws IOException {
    long inode = update.size() == null ? inodes.inode(node) : inodes.forContent(node);
    return inodes.describe(ErrorNumbers.onInode(() -> retry.call(() -> apply(inode, update))));
  }

  private Attr apply(long inode, Update update) throws AshlarException {
    AttrChange change =
        update.clearSetId()
            ? clearSetId(
                ErrorNumbers.unlessRemoved(
                    () -> posix.getattr(inode), () -> inodes.last().ofRemoved(inode)))
            : AttrChange.NONE;
    if (update.permissions() != null) {
      change = change.mode(update.permissions());
    }
    if (update.uid() != null) {
      change = change.uid(update.uid());
    }
    if (update.gid() != null) {
      change = change.gid(update.gid());
    }
    if (update.accessed() != null) {
      change = change.accessedNs(update.accessed().toNanos());
    }
    if (update.modified() != null) {
      change = change.modifiedNs(update.modified().toNanos());
    }
    if (update.size() != null) {
      if (update.handle() == null) {
        volumes.checkFile(inode);
      }
      Attr resized =
          update.handle() == null
              ? posix.truncate(inode, update.size())
              : handles.file(update.handle()).truncate(update.size());
      if (change.mask() == 0) {
        return resized;
      }
    }
    AttrChange all = change;
    return ErrorNumbers.unlessRemoved(
        () -> posix.setattr(inode, all), () -> setRemoved(all.toCommand(inode)));
  }

  /** Changes a removed inode. For a regular file, ESTALE makes the kernel repeat the lookup. */
  private Attr setRemoved(Command.SetAttr change) {
    Attr last = inodes.last().ofRemoved(change.inode());
    if (last.nodeType() == NodeType.FILE) {
      throw new Errno(Errno.ESTALE, "removed file");
    }
    return Attrs.set(last, change, RealWorld.INSTANCE.wallNs());
  }

  /** Returns the change that clears setuid and setgid, as a write or a chown by the caller does. */
  static AttrChange clearSetId(Attr attr) {
    if (attr.isDirectory() || (attr.mode() & (Attrs.SET_UID | Attrs.SET_GID)) == 0) {
      return AttrChange.NONE;
    }
    int mode = Attrs.withoutSetId(attr.mode(), mayKeepSetGid(attr));
    return mode == (attr.mode() & ~NodeType.MASK) ? AttrChange.NONE : AttrChange.NONE.mode(mode);
  }

  static boolean mayKeepSetGid(Attr attr) {
    FuseCaller caller = FuseCaller.current();
    return caller.uid() == 0 || caller.isMember(attr.gid());
  }

  /** Also flushes: umount(8) calls statfs first, and waits for no other FUSE request. */
  @Override
  public Capacity statfs(long node) throws IOException {
    posix.flush();
    long inode = inodes.inode(node);
    MasterReply.Space space = fs.admin().space(inode);
    Capacity capacity =
        new Capacity(
            space.usableBytes(), space.usableFreeBytes(), space.files() + FREE_INODES, FREE_INODES);
    for (TreeReply.Quota quota : quotas(inode).reversed()) {
      capacity = limited(capacity, quota);
    }
    return capacity;
  }

  private List<TreeReply.Quota> quotas(long inode) throws AshlarException {
    return Calls.orElse(
        () -> fs.quotas().usage(inode, false).quotas(),
        List.of(),
        ErrorCode.NOT_FOUND,
        ErrorCode.PERMISSION);
  }

  /** Reports a quota as the capacity, reduced if the cluster has less free space. */
  private static Capacity limited(Capacity all, TreeReply.Quota quota) {
    Capacity capacity = all;
    if (quota.maxBytes() > 0) {
      long usedBytes = Math.min(quota.maxBytes(), quota.used().allocatedBytes());
      long freeBytes = Math.min(all.freeBytes(), quota.maxBytes() - usedBytes);
      capacity = new Capacity(usedBytes + freeBytes, freeBytes, all.nodes(), all.freeNodes());
    }
    long maxFiles = quota.maxFiles() > 0 ? quota.maxFiles() : Long.MAX_VALUE;
    long used = Math.min(maxFiles, quota.used().inodes());
    long free = Math.min(all.freeNodes(), maxFiles - used);
    return new Capacity(capacity.bytes(), capacity.freeBytes(), used + free, free);
  }

  @Override
  public int preferredIoBytes() {
    return PREFERRED_IO_BYTES;
  }
}
