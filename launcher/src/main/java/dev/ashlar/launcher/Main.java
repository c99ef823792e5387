package dev.ashlar.launcher;

import dev.ashlar.block.mapping.ClientShutdown;
import dev.ashlar.block.mapping.MappingProcesses;
import dev.ashlar.cli.Terminal;
import dev.ashlar.cli.process.ProcessSetup;
import dev.ashlar.cli.process.ShutdownHook;
import dev.ashlar.host.server.MaintenanceProcess;
import dev.ashlar.launcher.completion.CompleteCommand;
import java.util.List;

/**
 * The entry point of {@code ashlar}. It exits with the command's code even if a library has left
 * threads running.
 */
public final class Main {
  private Main() {}

  /** Runs the command that the arguments name. */
  public static void main(String[] arguments) {
    if (arguments.length > 0 && List.of("master", "chunk-server").contains(arguments[0])) {
      ShutdownHook.install();
    }
    int code;
    try {
      code = run(arguments);
    } finally {
      ShutdownHook.uninstall();
    }
    System.exit(code);
  }

  private static int run(String[] arguments) {
    Terminal terminal = ProcessSetup.initialize();
    if (arguments.length > 0 && arguments[0].equals(CompleteCommand.COMMAND)) {
      return CompleteCommand.run(
          List.of(arguments).subList(1, arguments.length), Commands.sections(), terminal);
    }
    if (arguments.length > 0 && arguments[0].equals(AotTraining.COMMAND)) {
      return AotTraining.run(List.of(arguments).subList(1, arguments.length), terminal);
    }
    if (arguments.length > 0 && arguments[0].equals(MaintenanceProcess.COMMAND)) {
      return MaintenanceProcess.run(List.of(arguments).subList(1, arguments.length));
    }
    if (arguments.length == 1 && arguments[0].equals(ClientShutdown.COMMAND)) {
      return ClientShutdown.run(terminal);
    }
    if (arguments.length > 0 && MappingProcesses.COMMANDS.contains(arguments[0])) {
      return MappingProcesses.run(List.of(arguments), terminal);
    }
    return Commands.program(terminal).run(arguments);
  }
}
