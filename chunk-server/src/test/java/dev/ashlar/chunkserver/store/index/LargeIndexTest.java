package dev.ashlar.chunkserver.store.index;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.chunkserver.store.index.IndexSummary.Counter;
import dev.ashlar.chunkserver.store.index.IndexSummary.Kind;
import dev.ashlar.chunkserver.store.log.BlockRow;
import dev.ashlar.chunkserver.store.log.Extent;
import dev.ashlar.chunkserver.store.log.LogAddress;
import dev.ashlar.lmdb.LmdbFile;
import dev.ashlar.protocol.BlockKey;
import dev.ashlar.protocol.BlockLayout;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.concurrent.locks.LockSupport;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** An index of full blocks, opened as if it were too large to be read at a start. */
@Timeout(120)
class LargeIndexTest {
  private static final int BLOCKS = 1_000;
  private static final int PAGE = 4096;
  private static final int LEAF = 2;
  private static final int OVERFLOW = 4;

  @TempDir private Path dir;
  private BlockIndex index;
  private List<Counter> summary;

  @BeforeEach
  void fill() throws IOException {
    index = new BlockIndex(LmdbStore.open(dir));
    for (int chunk = 1; chunk <= BLOCKS; chunk++) {
      index.put(row(chunk));
    }
    index.commit();
    index.checkpoint();
    summary = index.summary().counters();
    index.close();
  }

  @AfterEach
  void close() {
    index.close();
  }

  /** Every row is damaged, so none can have been read. */
  @Test
  void aStartAndABlockReportReadNoRowAndTheBackgroundCheckReadsThem() throws IOException {
    damage(OVERFLOW, 100, 0);
    open();
    assertEquals(summary, index.summary().counters());
    assertEquals(BLOCKS, index.highestChunk());
    List<BlockKey> group = index.ofGroup(index.committed(), 1, 0, BLOCKS);
    assertEquals(BLOCKS / 10, group.size());
    for (BlockKey key : group) {
      assertEquals(row(key.chunk()).entry(), index.entry(index.committed(), key));
    }

    assertThrows(IndexException.class, this::awaitVerification);
    assertThrows(IndexException.class, () -> index.position(index.committed()));
  }

  @Test
  void aDamagedLeafNeverHidesARow() throws IOException {
    damage(LEAF, 12, 'b'); // the number of entries
    assertThrows(
        IndexException.class,
        () -> {
          open();
          for (int chunk = 1; chunk <= BLOCKS; chunk++) {
            assertTrue(index.row(index.committed(), row(chunk).key()) != null);
          }
        });
  }

  @Test
  void changesBeforeTheVerificationAreSummarized() throws IOException {
    open();
    for (int chunk = 1; chunk <= BLOCKS; chunk++) {
      index.remove(row(chunk));
      index.commit();
      if (chunk % 300 == 0) {
        index.checkpoint();
      }
    }
    index.fence(5, 1);
    index.commit();
    assertEquals(List.of(new Counter(Kind.UNUSED_FENCE, 5, 1, 0)), index.summary().counters());
    index.checkpoint();
    awaitVerification();
    index.close();
    open();
    assertEquals(List.of(new Counter(Kind.UNUSED_FENCE, 5, 1, 0)), index.summary().counters());
    awaitVerification();
  }

  @Test
  void anEarlierReleaseInvalidatesTheSummaryAndTheHeads() throws IOException {
    BlockKey key = row(1).key();
    try (LmdbStore store = LmdbStore.open(dir)) {
      store.delete(IndexKeys.block(key));
      store.delete(IndexKeys.grouped(1, key));
      store.put(CheckpointedStore.DIGEST_KEY, IndexValues.number(CheckpointedStore.DIGEST_KEY, 1));
      store.commit();
    }
    open();
    assertNull(index.entry(index.committed(), key));
    assertEquals(BLOCKS / 10 - 1, index.summary().counters().get(1).first());
    index.put(row(1));
    index.commit();
    index.checkpoint();
    index.close();
    open();
    assertEquals(summary, index.summary().counters());
    awaitVerification();
  }

  @Test
  void aReleaseThatIgnoresTheDigestInvalidatesTheSummary() throws IOException {
    byte[] position = IndexKeys.meta(IndexKeys.POSITION);
    try (LmdbStore store = LmdbStore.open(dir)) {
      store.delete(IndexKeys.block(row(1).key()));
      store.delete(IndexKeys.grouped(1, row(1).key()));
      store.put(position, IndexValues.number(position, 1));
      store.commit();
    }
    open();
    assertEquals(BLOCKS / 10 - 1, index.summary().counters().get(1).first());
  }

  @Test
  void aSweepInSmallBatchesVisitsEveryEntry() throws IOException {
    IndexCheck check = new IndexCheck();
    int[] reads = {0};
    try (LmdbFile file = new LmdbFile(dir.resolve("data.mdb"))) {
      file.sweep(file.tables().getFirst(), check, 200, () -> reads[0]++);
    }
    check.requireConsistent();
    assertTrue(reads[0] < 30, reads[0] + " reads");
  }

  @Test
  void storedFormatIsStable(@TempDir Path other) throws IOException {
    LmdbStore store = LmdbStore.open(other);
    index = new BlockIndex(store);
    index.put(row(1));
    index.fence(2, 1);
    index.commit();
    index.checkpoint();
    List<String> entries = new ArrayList<>();
    store
        .committed()
        .scan(
            IndexKeys.table(IndexKeys.META),
            (key, value) ->
                entries.add(HexFormat.of().formatHex(key) + " " + HexFormat.of().formatHex(value)));
    assertEquals(
"""
6d63 d1e44d420727ab2bd468d4c5
6d670000000000000001 0000000000000001e0d1627ebc50c2b996c5cd28
6d730000000000000001 000000000080000000000000000010c4af629fd6
6d74 31ecdb684bf035d33705709d
6d750000000000000002 000000000000000100000000000000008344d2c1
6d7a800000000000000100008000000000000001 0000000000000001008000000000000700000000000000031280d99b\
""",
        String.join("\n", entries));
  }

  static BlockRow row(long chunk) {
    int length = BlockLayout.BLOCK_BYTES;
    int segment = (int) (1 + chunk / 32);
    return new BlockRow(
        new BlockKey(chunk, 1, 0),
        chunk % 10,
        3,
        0,
        0,
        length,
        7,
        segment,
        segment,
        List.of(new Extent(LogAddress.of(segment, chunk % 32 * length), length)),
        new int[BlockLayout.slices(length)]);
  }

  private void open() throws IOException {
    index = new BlockIndex(LargeIndexStore.open(dir.resolve("data.mdb"), true));
  }

  private void awaitVerification() throws IOException {
    while (!index.verified()) {
      LockSupport.parkNanos(Duration.ofMillis(1).toNanos());
    }
  }

  /**
   * Changes a byte in every page of a kind.
   *
   * @param table if not 0, only in the pages whose first key is of this table
   */
  private void damage(int kind, int offset, int table) throws IOException {
    try (RandomAccessFile file = new RandomAccessFile(dir.resolve("data.mdb").toFile(), "rw")) {
      ByteBuffer page = ByteBuffer.allocate(PAGE).order(ByteOrder.LITTLE_ENDIAN);
      for (long at = 0; at < file.length(); at += PAGE) {
        file.readFully(page.array());
        if (page.getChar(10) == kind && (table == 0 || page.get(page.getChar(16) + 8) == table)) {
          page.put(offset, (byte) (page.get(offset) - 2));
          file.seek(at);
          file.write(page.array());
        }
      }
    }
  }
}
