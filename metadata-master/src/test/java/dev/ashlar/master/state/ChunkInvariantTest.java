package dev.ashlar.master.state;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;

import dev.ashlar.master.state.table.ExtentRows.ChunkEntry;
import dev.ashlar.master.state.table.Keys.Table;
import dev.ashlar.master.state.table.Rows.ChunkRow;
import dev.ashlar.master.store.MemoryStore;
import dev.ashlar.master.store.WriteTxn;
import dev.ashlar.protocol.FeatureLevel;
import dev.ashlar.protocol.codec.RecordCodec;
import dev.ashlar.protocol.internal.errors.Invariant;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.Command;
import org.junit.jupiter.api.Test;

final class ChunkInvariantTest {
  @Test
  void chunkWhoseCountsDisagreeIsNotDeleted() {
    try (StateFixture w =
        new StateFixture(new MemoryStore(), "rs-2-1", FeatureLevel.LATEST).withGroup()) {
      ChunkRow row = w.chunk(w.file(Attr.ROOT, "f", 1, 1), 0);
      // As if a second file's reference had added its bytes, but had not been counted.
      ChunkEntry entry = w.tables(t -> t.chunkEntry(row.group(), row.chunk()));
      ChunkEntry wrong =
          new ChunkEntry(entry.inode(), 0, row, 1, entry.referencedBytes() + 1, 0, true);
      try (WriteTxn txn = w.store.write()) {
        txn.put(Table.CHUNK_INDEX.key(row.group(), row.chunk()), RecordCodec.encode(wrong));
        txn.commit();
      }
      assertThrows(
          Invariant.Violation.class,
          () -> {
            StateFixture.done(w.ask(new Command.Unlink(Attr.ROOT, "f")));
            w.reclaim();
          });
      assertEquals(1, w.rows(Table.CHUNK_INDEX.key()));
      assertEquals(0, w.rows(Table.DELETIONS.key()));
    }
  }
}
