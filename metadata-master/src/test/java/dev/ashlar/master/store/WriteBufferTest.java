package dev.ashlar.master.store;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.linux.BootId;
import dev.ashlar.testing.Seed;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.List;
import java.util.Random;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The store behaves like a sorted map, wherever its checkpoints fall. */
final class WriteBufferTest {
  /** This map size gives a write buffer of 64 KiB. */
  private static final long MAP = 4 << 20;

  @TempDir Path dir;
  private final long seed = Seed.value();
  private final Random random = new Random(seed);

  private byte[] key() {
    byte[] key = new byte[1 + random.nextInt(3)];
    for (int i = 0; i < key.length; i++) {
      key[i] = (byte) (random.nextInt(6) * 51);
    }
    return key;
  }

  private static List<String> rows(ReadTxn txn, byte[] from, byte @Nullable [] to, int most) {
    List<String> rows = new ArrayList<>();
    HexFormat hex = HexFormat.of();
    txn.scan(
        from,
        to,
        (k, v) -> rows.add(hex.formatHex(k) + "=" + hex.formatHex(v)) && rows.size() < most);
    return rows;
  }

  private static List<String> all(ReadTxn txn) {
    return rows(txn, new byte[1], null, Integer.MAX_VALUE);
  }

  private void step(WriteTxn real, WriteTxn model, int deletions) {
    byte[] key = key();
    int choice = random.nextInt(10);
    if (choice < deletions) {
      real.delete(key);
      model.delete(key);
    } else if (choice < 7) {
      byte[] value = new byte[random.nextInt(40)];
      random.nextBytes(value);
      real.put(key, value);
      model.put(key, value);
    } else if (choice == 7) {
      assertArrayEquals(model.get(key), real.get(key), "seed " + seed);
    } else {
      byte[] to = key();
      to = Arrays.compareUnsigned(key, to) < 0 ? to : null;
      int most = 1 + random.nextInt(20);
      assertEquals(rows(model, key, to, most), rows(real, key, to, most), "seed " + seed);
    }
  }

  @Test
  void randomTransactionsMatchTheModel() {
    MemoryStore model = new MemoryStore();
    try (LmdbStore store = new LmdbStore(dir, MAP)) {
      for (int round = 0; round < 400; round++) {
        try (ReadTxn before = store.read()) {
          List<String> old = all(before);
          try (WriteTxn real = store.write();
              WriteTxn expected = model.write()) {
            int steps = round % 50 == 49 ? 5000 : random.nextInt(200); // some outgrow the buffer
            for (int i = 0; i < steps; i++) {
              step(real, expected, round / 10 % 2 == 0 ? 1 : 6);
            }
            if (random.nextInt(5) > 0) {
              for (WriteTxn txn : List.of(real, expected)) {
                txn.setApplied(new Applied(1, round));
                txn.commit();
              }
            }
          }
          if (random.nextInt(10) == 0) {
            store.checkpoint();
          }
          assertEquals(old, all(before), "seed " + seed);
        }
      }
    }
    try (LmdbStore store = new LmdbStore(dir, MAP);
        ReadTxn real = store.read();
        ReadTxn expected = model.read()) {
      assertEquals(all(expected), all(real), "seed " + seed);
      assertEquals(expected.applied(), real.applied());
    }
  }

  @Test
  void readersSeeWholeCommitsWhileCheckpointsRun() throws Exception {
    int commits = 300;
    try (LmdbStore store = new LmdbStore(dir, 4 * MAP)) {
      FutureTask<Integer> reader =
          new FutureTask<>(() -> {
            for (long index = -1; index < commits; ) {
              try (ReadTxn txn = store.read()) {
                assertTrue(txn.applied().index() >= index);
                index = txn.applied().index();
                int count = all(txn).size();
                assertEquals(index + 1, count);
              }
            }
            return 0;
          });
      Thread.ofPlatform().name("reader").daemon().start(reader);
      for (int i = 0; i <= commits; i++) {
        try (WriteTxn txn = store.write()) {
          for (int again = i % 20 == 0 ? 1000 : 50; again > 0; again--) {
            txn.put(("k" + i).getBytes(StandardCharsets.UTF_8), new byte[again]);
          }
          txn.setApplied(new Applied(1, i));
          txn.commit();
        }
      }
      reader.get(60, TimeUnit.SECONDS);
    }
  }

  /** Release 0.3.0 deletes a store without the "boot" file, so it cannot corrupt a newer one. */
  @Test
  void aStoreOfAnOlderReleaseIsTakenOverOnlyWithinItsBoot() throws IOException {
    new LmdbStore(dir, MAP).close();
    Files.delete(dir.resolve("synced"));
    Files.writeString(dir.resolve("boot"), "another boot");
    assertFalse(LmdbStore.trusted(dir));
    Files.writeString(dir.resolve("boot"), BootId.read());
    assertTrue(LmdbStore.trusted(dir));
    new LmdbStore(dir, MAP).close();
    assertFalse(Files.exists(dir.resolve("boot")));
    assertTrue(LmdbStore.trusted(dir));
  }
}
