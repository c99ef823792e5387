package dev.ashlar.volume.catalog;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.ChangeWatcher;
import dev.ashlar.client.FileChange;
import dev.ashlar.client.PosixFileSystem;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.World;
import dev.ashlar.protocol.internal.errors.Calls;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Tells idle volumes when their names or attributes may have changed. One long poll serves all
 * subscribers, and runs only while there are any. While it fails or is overdue, they are told to
 * check for themselves.
 *
 * <p>The feed only makes an idle volume react promptly. No fencing depends on it. Thread-safe.
 */
public final class ChangeFeed {
  private static final Logger LOG = LoggerFactory.getLogger(ChangeFeed.class);

  private static final Duration POLL = Duration.ofSeconds(15);
  private static final long OVERDUE_NS = POLL.plusSeconds(2).toNanos();
  private static final long RETRY_NS = Duration.ofSeconds(1).toNanos();

  /** Batches changes. */
  private static final long BATCH_NS = Duration.ofMillis(250).toNanos();

  /** Some changes cause no event, such as a snapshot of a directory above the volumes. */
  private static final long RECHECK_NS = Duration.ofMinutes(10).toNanos();

  private final AshlarFileSystem fs;
  private final World world;
  private final Calls.Call<Long, AshlarException> inode;

  /** Changed under this object's monitor. */
  private final List<Subscription> subscriptions = new CopyOnWriteArrayList<>();

  /** Guarded by this object's monitor. */
  private @Nullable Poller poller;

  /**
   * Sends nothing yet.
   *
   * @param inode finds the file, or the directory whose entries are watched
   */
  public ChangeFeed(AshlarFileSystem fs, World world, Calls.Call<Long, AshlarException> inode) {
    this.fs = fs;
    this.world = world;
    this.inode = inode;
  }

  /** The subscription costs nothing before its first {@link Subscription#takeChange}. */
  public Subscription subscribe(Predicate<FileChange> relevant) {
    return new Subscription(relevant);
  }

  /** One thread takes the changes, and any thread may close it. */
  public final class Subscription implements AutoCloseable {
    private final Predicate<FileChange> relevant;

    private final AtomicBoolean changed = new AtomicBoolean(true);
    private long takenNs = world.nanoTime();

    /** Guarded by the feed's monitor. */
    private boolean closed;

    private Subscription(Predicate<FileChange> relevant) {
      this.relevant = relevant;
    }

    /** Whether anything may have changed since the last call that returned true. */
    public boolean takeChange() {
      Poller running = join(this);
      boolean current = running != null && running.isCurrent();
      long nowNs = world.nanoTime();
      boolean due = changed.getAndSet(false) || !current || nowNs - takenNs >= RECHECK_NS;
      if (due) {
        takenNs = nowNs;
      }
      return due;
    }

    /** Makes the next {@link #takeChange} return true, as after a check that has failed. */
    public void markChanged() {
      changed.set(true);
    }

    @Override
    public void close() {
      Poller unused = leave(this);
      if (unused != null) {
        unused.stop();
      }
    }
  }

  private synchronized @Nullable Poller join(Subscription subscription) {
    if (subscription.closed) {
      return null;
    }
    if (poller == null) {
      Poller started = new Poller();
      world.startLight("volume-changes", started::run);
      poller = started;
    }
    if (!subscriptions.contains(subscription)) {
      subscriptions.add(subscription);
    }
    return poller;
  }

  /** Returns the poller if it has lost its last subscriber. */
  private synchronized @Nullable Poller leave(Subscription subscription) {
    subscription.closed = true;
    subscriptions.remove(subscription);
    Poller unused = subscriptions.isEmpty() ? poller : null;
    if (unused != null) {
      poller = null;
    }
    return unused;
  }

  private final class Poller {
    private final PosixFileSystem posix = new PosixFileSystem(fs);
    private @Nullable ChangeWatcher watcher;
    private volatile boolean stopped;

    /** When the last poll ended; null unless it succeeded. */
    private volatile @Nullable Long answeredNs;

    boolean isCurrent() {
      Long answered = answeredNs;
      return answered != null && world.nanoTime() - answered < OVERDUE_NS;
    }

    void run() {
      try {
        while (!stopped) {
          try {
            if (poll()) {
              world.sleep(BATCH_NS);
            }
          } catch (AshlarException e) {
            answeredNs = null;
            LOG.debug("Cannot watch the volumes for changes: {}", e.getMessage());
            world.sleep(RETRY_NS);
          }
        }
      } catch (InterruptedException e) {
        Thread.currentThread().interrupt();
      } finally {
        answeredNs = null;
      }
    }

    /** Returns whether there were changes. */
    private boolean poll() throws AshlarException {
      if (watcher == null) {
        watcher = posix.watchMetadata(inode.run(), ChangeWatcher.Scope.DIRECTORY);
        subscriptions.forEach(Subscription::markChanged); // their checks may predate the watcher
      }
      List<FileChange> changes = watcher.poll(isCurrent() ? POLL : Duration.ZERO);
      for (FileChange change : changes) {
        for (Subscription subscription : subscriptions) {
          if (change.kind() == FileChange.Kind.GAP
              || (change.kind() != FileChange.Kind.MODIFIED
                  && subscription.relevant.test(change))) {
            subscription.markChanged();
          }
        }
      }
      answeredNs = world.nanoTime();
      return !changes.isEmpty();
    }

    void stop() {
      stopped = true;
      try {
        posix.close();
      } catch (AshlarException e) {
        LOG.debug("The lease of the watcher is left to expire: {}", e.getMessage());
      }
    }
  }
}
