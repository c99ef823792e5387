package dev.ashlar.mount;

import dev.ashlar.client.ChangeWatcher;
import dev.ashlar.client.FileChange;
import dev.ashlar.client.PosixFileSystem;
import dev.ashlar.mount.fuse.KernelCache;
import dev.ashlar.protocol.AshlarException;
import java.time.Duration;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Tells the kernel about open files that other clients change, and directories that they move. */
record CacheInvalidator(
    PosixFileSystem posix,
    Inodes inodes,
    HandleTable handles,
    KernelCache kernel,
    WorkingDirectories directories) {
  private static final Logger LOG = LoggerFactory.getLogger(CacheInvalidator.class);
  private static final Duration POLL = Duration.ofSeconds(10);
  static final Duration RETRY = Duration.ofSeconds(1);

  /** Runs until an interrupt or a failure, and returns the pause before the next attempt. */
  Duration follow() {
    try (ChangeWatcher watcher = posix.watchOpenFiles(inodes.root())) {
      handles.openInodes().forEach(this::invalidate);
      while (!Thread.currentThread().isInterrupted()) {
        Set<Long> changed = new HashSet<>();
        List<FileChange> changes = watcher.poll(POLL);
        for (FileChange change : changes) {
          switch (change.kind()) {
            case GAP -> changed.addAll(handles.openInodes());
            case MODIFIED -> changed.add(change.inode());
            default -> {} // names and attributes expire by themselves
          }
        }
        changed.forEach(this::invalidate);
        directories.follow(changes);
      }
    } catch (AshlarException e) {
      LOG.debug("Cannot follow changes, will retry: {}", e.getMessage());
    }
    return RETRY;
  }

  /** Invalidates a file even if it has no handle, because an open may be in progress. */
  private void invalidate(long inode) {
    handles.attributesChanged();
    kernel.invalidatePages(inodes.node(inode), 0);
  }
}
