package dev.ashlar.lmdb;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.testing.Seed;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.function.IntPredicate;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Cuts the power after every write of a table's writer, and fails each of its calls. */
class LmdbCrashTest {
  private static final int SECTOR = 512;
  private static final int META_BYTES = 2 * 4096;
  private static final int KEYS = 200;

  @TempDir Path dir;
  private final Random random = Seed.random();

  /** What the last commit has stored, and what the current update would. */
  private Map<ByteBuffer, ByteBuffer> committed = Map.of();

  private Map<ByteBuffer, ByteBuffer> next = new HashMap<>();

  @SuppressWarnings("ArrayRecordComponent")
  private record Write(int position, byte[] bytes) {}

  /** A disk with a volatile cache. The real file stands for the page cache. */
  private class Device implements PageWriter {
    private final PageWriter real = PageWriter.open(file(), true);
    private final List<Write> unsynced = new ArrayList<>();
    private byte[] durable = Files.readAllBytes(file());
    boolean metaPageWritten;

    Device() throws IOException {}

    void beforeCall() throws IOException {}

    void afterWrite() throws IOException {}

    @Override
    public void write(long position, ByteBuffer bytes) throws IOException {
      metaPageWritten |= position < META_BYTES;
      beforeCall();
      unsynced.add(new Write((int) position, LmdbFile.range(bytes, 0, bytes.limit())));
      real.write(position, bytes);
      afterWrite();
    }

    @Override
    public void sync() throws IOException {
      beforeCall();
      durable = image(_ -> true);
      unsynced.clear();
    }

    /** The file after a power cut. The predicate is given the write's number for each sector. */
    byte[] image(IntPredicate survives) {
      byte[] image = durable.clone();
      for (int i = 0; i < unsynced.size(); i++) {
        Write write = unsynced.get(i);
        for (int at = 0; at < write.bytes.length; at += SECTOR) {
          if (survives.test(i)) {
            int end = write.position + at + SECTOR;
            image = end > image.length ? Arrays.copyOf(image, end) : image;
            System.arraycopy(write.bytes, at, image, write.position + at, SECTOR);
          }
        }
      }
      return image;
    }

    void cutPower() throws IOException {
      for (IntPredicate survives :
          List.<IntPredicate>of(
              _ -> true, i -> i == unsynced.size() - 1, _ -> random.nextBoolean())) {
        Map<ByteBuffer, ByteBuffer> found = entries(image(survives));
        assertTrue(found.equals(committed) || (metaPageWritten && found.equals(next)));
      }
    }

    @Override
    public void close() throws IOException {
      real.close();
    }
  }

  private Path file() {
    return dir.resolve("data.mdb");
  }

  /** Verifies the structure of an image, and returns its entries. */
  private Map<ByteBuffer, ByteBuffer> entries(byte[] image) throws IOException {
    Path copy = dir.resolve("image");
    Files.deleteIfExists(copy); // a file system may sync a file that is truncated
    Files.write(copy, image);
    Map<ByteBuffer, ByteBuffer> found = new HashMap<>();
    LmdbFile.check(
        copy, (_, key, value) -> found.put(ByteBuffer.wrap(key), ByteBuffer.wrap(value)));
    return found;
  }

  private void commit(LmdbTable table, Random choices, int changes, int deletingPercent)
      throws IOException {
    next = new HashMap<>(committed);
    LmdbUpdate update = table.update();
    for (int i = 0, first = choices.nextInt(KEYS); i < changes; i++) {
      byte[] key = ByteBuffer.allocate(100).putInt((first + i) % KEYS).array();
      if (choices.nextInt(100) < deletingPercent) {
        next.remove(ByteBuffer.wrap(key));
        update.put(key, null);
      } else {
        byte[] value = new byte[choices.nextInt(choices.nextInt(10) == 0 ? 6_000 : 1_500)];
        choices.nextBytes(value);
        next.put(ByteBuffer.wrap(key), ByteBuffer.wrap(value));
        update.put(key, value);
      }
    }
    update.commit();
    committed = next;
  }

  private void create() throws IOException {
    Files.deleteIfExists(file());
    committed = Map.of();
    LmdbTable.open(file(), "table", true).close();
  }

  @Test
  void powerCutAfterAnyWriteLeavesTheLastCommitOrTheNextOne() throws IOException {
    create();
    Device device =
        new Device() {
          @Override
          void afterWrite() throws IOException {
            cutPower();
          }
        };
    try (LmdbTable table = LmdbTable.open(file(), "table", device)) {
      for (int round = 0; round < Seed.rounds(6); round++) {
        device.metaPageWritten = false;
        commit(table, random, round == 0 ? KEYS : KEYS / 2, round % 3 == 2 ? 90 : 10);
        assertTrue(committed.equals(entries(device.image(_ -> false))), "A commit is not durable");
      }
    }
  }

  @Test
  void failedCallKeepsTheLastCommitUnlessTheMetaPageIsInDoubt() throws IOException {
    long seed = random.nextLong();
    int[] callsLeft = {0};
    int inDoubt = 0;
    for (int failing = 0; inDoubt < 2; failing++) { // the last two calls concern the meta page
      create();
      Device device =
          new Device() {
            @Override
            void beforeCall() throws IOException {
              if (callsLeft[0]-- == 0) {
                throw new IOException("simulated");
              }
            }
          };
      try (LmdbTable table = LmdbTable.open(file(), "table", device)) {
        Random choices = new Random(seed);
        callsLeft[0] = -1;
        commit(table, choices, 30, 0);
        device.metaPageWritten = false;
        callsLeft[0] = failing;
        IOException e = assertThrows(IOException.class, () -> commit(table, choices, 30, 20));
        assertEquals(device.metaPageWritten, e instanceof LmdbUpdate.InDoubt);
        device.cutPower();
        if (e instanceof LmdbUpdate.InDoubt) {
          inDoubt++;
        } else {
          commit(table, choices, 30, 20);
          assertTrue(committed.equals(entries(device.image(_ -> false))));
        }
      }
    }
  }
}
