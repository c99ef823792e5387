package dev.ashlar.layering;

import static org.junit.jupiter.api.Assertions.assertDoesNotThrow;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.cli.Action;
import dev.ashlar.cli.CliCommand;
import dev.ashlar.cli.Program;
import dev.ashlar.testing.SourceTree;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Stream;
import org.apache.commons.cli.Option;
import org.junit.jupiter.api.Test;

/** The reference that is generated from the commands' descriptions, and their examples. */
class CommandsTest {
  @Test
  void referenceIsCurrent() throws IOException {
    requireCurrent("docs/reference/COMMANDS.md", CommandFiles.reference());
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

  /** A command line is parsed before its action is known. */
  @Test
  void actionsOfACommandAgreeOnWhetherAnOptionTakesAValue() {
    for (CliCommand command : CommandFiles.commands()) {
      for (Action action : CommandFiles.actions(command)) {
        for (Option option : action.options()) {
          assertEquals(
              option.hasArg(),
              command.options().getOption(option.getKey()).hasArg(),
              command.name() + " " + action.name() + " --" + option.getLongOpt());
        }
      }
    }
  }

  @Test
  void eachActionHasAValidExample() {
    for (CliCommand command : CommandFiles.commands()) {
      for (Action action : CommandFiles.actions(command)) {
        List<String> examples = CommandFiles.describe(command, action.name()).examples();
        assertFalse(examples.isEmpty(), command.name() + " " + action.name());
        for (String example : examples) {
          String own = example.substring(example.lastIndexOf("ashlar " + command.name() + " "));
          List<String> arguments = Stream.of(own.split(" ", -1)).skip(2).toList();
          assertDoesNotThrow(() -> Program.parse(command, arguments), example);
        }
      }
    }
  }
}
