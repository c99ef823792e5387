package dev.ashlar.erasure;

import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.util.Random;
import java.util.concurrent.locks.LockSupport;

/**
 * Runs a vector transform until C2 has compiled it, then compares its speed and output with the
 * array kernel. Before that every vector is an object, so the calls here are short and the thread
 * sleeps while the compiler works.
 */
final class SpeedTest {
  private static final System.Logger LOG = System.getLogger(SpeedTest.class.getName());

  /** A busy machine may need tens of seconds to compile. */
  static final long LIMIT_NANOS = 120_000_000_000L;

  /** C2 compiles a method after about ten rounds of this many calls. */
  private static final int CALLS_PER_ROUND = 500;

  private static final int BYTES = 4096;
  private static final int PROBES = 3;
  private static final long FIRST_PAUSE_NANOS = 2_000_000;

  private SpeedTest() {}

  /** Whether the transform is correct and becomes fast within the limit. */
  static boolean accepts(Product product, Transform vector, long limitNanos) {
    try (Arena arena = Arena.ofConfined()) {
      MemorySegment[] sources = segments(arena, product.sources());
      MemorySegment[] targets = segments(arena, product.targets());
      Transform reference = ArrayKernel.INSTANCE.compile(product);
      // The reference may be uncompiled too, so also require under 1 ns per byte product.
      long boxedNanos = (long) BYTES * product.sources() * product.targets() / 2;
      long start = System.nanoTime();
      for (long pause = FIRST_PAUSE_NANOS;
          System.nanoTime() - start < limitNanos;
          pause += pause / 3) {
        for (int i = 0; i < CALLS_PER_ROUND; i++) {
          vector.apply(sources, targets, Pass.STEP_BYTES);
        }
        LockSupport.parkNanos(pause);
        long nanos = bestNanos(vector, sources, targets);
        if (nanos < boxedNanos && nanos < bestNanos(reference, sources, targets)) {
          return isCorrect(reference, vector, sources, targets.length, arena);
        }
      }
      LOG.log(
          System.Logger.Level.DEBUG,
          "Vector code for {0} stayed slow and is not used",
          product.shape());
      return false;
    }
  }

  private static boolean isCorrect(
      Transform reference, Transform vector, MemorySegment[] sources, int targets, Arena arena) {
    MemorySegment[] expected = segments(arena, targets);
    MemorySegment[] actual = segments(arena, targets);
    reference.apply(sources, expected, BYTES);
    vector.apply(sources, actual, BYTES);
    for (int t = 0; t < targets; t++) {
      if (actual[t].mismatch(expected[t]) >= 0) {
        LOG.log(
            System.Logger.Level.ERROR,
            "Vector code for erasure coding failed its self-test and is not used: report this, with processor and Java version");
        return false;
      }
    }
    return true;
  }

  private static long bestNanos(
      Transform transform, MemorySegment[] sources, MemorySegment[] targets) {
    long best = Long.MAX_VALUE;
    for (int i = 0; i < PROBES; i++) {
      long start = System.nanoTime();
      transform.apply(sources, targets, BYTES);
      best = Math.min(best, System.nanoTime() - start);
    }
    return best;
  }

  /** Shards with the same pseudo-random content on every call. */
  private static MemorySegment[] segments(Arena arena, int count) {
    MemorySegment[] segments = new MemorySegment[count];
    Random random = new Random(count);
    byte[] bytes = new byte[BYTES];
    for (int i = 0; i < count; i++) {
      random.nextBytes(bytes);
      segments[i] = arena.allocate(BYTES, 64).copyFrom(MemorySegment.ofArray(bytes));
    }
    return segments;
  }
}
