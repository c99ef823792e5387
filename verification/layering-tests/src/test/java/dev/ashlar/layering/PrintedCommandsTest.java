package dev.ashlar.layering;

import static org.junit.jupiter.api.Assertions.assertEquals;

import dev.ashlar.testing.SourceTree;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** A message that puts a name into a command must build the command with ShellWords.command. */
class PrintedCommandsTest {
  private static final List<String> MODULES =
      List.of(
          "chunk-server",
          "cli",
          "client",
          "common",
          "host",
          "interfaces",
          "launcher",
          "maintenance",
          "replication",
          "metadata-master",
          "volume");
  private static final Pattern JOINT = Pattern.compile("\"\\s*\\+\\s*\"");

  /** A command in quotes that has a placeholder, or that goes on with an expression. */
  private static final Pattern BY_HAND =
      Pattern.compile(
          "'(ashlar|systemctl|chown|rm|umount|wipefs) (?!%s --help)[^'\"\\n]*(%|[ @=]\"\\s*\\+)");

  @Test
  void noCommandIsAssembledByHand() throws IOException {
    List<String> found = new ArrayList<>();
    for (String module : MODULES) {
      try (Stream<Path> files = Files.walk(SourceTree.ROOT.resolve(module))) {
        for (Path file :
            files.filter(path -> path.toString().matches(".*/src/main/.*\\.java")).toList()) {
          BY_HAND
              .matcher(JOINT.matcher(Files.readString(file)).replaceAll(""))
              .results()
              .forEach(match -> found.add(file.getFileName() + ": " + match.group()));
        }
      }
    }
    assertEquals(List.of(), found);
  }
}
