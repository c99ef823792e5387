package dev.ashlar.testing;

import static org.junit.jupiter.api.Assertions.assertNotNull;
import static org.junit.jupiter.api.Assertions.assertTimeoutPreemptively;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.sun.management.ThreadMXBean;
import java.lang.management.ManagementFactory;
import java.time.Duration;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.Random;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.function.Executable;

/**
 * A mutation fuzzer for parsers. Each mutated example must be parsed or rejected with an expected
 * exception, using memory in proportion to its size. A timeout catches endless loops. The seed is
 * printed, and can be set with {@code -Dashlar.seed=N}.
 */
public final class Fuzz {
  /** The allocation allowed per input byte: enough for an empty record and its list slot. */
  private static final long BYTES_PER_BYTE = 64;

  private static final ThreadMXBean THREADS = (ThreadMXBean) ManagementFactory.getThreadMXBean();

  private final long baseBytes;
  private final long seed;
  private final Random random;

  /** The parser under test. */
  @FunctionalInterface
  public interface Reader<T> {
    /** Returns the parsed value. Null counts as a rejection. */
    @Nullable Object read(T input) throws Exception;
  }

  /**
   * @param baseBytes the allocation allowed per parse, regardless of the input's size
   */
  public Fuzz(long baseBytes) {
    this.baseBytes = baseBytes;
    seed = Seed.value();
    random = new Random(seed);
  }

  public long seed() {
    return seed;
  }

  public Random random() {
    return random;
  }

  /**
   * Runs all rounds, and fails if they take far too long.
   *
   * @param perMinute a rate of rounds that even a busy machine achieves
   */
  public void rounds(int count, int perMinute, Executable round) {
    assertTimeoutPreemptively(
        Duration.ofMinutes(Math.max(1, count / perMinute)),
        () -> {
          for (int i = 0; i < count; i++) {
            round.execute();
          }
        },
        () -> "seed " + seed);
  }

  /**
   * Parses a random mutation of the example. If that equals the example, it must be accepted.
   *
   * @param refusals the exceptions that count as a rejection
   */
  public void change(byte[] example, Reader<byte[]> reader, Class<?>... refusals) {
    change(example, UnaryOperator.identity(), reader, refusals);
  }

  /**
   * The same for a format with a checksum, which would otherwise reject nearly all mutations early.
   *
   * @param seal recomputes the checksum of a mutated example
   */
  public void change(
      byte[] example, UnaryOperator<byte[]> seal, Reader<byte[]> reader, Class<?>... refusals) {
    byte[] input = seal.apply(changed(example));
    parseWithinLimit(input, input.length, !Arrays.equals(example, input), reader, refusals);
  }

  /** Parses the example with each single bit flipped, and with each suffix removed or zeroed. */
  public void damage(byte[] example, Reader<byte[]> reader, Class<?>... refusals) {
    rounds(
        1,
        1,
        () -> {
          for (int bit = 0; bit < example.length * 8; bit++) {
            byte[] flipped = example.clone();
            flipped[bit / 8] ^= (byte) (1 << bit % 8);
            give(flipped, reader, refusals);
          }
          for (int size = 0; size < example.length; size++) {
            byte[] cut = Arrays.copyOf(example, size);
            give(cut, reader, refusals);
            give(Arrays.copyOf(cut, example.length), reader, refusals);
          }
        });
  }

  /** Parses arbitrary bytes, which may be rejected. */
  public void give(byte[] input, Reader<byte[]> reader, Class<?>... refusals) {
    parseWithinLimit(input, input.length, true, reader, refusals);
  }

  /** Parses arbitrary text, which may be rejected. */
  public void give(String input, Reader<String> reader, Class<?>... refusals) {
    parseWithinLimit(input, input.length(), true, reader, refusals);
  }

  /** Repeats a parse that exceeds the memory limit, since the first run may have loaded classes. */
  private <T> void parseWithinLimit(
      T input, int size, boolean mayReject, Reader<T> reader, Class<?>... refusals) {
    long limit = baseBytes + BYTES_PER_BYTE * size;
    long used = read(input, mayReject, reader, refusals);
    long last = used <= limit ? used : read(input, mayReject, reader, refusals);
    assertTrue(last <= limit, () -> last + " bytes of memory for " + describe(input));
  }

  /** Returns the bytes allocated. */
  private <T> long read(T input, boolean mayReject, Reader<T> reader, Class<?>... refusals) {
    long before = THREADS.getCurrentThreadAllocatedBytes();
    try {
      Object read = reader.read(input);
      if (!mayReject) {
        assertNotNull(read, "A valid example is not read");
      }
    } catch (Exception | Error e) {
      if (!mayReject || !isRefusal(e, refusals)) {
        throw new AssertionError(describe(input), e);
      }
    }
    return THREADS.getCurrentThreadAllocatedBytes() - before;
  }

  /** An expected exception with a message. NumberFormatException's message is not fit for users. */
  private static boolean isRefusal(Throwable thrown, Class<?>... refusals) {
    return thrown.getMessage() != null
        && !(thrown instanceof NumberFormatException)
        && Arrays.stream(refusals).anyMatch(each -> each.isInstance(thrown));
  }

  private String describe(Object input) {
    String text = input instanceof byte[] bytes ? HexFormat.of().formatHex(bytes) : "" + input;
    return text + ", seed " + seed;
  }

  /**
   * Applies up to three mutations: changed bits or bytes, extreme lengths, copied or dropped parts,
   * noise.
   */
  public byte[] changed(byte[] example) {
    byte[] bytes = example.clone();
    for (int n = random.nextInt(4); n > 0 && bytes.length > 0; n--) {
      int at = random.nextInt(bytes.length);
      int end = Math.min(bytes.length, at + 1 + random.nextInt(9));
      switch (random.nextInt(8)) {
        case 0 -> bytes[at] ^= (byte) (1 << random.nextInt(8));
        case 1 -> bytes[at] = (byte) random.nextInt();
        case 2 -> Arrays.fill(bytes, at, end, (byte) 0xFF);
        case 3 -> Arrays.fill(bytes, at, end, (byte) 0x7F);
        case 4 ->
            System.arraycopy(example, 0, bytes, at, Math.min(example.length, bytes.length - at));
        case 5 -> bytes = Arrays.copyOf(bytes, bytes.length + random.nextInt(20));
        case 6 -> bytes = Arrays.copyOf(bytes, at);
        default -> random.nextBytes(bytes);
      }
    }
    return bytes;
  }

  /** Inserts up to three characters, occasionally repeated a thousand times, and deletes some. */
  public String changed(String example, String letters) {
    StringBuilder text = new StringBuilder(example);
    for (int n = random.nextInt(4); n > 0; n--) {
      String letter = "" + letters.charAt(random.nextInt(letters.length()));
      text.insert(
          random.nextInt(text.length() + 1), letter.repeat(random.nextInt(60) == 0 ? 1_000 : 1));
      if (random.nextBoolean()) {
        text.deleteCharAt(random.nextInt(text.length()));
      }
    }
    return text.toString();
  }
}
