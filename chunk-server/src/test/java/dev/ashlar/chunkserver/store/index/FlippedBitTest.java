package dev.ashlar.chunkserver.store.index;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNotNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.chunkserver.store.log.BlockRow;
import dev.ashlar.protocol.BlockKey;
import dev.ashlar.testing.Seed;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.concurrent.locks.LockSupport;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** A damaged page of the index may fail a lookup, but never hides an entry. */
@Timeout(120)
class FlippedBitTest {
  private static final int BLOCKS = 1_500;
  private static final int PAGE = 4096;
  private static final int BRANCH = 1;
  private static final int LEAF = 2;

  /** The gaps between the ids leave room for a damaged key that is still in order. */
  private static final int STRIDE = 1_000;

  @TempDir private Path dir;
  private final Random random = Seed.random();
  private final List<BlockRow> rows = new ArrayList<>();
  private byte[] intact;

  enum When {
    SMALL_INDEX_IS_OPEN,
    LARGE_INDEX_IS_VERIFIED,
    LARGE_INDEX_IS_CLOSED
  }

  @BeforeEach
  void fill() throws IOException {
    BlockIndex index = new BlockIndex(LmdbStore.open(dir));
    for (long chunk = 1; chunk <= BLOCKS; chunk++) {
      rows.add(LargeIndexTest.row(chunk * STRIDE + chunk % 10));
      index.put(rows.getLast());
    }
    index.commit();
    index.checkpoint();
    index.close();
    intact = Files.readAllBytes(file());
  }

  private Path file() {
    return dir.resolve("data.mdb");
  }

  @ParameterizedTest
  @EnumSource
  void flippedBitInABranchOrLeafHidesNothing(When when) throws IOException {
    int noticed = 0;
    int rounds = Seed.rounds(30);
    for (int round = 0; round < rounds; round++) {
      int at = keyOrAnyByte(round % 3 == 0 ? BRANCH : LEAF);
      BlockIndex index = when == When.LARGE_INDEX_IS_CLOSED ? null : open(when);
      write(at, (byte) (intact[at] ^ 1 << random.nextInt(8)));
      try {
        index = index == null ? open(when) : index;
        assertHoldsAll(index);
      } catch (IndexException e) {
        noticed++;
      } finally {
        if (index != null) {
          index.close();
        }
      }
      write(at, intact[at]);
    }
    assertTrue(noticed > rounds / 4, "noticed " + noticed);
  }

  /** The page that was there before has the right number and kind, and is in order. */
  @Test
  void droppedWriteHidesNothing() throws IOException {
    try (LmdbStore store = LmdbStore.open(dir.resolve("other"))) {
      Path file = dir.resolve("other/data.mdb");
      byte[] key = {1};
      byte[] before = {};
      for (int commit = 1; commit <= 20; commit++) {
        before = Files.readAllBytes(file);
        key[0] = (byte) commit;
        store.put(key, new byte[1]);
        store.commit();
      }
      Files.write(file, before);
      assertThrows(IndexException.class, () -> store.committed().get(key));
    }
  }

  private BlockIndex open(When when) throws IOException {
    BlockIndex index =
        new BlockIndex(
            when == When.SMALL_INDEX_IS_OPEN
                ? LmdbStore.open(dir)
                : LargeIndexStore.open(file(), true));
    while (when == When.LARGE_INDEX_IS_VERIFIED && !index.verified()) {
      LockSupport.parkNanos(Duration.ofMillis(1).toNanos());
    }
    return index;
  }

  private void assertHoldsAll(BlockIndex index) throws IOException {
    for (BlockRow row : rows) {
      assertNotNull(index.row(index.committed(), row.key()), row.key()::toString);
    }
    for (long group : rows.stream().mapToLong(BlockRow::group).distinct().toArray()) {
      List<BlockKey> expected =
          rows.stream().filter(row -> row.group() == group).map(BlockRow::key).toList();
      assertTrue(expected.equals(index.ofGroup(index.committed(), group, 0, BLOCKS)));
    }
    for (BlockRow row : rows) {
      assertEquals(row.entry(), index.entry(index.committed(), row.key()));
    }
  }

  /** A position in a page of this kind: mostly in a key, where damage is the hardest to see. */
  private int keyOrAnyByte(int kind) {
    ByteBuffer file = ByteBuffer.wrap(intact).order(ByteOrder.LITTLE_ENDIAN);
    int page;
    do {
      page = random.nextInt(intact.length / PAGE) * PAGE;
    } while (file.getChar(page + 10) != kind);
    int nodes = (file.getChar(page + 12) - 16) / 2;
    int node = page + file.getChar(page + 16 + 2 * random.nextInt(nodes));
    return switch (random.nextInt(8)) {
      case 0 -> page + random.nextInt(16 + 2 * nodes);
      case 1 -> node + random.nextInt(8);
      default -> node + 7 + random.nextInt(1 + file.getChar(node + 6));
    };
  }

  private void write(int at, byte value) throws IOException {
    try (RandomAccessFile file = new RandomAccessFile(file().toFile(), "rw")) {
      file.seek(at);
      file.write(value);
    }
  }
}
