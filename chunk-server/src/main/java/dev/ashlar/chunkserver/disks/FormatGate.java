package dev.ashlar.chunkserver.disks;

import dev.ashlar.chunkserver.config.ChunkServerConfig.DiskDir;
import dev.ashlar.chunkserver.environment.ChunkServerEnvironment;
import dev.ashlar.chunkserver.store.directory.BlankPath;
import dev.ashlar.protocol.World;
import dev.ashlar.protocol.message.BlankDisk;
import dev.ashlar.protocol.message.DiskHold;
import java.io.IOException;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Delays formatting a missing or empty disk directory until the leader agrees. It may be the mount
 * point of an unmounted disk, which only the masters would remember. Thread-safe.
 */
final class FormatGate {
  private static final Logger LOG = LoggerFactory.getLogger(FormatGate.class);
  private static final long POLL_NS = TimeUnit.SECONDS.toNanos(1);

  /** See {@link ChunkServerEnvironment#inspect}. */
  public interface Inspector {
    @Nullable BlankPath inspect(DiskDir dir) throws IOException;
  }

  private final DiskDir dir;
  private final Inspector inspector;
  private final World.Signal changed;
  private volatile @Nullable BlankPath blank;
  private volatile @Nullable DiskHold hold;

  /** Consent holds only for the file system that was reported to the leader. */
  private volatile @Nullable String approvedMount;

  private volatile boolean closed;

  FormatGate(DiskDir dir, Inspector inspector, World world) {
    this.dir = dir;
    this.inspector = inspector;
    changed = world.signal();
  }

  /**
   * Blocks until the path holds a disk or may be formatted.
   *
   * @param onWait run each time the path is found blank
   * @return false if the server stops first
   */
  boolean awaitConsent(Runnable onWait) throws IOException, InterruptedException {
    while (!closed) {
      BlankPath now = inspector.inspect(dir);
      if (now == null || now.mountPoint().equals(approvedMount)) {
        return true;
      }
      blank = now;
      onWait.run();
      var _ = changed.await(POLL_NS);
    }
    return false;
  }

  /** The path as it was last seen blank, null if it never was. */
  @Nullable BlankDisk report() {
    BlankPath seen = blank;
    return seen == null ? null : new BlankDisk(dir.path().toString(), seen.mountPoint(), hold);
  }

  boolean unwritable() {
    BlankPath seen = blank;
    return seen != null && !seen.writable();
  }

  /** Takes the leader's answer to a report. Returns true if it newly allows formatting. */
  boolean answer(BlankDisk reported, List<DiskHold> holds) {
    DiskHold next =
        holds.stream().filter(h -> h.path().equals(reported.path())).findFirst().orElse(null);
    if (next != null && !next.equals(hold)) {
      LOG.warn(
          "{} has no disk, and is held back: {}. {}", dir.path(), next.reason(), next.remedy());
    }
    hold = next;
    if (next != null || reported.mountPoint().equals(approvedMount)) {
      return false;
    }
    approvedMount = reported.mountPoint();
    changed.raise();
    return true;
  }

  void close() {
    closed = true;
    changed.raise();
  }
}
