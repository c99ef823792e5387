package dev.ashlar.master.backup;

import dev.ashlar.master.leader.metadata.Metadata;
import dev.ashlar.master.placement.ClusterView;
import dev.ashlar.master.state.cluster.HistoryTable;
import dev.ashlar.master.state.table.SnapshotView;
import dev.ashlar.master.state.table.Tables;
import dev.ashlar.master.store.ReadTxn;
import dev.ashlar.master.store.StoreException;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.internal.archive.ArchiveCatalog;
import dev.ashlar.protocol.internal.archive.ArchiveDisks;
import dev.ashlar.protocol.internal.archive.ArchiveReader;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.message.ClockReading;
import dev.ashlar.protocol.message.RecoveryReply;
import dev.ashlar.protocol.rpc.RpcSender;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.SortedSet;
import java.util.TreeSet;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Protects a cluster that was restored from old metadata. It reads the newer metadata archive on
 * the disks, and applies the revocations, the removals of S3 keys and the locks that the restored
 * state lacks. It also finds the files that have changed since. One thread calls {@link #run}; the
 * other methods are thread-safe. One instance per term.
 */
public final class LaterChanges {
  private static final Logger LOG = LoggerFactory.getLogger(LaterChanges.class);
  private static final int MAX_INODES = 100_000;

  private final Metadata metadata;
  private final ScratchStores scratch;
  private final Supplier<RecoveryReply.State> recovery;
  private final Supplier<Optional<ClockReading>> clocks;
  private final Supplier<List<Long>> readableDisks;
  private final OldNotes notes;
  private final SortedSet<Long> inodes = new TreeSet<>();

  private volatile Set<Long> examinedDisks = Set.of();
  private volatile boolean comparing;
  private volatile boolean foundLaterState;
  private volatile String failure = "";

  /** Whether no complete archive was found, although disks that have not answered may have one. */
  private volatile boolean mayBeHidden = true;

  private boolean incomplete;
  private HistoryTable.@Nullable Position compared;

  public LaterChanges(
      Metadata metadata,
      ClusterView view,
      RpcSender toServers,
      ScratchStores scratch,
      Supplier<RecoveryReply.State> recovery,
      Supplier<Optional<ClockReading>> clocks) {
    this.metadata = metadata;
    this.scratch = scratch;
    this.recovery = recovery;
    this.clocks = clocks;
    readableDisks =
        () ->
            metadata.topology().disks().keySet().stream()
                .filter(disk ->
                    view.disk(disk).health().readable() && !view.disk(disk).address().isEmpty())
                .toList();
    notes = new OldNotes(metadata, view, toServers);
  }

  /** Examines the disks, unless it has seen them all. Call it while the cluster is read-only. */
  public void run(ArchiveDisks archive, Calls.Action<AshlarException> proceed)
      throws AshlarException {
    List<Long> disks = readableDisks.get();
    if (examinedDisks.containsAll(disks)) {
      return;
    }
    Restrictions restrictions = new Restrictions(metadata, clocks, proceed);
    comparing = true;
    try {
      if (notes.read(disks)) {
        compared = null; // the notes are older than the archive, which must have the last word
        boolean omitted = notes.apply(restrictions, recovery.get().backupTimeMs(), this::add);
        synchronized (this) {
          incomplete |= omitted;
        }
      }
      var listings = archive.list(disks, Duration.ofSeconds(10), (_, _) -> {});
      ArchiveCatalog catalog = new ArchiveCatalog(listings);
      mayBeHidden =
          catalog.bases().isEmpty()
              && (!catalog.files().isEmpty()
                  || listings.size() < metadata.topology().disks().size());
      if (!catalog.bases().isEmpty()) {
        compare(
            new ArchiveReader(archive, catalog), catalog.bases().getFirst(), restrictions, proceed);
      }
      examinedDisks = Set.copyOf(disks);
    } finally {
      comparing = false;
    }
  }

  private void compare(
      ArchiveReader reader,
      ArchiveCatalog.Base base,
      Restrictions restrictions,
      Calls.Action<AshlarException> proceed)
      throws AshlarException {
    HistoryTable.Position end =
        new HistoryTable.Position(
            base.end().timeline(),
            Math.max(
                base.end().index(),
                reader.newest(base.end().chain()).map(RecoveryReply.BackupInfo::index).orElse(0L)));
    HistoryTable.Position restored =
        metadata.read(t -> Optional.ofNullable(new HistoryTable(t).restoredFrom())).orElse(null);
    if ((compared != null && !end.isAfter(compared))
        || (restored != null && !end.isAfter(restored))) {
      return;
    }
    LOG.info("Restoring the archive on the disks, to find the later revocations and locks");
    try (ScratchStores.Scratch later = scratch.open()) {
      ArchiveReader.Result read =
          reader.read(base, new Replay(later.store(), later.applier(), Long.MAX_VALUE, proceed));
      try (ReadTxn txn = later.store().read()) {
        Tables tables = SnapshotView.tables(txn);
        boolean isLater =
            restored != null
                ? new HistoryTable.Position(end.timeline(), txn.applied().index()).isAfter(restored)
                : metadata.read(
                    t -> new HistoryTable(tables).hasCheckpointAfter(new HistoryTable(t)));
        if (isLater) {
          foundLaterState = true;
          new StateComparison(metadata, tables, restrictions).run(this::add, proceed);
        }
      }
      compared = new HistoryTable.Position(end.timeline(), read.end().index());
      failure = read.hasGap() ? "a part of its log is on no disk that answers" : "";
    } catch (IOException | StoreException e) {
      proceed.run();
      if (e instanceof AshlarException known
          && (known.code() == ErrorCode.TIMEOUT || known.code() == ErrorCode.RETRY)) {
        throw known;
      }
      failure = String.valueOf(e.getMessage());
      LOG.warn("Cannot restore the archive on the disks: {}", failure);
    }
  }

  private synchronized void add(long inode) {
    if (inodes.size() < MAX_INODES) {
      inodes.add(inode);
    } else {
      incomplete |= !inodes.contains(inode);
    }
  }

  public boolean hasFoundLaterState() {
    return foundLaterState;
  }

  /** Whether credentials that were revoked later may still be valid. */
  public boolean isComparing() {
    return comparing;
  }

  /** A sentence for the operator if later revocations and locks may be missing; otherwise empty. */
  public String warning() {
    String reason =
        failure.isEmpty() && mayBeHidden && !metadata.topology().disks().isEmpty()
            ? "too few disks answer"
            : failure;
    return reason.isEmpty()
        ? ""
        : ". The archive on the disks could not be restored ("
            + reason
            + "), so repeat the revocations, key removals and locks that are newer than this metadata";
  }

  /** Fails with RETRY until the servers have had time to report, and their disks are examined. */
  public synchronized RecoveryReply.Changes changes() throws AshlarException {
    if (recovery.get().holdReason().isEmpty()) {
      return new RecoveryReply.Changes(new long[0], false);
    }
    boolean serversAwaited = clocks.get().isEmpty();
    if (serversAwaited || !examinedDisks.containsAll(readableDisks.get())) {
      throw new AshlarException(
          ErrorCode.RETRY,
          "The leader is still looking for later revocations and locks on the disks, which takes as long as a restore: try again later");
    }
    return new RecoveryReply.Changes(
        inodes.stream().mapToLong(Long::longValue).toArray(), incomplete || !failure.isEmpty());
  }
}
