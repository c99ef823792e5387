package dev.ashlar.client;

import dev.ashlar.client.internal.posix.OpenFileTable;
import dev.ashlar.client.internal.session.ClientLease;
import dev.ashlar.client.internal.session.ClientServices;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.message.PosixReply;
import dev.ashlar.protocol.message.PosixRequest;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.TimeUnit;

/**
 * Reports changes in commit order, also across a failover. One thread polls; any thread may close
 * it.
 */
public final class ChangeWatcher implements AutoCloseable {
  /** The watched part of the namespace. It follows its inode through renames. */
  public enum Scope {
    /** The inode and, if it is a directory, its entries. */
    DIRECTORY,
    /** The inode and everything below it. */
    TREE
  }

  private final ClientServices services;
  private final ClientLease lease;
  private final OpenFileTable files;
  private final long inode;
  private final Scope scope;
  private final boolean includeOwn;
  private long position = PosixRequest.ReadChanges.NOW;
  private volatile boolean closed;

  ChangeWatcher(
      ClientServices services,
      ClientLease lease,
      OpenFileTable files,
      long inode,
      Scope scope,
      boolean includeOwn)
      throws AshlarException {
    this.services = services;
    this.lease = lease;
    this.files = files;
    this.inode = inode;
    this.scope = scope;
    this.includeOwn = includeOwn;
    var _ = nextPage(0);
  }

  /**
   * Returns the next changes; none after {@code wait}, or once closed. A call that fails loses
   * nothing and can be repeated.
   */
  public List<FileChange> poll(Duration wait) throws AshlarException {
    long startNs = services.world().nanoTime();
    long waitNs = Math.max(0, TimeUnit.NANOSECONDS.convert(wait));
    long leftNs = waitNs;
    while (!closed) {
      PosixReply.ChangePage page = nextPage(leftNs);
      if (page.gap()) {
        files.invalidateAll();
        return List.of(
            new FileChange(FileChange.Kind.GAP, 0, 0, "", "", false, services.world().wallNs()));
      }
      leftNs = waitNs - (services.world().nanoTime() - startNs);
      if (!page.changes().isEmpty() || (leftNs <= 0 && !page.more())) {
        page.changes().forEach(change -> files.invalidate(change.entry().inode()));
        return page.changes().stream().map(ChangeWatcher::convert).toList();
      }
    }
    return List.of();
  }

  /** The masters log changes only while a client lease exists. */
  private PosixReply.ChangePage nextPage(long waitNs) throws AshlarException {
    PosixReply.ChangePage page =
        lease.call(_ -> lease.poll(waitNs, this::request, PosixReply.ChangePage.class));
    position = page.next();
    return page;
  }

  private PosixRequest request(int waitMs) {
    return new PosixRequest.ReadChanges(
        position,
        inode,
        scope == Scope.TREE,
        includeOwn ? 0 : services.masters().clientId(),
        waitMs);
  }

  private static FileChange convert(PosixReply.LoggedChange change) {
    PosixReply.EntryChange entry = change.entry();
    return new FileChange(
        FileChange.Kind.valueOf(entry.kind().name()),
        entry.inode(),
        entry.parent(),
        entry.name(),
        change.path(),
        entry.directory(),
        change.timeNs());
  }

  public boolean isOpen() {
    return !closed;
  }

  @Override
  public void close() {
    closed = true;
  }
}
