package dev.ashlar.master.query;

import dev.ashlar.master.state.extent.ExtentView;
import dev.ashlar.master.state.snapshot.Retention;
import dev.ashlar.master.state.table.ExtentRows.ExtentRow;
import dev.ashlar.master.state.table.Inodes;
import dev.ashlar.master.state.table.Keys.Table;
import dev.ashlar.master.state.table.Origin;
import dev.ashlar.master.state.table.QueryLimits;
import dev.ashlar.master.state.table.RowHistory;
import dev.ashlar.master.state.table.SnapshotRow;
import dev.ashlar.master.state.table.Tables;
import dev.ashlar.protocol.SnapshotIds;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.ExtentReply.Chunk;
import dev.ashlar.protocol.message.ExtentReply.ContentPage;
import dev.ashlar.protocol.message.ExtentReply.FileContent;
import dev.ashlar.protocol.message.ExtentRequest;
import dev.ashlar.protocol.message.ExtentRequest.ScanContent;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * Lists the extents that only snapshots still have, each under the newest such snapshot, as the
 * last part of a {@link ScanContent}. Pass 1 covers deleted files, pass 2 overwritten extents, and
 * pass 3 frozen files (read-only views of a version of another file) that were deleted or replaced.
 * In the cursor, the inode's snapshot slot holds the pass, and the offset is the end of an extent.
 */
final class SnapshotScan {
  private static final int DELETED_PASS = 1;
  private static final int RETIRED_PASS = 2;
  private static final int ORIGIN_PASS = 3;

  private final Tables t;
  private final Retention retention;
  private final Function<ExtentRow, Chunk> describe;
  private final List<FileContent> files = new ArrayList<>();
  private int blocksLeft = QueryLimits.SCAN_BLOCKS;
  private int rowsLeft = ExtentRequest.MAX_LIMIT;

  SnapshotScan(Tables t, Function<ExtentRow, Chunk> describe) {
    this.t = t;
    this.describe = describe;
    retention = new Retention(t);
  }

  /** The request for the first page; null if there are no snapshots. */
  static @Nullable ScanContent start(Tables t, int limit) {
    return SnapshotRow.head(t).count() == 0
        ? null
        : new ScanContent(SnapshotIds.of(DELETED_PASS, 0), 0, limit);
  }

  ContentPage page(ScanContent m) {
    int pass = SnapshotIds.slot(m.inode());
    long first = SnapshotIds.inode(m.inode());
    List<Long> inodes = RowHistory.changedInodes(t, first, m.limit());
    for (long inode : inodes) {
      long offset = inode == first ? m.offset() : 0;
      long stop =
          switch (pass) {
            case DELETED_PASS -> t.inode(inode) != null ? 0 : add(Table.EXTENTS, inode, offset);
            case RETIRED_PASS -> add(Table.RETIRED_EXTENTS, inode, offset);
            default -> addOrigin(inode, offset);
          };
      if (stop != 0) {
        return new ContentPage(
            files, new ScanContent(SnapshotIds.of(pass, inode), stop, m.limit()));
      }
    }
    long next =
        inodes.size() == m.limit()
            ? SnapshotIds.of(pass, inodes.getLast() + 1)
            : pass < (Origin.any(t) ? ORIGIN_PASS : RETIRED_PASS) ? SnapshotIds.of(pass + 1, 0) : 0;
    return new ContentPage(files, next == 0 ? null : new ScanContent(next, 0, m.limit()));
  }

  /**
   * Returns the end of the first extent that did not fit, or 0. Extents with one end stay together.
   */
  private long add(Table table, long inode, long fromEnd) {
    List<ExtentRow> rows =
        t.rows(
            ExtentRow.class, table.key(inode), table.key(inode, fromEnd), ExtentRequest.MAX_LIMIT);
    List<Retention.Holder> holders = rows.isEmpty() ? List.of() : retention.holders(inode);
    Map<Long, Map<Long, Chunk>> byFile = new LinkedHashMap<>();
    long stop = rows.size() < ExtentRequest.MAX_LIMIT ? 0 : rows.getLast().end();
    long previousEnd = 0;
    for (ExtentRow extent : rows) {
      if (extent.end() != previousEnd && (blocksLeft <= 0 || rowsLeft <= 0)) {
        stop = extent.end();
        break;
      }
      previousEnd = extent.end();
      rowsLeft--;
      Retention.newestWith(holders, extent)
          .ifPresent(holder ->
              byFile
                  .computeIfAbsent(holder.id(inode), _ -> new LinkedHashMap<>())
                  .computeIfAbsent(extent.chunk(), _ -> counted(extent)));
    }
    byFile.forEach((id, chunks) ->
        files.add(
            new FileContent(
                Inodes.existing(t, id).attr(),
                Inodes.path(t, id),
                true,
                List.copyOf(chunks.values()))));
    return stop;
  }

  /** Like {@link #add}, for the extents that a frozen file shows only in snapshots. */
  private long addOrigin(long inode, long fromEnd) {
    long id = retention.frozenUser(inode).orElse(inode);
    if (id == inode) {
      return 0;
    }
    Attr file = Inodes.existing(t, id).attr();
    ExtentView.Page page =
        new ExtentView(t)
            .page(
                id, file.version(), Math.max(0, fromEnd - 1), file.size(), ExtentRequest.MAX_LIMIT);
    long stop = page.end() < file.size() ? page.end() + 1 : 0;
    Map<Long, Chunk> chunks = new LinkedHashMap<>();
    for (ExtentRow extent : page.extents()) {
      if (blocksLeft <= 0 || rowsLeft-- <= 0) {
        stop = extent.end();
        break;
      }
      chunks.computeIfAbsent(extent.chunk(), _ -> counted(extent));
    }
    files.add(new FileContent(file, Inodes.path(t, id), true, List.copyOf(chunks.values())));
    return stop;
  }

  private Chunk counted(ExtentRow extent) {
    Chunk chunk = describe.apply(extent);
    blocksLeft -= chunk.place().blocks().size();
    return chunk;
  }
}
