package dev.ashlar.cli.command;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertEquals;

import dev.ashlar.protocol.message.ClusterStatus;
import java.io.ByteArrayOutputStream;
import java.io.PrintStream;
import java.util.List;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

final class StatusPageTest {
  @ParameterizedTest
  @CsvSource({"10, nothing to do", "4, not known until all chunks are examined"})
  void rebuildIsIdleOnlyAfterAllChunksWereExamined(long whole, String expected) {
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

    new StatusPage(status, null, null, new PrintStream(out, true, UTF_8)).rebuild();

    assertEquals("rebuild     " + expected, out.toString(UTF_8).strip());
  }
}
