package dev.ashlar.cluster;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.examples.AwaitFile;
import dev.ashlar.examples.Counter;
import dev.ashlar.examples.Overwrite;
import dev.ashlar.examples.PublishTree;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Runs the programs of {@code examples/}, each in its own JVM. */
@Tag("extended")
final class ExamplesTest {
  @TempDir Path dir;
  private final List<Process> started = new ArrayList<>();

  @AfterEach
  void stop() {
    started.forEach(Process::destroyForcibly);
  }

  @Test
  void examplesWorkTogether() throws Exception {
    Path tree = dir.resolve("tree");
    Files.writeString(Files.createDirectories(tree.resolve("sub")).resolve("file"), "old text");
    try (InProcessCluster cluster = new InProcessCluster(dir, 1, 3)) {
      cluster.start();
      String root = "ashlar://" + cluster.address();

      Process waiter = start(AwaitFile.class, root + "/site");
      assertEquals("", output(start(PublishTree.class, tree.toString(), root + "/site")));
      assertEquals("/site exists", output(waiter));
      assertEquals(
          "", output(start(Overwrite.class, cluster.address(), "/site/sub/file", "0", "new")));
      assertEquals("new text", cluster.run("cat", "/site/sub/file").mustSucceed().out());

      Process first = start(Counter.class, root + "/counter");
      Process second = start(Counter.class, root + "/counter");
      assertEquals(List.of("1", "2"), Stream.of(output(first), output(second)).sorted().toList());
    }
  }

  private Process start(Class<?> program, String... arguments) throws IOException {
    ProcessBuilder builder =
        new ProcessBuilder(
            System.getProperty("java.home") + "/bin/java",
            "-XX:TieredStopAtLevel=1",
            "-cp",
            System.getProperty("java.class.path"),
            program.getName());
    builder.command().addAll(List.of(arguments));
    started.add(builder.start());
    return started.getLast();
  }

  private static String output(Process process) throws Exception {
    assertTrue(process.waitFor(2, TimeUnit.MINUTES));
    assertEquals(0, process.exitValue(), process.errorReader().readAllAsString());
    return process.inputReader().readAllAsString().strip();
  }
}
