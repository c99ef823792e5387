package dev.ashlar.cli.process;

import dev.ashlar.cli.CliCommand;
import dev.ashlar.cli.Program;
import dev.ashlar.cli.ProgramInfo;
import dev.ashlar.cli.Terminal;
import java.io.FileDescriptor;
import java.io.FileOutputStream;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.util.List;

/**
 * Process-wide setup of Netty, logging and standard streams, which every entry point runs first.
 */
public final class ProcessSetup {
  private ProcessSetup() {}

  /** Runs a program of one command, with the usual help and errors, and exits the JVM. */
  public static void runTool(CliCommand tool, String[] arguments) {
    List<Program.Section> sections = List.of(new Program.Section("Tools", List.of(tool)));
    System.exit(new Program(sections, initialize(), ProgramInfo.VERSION).run(arguments));
  }

  /** Sets up Netty, logging and the standard streams of this process. */
  public static Terminal initialize() {
    NettyDefaults.apply();
    PrintStream err =
        new PrintStream(new FileOutputStream(FileDescriptor.err), true, StandardCharsets.UTF_8);
    System.setErr(err);
    Logs.ofCommand("1".equals(System.getenv("ASHLAR_DEBUG")));
    return Terminal.ofProcess(
        err, Boolean.getBoolean("ashlar.tty.out"), Boolean.getBoolean("ashlar.tty.err"));
  }
}
