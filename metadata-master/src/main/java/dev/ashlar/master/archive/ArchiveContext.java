package dev.ashlar.master.archive;

import dev.ashlar.master.leader.metadata.Metadata;
import dev.ashlar.master.placement.ClusterView;
import dev.ashlar.master.placement.Health;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.World;
import dev.ashlar.protocol.internal.archive.ArchiveDisks;
import dev.ashlar.protocol.internal.archive.ArchiveFile;
import dev.ashlar.protocol.internal.concurrent.Deadline;
import dev.ashlar.protocol.internal.disk.DiskCondition;
import dev.ashlar.protocol.rpc.RpcSender;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;

/**
 * The services and the state that the parts of the metadata archive share during one leader's term,
 * such as its disks and the ids of new files. Thread-safe.
 */
final class ArchiveContext {
  private static final Duration MAX_WAKING = Duration.ofMillis(DiskCondition.MAX_WAKING_MS);

  final Metadata metadata;
  final World world;
  final ArchiveDisks disks;
  final ArchivePlacement placement;

  private final long term;
  private final ClusterView view;
  private final AtomicLong files = new AtomicLong();
  private volatile @Nullable AshlarException lastFailure;
  private volatile boolean closed;
  private volatile long wakingNs;

  ArchiveContext(long term, Metadata metadata, ClusterView view, RpcSender toServers) {
    this.term = term;
    this.metadata = metadata;
    this.view = view;
    world = metadata.world();
    wakingNs = world.nanoTime() - Long.MAX_VALUE / 2;
    disks = new ArchiveDisks(world, toServers, disk -> view.disk(disk).address());
    placement = new ArchivePlacement(metadata::topology, view, world::nanoTime);
  }

  long cluster() {
    return metadata.topology().cluster().cluster();
  }

  /** Greater than the id of every file of this term and of earlier ones. */
  long nextFileId() {
    return ArchiveFile.id(term, files.incrementAndGet());
  }

  boolean isOfThisTerm(ArchiveFile file) {
    return file.id() >= ArchiveFile.id(term, 0) && !isOfLaterTerm(file);
  }

  /** Whether a later leader has written a file. */
  boolean isOfLaterTerm(ArchiveFile file) {
    return file.id() >= ArchiveFile.id(term + 1, 0);
  }

  /**
   * Notes the failures of one write. If disks are spinning up together with most others, no other
   * choice would be quicker, so this waits for them and does not hold the delay against them.
   */
  void failed(Map<Long, AshlarException> failures) throws AshlarException {
    List<Long> waking = failures.keySet().stream().filter(view::isWaking).toList();
    Deadline deadline = new Deadline(world, MAX_WAKING);
    while (waking.stream().anyMatch(this::isWorthWaitingFor) && deadline.pause()) {
      requireOpen();
      wakingNs = world.nanoTime();
    }
    failures.forEach((disk, e) -> {
      if (!waking.contains(disk) || view.isWaking(disk)) {
        failed(disk, e);
      }
    });
  }

  boolean isWorthWaitingFor(long disk) {
    return view.isWaking(disk) && view.disk(disk).health() != Health.AILING;
  }

  /** The time since a write last waited for disks to spin up. */
  long awakeNs() {
    return world.nanoTime() - wakingNs;
  }

  void failed(long disk, AshlarException e) {
    if (e.code() == ErrorCode.TIMEOUT && !isWorthWaitingFor(disk)) {
      placement.timedOut(disk);
    } else {
      placement.failed(disk);
    }
    lastFailure =
        new AshlarException(
            e.code(), "disk " + metadata.topology().diskName(disk) + ": " + e.getMessage(), e);
  }

  void succeeded() {
    lastFailure = null;
  }

  /** The last error of a disk, unless a write has succeeded since. */
  @Nullable AshlarException lastFailure() {
    return lastFailure;
  }

  boolean isClosed() {
    return closed || !metadata.replicator().isLeader() || metadata.replicator().term() != term;
  }

  void requireOpen() throws AshlarException {
    if (isClosed()) {
      throw new AshlarException(ErrorCode.NOT_LEADER, "This master no longer leads");
    }
  }

  void close() {
    closed = true;
  }
}
