package dev.ashlar.cli.process;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.testing.SourceTree;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The start script runs an installation from a copy that upgrades leave alone. */
class InstalledCopyTest {
  private static final Map<String, String> PUBLISH = Map.of("ASHLAR_PUBLISH", "1");

  /** Prints its own path and its class path, and runs until its input ends. */
  private static final String JAVA =
      """
      #!/bin/sh
      echo "$0"
      while [ "$1" != -cp ]; do shift; done
      echo "$2"
      read -r line
      """;

  @TempDir Path root;
  private final List<Process> processes = new ArrayList<>();

  private record Running(Process process, Path java, Path jar) {
    Running stop() throws IOException, InterruptedException {
      process.getOutputStream().close();
      var _ = process.waitFor();
      return this;
    }
  }

  @BeforeEach
  void unpack() throws IOException {
    install("bin/ashlar", Files.readString(SourceTree.ROOT.resolve("bin/ashlar")));
    install("lib/required.flags", "");
    install("lib/roles.flags", "");
    install("lib/launcher-1.jar", "first");
    install("lib/library.jar", "first");
    installJava("jdk", "25.0.1");
  }

  @AfterEach
  void stopAll() {
    processes.forEach(Process::destroyForcibly);
  }

  @Test
  void runningProcessKeepsItsJarsWhenATarballIsReplaced() throws Exception {
    Running old = start(Map.of());
    Files.delete(root.resolve("lib/launcher-1.jar"));
    install("lib/launcher-2.jar", "second");

    assertEquals("second", Files.readString(start(Map.of()).jar()));
    assertEquals("first", Files.readString(old.jar()));
  }

  @Test
  void replacedLibraryIsUsedAndTheUnusedCopyIsRemoved() throws Exception {
    Running old = start(Map.of()).stop();
    assertEquals(old.jar(), start(Map.of()).stop().jar());
    install("lib/library.jar", "second");

    assertEquals("second", Files.readString(start(Map.of()).jar().resolveSibling("library.jar")));
    assertFalse(Files.exists(old.jar()));
  }

  @Test
  void debianPackageSwitchesJarsAndRuntimeOnlyWhenItPublishes() throws Exception {
    installJava("runtime", "25.0.2");
    Running old = start(PUBLISH);
    installJava("runtime", "25.0.3");
    install("lib/launcher-1.jar", "second");
    assertEquals(old.jar(), start(Map.of()).stop().jar());

    start(PUBLISH).stop();
    Running updated = start(Map.of());
    assertEquals("second", Files.readString(updated.jar()));
    assertTrue(release(updated).contains("25.0.3"));
    assertEquals("first", Files.readString(old.jar()));
    assertTrue(release(old).contains("25.0.2"));
  }

  private static String release(Running running) throws IOException {
    return Files.readString(running.java().resolveSibling("../release"));
  }

  private void installJava(String directory, String version) throws IOException {
    install(directory + "/bin/java", JAVA);
    install(directory + "/release", "JAVA_VERSION=\"" + version + "\"\n");
  }

  /** Replaces a file with a new one, as dpkg and tar do. */
  private void install(String name, String content) throws IOException {
    Path file = Files.writeString(root.resolve("new"), content);
    assertTrue(file.toFile().setExecutable(true));
    Files.createDirectories(root.resolve(name).getParent());
    Files.move(file, root.resolve(name), StandardCopyOption.REPLACE_EXISTING);
  }

  private Running start(Map<String, String> variables) throws IOException {
    ProcessBuilder builder =
        new ProcessBuilder("bash", root.resolve("bin/ashlar").toString(), "nbd")
            .redirectError(ProcessBuilder.Redirect.INHERIT);
    builder.environment().keySet().removeIf(name -> name.startsWith("ASHLAR_"));
    builder.environment().put("JAVA_HOME", root.resolve("jdk").toString());
    builder.environment().putAll(variables);
    Process process = builder.start();
    processes.add(process);
    Path java = Path.of(process.inputReader().readLine());
    return new Running(process, java, Path.of(process.inputReader().readLine()));
  }
}
