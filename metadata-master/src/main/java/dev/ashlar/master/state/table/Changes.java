package dev.ashlar.master.state.table;

import dev.ashlar.master.state.table.ExtentRows.ChunkEntry;
import dev.ashlar.master.state.table.ExtentRows.FileMap;
import dev.ashlar.master.state.table.Rows.GroupCounts;
import dev.ashlar.master.store.WriteTxn;
import java.util.LinkedHashSet;
import java.util.Set;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * The transaction in which a master applies one command of the Raft log. It adds the buffered
 * {@link ChunkChanges} and {@link FileMapChanges} to the {@link RowChanges}, and stores all of them
 * in {@link #flush}.
 */
public final class Changes extends RowChanges {
  /** The default {@link #budget}. It decides results, so changing it needs a feature level. */
  public static final int ENTRY_BUDGET = 1_024;

  private final Function<Changes, OldRows> oldRows;
  private final ChunkChanges chunkChanges;
  private final FileMapChanges fileMaps;

  public Changes(WriteTxn txn, long timeNs, int budget, Function<Changes, OldRows> oldRows) {
    super(txn, SnapshotView.tables(txn), timeNs, budget);
    this.oldRows = oldRows;
    chunkChanges = new ChunkChanges(this, txn, undo());
    fileMaps = new FileMapChanges(this, txn, firstNewInode());
  }

  @Override
  public OldRows oldRows() {
    return oldRows.apply(this);
  }

  @Override
  public @Nullable ChunkEntry chunkEntry(long group, long chunk) {
    ChunkEntry held = chunkChanges.heldEntry(group, chunk);
    return held != null ? held : super.chunkEntry(group, chunk);
  }

  @Override
  public @Nullable FileMap fileMap(long inode) {
    return fileMaps.get(inode);
  }

  public FileMapChanges fileMaps() {
    return fileMaps;
  }

  public ChunkChanges chunkChanges() {
    return chunkChanges;
  }

  @Override
  public @Nullable GroupCounts counts(long group) {
    Counts c = chunkChanges.heldCounts(group);
    return c == null ? super.counts(group) : c.row();
  }

  public void flush() {
    chunkChanges.flushEntries();
    Set<Long> changed = new LinkedHashSet<>(changedInodes());
    changed.addAll(fileMaps.inodes());
    changed.addAll(pendingCharges().keySet());
    UsageUpdate.apply(this, changed, firstNewInode());
    fileMaps.flush();
    flushRows();
    chunkChanges.flushCounts();
  }
}
