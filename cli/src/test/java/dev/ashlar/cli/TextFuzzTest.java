package dev.ashlar.cli;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.client.Paths;
import dev.ashlar.testing.Fuzz;
import java.time.Duration;
import org.junit.jupiter.api.Test;

/** Any user input is either parsed correctly or rejected with a one-sentence error. */
class TextFuzzTest {
  private static final String LETTERS = "0123456789.kmgtpbishd /-+e\u0000\u0661";

  private final Fuzz fuzz = new Fuzz(64 << 10);

  @Test
  void sizesDurationsAndPaths() {
    fuzz.rounds(
        5_000,
        5_000,
        () -> {
          fuzz.give(
              fuzz.changed("1.5g", LETTERS), TextFuzzTest::size, IllegalArgumentException.class);
          fuzz.give(
              fuzz.changed("999999999d", LETTERS),
              TextFuzzTest::duration,
              IllegalArgumentException.class);
          fuzz.give(fuzz.changed("/a//b/./c", LETTERS), TextFuzzTest::path);
        });
  }

  /** A large number of days must never overflow into a shorter duration. */
  @Test
  void durationIsParsedExactlyOrRejected() {
    for (long days = 1; days < 1_000_000_000L; days *= 7) {
      long expectedDays = days;
      fuzz.give(
          days + "d",
          text -> {
            Duration read = duration(text);
            assertEquals(expectedDays, read.toDays());
            return read;
          },
          IllegalArgumentException.class);
    }
  }

  private static long size(String text) {
    long size = Sizes.parse(text);
    assertTrue(size >= 0);
    return size;
  }

  private static Duration duration(String text) {
    Duration read = Durations.parse(text);
    assertTrue(!read.isNegative(), read::toString);
    return read;
  }

  private static String path(String text) {
    String path = Paths.normalize(text);
    assertEquals(path, Paths.normalize(path));
    assertTrue(path.startsWith("/") && !path.contains("//"), path);
    return path;
  }
}
