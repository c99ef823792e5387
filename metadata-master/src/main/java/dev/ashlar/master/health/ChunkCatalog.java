package dev.ashlar.master.health;

import dev.ashlar.master.state.content.Journals;
import dev.ashlar.master.state.content.Journals.JournalRow;
import dev.ashlar.master.state.table.Inodes;
import dev.ashlar.master.state.table.Rows.ChunkRow;
import dev.ashlar.master.state.table.Tables;
import dev.ashlar.master.state.tree.Retention;
import java.util.List;

/** The chunks of a placement group and the files that refer to them, in one read transaction. */
final class ChunkCatalog {
  private final Tables tables;
  private final Retention retention;

  ChunkCatalog(Tables tables) {
    this.tables = tables;
    retention = new Retention(tables);
  }

  /** Returns a group's chunks in order of id, reading a page at a time. */
  Iterable<ChunkRow> chunks(long group, long firstChunk) {
    return tables.chunksOfGroup(group, firstChunk);
  }

  /** Returns the inodes of files with bytes in the chunk, in ascending order. */
  List<Long> files(ChunkRow chunk, long firstInode, int limit) {
    return retention.users(chunk.group(), chunk.chunk(), Integer.MAX_VALUE).stream()
        .filter(inode -> inode >= firstInode)
        .sorted()
        .limit(limit)
        .toList();
  }

  /** Returns the open journals of existing files. Each holds acknowledged writes. */
  List<JournalRow> journals() {
    return Journals.open(tables).stream()
        .filter(journal -> tables.inode(journal.inode()) != null)
        .toList();
  }

  String path(long inode) {
    return Inodes.path(tables, inode);
  }
}
