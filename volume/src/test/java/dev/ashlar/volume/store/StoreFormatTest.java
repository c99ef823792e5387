package dev.ashlar.volume.store;

import static dev.ashlar.volume.log.Blocks.BLOCK_BYTES;
import static org.junit.jupiter.api.Assertions.assertEquals;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.volume.engine.MemoryLog;
import dev.ashlar.volume.engine.Volume;
import dev.ashlar.volume.log.Epoch;
import java.io.DataInputStream;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.List;
import java.util.Set;
import java.util.stream.IntStream;
import java.util.zip.GZIPInputStream;
import org.junit.jupiter.api.Test;

/**
 * Opens a stored index and lane of format 1, and a log of format 2 over them, which every later
 * version must read. The index has two levels, two lines, a trim and moved blocks. The log has a
 * write and a trim before and after its last checkpoint. Never regenerate the file.
 */
final class StoreFormatTest {
  private static final int BLOCKS = 96;

  private final MemoryFamily family = new MemoryFamily(MemoryLog.tinyConfig(1 << 20), 4);
  private final MemoryFile log = new MemoryFile(() -> {});

  StoreFormatTest() throws AshlarException {}

  @Test
  void readsAndChangesFormatOne() throws IOException {
    try (var in =
        new DataInputStream(
            new GZIPInputStream(getClass().getResourceAsStream("/volume-store-v1.gz")))) {
      for (MemoryFile file : List.of(family.index, family.lane(1), log)) {
        for (int remaining = in.readInt(); remaining > 0; remaining--) {
          file.write(in.readLong() * BLOCK_BYTES, ByteBuffer.wrap(in.readNBytes(BLOCK_BYTES)));
        }
        file.sync();
      }
    }
    family.reopen();
    List<Epoch> epochs = family.store.root().epochs().stream().sorted().toList();
    Tags first = new Tags(new int[BLOCKS]);
    Arrays.fill(first.blocks(), 1);
    Tags second = first.copy();
    IntStream.range(0, BLOCKS / 3).forEach(i -> second.blocks()[3 * i] = 2);
    Arrays.fill(second.blocks(), 40, 50, 0);
    Tags clone = first.copy();
    clone.blocks()[7] = 3;
    List<Tags> states = List.of(first, second, clone);
    for (int i = 0; i < states.size(); i++) {
      states.get(i).verify(family.read(family.stub(epochs.get(i), first.bytes())));
    }
    Tags volume = second.copy();
    volume.blocks()[1] = 4;
    volume.blocks()[2] = 0;
    volume.blocks()[4] = 5;
    volume.blocks()[5] = 0;
    Volume open = family.open(log);
    volume.verify(open);

    family.keepOnly(Set.of(family.absorb(open, log, null, 1)));
    family.settle(0.5, true);
    volume.verify(open);
    assertEquals(Tags.distinct(List.of(volume)), family.store.liveBytes() / BLOCK_BYTES);
  }
}
