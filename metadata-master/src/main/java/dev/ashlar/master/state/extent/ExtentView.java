package dev.ashlar.master.state.extent;

import dev.ashlar.master.state.table.Encoding;
import dev.ashlar.master.state.table.ExtentRows.ExtentRow;
import dev.ashlar.master.state.table.ExtentRows.FileMap;
import dev.ashlar.master.state.table.ExtentRows.MapTotals;
import dev.ashlar.master.state.table.Inodes;
import dev.ashlar.master.state.table.Keys.Table;
import dev.ashlar.master.state.table.Origin;
import dev.ashlar.master.state.table.Policies;
import dev.ashlar.master.state.table.Refusal;
import dev.ashlar.master.state.table.Rows.ChunkRow;
import dev.ashlar.master.state.table.Rows.InodeRow;
import dev.ashlar.master.state.table.Rows.SliceRow;
import dev.ashlar.master.state.table.Tables;
import dev.ashlar.master.state.table.Tables.Found;
import dev.ashlar.protocol.BlockLayout;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.Policy;
import dev.ashlar.protocol.SnapshotIds;
import dev.ashlar.protocol.access.RangeGrant;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.ExtentCommand;
import dev.ashlar.protocol.message.ExtentReply.Range;
import dev.ashlar.protocol.message.ExtentReply.Usage;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.NavigableMap;
import java.util.Objects;
import java.util.TreeMap;

/**
 * Reads the <i>extents</i> of a version of a file, which map its ranges to ranges of chunks.
 * Feature level 1 stored a file as chunks of a fixed size, or as a slice of a pack of small files.
 * Rows that still have that format appear as the extents that they will migrate to.
 */
public record ExtentView(Tables t) {
  public static final long MAX_EXTENT_BYTES = (long) Policy.MAX_WIDTH * BlockLayout.BLOCK_BYTES;

  /** Usage in a snapshot is computed from at most this many extents. The rest counts as data. */
  private static final int FROZEN_USAGE_EXTENTS = 256;

  /** All extents of a range that ends at {@code end}, in order and clipped to it. */
  public record Page(List<ExtentRow> extents, long end) {}

  /**
   * Resolves {@link ExtentCommand#LATEST}, and refuses a version that is not complete.
   *
   * @param id an inode, which may be in a snapshot
   */
  public long readable(long id, long version) {
    if (version == ExtentCommand.LATEST && !SnapshotIds.isFrozen(id)) {
      return Inodes.file(t, id).attr().version();
    }
    InodeRow frozen =
        SnapshotIds.isFrozen(id) && (version == ExtentCommand.LATEST || t.inode(id) != null)
            ? Inodes.file(t, id)
            : null;
    long wanted =
        frozen != null && version == ExtentCommand.LATEST ? frozen.attr().version() : version;
    if (frozen == null || frozen.attr().size() > 0 || frozen.attr().version() != wanted) {
      requireComplete(SnapshotIds.inode(id), wanted);
    }
    return wanted;
  }

  private void requireComplete(long inode, long version) {

    FileMap map = t.fileMap(inode);
    long newest =
        t.inode(inode) != null
            ? Inodes.file(t, inode).attr().version()
            : map == null ? ExtentCommand.LATEST : map.version();
    if (version > newest || (map == null ? version != newest : !map.readable().contains(version))) {
      throw new Refusal(
          ErrorCode.VERSION_GONE,
          Inodes.path(t, inode)
              + ": version "
              + version
              + " is no longer available because the file was changed or removed: open it again");
    }
  }

  /** Up to {@code limit} extents of a {@link #readable} version in a range. */
  public Page page(long id, long version, long from, long to, int limit) {
    long inode = SnapshotIds.inode(id);
    Origin origin = Origin.of(t, inode, version);
    if (origin == null) {
      return ownPage(inode, version, from, to, limit);
    }
    requireComplete(origin.inode(), origin.version());
    Page page = ownPage(origin.inode(), origin.version(), from, to, limit);
    return new Page(
        page.extents().stream().map(e -> e.withLife(0, origin.until())).toList(), page.end());
  }

  private Page ownPage(long inode, long version, long from, long to, int limit) {
    List<ExtentRow> found = new ArrayList<>();
    if (from >= to) {
      return new Page(found, to);
    }
    FileMap map = t.fileMap(inode);
    long end = to;
    if (map != null) {
      end = collect(Table.EXTENTS, inode, version, from, end, limit, found);
      if (version < map.version()) {
        end = collect(Table.RETIRED_EXTENTS, inode, version, from, end, limit, found);
      }
    }
    if (found.stream().mapToLong(e -> e.clip(from, to).length()).sum() < to - from) {
      found.addAll(unmigrated(inode, from, end, limit + 1)); // they can only lie in gaps
    }
    found.sort(Comparator.comparingLong(ExtentRow::offset));
    long complete = found.size() > limit ? Math.min(end, found.get(limit).offset()) : end;
    return new Page(
        found.stream().filter(e -> e.offset() < complete).map(e -> e.clip(from, complete)).toList(),
        complete);
  }

