package dev.ashlar.launcher.demo;

import dev.ashlar.cli.CommandOptions;
import dev.ashlar.cli.DescribedCommand;
import dev.ashlar.cli.ExitCode;
import dev.ashlar.cli.FailedException;
import dev.ashlar.cli.Invocation;
import dev.ashlar.cli.ProgramInfo;
import dev.ashlar.cli.UsageException;
import dev.ashlar.cli.process.ExitHook;
import dev.ashlar.protocol.internal.text.ShellWords;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.apache.commons.cli.Options;

/** {@code ashlar demo}: stores real files, injects failures, and verifies every step. */
public final class DemoCommand extends DescribedCommand {
  private static final long NEEDED_BYTES = 3L << 30;

  public DemoCommand() {
    super(
        "demo [--keep] [--secure]",
        "store files, undo a deletion, kill servers, keep reading, and rebuild",
        """
        Starts 3 masters and 10 chunk servers as separate processes in a temporary directory, on free ports of loopback, and checks every step on real files.
        Takes under a minute on two cores. Exit code 0 only if every check passes. Cleans up, also after Ctrl-C.
        """,
        "ashlar demo");
  }

  @Override
  public Options options() {
    return new Options()
        .addOption(
            CommandOptions.flag(
                "keep", "leave the cluster and its directory as they are at the end"))
        .addOption(CommandOptions.flag("secure", "use mutual TLS on every connection"));
  }

  @Override
  public int run(Invocation in) throws UsageException, IOException, InterruptedException {
    in.operands(0, 0, "no operand");
    Path dir = Files.createTempDirectory("ashlar-demo");
    if (Files.getFileStore(dir).getUsableSpace() < NEEDED_BYTES) {
      Files.delete(dir);
      throw new FailedException(
          "The demo needs 3 GiB in "
              + dir.getParent()
              + ": free some space, or choose another directory with ASHLAR_JAVA_OPTS=-Djava.io.tmpdir=DIR");
    }
    DemoCluster cluster = new DemoCluster(dir, in.has("keep"), in.has("secure"));
    var _ = ExitHook.add("clean-up", cluster::clean);
    boolean good = new Demo(cluster, in.terminal()).run();
    if (in.has("keep")) {
      in.terminal()
          .out()
          .println(
              "It is all left in "
                  + dir
                  + "; "
                  + ShellWords.command(
                      ProgramInfo.commandFormat("down --dir %s"), cluster.directory().root())
                  + " stops it.");
    }
    return good ? ExitCode.GOOD : ExitCode.FAILED;
  }
}
