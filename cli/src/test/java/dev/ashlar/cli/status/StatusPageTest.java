package dev.ashlar.cli.status;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertEquals;

import dev.ashlar.protocol.message.ClusterStatus;
import java.io.ByteArrayOutputStream;
import java.io.PrintStream;
import java.util.List;
import java.util.function.Consumer;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

final class StatusPageTest {
  @ParameterizedTest
  @CsvSource({"10, nothing to do", "4, not known until all chunks are examined"})
  void rebuildIsIdleOnlyAfterAllChunksWereExamined(long whole, String expected) {
    assertEquals("rebuild     " + expected, print(whole, StatusPage::rebuild));
  }

  @ParameterizedTest
  @CsvSource({"10, ''", "4, ', 6 not examined yet'"})
  void chunksThatWereNotExaminedAreCountedSeparately(long whole, String expected) {
    assertEquals(
        "redundancy  10 chunks: %d fully redundant, 0 degraded (0 critical), 0 unavailable, 0 lost%s; 0 blocks missing"
            .formatted(whole, expected),
        print(whole, StatusPage::redundancy));
  }

  /** Prints a section of the status of an idle cluster with ten chunks. */
  private static String print(long whole, Consumer<StatusPage> section) {
    ClusterStatus status =
        new ClusterStatus(
            1,
            "rs-2-1",
            "m",
            "m",
            1,
            List.of(),
            List.of(),
            List.of(),
            List.of(),
            new ClusterStatus.Redundancy(10, whole, 0, 0, 0, 0, List.of(), 0),
            new ClusterStatus.Rebuild(false, 0, 0, 0, 0, 0, 0, -1, 0),
            0,
            0,
            0);
    ByteArrayOutputStream out = new ByteArrayOutputStream();
    section.accept(new StatusPage(status, null, null, new PrintStream(out, true, UTF_8)));
    return out.toString(UTF_8).strip();
  }
}
