package dev.ashlar.master.health;

import dev.ashlar.master.state.content.Journals;
import dev.ashlar.master.state.content.Journals.JournalRow;
import dev.ashlar.master.state.table.Inodes;
import dev.ashlar.master.state.table.Rows.ChunkRow;
import dev.ashlar.master.state.table.Tables;
import dev.ashlar.master.state.tree.Retention;
import dev.ashlar.master.store.ReadTxn;
import java.util.List;
import java.util.stream.Stream;

/** The chunks of a placement group and the files that refer to them, in one read transaction. */
final class ChunkCatalog {
  private static final int PAGE = 1_000;

  private final Tables tables;
  private final Retention retention;

  ChunkCatalog(ReadTxn txn) {
    tables = new Tables(txn);
    retention = new Retention(tables);
  }

  /** Returns a group's chunks in order of id, reading a page at a time. */
  Iterable<ChunkRow> chunks(long group, long firstChunk) {
    return () ->
        Stream.iterate(
                tables.chunksOfGroup(group, firstChunk, PAGE),
                page -> !page.isEmpty(),
                page -> tables.chunksOfGroup(group, page.getLast().chunk() + 1, PAGE))
            .flatMap(List::stream)
            .iterator();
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
