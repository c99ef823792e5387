package dev.ashlar.master.archive;

import dev.ashlar.master.leader.metadata.Metadata;
import dev.ashlar.master.placement.ClusterView;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.World;
import dev.ashlar.protocol.internal.archive.ArchiveDisks;
import dev.ashlar.protocol.internal.archive.ArchiveFile;
import dev.ashlar.protocol.rpc.RpcSender;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;

/** What the parts of the archive share during one term. Thread-safe. */
final class ArchiveContext {
  final Metadata metadata;
  final World world;
  final ArchiveDisks disks;
  final ArchivePlacement placement;

  private final long term;
  private final AtomicLong files = new AtomicLong();
  private volatile @Nullable AshlarException lastFailure;
  private volatile boolean closed;

  ArchiveContext(long term, Metadata metadata, ClusterView view, RpcSender toServers) {
    this.term = term;
    this.metadata = metadata;
    world = metadata.world();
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

  void failed(long disk, AshlarException e) {
    if (e.code() == ErrorCode.TIMEOUT) {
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
