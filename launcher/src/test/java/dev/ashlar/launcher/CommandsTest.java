package dev.ashlar.launcher;

import static org.junit.jupiter.api.Assertions.assertDoesNotThrow;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.cli.CliCommand;
import dev.ashlar.cli.Program;
import dev.ashlar.cli.internal.Action;
import dev.ashlar.testing.SourceTree;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** The help pages, the aliases of actions, and the files that are generated from them. */
class CommandsTest {
  @Test
  void referenceAndCompletionAreCurrent() throws IOException {
    requireCurrent("docs/reference/COMMANDS.md", CommandFiles.reference());
    requireCurrent("deploy/completion/ashlar", CommandFiles.completion());
  }

  private static void requireCurrent(String name, String generated) throws IOException {
    Path file = SourceTree.ROOT.resolve(name);
    if (Boolean.getBoolean("ashlar.regenerate")) {
      Files.writeString(file, generated);
    }
    assertTrue(
        generated.equals(Files.readString(file)),
        name + " is outdated: run this test with -Dashlar.regenerate=true");
  }

  @Test
  void eachActionHasAValidExample() {
    for (CliCommand command : CommandFiles.commands()) {
      for (Action action : CommandFiles.actions(command)) {
        List<String> examples = CommandFiles.describe(command, action.name()).examples();
        assertFalse(examples.isEmpty(), command.name() + " " + action.name());
        for (String example : examples) {
          List<String> arguments = Stream.of(example.split(" ", -1)).skip(2).toList();
          assertDoesNotThrow(() -> Program.parse(command, arguments), example);
        }
      }
    }
  }

  @Test
  void versionIsAlsoACommand() {
    assertEquals(
        CommandResult.run("--version", SourceTree.ROOT, Map.of()),
        CommandResult.run("version", SourceTree.ROOT, Map.of()));
  }

  @ParameterizedTest
  @CsvSource({
    "help volume create, volume create NAME SIZE",
    "--cluster x:1 volume snapshot create a@b --help, volume snapshot NAME@SNAP",
    "volume restore --help, volume snapshot restore NAME@SNAP",
    "volume snapshot remove --help, volume snapshot rm NAME@SNAP",
    "volume remove --wrong --help, volume rm NAME[@SNAP]",
    "snapshot rollback --help, snapshot restore DIR@NAME [PATH]",
    "server rm --help, server remove NAME",
    "s3 key ls --help, s3 key list",
    "s3 key ls -h, s3 key list",
    "quota set /a --bytes 1g -h, quota set DIR",
    "volume unknown --help, volume ACTION [OPERAND]..."
  })
  void helpExplainsTheSelectedAction(String line, String usage) {
    CommandResult result = CommandResult.run(line, SourceTree.ROOT, Map.of());
    assertEquals("Usage: ashlar " + usage, result.output().lines().findFirst().orElse(""));
  }

  @ParameterizedTest
  @CsvSource({
    "volume, Missing operand: expected one of create",
    "volume snapshot rm vm1, NAME@SNAP",
    "volume snapshot create, Missing operand",
    "quota rm /a /b, Too many operands",
    "s3 keys, Unknown action",
    "stauts, mean 'status'?",
    "volume craete v 1g, mean 'create'?",
    "s3 key lsit, mean 'key list'?",
    "put --polcy=rs-2-1 a b, mean '--policy'?",
    "volume create v, ashlar volume create --help",
    "s3 --bucket b, does not apply",
    "s3 key list --listen x:1, does not apply",
    "metadata recover --yes, needs --dir"
  })
  void wrongUsageIsRefusedBeforeConnecting(String line, String message) {
    CommandResult.run(line, SourceTree.ROOT, Map.of()).expect(2, message);
  }
}
