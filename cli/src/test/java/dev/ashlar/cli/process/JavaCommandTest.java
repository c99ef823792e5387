package dev.ashlar.cli.process;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.testing.JavaProcess;
import dev.ashlar.testing.SourceTree;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** The JVM flags that the start script and {@link JavaCommand} pass. */
class JavaCommandTest {
  private static final Path ROOT = SourceTree.ROOT;

  /** Prints the command of a background process. */
  public static void main(String[] arguments) {
    System.out.print(
        JavaCommand.server(JavaCommand.Kind.FULL, new JavaCommand.Memory(1024, 32, 64), List.of()));
  }

  @Test
  void backgroundProcessesGetTheUsersHeapAndPropertiesButNoAgent() throws IOException {
    ProcessBuilder builder = new ProcessBuilder(JavaProcess.command(getClass().getName()));
    builder
        .environment()
        .put(
            "ASHLAR_JAVA_OPTS",
            "-Xmx2g  -javaagent:exporter.jar=9404 -Dcom.sun.management.jmxremote.port=9010"
                + " -Dashlar.hardDisks=true -Dlmdbjava.extract.dir=/opt");
    try (InputStream out = builder.start().getInputStream()) {
      String command = new String(out.readAllBytes(), StandardCharsets.UTF_8);
      assertTrue(
          command.contains(
              "=64m, -Xmx2g, -Dashlar.hardDisks=true, -Dlmdbjava.extract.dir=/opt, -cp"),
          command);
    }
  }

  @Test
  void scriptChoosesFlagsForEveryCommand() throws IOException {
    String script = Files.readString(ROOT.resolve("bin/ashlar"));
    List<String> named =
        Pattern.compile("(?m)^  (.*)\\) kind=")
            .matcher(script)
            .results()
            .flatMap(line -> Stream.of(line.group(1).split(" \\| ")))
            .toList();
    List<String> commands =
        Files.readAllLines(ROOT.resolve("docs/reference/COMMANDS.md")).stream()
            .filter(line -> line.matches("## [a-z0-9-]+"))
            .map(line -> line.substring(3))
            .toList();
    assertTrue(commands.contains("snapshot"));
    assertEquals(List.of(), commands.stream().filter(command -> !named.contains(command)).toList());
  }

  /** The JIT silently ignores a flag for a missing class, and a put then takes a third more CPU. */
  @Test
  void flagsNameTheLoopsOfTheCodec() throws Exception {
    List<String> command =
        JavaCommand.server(JavaCommand.Kind.SERVER, new JavaCommand.Memory(64, 8, 64), List.of());
    Matcher m =
        Pattern.compile("Scaling,(dev.ashlar.erasure.\\w+)\\*::").matcher(command.toString());
    assertTrue(m.find());
    assertTrue(Class.forName("dev.ashlar.erasure.RowLoops").getName().startsWith(m.group(1)));
  }

  @Test
  void scriptKeepsTheJvmQuietAndMakesOnlyServersExitWhenOutOfMemory(@TempDir Path dir)
      throws Exception {
    for (String command : List.of("master", "chunk-server", "up", "ls")) {
      String flags = flags(dir, 25, command);
      assertEquals(!command.equals("ls"), flags.contains("-XX:+ExitOnOutOfMemoryError"), flags);
      assertTrue(
          !flags.contains("-XX:CompileCommand=") || flags.contains("-XX:CompileCommand=quiet"),
          "The JVM would print its compile commands: " + flags);
    }
  }

  @ParameterizedTest
  @CsvSource({
    "s3 key list, true",
    "--cluster a:1 policy --credentials d default, true",
    "ls s3, true",
    "s3, false",
    "s3 --domain key, false",
    "policy set default rs-2-1, false"
  })
  void shortActionsGetTheFlagsOfShortCommands(String line, boolean isShort, @TempDir Path dir)
      throws Exception {
    assertEquals(isShort, flags(dir, 25, line).contains("-XX:TieredStopAtLevel=1"));
  }

  @Test
  void onlyANewerJdkMayLackFlags(@TempDir Path dir) throws Exception {
    assertFalse(flags(dir, 25, "ls").contains("IgnoreUnrecognizedVMOptions"));
    assertTrue(flags(dir, 26, "ls").contains("IgnoreUnrecognizedVMOptions"));
  }

  /** Runs the script with a fake java that prints its arguments. */
  private static String flags(Path dir, int jdk, String line) throws Exception {
    Files.createDirectories(dir.resolve("bin"));
    Files.writeString(dir.resolve("release"), "JAVA_VERSION=\"" + jdk + "\"\n");
    Files.writeString(dir.resolve("launcher.jar"), "");
    Path java = dir.resolve("bin/java");
    Files.writeString(java, "#!/bin/sh\necho \"$@\"\n");
    assertTrue(java.toFile().setExecutable(true));
    ProcessBuilder script =
        new ProcessBuilder(ROOT.resolve("bin/ashlar").toString())
            .redirectError(ProcessBuilder.Redirect.INHERIT);
    script.command().addAll(List.of(line.split(" ", -1)));
    script.environment().put("ASHLAR_JAVA", dir.toString());
    script.environment().put("ASHLAR_LIB", dir.toString());
    Process run = script.start();
    String flags = new String(run.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
    assertEquals(0, run.waitFor());
    return flags;
  }
}
