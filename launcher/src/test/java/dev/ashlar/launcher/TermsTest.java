package dev.ashlar.launcher;

import java.nio.file.Path;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** A protection that would end early, or never begin, is refused before any connection is made. */
final class TermsTest {
  private static final String MASTER =
      "master --check-config --name m --dir $D --client 127.0.0.1 --raft 127.0.0.1 ";

  @TempDir Path dir;

  private CommandResult ashlar(String line) {
    return CommandResult.run(line, dir, Map.of("ASHLAR_CLUSTER", "127.0.0.1:0"));
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "snapshot create /d@s --lock 6m",
        "snapshot lock /d@s --for 1y6m",
        "snapshot schedule /d --every 1h --keep 2 --lock 6m",
        "metadata backup $D/file --pin 6m",
        MASTER + "--max-lock 6m",
        MASTER + "--max-limited-lock 6m"
      })
  void bareMIsAmbiguous(String line) {
    ashlar(line).expect(2, "write min for minutes, or mo for months");
  }

  @Test
  void minutesCanBeWrittenUnmistakably() {
    ashlar(MASTER + "--max-lock 1h30m --max-limited-lock 6min")
        .expect(0, "max-lock=90min", "max-limited-lock=6min");
  }

  @Test
  void pinNeedsAFile() {
    ashlar("metadata backup --pin 7d").expect(2, "name the FILE");
  }
}
