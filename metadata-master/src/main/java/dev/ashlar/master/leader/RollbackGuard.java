package dev.ashlar.master.leader;

import dev.ashlar.master.health.Problem;
import dev.ashlar.master.leader.metadata.Metadata;
import dev.ashlar.master.query.SessionQueries;
import dev.ashlar.master.state.cluster.HistoryTable;
import dev.ashlar.master.state.cluster.HistoryTable.RecoveryRow;
import dev.ashlar.master.state.cluster.HistoryTable.Stamp;
import dev.ashlar.master.state.log.HistoryCommand;
import dev.ashlar.master.state.log.LogCommand;
import dev.ashlar.master.state.table.Keys;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.BlockKey;
import dev.ashlar.protocol.DiskName;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.codec.DecodeException;
import dev.ashlar.protocol.codec.RecordCodec;
import dev.ashlar.protocol.internal.health.HealthCode;
import dev.ashlar.protocol.message.Command;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.MasterRequest;
import dev.ashlar.protocol.message.RecoveryReply;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.TimeUnit;
import java.util.function.LongConsumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Detects metadata that was rolled back to an older state, and keeps it from destroying newer data.
 * Each disk stores the latest point of the metadata's history that it has seen (a stamp), and
 * reports it with its highest chunk id before it is used. Thread-safe.
 *
 * <pre>
 * normal    -> held       a disk has seen more than this metadata, or a backup was restored
 * held      -> retaining  ashlar metadata accept
 * retaining -> normal     ashlar metadata purge
 * </pre>
 *
 * <p>While held, files can be read, but nothing is written, rebuilt or deleted. The disks keep
 * their stamps, so every later leader reaches the same conclusion and the right directories can
 * still be put back. While retaining, the cluster works but keeps the blocks that it does not know.
 */
public final class RollbackGuard {
  private static final Logger LOG = LoggerFactory.getLogger(RollbackGuard.class);
  private static final long CHECKPOINT_INTERVAL_NS = TimeUnit.SECONDS.toNanos(1);
  private static final byte[] KEEP_STAMP = {};
  private static final int SESSIONS_PER_COMMAND = 256;

  /** The point in the history that one disk has seen. */
  private record Evidence(String disk, Stamp stamp, long highestChunk) {}

  private final Metadata metadata;
  private final LongConsumer compareDisk;
  private final long leaderId;
  private final long group;
  private final Map<Long, Evidence> ahead = new ConcurrentSkipListMap<>();
  private volatile RecoveryRow row;
  private volatile Optional<Stamp> stamp = Optional.empty();

  // Used by the duty thread only.
  private CompletableFuture<?> checkpoint = CompletableFuture.completedFuture(null);
  private long checkpointNs;
  private long checkpointedChanges = -1;

  /**
   * @param compareDisk schedules a comparison of a disk with the metadata
   */
  RollbackGuard(Metadata metadata, long group, LongConsumer compareDisk) {
    this.group = group;
    this.metadata = metadata;
    this.compareDisk = compareDisk;
    leaderId = metadata.world().secure().nextLong();
    checkpointNs = metadata.world().nanoTime() - CHECKPOINT_INTERVAL_NS;
    row = metadata.read(t -> new HistoryTable(t).recovery());
    if (row.restored()) {
      LOG.warn("{}", holdReason());
    }
  }

  /** A random id of this term. */
  long leaderId() {
    return leaderId;
  }

  public boolean held() {
    return row.restored() || !ahead.isEmpty();
  }

  /** Examines a heartbeat. Must return before its disks count as available. */
  void inspect(MasterRequest.Heartbeat heartbeat) throws AshlarException {
    long cluster = metadata.topology().cluster().cluster();
    for (MasterRequest.DiskReport disk : heartbeat.disks()) {
      MasterRequest.DiskHistory seen = disk.history();
      if (seen == null || seen.cluster() != cluster || ahead.containsKey(disk.disk())) {
        continue;
      }
      Evidence evidence =
          new Evidence(
              DiskName.of(disk.disk(), heartbeat.server(), disk.path()),
              decode(seen.stamp()),
              seen.highestChunk());
      if (!covered(evidence)) {
        metadata.barrier(); // a deposed leader is behind too, and fails here
        hold(disk.disk(), evidence);
      }
    }
  }

  private static Stamp decode(byte[] stamp) throws AshlarException {
    try {
      return stamp.length == 0 ? Stamp.NONE : RecordCodec.decode(Stamp.class, stamp);
    } catch (DecodeException e) {
      throw new AshlarException(
          ErrorCode.INVALID, "Cannot decode the history stamp of a disk: " + e.getMessage(), e);
    }
  }

  private boolean covered(Evidence evidence) {
    return metadata.read(tables -> {
      return evidence.highestChunk < tables.cluster().nextChunk()
          && (stamp.equals(Optional.of(evidence.stamp))
              || new HistoryTable(tables).covers(evidence.stamp));
    });
  }

  private synchronized void hold(long disk, Evidence evidence) {
    boolean wasHeld = held();
    if (!covered(evidence)) {
      ahead.put(disk, evidence);
      if (!wasHeld) {
        LOG.error("{}", holdReason());
      }
    }
  }

  /** Reloads the operator's decisions, including one whose reply was lost. */
  private synchronized void refresh() {
    RecoveryRow before = row;
    row = metadata.read(t -> new HistoryTable(t).recovery());
    if (!row.equals(before)) {
      ahead.values().removeIf(this::covered);
      metadata.topology().disks().keySet().forEach(compareDisk::accept);
    }
  }

