package dev.ashlar.cluster;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.io.IOException;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** What {@code events} shows after real commands. */
@Tag("slow")
class HistoryTest {
  @Test
  void volumesAreRecordedButNotFiles() throws IOException {
    try (LocalCluster cluster = LocalCluster.embedded(3, "rs-2-1")) {
      for (String command :
          List.of(
              "volume create vm 16M",
              "volume snapshot vm@a",
              "volume clone vm@a copy",
              "volume rollback vm@a",
              "volume share vm",
              "volume unshare vm",
              "volume rename copy web",
              "mkdir /file",
              "mv /file /other",
              "rm -r /other",
              "volume rm vm@a",
              "volume rm web")) {
        cluster.run(command.split(" ", -1)).mustSucceed();
      }
      assertEquals(
          List.of(
              "created the volume vm",
              "created the snapshot vm@a",
              "created the volume copy from vm@a",
              "rolled back the volume vm to vm@a, and kept its content as vm@before-rollback-TIME",
              "let several clients write the volume vm",
              "let only one client write the volume vm",
              "renamed the volume copy to web",
              "removed the snapshot vm@a",
              "removed the volume web"),
          cluster
              .run("events")
              .mustSucceed()
              .out()
              .lines()
              .dropWhile(line -> !line.endsWith(" vm"))
              .filter(line -> line.contains(" a client at ") && !line.contains("busy"))
              .map(line -> line.replaceFirst(".* a client at \\S+ ", ""))
              .map(line -> line.replaceFirst("\\d{8}-\\d{6}$", "TIME"))
              .toList());
    }
  }
}
