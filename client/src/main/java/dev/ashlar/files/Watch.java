package dev.ashlar.files;

import dev.ashlar.client.ChangeWatcher;
import dev.ashlar.client.FileChange;
import java.io.Closeable;
import java.io.IOException;
import java.nio.file.ClosedWatchServiceException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;

/**
 * The changes that all clients make to a path, from {@link AshlarFiles#watch}. They come in the
 * order of their commits, also across a failover of the masters. One thread polls, and any thread
 * may close the watch.
 *
 * <p>A rename is reported as {@code REMOVED} and {@code ADDED}, without the entries below a renamed
 * directory. The cluster keeps 8 MiB of changes, and a watch that falls further behind gets {@code
 * MISSED}. Paths contain no symbolic links, and one that is over 512 levels deep starts with {@code
 * .../}.
 */
public final class Watch implements Closeable {
  private final Session session;
  private final FileStatus watched;
  private final ChangeWatcher watcher;

  Watch(Session session, FileStatus watched, ChangeWatcher watcher) {
    this.session = session;
    this.watched = watched;
    this.watcher = watcher;
  }

  /**
   * Waits for the next changes. A call that fails loses none, and can be repeated.
   *
   * @return no changes after the timeout, or if the watch is closed during the call
   * @throws IllegalStateException if the watch or its connection was closed before the call
   */
  public List<PathChange> poll(Duration timeout) throws IOException {
    if (!watcher.isOpen() || !session.fileSystem().isOpen()) {
      throw new ClosedWatchServiceException();
    }
    Path path = session.path(watched.path());
    return session.callInterruptibly(path, () -> watcher.poll(timeout)).stream()
        .map(this::convert)
        .toList();
  }

  private PathChange convert(FileChange change) {
    PathChange.Kind kind =
        switch (change.kind()) {
          case CREATED, MOVED_TO -> PathChange.Kind.ADDED;
          case DELETED, MOVED_FROM -> PathChange.Kind.REMOVED;
          case MODIFIED, ATTRIBUTES -> PathChange.Kind.CHANGED;
          case GAP -> PathChange.Kind.MISSED;
        };
    return kind == PathChange.Kind.MISSED
        ? new PathChange(kind, watched.path(), null, watched.isDirectory())
        : new PathChange(kind, change.path(), null, change.directory());
  }

  /** Ends the watch. A running {@link #poll} returns within a few seconds. */
  @Override
  public void close() {
    watcher.close();
  }
}
