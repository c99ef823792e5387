package dev.ashlar.master.state.table;

import dev.ashlar.master.state.table.ExtentRows.FileMap;
import dev.ashlar.master.state.table.Keys.Table;
import dev.ashlar.master.state.table.Rows.InodeRow;
import dev.ashlar.protocol.message.TreeReply.Totals;
import org.jspecify.annotations.Nullable;

/**
 * A file's quota charge beyond its named, committed data: all its data while it is unnamed, and the
 * bytes that its writer has not committed. A removed directory keeps such a row, pointing to its
 * former parent, while files are charged to it. Fields may only be appended.
 *
 * @param directory the directory that is charged while the file is unnamed
 * @param replacedBytes the existing, already charged data that it will overwrite or replace
 * @param uploads if it is assembled from the parts of an S3 upload, the directory of all uploads
 */
public record PendingCharge(long directory, long reservedBytes, long replacedBytes, long uploads) {
  /** The {@link #replacedBytes} until the writer states them. */
  public static final long UNKNOWN = Long.MAX_VALUE;

  public static PendingCharge in(long directory) {
    return new PendingCharge(directory, 0, 0, 0);
  }

  public PendingCharge reserving(long bytes, long replaced) {
    return new PendingCharge(directory, bytes, replaced, uploads);
  }

  public static @Nullable PendingCharge of(Tables t, long inode) {
    return t instanceof RowChanges c && c.pendingCharges().containsKey(inode)
        ? c.pendingCharges().get(inode)
        : t.get(PendingCharge.class, Table.PENDING_CHARGES.key(inode));
  }

  /** The directory that the file is charged to. */
  public long home(InodeRow file) {
    return file.parent() == 0 ? directory : file.parent();
  }

  /**
   * The file's share of PENDING_USAGE. There, {@code bytes} is all pending data, and {@code
   * allocatedBytes} is the part that replaces nothing and so counts against the quotas.
   */
  public Totals totals(InodeRow file, @Nullable FileMap map) {
    long bytes = reservedBytes + (file.parent() == 0 && map != null ? map.totals().bytes() : 0);
    return new Totals(bytes, Math.max(0, bytes - replacedBytes), 1, 1);
  }
}
