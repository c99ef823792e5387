package dev.ashlar.master.state.extent;

import dev.ashlar.master.state.table.Changes;
import dev.ashlar.master.state.table.ExtentRows.ExtentRow;
import dev.ashlar.master.state.table.ExtentRows.FileMap;
import dev.ashlar.master.state.table.Inodes;
import dev.ashlar.master.state.table.Keys;
import dev.ashlar.master.state.table.Keys.Table;
import dev.ashlar.master.state.table.Tables;
import dev.ashlar.protocol.message.ExtentReply.Range;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Adds and removes single extents of a file, and keeps the chunks' references to them and the
 * file's totals in step. An extent maps a range of the file to a range of a chunk, from the version
 * in which it was <i>born</i> until the one in which it <i>died</i>. It is <i>current</i> while
 * {@code died} is 0, and <i>retired</i> afterwards.
 */
public record ExtentTable(Changes c, long inode) {
  static byte[] key(long inode, long end, long died) {
    return died == 0 ? Table.EXTENTS.key(inode, end) : Table.RETIRED_EXTENTS.key(inode, end, died);
  }

  /** The extent that a key of CHUNK_REFERENCES names. */
  public static @Nullable ExtentRow referenced(Tables t, byte[] reference) {
    return t.get(
        ExtentRow.class,
        key(Keys.number(reference, 1), Keys.number(reference, 2), Keys.number(reference, 3)));
  }

  public FileMap map() {
    FileMap map = c.fileMap(inode);
    return map != null ? map : FileMap.empty(Inodes.existing(c, inode).attr().version());
  }

  public @Nullable ExtentRow find(long end, long died) {
    return c.get(ExtentRow.class, key(inode, end, died));
  }

  /** The first current extent that ends after an offset. */
  @Nullable ExtentRow after(long offset) {
    List<ExtentRow> next =
        c.rows(ExtentRow.class, Table.EXTENTS.key(inode), key(inode, offset + 1, 0), 1);
    return next.isEmpty() ? null : next.getFirst();
  }

  public void add(ExtentRow extent) {
    c.put(key(inode, extent.end(), extent.died()), extent);
    c.put(referenceKey(extent), new Range(extent.chunkOffset(), extent.length()));
    count(extent, 1);
  }

  /** Adds the only extent of a file that has no map yet. */
  void addOnly(ExtentRow extent, FileMap empty) {
    c.insert(key(inode, extent.end(), 0), extent);
    c.insert(referenceKey(extent), new Range(extent.chunkOffset(), extent.length()));
    c.chunkChanges().putChunkEntry(c.entryOf(extent).count(inode, extent.length(), 1));
    c.fileMaps()
        .put(
            inode,
            empty.withTotals(
                empty.totals().count(c.policyOf(extent.group()), extent.length(), 0, 1)));
  }

  public void remove(ExtentRow extent) {
    c.delete(key(inode, extent.end(), extent.died()));
    c.delete(referenceKey(extent));
    count(extent, -1);
  }

  /** Keeps a removed extent for the readable versions before {@code died}, if there are any. */
  void retire(ExtentRow extent, long died) {
    ExtentRow retired = extent.withLife(extent.born(), died);
    if (extent.born() < died && map().readable().needs(retired)) {
      add(retired);
    }
  }

  /** Adds a current extent, joined with the neighbours that continue it in the same chunk. */
  public void addMerged(ExtentRow extent) {
    ExtentRow merged = extent;
    ExtentRow left = find(extent.offset(), 0);
    if (left != null && left.continuesIn(merged)) {
      remove(left);
      merged = join(left, merged);
    }
    ExtentRow right = after(extent.end());
    if (right != null && merged.continuesIn(right)) {
      remove(right);
      merged = join(merged, right);
    }
    add(merged);
  }

  /** The joined extent starts at the later version; earlier versions keep the older part. */
  private ExtentRow join(ExtentRow left, ExtentRow right) {
    long born = Math.max(left.born(), right.born());
    retire(left, born);
    retire(right, born);
    return left.withRange(left.offset(), left.length() + right.length()).withLife(born, 0);
  }

  private byte[] referenceKey(ExtentRow extent) {
    return Table.CHUNK_REFERENCES.key(extent.chunk(), inode, extent.end(), extent.died());
  }

  private void count(ExtentRow extent, int sign) {
    c.chunkChanges().putChunkEntry(c.entryOf(extent).count(inode, extent.length(), sign));
    if (extent.isCurrent()) {
      ExtentRow next = after(extent.end());
      int neighbours =
          (find(extent.offset(), 0) != null ? 1 : 0)
              + (next != null && next.offset() == extent.end() ? 1 : 0);
      FileMap map = map();
      c.fileMaps()
          .put(
              inode,
              map.withTotals(
                  map.totals()
                      .count(c.policyOf(extent.group()), extent.length(), neighbours, sign)));
    }
  }
}
