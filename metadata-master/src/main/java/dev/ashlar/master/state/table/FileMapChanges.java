package dev.ashlar.master.state.table;

import dev.ashlar.master.state.table.ExtentRows.FileMap;
import dev.ashlar.master.state.table.Keys.Table;
import dev.ashlar.master.state.table.Rows.InodeRow;
import dev.ashlar.master.store.WriteTxn;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/** Buffers one command's changes to extent map headers, and updates their indexes on flush. */
public final class FileMapChanges {
  private final RowChanges c;
  private final WriteTxn txn;
  private final long firstNewInode;
  private final Map<Long, Optional<FileMap>> maps = new LinkedHashMap<>();

  FileMapChanges(RowChanges c, WriteTxn txn, long firstNewInode) {
    this.c = c;
    this.txn = txn;
    this.firstNewInode = firstNewInode;
  }

  @Nullable FileMap get(long inode) {
    Optional<FileMap> held = maps.get(inode);
    return held == null ? c.storedFileMap(inode) : held.orElse(null);
  }

  Set<Long> inodes() {
    return maps.keySet();
  }

  void flush() {
    maps.forEach((inode, map) -> store(inode, map.orElse(null)));
  }

  public void put(long inode, FileMap map) {
    maps.put(inode, Optional.of(map));
  }

  public void remove(long inode) {
    maps.put(inode, Optional.empty());
  }

  /** Stores the buffered maps of existing files, for an accepted command that changes no inode. */
  public void flushExisting() {
    maps.entrySet()
        .removeIf(held -> {
          boolean stored = held.getKey() < firstNewInode;
          if (stored) {
            store(held.getKey(), held.getValue().orElse(null));
          }
          return stored;
        });
  }

  private void store(long inode, @Nullable FileMap map) {
    boolean created = inode >= firstNewInode; // by this command, so nothing is stored
    FileMap old = created ? null : c.storedFileMap(inode);
    c.counters().countData(dataBytes(map) - dataBytes(old), 0);
    if (map == null) {
      txn.delete(Table.FILE_MAPS.key(inode));
    } else {
      txn.put(Table.FILE_MAPS.key(inode), Encoding.encode(map));
    }
    InodeRow file = c.inode(inode);
    boolean candidate =
        map != null
            && file != null
            && map.totals().isCandidate(file.attr().policy())
            && !Origin.isFrozen(c, inode);
    if (candidate || !created) {
      c.setMember(Table.FILE_CANDIDATES.key(inode), candidate);
    }
    if (file == null) {
      c.setMember(Table.DELETED_FILES.key(inode), map != null);
    }
    if (!created && UsageLedger.cursor(c) != 0) {
      byte[] key = Table.REWRITTEN_FILES.key(inode);
      if (c.hasRetiredExtents(inode) || Origin.replaced(c, inode) != null) {
        txn.put(
            key,
            Encoding.encode(
                new ExtentRows.Stamp(Math.max(c.nowNs(), ExtentRows.Stamp.of(c, inode) + 1))));
      } else {
        txn.delete(key);
      }
    }
  }

  private static long dataBytes(@Nullable FileMap map) {
    return map == null || map.deleted() ? 0 : map.totals().bytes();
  }
}
