package dev.ashlar.block.mapping;

import dev.ashlar.cli.Program;
import dev.ashlar.cli.gateway.RequestCounts;
import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.Snapshots;
import dev.ashlar.mount.block.LocalDevice;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.OperationObserver;
import dev.ashlar.protocol.RealWorld;
import dev.ashlar.protocol.SnapshotIds;
import dev.ashlar.protocol.World;
import dev.ashlar.protocol.internal.concurrent.Deadline;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.volume.catalog.ChangeFeed;
import dev.ashlar.volume.catalog.VolumeRef;
import dev.ashlar.volume.engine.BlockDevice;
import dev.ashlar.volume.hosting.VolumeConnection;
import dev.ashlar.volume.lifecycle.VolumeService;
import java.io.IOException;
import java.time.Duration;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.concurrent.TimeoutException;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Accompanies a mapping while it is connected to its gateway: holds its snapshot, enlarges its
 * device, answers a recall, and records its problems for {@code volume mapped} and its requests for
 * {@code volume metrics}.
 */
final class MappingMonitor implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(MappingMonitor.class);
  private static final Duration INTERVAL = Duration.ofSeconds(1);

  /** A wait that counts as a hang. It is shorter than a lease, which a hold needs. */
  private static final Duration PATIENCE = Duration.ofSeconds(10);

  /** Only a request that was answered in time proves that a snapshot's hold has not expired. */
  private static final Duration HOLD_CHECK_INTERVAL = PATIENCE.dividedBy(2);

  private final Mapping mapping;
  private final VolumeRef name;
  private final AshlarFileSystem fs;
  private final VolumeService volumes;
  private final VolumeConnection connection;
  private final BlockDevice volume;
  private final BooleanSupplier waitsForSpace;
  private final ChangeFeed.Subscription changes;

  private final Deadline holdCheck = new Deadline(RealWorld.INSTANCE, HOLD_CHECK_INTERVAL);
  private final World.Signal closing = RealWorld.INSTANCE.signal();
  private Snapshots.Hold hold = () -> {};
  private boolean closed;
  private final RequestCounts requests = new RequestCounts();
  private String savedRequests = "";
  private volatile Deadline holdExpiry = patience();
  private Deadline hang = patience();
  private @Nullable LocalDevice device;
  private OptionalLong completedWhileWaiting = OptionalLong.empty();
  private long size;
  private OptionalLong answeredRecall;

  MappingMonitor(
      Mapping mapping,
      AshlarFileSystem fs,
      VolumeService volumes,
      VolumeConnection connection,
      ChangeFeed feed,
      BooleanSupplier waitsForSpace)
      throws AshlarException {
    this.waitsForSpace = waitsForSpace;
    this.mapping = mapping;
    this.fs = fs;
    this.volumes = volumes;
    this.connection = connection;
    volume = connection.device();
    name = VolumeRef.parse(mapping.volume());
    long inode = mapping.ticket().log();
    // A recall of the snapshot of a directory is an event of the live one.
    changes = feed.subscribe(change -> change.inode() == inode || SnapshotIds.isFrozen(inode));
    requests.addAll(mapping.savedRequests()); // those of earlier connections
    answeredRecall = latestRecall();
    renewHold();
    mapping.report(null);
    RealWorld.INSTANCE.startLight("mapping-monitor", this::run);
  }

  OperationObserver observer() {
    return requests;
  }

  private synchronized void saveRequests() {
    String counts = requests.format();
    if (!counts.equals(savedRequests)) {
      mapping.saveRequests(counts);
      savedRequests = counts;
    }
  }

  private static Deadline patience() {
    return new Deadline(RealWorld.INSTANCE, PATIENCE);
  }

  private void renewHold() throws AshlarException {
    if (name.isSnapshot()) {
      // A snapshot that has too many holds is held anyway.
      Calls.attempt(() -> replaceHold(volumes.holdWhileOpen(name)).close(), ErrorCode.TOO_LARGE);
    }
  }

  private synchronized Snapshots.Hold replaceHold(Snapshots.Hold renewed) {
    Snapshots.Hold unused = closed ? renewed : hold;
    hold = renewed;
    return unused;
  }

  private void run() {
    try (changes) {
      while (!closing.await(INTERVAL.toNanos())) {
        Mapping.Problem problem = check();
        synchronized (this) {
          if (!closed) {
            mapping.report(problem);
            saveRequests();
          }
        }
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  /** An idle mapping of a volume sends nothing while the feed works. */
  private Mapping.@Nullable Problem check() throws InterruptedException {
    if (changes.takeChange() || (name.isSnapshot() && holdCheck.expired())) {
      holdCheck.renew();
      Mapping.Problem problem = checkMasters();
      if (problem != null) {
        changes.markChanged();
        return problem;
      }
    }
    return checkDevice();
  }

  private Mapping.@Nullable Problem checkMasters() throws InterruptedException {
    OptionalLong recall;
    try {
      recall = MappingSet.within(PATIENCE, this::askMasters);
    } catch (TimeoutException e) {
      String cause = fs.outage(Duration.ZERO).orElse("The masters do not answer");
      return new Mapping.Problem("hung", cause + "; see 'ashlar health'");
    } catch (IOException e) {
      boolean refused = e instanceof AshlarException a && a.code() == ErrorCode.PERMISSION;
      return new Mapping.Problem(refused ? "refused" : "hung", Program.explain(e));
    }
    if (!recall.equals(answeredRecall)) {
      answeredRecall = recall;
      answerRecall();
    }
    return null;
  }

  private Mapping.@Nullable Problem checkDevice() {
    device = device != null ? device : mapping.device().orElse(null);
    if (device == null) {
      return null;
    }
    if (waitsForSpace.getAsBoolean()) {
      return new Mapping.Problem(
          "hung", "The cluster is full, so its writes wait: trim it, or free other space");
    }
    OptionalLong completed = device.completedWhileWaiting();
    if (completed.isEmpty() || !completed.equals(completedWhileWaiting)) {
      completedWhileWaiting = completed;
      hang = patience();
    } else if (hang.expired()) {
      return new Mapping.Problem("hung", "Its I/O waits for the cluster; see 'ashlar health'");
    }
    if (size < volume.size() && mapping.device().equals(Optional.of(device))) {
      size = volume.size();
      try {
        device.grow(mapping.label(), size);
      } catch (IOException e) {
        LOG.warn("{}", Program.explain(e));
      }
    }
    return null;
  }

  private OptionalLong askMasters() throws AshlarException {
    OptionalLong recall = latestRecall();
    if (recall.isPresent() && holdExpiry.expired()) {
      Calls.attempt(this::renewHold, ErrorCode.NOT_FOUND); // it may have been renamed meanwhile
    }
    holdExpiry = patience();
    return recall;
  }

  /**
   * Counts the recalls. It is empty once the log has been removed, renamed or replaced, which
   * counts as one too.
   */
  private OptionalLong latestRecall() throws AshlarException {
    return Calls.orElse(this::hasItsLog, false, ErrorCode.NOT_FOUND)
        ? OptionalLong.of(connection.recalls())
        : OptionalLong.empty();
  }

  /** Only the reader of a live volume lets its log get another name. */
  private boolean hasItsLog() throws AshlarException {
    long log = mapping.ticket().log();
    return mapping.readOnly() && !name.isSnapshot()
        ? volumes.identity(name) == log
        : Calls.attempt(() -> fs.listxattrs(log), ErrorCode.NOT_FOUND);
  }

  /** The device goes first, so the volume is released only when nothing can reach it any more. */
  private void answerRecall() {
    try (MappingLock _ = MappingLock.ofCommands(mapping.directory());
        MappingLock _ = MappingLock.of(mapping.directory())) {
      if (mapping.isCurrent() && mapping.detachIfUnused()) {
        LOG.info("Unmapped {}, which was unused, and was recalled or removed", name);
      }
    } catch (IOException e) {
      LOG.warn("Cannot unmap the unused {}: {}", name, Program.explain(e));
    }
  }

  @Override
  public synchronized void close() {
    closed = true;
    closing.raise();
    saveRequests();
    hold.close();
  }
}