  /** Adds one table's extents of a version; returns the offset up to which none is missing. */
  private long collect(
      Table table, long inode, long version, long from, long to, int limit, List<ExtentRow> found) {
    long[] end = {to};
    int[] seen = {0};
    t.scan(
        table.key(inode),
        table.key(inode, from + 1),
        (_, value) -> {
          ExtentRow extent = Encoding.decode(ExtentRow.class, value);
          if (!extent.isCurrent() && !extent.belongsTo(version)) {
            // Extents of different versions overlap, so one that ends later may still start
            // earlier.
            return extent.end() - MAX_EXTENT_BYTES < to;
          }
          if (extent.offset() >= to || seen[0]++ == limit) {
            end[0] = Math.min(to, extent.offset());
            return false;
          }
          if (extent.belongsTo(version)) {
            found.add(extent);
          }
          return true;
        });
    return end[0];
  }

  /** The current, migrated extents that overlap a range, up to {@code limit}. */
  public List<ExtentRow> current(long inode, long from, long to, int limit) {
    List<ExtentRow> found = new ArrayList<>();
    if (from < to && limit > 0) {
      t.scan(
          Table.EXTENTS.key(inode),
          Table.EXTENTS.key(inode, from + 1),
          (_, value) -> {
            ExtentRow extent = Encoding.decode(ExtentRow.class, value);
            return extent.offset() < to && found.add(extent) && found.size() < limit;
          });
    }
    return found;
  }

  /** The slice and up to {@code limit} level-1 chunk rows that overlap a range. */
  public List<ExtentRow> unmigrated(long inode, long from, long to, int limit) {
    List<ExtentRow> found = new ArrayList<>();
    SliceRow slice = t.slice(inode);
    if (slice != null && from < slice.length()) {
      found.add(
          ExtentRow.of(
              0, slice.length(), Objects.requireNonNull(t.chunk(slice.pack(), 0)), slice.offset()));
    }
    List<Found<ChunkRow>> first = t.chunks(inode, 0, 1);
    if (!first.isEmpty()) {
      // The file's own policy may have changed since these rows were written.
      long chunkBytes = Policies.of(t.policyOf(first.getFirst().row().group())).chunkBytes();
      t.scan(
          Table.CHUNKS.key(inode),
          Table.CHUNKS.key(inode, from / chunkBytes),
          (key, value) -> {
            ChunkRow row = Encoding.decode(ChunkRow.class, value);
            ExtentRow extent = ExtentRow.of(Tables.index(key) * chunkBytes, row.validLength(), row);
            if (extent.end() > from && extent.offset() < to) {
              found.add(extent);
            }
            return extent.offset() < to && found.size() < limit;
          });
    }
    return found;
  }

  /** The totals of a file. Seams are counted only between migrated extents. */
  public Usage usage(Attr file) {
    if (SnapshotIds.isFrozen(file.inode())) {
      Page first = page(file.inode(), file.version(), 0, file.size(), FROZEN_USAGE_EXTENTS);
      return new Usage(
          first.extents().stream().mapToLong(ExtentRow::length).sum() + file.size() - first.end(),
          first.extents().size(),
          0,
          0);
    }
    FileMap map = t.fileMap(file.inode());
    MapTotals totals = map == null ? MapTotals.EMPTY : map.totals();
    for (ExtentRow extent : unmigrated(file.inode(), 0, Long.MAX_VALUE, Integer.MAX_VALUE)) {
      totals = totals.count(t.policyOf(extent.group()), extent.length(), 0, 1);
    }
    // The data of a frozen file has the encoding of its origin, and is not its own to change.
    long foreign = Origin.isFrozen(t, file.inode()) ? 0 : totals.foreignBytes(file.policy());
    return new Usage(totals.bytes(), totals.extents(), totals.seams(), foreign);
  }

  /** The referenced ranges of a migrated chunk, in order, with overlaps and neighbours joined. */
  public List<Range> liveRanges(long chunk) {
    NavigableMap<Long, Long> ends = new TreeMap<>();
    byte[] prefix = Table.CHUNK_REFERENCES.key(chunk);
    t.scan(
        prefix,
        prefix,
        (_, value) -> {
          Range range = Encoding.decode(Range.class, value);
          ends.merge(range.offset(), range.offset() + range.length(), Math::max);
          return true;
        });
    List<Range> ranges = new ArrayList<>();
    ends.forEach((start, end) -> ranges.add(new Range(start, end - start)));
    return RangeGrant.merge(ranges);
  }

  public static void requireRange(long offset, long length) {
    if (offset < 0 || length < 0 || offset > Long.MAX_VALUE - length) {
      throw new Refusal(
          ErrorCode.INVALID, "Invalid range: " + length + " bytes at offset " + offset);
    }
  }
}