  /** Advances the stamp after changes. An idle cluster writes nothing. */
  void run() {
    refresh();
    if (held()) {
      return;
    }
    stamp =
        metadata
            .read(t -> new HistoryTable(t).stamp(leaderId))
            .map(point -> point.by(group, row.firstChunk()));
    long changes = metadata.changes();
    long now = metadata.world().nanoTime();
    boolean due = changes != checkpointedChanges || checkpoint.isCompletedExceptionally();
    if (due && checkpoint.isDone() && now - checkpointNs >= CHECKPOINT_INTERVAL_NS) {
      checkpointedChanges = changes;
      checkpointNs = now;
      checkpoint = checkpoint();
    }
  }

  /** Advances the stamp, which every disk then stores. */
  CompletableFuture<?> checkpoint() {
    return metadata.propose(new HistoryCommand.Checkpoint(leaderId));
  }

  /** The stamp for the disks of a heartbeat that was inspected. */
  byte[] stamp() {
    return held() ? KEEP_STAMP : stamp.map(RecordCodec::encode).orElse(KEEP_STAMP);
  }

  /** Drops tasks that would change a disk and were planned just before the hold began. */
  List<MasterReply.Task> permitted(List<MasterReply.Task> tasks) {
    return held()
        ? tasks.stream().filter(t -> t instanceof MasterReply.Task.Verify).toList()
        : tasks;
  }

  /** Whether a block that the metadata does not need may be deleted. */
  boolean mayDelete(BlockKey block) {
    if (held()) {
      return false;
    }
    RecoveryRow current = row;
    return !current.retaining() || block.chunk() >= current.firstChunk();
  }

  /** Why a client's command is refused; empty if it is allowed. */
  public String refusal(Command command) {
    return command instanceof Command.OpenSession || command instanceof Command.CloseSession
        ? ""
        : holdReason();
  }

  private String holdReason() {
    return held() ? problem() + ". " + remedy() : "";
  }

  private String remedy() {
    return "If newer master directories exist, stop the masters and put them back. Otherwise "
        + (row.restored()
            ? ""
            : "stop them and run 'ashlar recover', which takes the newest state from the disks. To continue from this state instead, ")
        + "run 'ashlar fsck' to see what changed, then 'ashlar metadata accept'";
  }

  private String problem() {
    return "The cluster is read-only because its metadata "
        + (row.restored()
            ? "was restored from the backup of " + Instant.ofEpochSecond(row.backupTimeMs() / 1000)
            : "is older than the data on "
                + ahead.size()
                + " of its disks"
                + ahead.values().stream().findFirst().map(e -> ", including " + e.disk).orElse(""));
  }

  List<Problem> healthReasons() {
    if (held()) {
      return List.of(Problem.of(HealthCode.METADATA_BEHIND, problem(), remedy()));
    }
    return row.retaining()
        ? List.of(
            Problem.of(
                HealthCode.UNKNOWN_BLOCKS_RETAINED,
                "Older metadata was accepted, and blocks that it does not know are still kept",
                "Check the files with 'ashlar fsck', then free the space with 'ashlar metadata purge'"))
        : List.of();
  }

  public RecoveryReply.State state() {
    return new RecoveryReply.State(
        holdReason(), held() || row.retaining(), row.backupTimeMs(), group, row.firstChunk());
  }

  /** Ends the hold. Returns a message for the operator. */
  public String accept() throws AshlarException {
    if (!held()) {
      return "The cluster is not read-only: there is nothing to accept";
    }
    long highest =
        ahead.values().stream()
            .mapToLong(e -> Math.max(e.highestChunk, e.stamp.nextChunk()))
            .max()
            .orElse(0);
    endSessions();
    metadata.proposeAndWait(new HistoryCommand.Accept(highest));
    refresh();
    LOG.warn("An operator accepted the older metadata; writes and rebuilds resume");
    return "Writes and rebuilds resume. Blocks that the metadata does not know are kept until 'ashlar metadata purge'";
  }

  /**
   * Ends every lease, lock and delegation, because their holders may remember later changes. The
   * hold has kept them from taking new ones.
   */
  private void endSessions() throws AshlarException {
    for (long after = 0; ; ) {
      long cursor = after;
      long[] clients =
          metadata.read(t -> new SessionQueries(t).sessions(cursor, SESSIONS_PER_COMMAND)).stream()
              .mapToLong(session -> Keys.number(session.key(), 0))
              .toArray();
      if (clients.length > 0) {
        metadata.proposeAndWait(new LogCommand.ExpireSessions(clients));
      }
      if (clients.length < SESSIONS_PER_COMMAND) {
        return;
      }
      after = clients[clients.length - 1];
    }
  }

  /** Ends the retention. Returns a message for the operator. */
  public String purge(boolean force) throws AshlarException {
    if (held()) {
      throw new AshlarException(ErrorCode.CONFLICT, holdReason());
    }
    if (!row.retaining()) {
      return "No blocks are being kept: there is nothing to purge";
    }
    long missing = metadata.reload().missingBlocks();
    if (missing > 0 && !force) {
      throw new AshlarException(
          ErrorCode.CONFLICT,
          missing
              + " blocks are missing, and their rebuild may need the kept blocks. Wait for the rebuild, then salvage the volumes and remove the files outside /.volumes that 'ashlar fsck' still reports as lost, or use --force");
    }
    metadata.proposeAndWait(new HistoryCommand.Purge());
    refresh();
    LOG.warn("An operator allowed deleting the blocks that the metadata does not know");
    return "Blocks that the metadata does not know are being deleted";
  }
}
