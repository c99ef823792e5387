package dev.ashlar.cluster;

import static org.junit.jupiter.api.Assertions.assertTrue;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import dev.ashlar.testing.JavaProcess;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;

/** Runs programs with the jars of the previous release. */
final class Releases {
  static final String MAIN = "dev.ashlar.launcher.Main";

  private Releases() {}

  /** Returns a release's class path, or skips the test if it has not been built. */
  static String jars(String version) {
    Path jars = Path.of(System.getenv().getOrDefault("ASHLAR_RELEASES", ""), version);
    String reason = "Set ASHLAR_RELEASES to the output of .ci/build-release " + version;
    assertTrue(Files.isDirectory(jars) || !"true".equals(System.getenv("CI")), reason);
    assumeTrue(Files.isDirectory(jars), reason);
    // The master replaces a class of Ratis, so its jar must come first.
    return jars.resolve("metadata-master-" + version + ".jar") + ":" + jars + "/*";
  }

  static Shell.Result java(String classPath, String main, String... arguments) {
    return Shell.run(Duration.ofMinutes(2), command(classPath, main, arguments));
  }

  static List<String> command(String classPath, String main, String... arguments) {
    List<String> command = JavaProcess.command(main, "-XX:TieredStopAtLevel=1");
    command.set(command.indexOf("-cp") + 1, classPath);
    command.addAll(List.of(arguments));
    return command;
  }

  /** Starts a release's {@code ashlar}, with its output in a file. */
  static Process start(String version, Path log, String... arguments) throws IOException {
    return new ProcessBuilder(command(jars(version), MAIN, arguments))
        .redirectErrorStream(true)
        .redirectOutput(log.toFile())
        .start();
  }
}
