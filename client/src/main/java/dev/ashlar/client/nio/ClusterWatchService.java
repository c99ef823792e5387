package dev.ashlar.client.nio;

import static java.nio.file.StandardWatchEventKinds.ENTRY_CREATE;
import static java.nio.file.StandardWatchEventKinds.ENTRY_DELETE;
import static java.nio.file.StandardWatchEventKinds.ENTRY_MODIFY;
import static java.nio.file.StandardWatchEventKinds.OVERFLOW;

import dev.ashlar.client.ChangeWatcher;
import dev.ashlar.client.FileChange;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.RealWorld;
import dev.ashlar.protocol.message.Attr;
import java.io.IOException;
import java.nio.file.ClosedWatchServiceException;
import java.nio.file.FileSystem;
import java.nio.file.Path;
import java.nio.file.ProviderMismatchException;
import java.nio.file.WatchEvent;
import java.nio.file.WatchKey;
import java.nio.file.WatchService;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import org.jspecify.annotations.Nullable;

/** A {@link WatchService} fed by one cluster-wide change feed. Its monitor guards all keys. */
final class ClusterWatchService implements WatchService {
  private static final int MAX_EVENTS = 512;
  private static final Duration PERIOD = Duration.ofSeconds(1);

  private final FileSystem fs;
  private final ClusterConnection connection;
  private final Map<Long, Key> keys = new HashMap<>();
  private final List<Key> ready = new ArrayList<>();
  private @Nullable ChangeWatcher feed;
  private boolean closed;

  ClusterWatchService(FileSystem fs, ClusterConnection connection) {
    this.fs = fs;
    this.connection = connection;
  }

  synchronized WatchKey register(Path path, List<WatchEvent.Kind<?>> kinds) throws IOException {
    checkOpen();
    if (path.getFileSystem() != fs) {
      throw new ProviderMismatchException("Use the watch service of " + path.getFileSystem());
    }
    if (!Set.of(ENTRY_CREATE, ENTRY_DELETE, ENTRY_MODIFY, OVERFLOW).containsAll(kinds)) {
      throw Errors.unsupported("the events " + kinds);
    }
    if (kinds.stream().allMatch(OVERFLOW::equals)) {
      throw new IllegalArgumentException("No events to watch for");
    }
    if (feed == null) {
      ChangeWatcher watcher =
          connection.call(
              path, () -> connection.posix().watch(Attr.ROOT, ChangeWatcher.Scope.TREE, true));
      feed = watcher;
      RealWorld.INSTANCE.startLight("ashlar-watch", () -> follow(watcher));
    }
    long directory = new PathResolver(connection).directory(path, Attr.ROOT, true);
    Key key = keys.computeIfAbsent(directory, inode -> new Key(path, inode));
    key.kinds = kinds;
    return key;
  }

  private void follow(ChangeWatcher watcher) {
    while (watcher.isOpen()) {
      try {
        watcher.poll(PERIOD).forEach(this::dispatch);
      } catch (AshlarException e) {
        // The feed resumes where it stopped, or reports a gap.
        LockSupport.parkNanos(PERIOD.toNanos());
      }
    }
  }

  private synchronized void dispatch(FileChange change) {
    if (change.kind() == FileChange.Kind.GAP) {
      keys.values().forEach(key -> key.add(Event.MISSED));
      return;
    }
    WatchEvent.Kind<Path> kind =
        switch (change.kind()) {
          case CREATED, MOVED_TO -> ENTRY_CREATE;
          case DELETED, MOVED_FROM -> ENTRY_DELETE;
          default -> ENTRY_MODIFY;
        };
    Key parent = keys.get(change.parent());
    if (parent != null && parent.kinds.contains(kind) && !change.name().isEmpty()) {
      parent.add(new Event<>(kind, fs.getPath(change.name()), 1));
    }
    Key deleted = change.kind() == FileChange.Kind.DELETED ? keys.remove(change.inode()) : null;
    if (deleted != null) {
      deleted.signal();
    }
  }

  private void checkOpen() {
    if (closed) {
      throw new ClosedWatchServiceException();
    }
  }

  @Override
  public synchronized @Nullable WatchKey poll() {
    checkOpen();
    return ready.isEmpty() ? null : ready.removeFirst();
  }

  @Override
  public synchronized @Nullable WatchKey poll(long timeout, TimeUnit unit)
      throws InterruptedException {
    long start = System.nanoTime();
    long left = unit.toNanos(timeout);
    while (!closed && ready.isEmpty() && left > 0) {
      TimeUnit.NANOSECONDS.timedWait(this, left);
      left = unit.toNanos(timeout) - (System.nanoTime() - start);
    }
    return poll();
  }

  @Override
  public WatchKey take() throws InterruptedException {
    return Objects.requireNonNull(poll(Long.MAX_VALUE, TimeUnit.NANOSECONDS));
  }

  @Override
  public synchronized void close() {
    closed = true;
    keys.clear();
    if (feed != null) {
      feed.close();
    }
    connection.untrack(this);
    notifyAll();
  }

  private record Event<T>(WatchEvent.Kind<T> kind, @Nullable T context, int count)
      implements WatchEvent<T> {
    static final Event<Object> MISSED = new Event<>(OVERFLOW, null, 1);
  }

  private final class Key implements WatchKey {
    private final Path path;
    private final long inode;
    private List<WatchEvent<?>> events = new ArrayList<>();
    private List<WatchEvent.Kind<?>> kinds = List.of();
    private boolean signalled;

    Key(Path path, long inode) {
      this.path = path;
      this.inode = inode;
    }

    void add(WatchEvent<?> event) {
      if (events.size() <= MAX_EVENTS) {
        events.add(events.size() == MAX_EVENTS ? Event.MISSED : event);
      }
      signal();
    }

    void signal() {
      if (!signalled) {
        signalled = true;
        ready.add(this);
        ClusterWatchService.this.notifyAll();
      }
    }

    @Override
    public boolean isValid() {
      synchronized (ClusterWatchService.this) {
        return keys.get(inode) == this;
      }
    }

    @Override
    public List<WatchEvent<?>> pollEvents() {
      synchronized (ClusterWatchService.this) {
        List<WatchEvent<?>> taken = events;
        events = new ArrayList<>();
        return taken;
      }
    }

    @Override
    public boolean reset() {
      synchronized (ClusterWatchService.this) {
        signalled = ready.contains(this);
        if (isValid() && !events.isEmpty()) {
          signal();
        }
        return isValid();
      }
    }

    @Override
    public void cancel() {
      synchronized (ClusterWatchService.this) {
        keys.remove(inode, this);
      }
    }

    @Override
    public Path watchable() {
      return path;
    }
  }
}
