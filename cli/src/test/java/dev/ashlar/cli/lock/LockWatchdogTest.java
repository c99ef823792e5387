package dev.ashlar.cli.lock;

import static dev.ashlar.client.FakeCluster.await;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

final class LockWatchdogTest {
  @Test
  void programRunsOnlyWhileItHasTime() throws IOException {
    Process program = new ProcessBuilder("sh", "-c", "sleep 600 & sleep 600 & wait").start();
    List<ProcessHandle> tree = new ArrayList<>(List.of(program.toHandle()));
    try {
      await("the children", () -> program.descendants().count() == 2);
      tree.addAll(program.descendants().toList());
      try (LockWatchdog watchdog = new LockWatchdog()) {
        watchdog.allow(program.pid(), LockWatchdog.now().plusSeconds(1));
        await("the stop", () -> allAre(tree, "T"));
        watchdog.allow(program.pid(), LockWatchdog.now().plus(Duration.ofHours(1)));
        await("the resumption", () -> allAre(tree, "S"));
      } // as if this process had been killed
      await("the end", () -> allAre(tree, "Z"));
    } finally {
      tree.forEach(ProcessHandle::destroyForcibly);
    }
  }

  private static boolean allAre(List<ProcessHandle> tree, String state) {
    return tree.stream().allMatch(process -> stateOf(process).equals(state));
  }

  private static String stateOf(ProcessHandle process) {
    try {
      return Files.readString(Path.of("/proc/" + process.pid() + "/stat")).split(" ", -1)[2];
    } catch (IOException gone) {
      return "Z";
    }
  }
}
