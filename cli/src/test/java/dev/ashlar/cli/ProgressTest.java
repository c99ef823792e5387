package dev.ashlar.cli;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import org.junit.jupiter.api.Test;

class ProgressTest {
  private static final long SECOND = 1_000_000_000;

  @Test
  void showsPercentageRateAndTimeLeft() {
    assertEquals(
        "put [############............] 50%  512 KiB of 1.00 MiB  0.5 MB/s  1.0 s left",
        Progress.line("put", 0, 1, 1 << 19, 1 << 20, SECOND, 79));
  }

  @Test
  void fitsEveryWidth() {
    for (int width = 0; width < 130; width++) {
      String line =
          Progress.line("put", 123_456, 999_999, 1L << 39, 1L << 40, 5000 * SECOND, width);
      assertTrue(line.length() <= width, line);
      assertEquals(width >= 7, line.contains("50%"), line);
    }
  }

  @Test
  void escapesControlCharactersInMessages() {
    TestTerminal terminal = TestTerminal.create();
    try (Progress p = Progress.start("put", terminal.terminal())) {
      p.say("ä😀" + (char) 0x9b + (char) 0x202e + (char) 0x2066 + (char) 0x200f);
    }
    assertEquals("ä😀\\u009b\\u202e\\u2066\\u200f\n", terminal.err());
  }

  @Test
  void countsFiles() {
    assertEquals("rm 3 of 9 files", Progress.line("rm", 3, 9, 0, 0, SECOND, 79));
    assertEquals("metadata in progress", Progress.line("metadata", 0, 0, 0, 0, SECOND, 79));
  }

  @Test
  void writesNothingInAPipe() {
    TestTerminal terminal = TestTerminal.create();
    try (Progress p = Progress.start("put", terminal.terminal())) {
      p.expect(1, 100);
      p.bytes(100);
      p.file();
      assertEquals(100, p.doneBytes());
    }
    assertTrue(terminal.err().isEmpty(), terminal::err);
  }
}
