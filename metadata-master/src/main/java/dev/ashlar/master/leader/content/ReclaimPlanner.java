package dev.ashlar.master.leader.content;

import dev.ashlar.master.leader.lease.ReadPins;
import dev.ashlar.master.state.extent.Reclamation;
import dev.ashlar.master.state.log.ContentLogCommand;
import dev.ashlar.master.state.log.ContentLogCommand.Retained;
import dev.ashlar.master.state.log.LogCommand;
import dev.ashlar.master.state.snapshot.Retention;
import dev.ashlar.master.state.snapshot.SnapshotCommands;
import dev.ashlar.master.state.table.ExtentRows;
import dev.ashlar.master.state.table.ExtentRows.ExtentRow;
import dev.ashlar.master.state.table.ExtentRows.FileMap;
import dev.ashlar.master.state.table.ExtentRows.ReadableVersions;
import dev.ashlar.master.state.table.Keys;
import dev.ashlar.master.state.table.Keys.Table;
import dev.ashlar.master.state.table.Origin;
import dev.ashlar.master.state.table.Tables;
import dev.ashlar.master.state.table.Tables.Found;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.TreeMap;
import java.util.function.Function;
import java.util.function.ToIntFunction;
import java.util.stream.Gatherers;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Finds retired extents and deleted files that no reader, snapshot or frozen file needs. Each call
 * scans a bounded number of rows and continues where the last one stopped. A file whose remaining
 * extents only snapshots need leaves its queue, until it changes or one of them is deleted. Not
 * thread-safe.
 *
 * <p>Pins are read after the transaction began. A reader or a snapshot that is not among them
 * therefore has a version at least as new as the one seen here, and those versions are all kept.
 */
public final class ReclaimPlanner {
  private static final int ROWS_PER_CALL = 16 * Reclamation.ROWS_PER_COMMAND;

  /** The most rows that snapshot lookups read per queue. Each file takes a walk per snapshot. */
  private static final int READS_PER_CALL = 8 * ROWS_PER_CALL;

  private final ReadPins pins;
  private long nextRewritten;
  private @Nullable FileScan scan;
  private byte[] deletedCursor = Table.DELETED_FILES.key();

  /** A pass over the retired extents of one file, which may take several calls. */
  private static final class FileScan {
    final long inode;
    final long stamp;
    final Map<Long, Long> bytesBySnapshot = new TreeMap<>();
    byte[] cursor;
    boolean onlyForSnapshots = true;

    FileScan(long inode, long stamp) {
      this.inode = inode;
      this.stamp = stamp;
      cursor = Table.RETIRED_EXTENTS.key(inode);
    }

    void count(ExtentRow extent, List<Retention.Holder> holders, boolean inFrozenFile) {
      Optional<Retention.Holder> holder = Retention.newestWith(holders, extent);
      holder.ifPresent(h -> bytesBySnapshot.merge(h.snapshot().id(), extent.length(), Long::sum));
      onlyForSnapshots &= holder.isPresent() || inFrozenFile;
    }
  }

  public ReclaimPlanner(ReadPins pins) {
    this.pins = pins;
  }

  /** The commands to propose next. */
  public List<LogCommand> plan(Tables t) {
    pins.expire();
    Round round = new Round(t);
    round.planRetired();
    round.planDeleted();
    return round.commands();
  }

  /** The state of one call of {@link ReclaimPlanner#plan}. */
  private final class Round {
    private final Tables t;
    private final Retention retention;
    private final List<LogCommand> purges = new ArrayList<>();
    private final List<Reclamation.Batch> batches = new ArrayList<>();
    private final List<Retained> retained = new ArrayList<>();
    private long maxReads = Long.MAX_VALUE;

    Round(Tables t) {
      this.t = t;
      retention = new Retention(t);
    }

    /** The snapshots that keep a file. The first call is exempt from the read limit. */
    private List<Retention.Holder> holders(long inode) {
      List<Retention.Holder> holders = retention.holders(inode);
      maxReads = Math.min(maxReads, t.reads().rows() + READS_PER_CALL);
      return holders;
    }

