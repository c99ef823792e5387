package dev.ashlar.protocol;

import static org.junit.jupiter.api.Assertions.assertEquals;

import dev.ashlar.testing.Fuzz;
import org.junit.jupiter.api.Test;

/** Fuzzes the policy parser: any text is either parsed or rejected with a message. */
class TextFuzzTest {
  private static final String[] GOOD = {"rs-6-3", "xor-2-1", "mirror-3", "rs-12-4-64k-1024k"};
  private static final String LETTERS = "rsxomi-0123456789k \u0130\u0000";

  private final Fuzz fuzz = new Fuzz(64 << 10);

  @Test
  void policies() {
    fuzz.rounds(
        5_000,
        5_000,
        () ->
            fuzz.give(
                fuzz.changed(GOOD[fuzz.random().nextInt(GOOD.length)], LETTERS),
                text -> {
                  Policy read = Policy.parse(text);
                  assertEquals(read, Policy.parse(read.toString()));
                  return read;
                },
                IllegalArgumentException.class));
  }
}
