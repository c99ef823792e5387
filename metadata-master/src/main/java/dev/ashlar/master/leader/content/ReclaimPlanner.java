package dev.ashlar.master.leader.content;

import dev.ashlar.master.leader.lease.ReadPins;
import dev.ashlar.master.state.ContentLogCommand;
import dev.ashlar.master.state.LogCommand;
import dev.ashlar.master.state.extent.Reclamation;
import dev.ashlar.master.state.table.ExtentRows.ExtentRow;
import dev.ashlar.master.state.table.ExtentRows.FileMap;
import dev.ashlar.master.state.table.ExtentRows.ReadableVersions;
import dev.ashlar.master.state.table.Keys;
import dev.ashlar.master.state.table.Keys.Table;
import dev.ashlar.master.state.table.Tables;
import dev.ashlar.master.state.table.Tables.Found;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.TreeMap;

/**
 * Finds retired extents and deleted files that no reader has pinned. Each call scans a bounded
 * number of rows and continues where the last one stopped. Not thread-safe.
 *
 * <p>Pins are read after the transaction began. A reader that is not among them therefore opens a
 * version at least as new as the one seen here, and those versions are all kept.
 */
public final class ReclaimPlanner {
  private static final int ROWS_PER_CALL = 16 * Reclamation.ROWS_PER_COMMAND;

  private final ReadPins pins;
  private byte[] retiredCursor = Table.RETIRED_EXTENTS.key();
  private byte[] deletedCursor = Table.DELETED_FILES.key();

  public ReclaimPlanner(ReadPins pins) {
    this.pins = pins;
  }

  /** The commands to propose next. */
  public List<LogCommand> plan(Tables t) {
    pins.expire();
    List<LogCommand> commands = new ArrayList<>();
    planRetired(t, commands);
    planDeleted(t, commands);
    return commands;
  }

  private void planRetired(Tables t, List<LogCommand> commands) {
    byte[] all = Table.RETIRED_EXTENTS.key();
    List<Found<ExtentRow>> rows = t.page(ExtentRow.class, all, retiredCursor, ROWS_PER_CALL);
    retiredCursor = rows.size() < ROWS_PER_CALL ? all : Keys.next(rows.getLast().key());
    for (int from = 0; from < rows.size(); from += Reclamation.ROWS_PER_COMMAND) {
      Map<Long, List<ExtentRow>> byFile = new TreeMap<>();
      for (Found<ExtentRow> row :
          rows.subList(from, Math.min(rows.size(), from + Reclamation.ROWS_PER_COMMAND))) {
        byFile.computeIfAbsent(Keys.number(row.key(), 0), _ -> new ArrayList<>()).add(row.row());
      }
      List<Reclamation.Batch> batches = new ArrayList<>();
      byFile.forEach((inode, retired) -> unpinned(t, inode, retired).ifPresent(batches::add));
      if (!batches.isEmpty()) {
        commands.add(new ContentLogCommand.ReclaimExtents(batches));
      }
    }
  }

  private Optional<Reclamation.Batch> unpinned(Tables t, long inode, List<ExtentRow> retired) {
    long[] pinned = pins.versions(inode);
    if (pinned == null || t.isMapPinned(inode) || t.isBeingEdited(inode)) {
      return Optional.empty();
    }
    FileMap map = Objects.requireNonNull(t.fileMap(inode));
    ReadableVersions keep = new ReadableVersions(map.version(), pinned).intersect(map.readable());
    retired.removeIf(keep::needs);
    return retired.isEmpty()
        ? Optional.empty()
        : Optional.of(
            new Reclamation.Batch(
                inode,
                keep,
                retired.stream().mapToLong(ExtentRow::end).toArray(),
                retired.stream().mapToLong(ExtentRow::died).toArray()));
  }

  private void planDeleted(Tables t, List<LogCommand> commands) {
    byte[] all = Table.DELETED_FILES.key();
    List<byte[]> keys = t.keysFrom(all, deletedCursor, ROWS_PER_CALL);
    deletedCursor = keys.size() < ROWS_PER_CALL ? all : Keys.next(keys.getLast());
    List<Long> batch = new ArrayList<>();
    long batchRows = 0;
    long budget = ROWS_PER_CALL;
    for (byte[] key : keys) {
      if (budget <= 0) {
        deletedCursor = key;
        break;
      }
      long inode = Keys.number(key, 0);
      long[] pinned = pins.versions(inode);
      if (pinned != null && pinned.length == 0 && !t.isMapPinned(inode)) {
        long rows =
            Math.clamp(Objects.requireNonNull(t.fileMap(inode)).totals().extents(), 1, budget);
        budget -= rows;
        if (batchRows + rows >= Reclamation.ROWS_PER_COMMAND) {
          purge(batch, batchRows, commands);
          batchRows = 0;
        }
        batch.add(inode);
        batchRows += rows;
      }
    }
    purge(batch, batchRows, commands);
  }

  /** Empties the batch into as many commands as its rows need. */
  private static void purge(List<Long> batch, long rows, List<LogCommand> commands) {
    for (long done = 0; done < rows; done += Reclamation.ROWS_PER_COMMAND) {
      commands.add(new ContentLogCommand.PurgeFiles(batch.stream().mapToLong(i -> i).toArray()));
    }
    batch.clear();
  }
}