    /** The frozen files that keep versions of a file, oldest version first. */
    private List<Origin.Keeper> keepers(long inode) {
      List<Origin.Keeper> keepers = Origin.keepers(t, inode);
      t.reads().count(keepers.size());
      return keepers;
    }

    void planRetired() {
      Table queue = Table.REWRITTEN_FILES;
      for (int rows = 0; rows < ROWS_PER_CALL && t.reads().rows() < maxReads; ) {
        FileScan file = scan;
        if (file == null) {
          List<byte[]> next = t.keysFrom(queue.key(), queue.key(nextRewritten), 1);
          if (next.isEmpty()) {
            nextRewritten = 0;
            return;
          }
          long inode = Keys.number(next.getFirst(), 0);
          file = new FileScan(inode, ExtentRows.Stamp.of(t, inode));
          nextRewritten = inode + 1;
        }
        rows += Math.max(1, advance(file, ROWS_PER_CALL - rows));
      }
    }

    /** Examines up to {@code limit} extents, and returns their number. */
    private int advance(FileScan file, int limit) {
      scan = null;
      long[] pinned = pins.versions(file.inode);
      FileMap map = t.fileMap(file.inode);
      if (map == null
          || pinned == null
          || t.isMapPinned(file.inode)
          || t.isBeingEdited(file.inode)) {
        return 0;
      }
      List<Retention.Holder> holders = holders(file.inode);
      long[] frozen = keepers(file.inode).stream().mapToLong(Origin.Keeper::version).toArray();
      long[] needed =
          Stream.of(
                  Arrays.stream(pinned),
                  Arrays.stream(frozen),
                  holders.stream().mapToLong(Retention.Holder::version))
              .flatMapToLong(versions -> versions)
              .toArray();
      ReadableVersions keep = new ReadableVersions(map.version(), needed).intersect(map.readable());
      List<Found<ExtentRow>> rows =
          t.page(ExtentRow.class, Table.RETIRED_EXTENTS.key(file.inode), file.cursor, limit);
      List<ExtentRow> unused = new ArrayList<>();
      for (Found<ExtentRow> found : rows) {
        ExtentRow extent = found.row();
        file.count(extent, holders, Arrays.stream(frozen).anyMatch(extent::belongsTo));
        if (!keep.needs(extent)) {
          unused.add(extent);
        }
      }
      Origin origin = Origin.replaced(t, file.inode);
      if (origin != null) {
        file.count(origin.life(), holders, false);
        if (unused.isEmpty() && !keep.needs(origin.life())) { // any batch releases it
          batches.add(new Reclamation.Batch(file.inode, keep, new long[0], new long[0]));
        }
      }
      for (List<ExtentRow> part :
          unused.stream().gather(Gatherers.windowFixed(Reclamation.ROWS_PER_COMMAND)).toList()) {
        batches.add(
            new Reclamation.Batch(
                file.inode,
                keep,
                part.stream().mapToLong(ExtentRow::end).toArray(),
                part.stream().mapToLong(ExtentRow::died).toArray()));
      }
      if (rows.size() == limit) {
        file.cursor = Keys.next(rows.getLast().key());
        scan = file;
      } else if (!file.bytesBySnapshot.isEmpty() || frozen.length > 0) {
        finish(file);
      }
      return rows.size();
    }

    /**
     * Records the bytes that snapshots keep of a file. A file that keeps changing stays queued, and
     * needs a command only if those counts have changed.
     */
    private void finish(FileScan file) {
      boolean settled = file.onlyForSnapshots && file.stamp == ExtentRows.Stamp.of(t, file.inode);
      if (settled
          || file.bytesBySnapshot.entrySet().stream()
              .anyMatch(held ->
                  held.getValue()
                      != SnapshotCommands.retainedBytes(t, held.getKey(), file.inode, false))) {
        retained.add(
            new Retained(
                file.inode,
                false,
                settled ? file.stamp : 0,
                file.bytesBySnapshot.keySet().stream().mapToLong(id -> id).toArray(),
                file.bytesBySnapshot.values().stream().mapToLong(bytes -> bytes).toArray()));
      }
    }

