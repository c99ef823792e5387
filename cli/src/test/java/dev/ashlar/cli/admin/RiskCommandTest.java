package dev.ashlar.cli.admin;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertEquals;

import dev.ashlar.protocol.message.RiskPage;
import java.io.ByteArrayOutputStream;
import java.io.PrintStream;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

class RiskCommandTest {
  @Test
  void volumesAndSnapshotsAreCountedApart() {
    List<RiskPage.File> files =
        Stream.of(
                "(removed volume old)",
                "(removed volume old@s)",
                "/.volumes/.snapshots/nightly/db",
                "/a@b")
            .map(path -> new RiskPage.File(path, false))
            .toList();
    List<RiskCommand.Volume> volumes =
        List.of(new RiskCommand.Volume("db", false), new RiskCommand.Volume("db@s", true));
    ByteArrayOutputStream out = new ByteArrayOutputStream();
    RiskCommand.print(
        new RiskCommand.Result(false, List.of(), 1, files, volumes, null),
        new PrintStream(out, true, UTF_8));
    assertEquals(
        """
        file    /a@b
        volume  db
        volume  old (removed)
        snapshot db@s  (already unreadable)
        snapshot old@s (removed)
        snapshot db (in /.volumes/.snapshots/nightly)
        After this loss (0 disks), 1 file, 2 volumes and 3 snapshots would be unreadable
        """,
        out.toString(UTF_8));
  }
}
