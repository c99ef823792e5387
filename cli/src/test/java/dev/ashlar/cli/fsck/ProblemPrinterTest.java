package dev.ashlar.cli.fsck;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

class ProblemPrinterTest {
  private static List<String> printed(long degraded) {
    ProblemPrinter printer = new ProblemPrinter();
    List<String> lines = new ArrayList<>();
    for (int i = 0; i < degraded; i++) {
      printer.print(
          new Problem(Problem.Kind.DEGRADED, "/f", i, "a", 1, "", "", "waits"), lines::add);
    }
    printer.print(new Problem(Problem.Kind.WRONG, "/g", -1, "", -1, "", "", "differs"), lines::add);
    printer.printOmitted(Map.of(Problem.Kind.DEGRADED, degraded), lines::add);
    return lines.subList(19, lines.size());
  }

  @Test
  void onlyTheFirstDegradedBlocksAreNamed() {
    String last = "degraded: /f, chunk 19 (a), block 1: waits";
    assertEquals(List.of(last, "wrong: /g: differs"), printed(20));
    assertEquals(
        List.of(last, "wrong: /g: differs", "degraded: 229 more; --json lists up to 1,000"),
        printed(249));
  }
}
