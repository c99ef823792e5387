package dev.ashlar.csi;

import dev.ashlar.cli.Program;
import dev.ashlar.cli.ProgramInfo;
import dev.ashlar.cli.process.ProcessSetup;
import dev.ashlar.cli.process.ShutdownHook;
import java.util.List;

/** The entry point of {@code ashlar csi}, whose class path has gRPC. */
public final class Main {
  private Main() {}

  /** Runs the driver. */
  public static void main(String[] arguments) {
    Program program =
        new Program(
            List.of(new Program.Section("Kubernetes", List.of(new CsiCommand()))),
            ProcessSetup.initialize(),
            ProgramInfo.VERSION);
    int code;
    try {
      code = program.run(arguments);
    } finally {
      ShutdownHook.uninstall();
    }
    System.exit(code);
  }
}
