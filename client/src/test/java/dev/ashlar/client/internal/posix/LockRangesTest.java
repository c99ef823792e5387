package dev.ashlar.client.internal.posix;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.protocol.message.PosixCommand.LockRange;
import java.util.Arrays;
import java.util.List;
import java.util.Random;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class LockRangesTest {
  private static final int BYTES = 24;

  /** Per byte: 0 unlocked, 1 shared, 2 exclusive. */
  private static int[] expand(List<LockRange> ranges) {
    int[] bytes = new int[BYTES];
    LockRange previous = new LockRange(-2, -1, false);
    for (LockRange range : ranges) {
      assertTrue(range.start() < range.end());
      assertTrue(
          previous.end() < range.start()
              || (previous.end() == range.start() && previous.exclusive() != range.exclusive()),
          ranges::toString);
      Arrays.fill(bytes, (int) range.start(), (int) range.end(), range.exclusive() ? 2 : 1);
      previous = range;
    }
    return bytes;
  }

  @Test
  void splittingAndMergingMatchAByteArray() throws Exception {
    Random random = new Random(1);
    int[] model = new int[BYTES];
    List<LockRange> held = List.of();
    for (int i = 0; i < 5_000; i++) {
      int start = random.nextInt(BYTES);
      int end = random.nextInt(start, BYTES) + 1;
      int type = random.nextInt(3);
      LockRange range = new LockRange(start, end, type == 2);
      int[] before = model.clone();
      Arrays.fill(model, start, end, type);
      if (type != 0) {
        assertArrayEquals(
            IntStream.range(0, BYTES).map(b -> Math.min(before[b], model[b])).toArray(),
            expand(LockRanges.afterUndoing(held, range)));
      }
      held = type == 0 ? LockRanges.without(held, range) : LockRanges.with(held, range);
      assertArrayEquals(model, expand(held));
    }
  }
}
