package dev.ashlar.client;

import dev.ashlar.client.internal.posix.OpenFileTable;
import dev.ashlar.client.internal.session.ClientLease;
import dev.ashlar.client.internal.session.ClientServices;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.message.PosixReply;
import dev.ashlar.protocol.message.PosixRequest;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.function.IntFunction;
import org.jspecify.annotations.Nullable;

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

  enum Filter {
    NONE,
    OPEN_FILES,
    METADATA
  }

  /** The longest poll for changes of metadata, which are rare. */
  private static final long METADATA_WAIT_MS = 15_000;

  /** The longest poll. A running poll cannot cover newly opened files, which wait this long. */
  private static final long OPEN_FILES_WAIT_NS = 500_000_000L;

  private final ClientServices services;
  private final ClientLease lease;
  private final OpenFileTable files;
  private final long inode;
  private final Scope scope;
  private final boolean includeOwn;
  private final boolean openFilesOnly;
  private final boolean metadataOnly;
  private long position = PosixRequest.ReadChanges.NOW;

  /** The inodes that the last request watched (null for all), and its starting position. */
  private long @Nullable [] watched;

  private long watchedFrom;
  private volatile boolean closed;

  ChangeWatcher(
      ClientServices services,
      ClientLease lease,
      OpenFileTable files,
      long inode,
      Scope scope,
      boolean includeOwn,
      Filter selection)
      throws AshlarException {
    openFilesOnly = selection == Filter.OPEN_FILES;
    metadataOnly = selection == Filter.METADATA;
    this.services = services;
    this.lease = lease;
    this.files = files;
    this.inode = inode;
    this.scope = scope;
    this.includeOwn = includeOwn;
    watched = openFilesOnly ? filter(files.inodes()) : null;
    var _ = nextPage(0);
    watchedFrom = position;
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
      PosixReply.ChangePage page = openFilesOnly ? nextPageOfOpenFiles(leftNs) : nextPage(leftNs);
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

  private PosixReply.ChangePage nextPage(long waitNs) throws AshlarException {
    PosixReply.ChangePage page = read(position, watched, waitNs);
    position = page.next();
    return page;
  }

  /** Returns the missed changes of files opened since the last request, or else the next page. */
  private PosixReply.ChangePage nextPageOfOpenFiles(long waitNs) throws AshlarException {
    long[] open = files.inodes();
    long[] known = watched;
    long[] added =
        known == null
            ? new long[0]
            : Arrays.stream(open).filter(file -> Arrays.binarySearch(known, file) < 0).toArray();
    List<PosixReply.LoggedChange> missed = new ArrayList<>();
    boolean gap = false;
    for (long from = watchedFrom; added.length > 0 && from < position && !gap; ) {
      PosixReply.ChangePage page = read(from, filter(added), 0);
      missed.addAll(page.changes());
      gap = page.gap();
      from = page.next();
    }
    watched = filter(open);
    watchedFrom = position;
    return gap || !missed.isEmpty()
        ? new PosixReply.ChangePage(missed, position, gap, true)
        : nextPage(Math.min(waitNs, OPEN_FILES_WAIT_NS));
  }

  private static long @Nullable [] filter(long[] inodes) {
    return inodes.length <= PosixRequest.ReadChanges.MAX_FILES ? inodes : null;
  }

  /** The masters log changes only while a client lease exists. */
  private PosixReply.ChangePage read(long from, long @Nullable [] only, long waitNs)
      throws AshlarException {
    IntFunction<PosixRequest> request =
        waitMs ->
            new PosixRequest.ReadChanges(
                from,
                inode,
                scope == Scope.TREE,
                includeOwn ? 0 : services.masters().clientId(),
                waitMs,
                only,
                openFilesOnly,
                metadataOnly);
    long maxMs = Math.min(METADATA_WAIT_MS, services.config().masterDeadline().toMillis() / 2);
    return lease.call(_ ->
        metadataOnly
            ? lease.poll(waitNs, maxMs, request, PosixReply.ChangePage.class)
            : lease.poll(waitNs, request, PosixReply.ChangePage.class));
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

  /** Returns false once the watcher is closed. */
  public boolean isOpen() {
    return !closed;
  }

  @Override
  public void close() {
    closed = true;
  }
}