    void planDeleted() {
      byte[] all = Table.DELETED_FILES.key();
      List<byte[]> keys = t.keysFrom(all, deletedCursor, ROWS_PER_CALL);
      deletedCursor = keys.size() < ROWS_PER_CALL ? all : Keys.next(keys.getLast());
      InodeCommands purge = new InodeCommands(ContentLogCommand.PurgeFiles::new, purges);
      InodeCommands retire = new InodeCommands(ContentLogCommand.RetireDeleted::new, purges);
      InodeCommands keep = new InodeCommands(ContentLogCommand.KeepOrigins::new, purges);
      long budget = ROWS_PER_CALL;
      maxReads = Long.MAX_VALUE;
      for (byte[] key : keys) {
        if (budget <= 0 || t.reads().rows() >= maxReads) {
          deletedCursor = key;
          break;
        }
        long inode = Keys.number(key, 0);
        long[] pinned = pins.versions(inode);
        if (pinned != null && pinned.length == 0 && !t.isMapPinned(inode)) {
          FileMap map = Objects.requireNonNull(t.fileMap(inode));
          List<Retention.Holder> holders = holders(inode);
          long rows = Math.clamp(map.totals().extents(), 1, budget);
          List<Origin.Keeper> keepers = keepers(inode);
          long inSnapshot = holders.isEmpty() ? -1 : holders.getFirst().version();
          long newest = Math.max(inSnapshot, keepers.isEmpty() ? -1 : keepers.getLast().version());
          if (newest < 0) {
            purge.add(inode, rows);
          } else if (newest < map.version() && map.totals().extents() > 0) {
            retire.add(inode, rows);
          } else if (inSnapshot < newest) {
            rows = 1;
            keep.add(keepers.getLast().file(), rows);
          } else {
            retained.add(
                new Retained(
                    inode,
                    true,
                    0,
                    new long[] {holders.getFirst().snapshot().id()},
                    new long[] {map.totals().bytes()}));
            rows = 1;
          }
          budget -= rows;
        }
      }
      purge.flush();
      retire.flush();
      keep.flush();
    }

    List<LogCommand> commands() {
      List<LogCommand> commands = new ArrayList<>();
      split(batches, batch -> Math.max(1, batch.ends().length))
          .forEach(part -> commands.add(new ContentLogCommand.ReclaimExtents(part)));
      split(retained, file -> Math.max(1, file.snapshots().length))
          .forEach(part -> commands.add(new ContentLogCommand.RetainFiles(part)));
      commands.addAll(purges);
      return commands;
    }
  }

  /** Divides items into lists whose rows fit into one command. */
  private static <T> List<List<T>> split(List<T> items, ToIntFunction<T> rows) {
    List<List<T>> parts = new ArrayList<>();
    int left = 0;
    for (T item : items) {
      if (rows.applyAsInt(item) > left) {
        parts.add(new ArrayList<>());
        left = Reclamation.ROWS_PER_COMMAND;
      }
      parts.getLast().add(item);
      left -= rows.applyAsInt(item);
    }
    return parts;
  }

  /** Collects inodes into as many commands as their rows need. */
  private static final class InodeCommands {
    private final Function<long[], LogCommand> command;
    private final List<LogCommand> target;
    private final List<Long> inodes = new ArrayList<>();
    private long rows;

    InodeCommands(Function<long[], LogCommand> command, List<LogCommand> target) {
      this.command = command;
      this.target = target;
    }

    void add(long inode, long itsRows) {
      if (rows + itsRows >= Reclamation.ROWS_PER_COMMAND) {
        flush();
      }
      inodes.add(inode);
      rows += itsRows;
    }

    void flush() {
      for (; rows > 0; rows -= Reclamation.ROWS_PER_COMMAND) {
        target.add(command.apply(inodes.stream().mapToLong(inode -> inode).toArray()));
      }
      inodes.clear();
      rows = 0;
    }
  }
}
