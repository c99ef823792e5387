package dev.ashlar.testing;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;

/** Runs classes of this build in a process of its own. */
public final class JavaProcess {
  private static final Path REQUIRED_FLAGS =
      SourceTree.ROOT.resolve("cli/src/main/resources/dev/ashlar/cli/process/required.flags");

  private JavaProcess() {}

  /**
   * Returns a command line to which the caller appends the program's arguments.
   *
   * @param main the main class
   * @param flags additional JVM flags
   */
  public static List<String> command(String main, String... flags) {
    List<String> command = new ArrayList<>();
    command.add(Path.of(System.getProperty("java.home"), "bin", "java").toString());
    Collections.addAll(command, "@" + REQUIRED_FLAGS, "-XX:+UseSerialGC", "-Xmx256m");
    Collections.addAll(command, flags);
    command.addAll(List.of("-cp", System.getProperty("java.class.path"), main));
    return command;
  }

  /**
   * Returns the command line of {@code ashlar}. ASHLAR_TEST_PROGRAM names a start script to use
   * instead of this class path: its AOT caches make the many short processes of a test much
   * cheaper.
   */
  public static List<String> ashlar(String... flags) {
    String script = System.getenv("ASHLAR_TEST_PROGRAM");
    return script == null
        ? command("dev.ashlar.launcher.Main", flags)
        : new ArrayList<>(List.of("env", "ASHLAR_JAVA_OPTS=" + String.join(" ", flags), script));
  }

  /** Writes a script that does what bin/ashlar does, and returns its path. */
  public static Path writeScript(Path file, String... jvmOptions) throws IOException {
    List<String> options = new ArrayList<>(List.of(jvmOptions));
    options.add("-XX:TieredStopAtLevel=1");
    String command = String.join("' '", ashlar(options.toArray(String[]::new)));
    Files.writeString(file, "#!/bin/sh\nexec '" + command + "' \"$@\"\n");
    return Files.setPosixFilePermissions(file, PosixFilePermissions.fromString("rwx------"));
  }
}
