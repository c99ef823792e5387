package dev.ashlar.master.state.cluster;

import dev.ashlar.master.state.log.HistoryCommand;
import dev.ashlar.master.state.table.Changes;
import dev.ashlar.master.state.table.Keys;
import dev.ashlar.master.state.table.Keys.Table;
import dev.ashlar.master.state.table.Refusal;
import dev.ashlar.master.state.table.Rows.GroupRow;
import dev.ashlar.master.state.table.Tables;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.codec.DecodeException;
import dev.ashlar.protocol.codec.RecordCodec;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/** Counts each leader's checkpoints. A disk that has seen a later one reveals a rollback. */
public record HistoryTable(Tables tables) {
  /** Ids skipped on acceptance, because absent disks and running clients may hold unknown ones. */
  private static final long ID_GAP = 1L << 36;

  /**
   * A point in the history, as stored on the disks.
   *
   * @param checkpoint count of this leader's checkpoints; 0 at feature level 1, which has none
   * @param groupChanges grows whenever a placement group changes; only release 0.1.0 counted it
   * @param group a hash of the id of the leader's Raft group; 0 before 0.7.0
   * @param timeline the leader's {@link RecoveryRow#firstChunk}; 0 before 0.7.0
   */
  public record Stamp(
      long leader, long checkpoint, long nextChunk, long groupChanges, long group, long timeline) {
    public static final Stamp NONE = new Stamp(0, 0, 0, 0);

    public Stamp(long leader, long checkpoint, long nextChunk, long groupChanges) {
      this(leader, checkpoint, nextChunk, groupChanges, 0, 0);
    }

    public Stamp by(long raftGroup, long leadersTimeline) {
      return new Stamp(leader, checkpoint, nextChunk, groupChanges, raftGroup, leadersTimeline);
    }

    /** Returns empty if a disk has no stamp, or an invalid one. */
    public static Optional<Stamp> parse(byte[] bytes) {
      try {
        return bytes.length == 0
            ? Optional.empty()
            : Optional.of(RecordCodec.decode(Stamp.class, bytes));
      } catch (DecodeException e) {
        return Optional.empty();
      }
    }
  }

  /**
   * @param restored a backup was restored and is not accepted yet
   * @param backupTimeMs of that backup, until the purge
   * @param firstChunk first chunk id after the latest acceptance; 0 if there was none
   * @param retaining unknown blocks below {@code firstChunk} must be kept
   */
  public record RecoveryRow(
      boolean restored, long backupTimeMs, long firstChunk, boolean retaining) {}

  record CheckpointRow(long count) {}

  /**
   * A point in the history that can be compared across restores.
   *
   * @param timeline the {@link RecoveryRow#firstChunk} at that point
   * @param index the last log entry
   */
  public record Position(long timeline, long index) {
    public boolean isAfter(Position other) {
      return timeline == other.timeline ? index > other.index : timeline > other.timeline;
    }
  }

  /** Where a restored backup ended, until it is accepted. Null if 0.6.0 or earlier restored it. */
  public @Nullable Position restoredFrom() {
    return recovery().restored ? tables.get(Position.class, Table.RESTORED_FROM.key()) : null;
  }

  /** Whether this metadata has passed a point that the other has not. */
  public boolean hasCheckpointAfter(HistoryTable other) {
    return tables.all(CheckpointRow.class, Table.CHECKPOINTS.key()).stream()
        .anyMatch(found -> found.row().count > other.checkpoints(Keys.number(found.key(), 0)));
  }

  public RecoveryRow recovery() {
    return tables.getOrDefault(
        RecoveryRow.class, Table.RECOVERY.key(), new RecoveryRow(false, 0, 0, false));
  }

  /** The present point; empty until this leader's first checkpoint is applied. */
  public Optional<Stamp> stamp(long leader) {
    long nextChunk = tables.cluster().nextChunk();
    long checkpoint = checkpoints(leader);
    return checkpoint == 0
        ? Optional.empty()
        : Optional.of(new Stamp(leader, checkpoint, nextChunk, 0));
  }

  /** Whether this metadata includes that point, or the operator has given it up. */
  public boolean covers(Stamp stamp) {
    if (stamp.nextChunk < recovery().firstChunk) {
      return true;
    }
    return stamp.nextChunk <= tables.cluster().nextChunk()
        && stamp.checkpoint <= checkpoints(stamp.leader)
        && (stamp.groupChanges == 0 || stamp.groupChanges <= groupChanges());
  }

  /**
   * How many checkpoints this metadata lacks at least, of which a leader commits one for each
   * second with changes. It is 0 if the metadata covers the stamp.
   */
  public long checkpointsUntil(Stamp stamp) {
    return covers(stamp) ? 0 : Math.max(1, stamp.checkpoint - checkpoints(stamp.leader));
  }

  private long checkpoints(long leader) {
    CheckpointRow row = tables.get(CheckpointRow.class, Table.CHECKPOINTS.key(leader));
    return row == null ? 0 : row.count;
  }

  private long groupChanges() {
    return tables.rows(GroupRow.class, Table.GROUPS.key()).stream()
        .mapToLong(GroupRow::epoch)
        .sum();
  }

  public static void apply(Changes c, HistoryCommand command) {
    HistoryTable history = new HistoryTable(c);
    RecoveryRow row = history.recovery();
    switch (command) {
      case HistoryCommand.Checkpoint m ->
          c.put(
              Table.CHECKPOINTS.key(m.leader()),
              new CheckpointRow(history.checkpoints(m.leader()) + 1));
      case HistoryCommand.Accept m -> {
        skipIds(c, m.highestChunk());
        c.put(
            Table.RECOVERY.key(),
            new RecoveryRow(false, row.backupTimeMs, c.cluster().nextChunk(), true));
      }
      case HistoryCommand.Purge _ ->
          c.put(Table.RECOVERY.key(), new RecoveryRow(row.restored, 0, row.firstChunk, false));
    }
  }

  /** Skips all id counters equally, so that the disks' chunk ids reveal the skips of the others. */
  private static void skipIds(Changes c, long highestChunk) {
    if (highestChunk < 0 || highestChunk > Long.MAX_VALUE / 4) {
      throw new Refusal(
          ErrorCode.INVALID,
          "A disk reports the impossible chunk id "
              + Long.toHexString(highestChunk)
              + ": take it out of service and restart the masters");
    }
    c.counters().skipIds(Math.max(0, highestChunk - c.cluster().nextChunk()) + ID_GAP);
  }
}
