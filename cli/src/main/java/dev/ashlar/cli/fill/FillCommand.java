package dev.ashlar.cli.fill;

import dev.ashlar.cli.ClusterOptions;
import dev.ashlar.cli.CommandOptions;
import dev.ashlar.cli.DescribedCommand;
import dev.ashlar.cli.ExitCode;
import dev.ashlar.cli.FailedException;
import dev.ashlar.cli.Invocation;
import dev.ashlar.cli.Sizes;
import dev.ashlar.cli.UsageException;
import dev.ashlar.cli.remote.Connection;
import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.RealWorld;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.message.MasterReply;
import java.io.IOException;
import java.util.Optional;
import java.util.stream.Stream;
import org.apache.commons.cli.Options;

/** {@code ashlar fill}: writes, verifies and removes the {@link UsedData}. */
public final class FillCommand extends DescribedCommand {
  private static final int MAX_PERCENT = 90;

  public FillCommand() {
    super(
        "fill [--percent 75] [--seed 1] [--force] | --verify | --remove [--force]",
        "fill a trial cluster with data that can be verified",
        """
        Writes small and large files to /used, versioned objects to the bucket 'used', and the volumes used-1 and
        used-2 with snapshots, until 'ashlar df' shows the given level of fill. A later call adds large files.
        Use it to rehearse failures before a cluster holds real data. It refuses a cluster with other files.
        """,
        "ashlar fill --percent 78",
        "ashlar fill --verify");
  }

  @Override
  public Options options() {
    return ClusterOptions.all()
        .addOption(
            CommandOptions.value(
                "percent", "N", "how full the cluster becomes, from 1 to 90 percent (default 75)"))
        .addOption(
            CommandOptions.value(
                "seed", "S", "determines the content at the first call (default 1)"))
        .addOption(CommandOptions.flag("verify", "read all of the data, and compare every byte"))
        .addOption(CommandOptions.flag("remove", "delete /used, the bucket and the volumes"))
        .addOption(
            CommandOptions.flag(
                "force",
                "fill a cluster that holds other files; with --remove, also delete other files in /used"));
  }

  @Override
  public int run(Invocation in) throws UsageException, IOException {
    in.operands(0, 0, "no operand");
    int percent = in.integer("percent", UsedData.PERCENT, 1, MAX_PERCENT);
    int seed = in.integer("seed", 1, 0, Integer.MAX_VALUE);
    if ((in.has("verify") || in.has("remove"))
        && Stream.of("percent", "seed", "verify", "remove").filter(in::has).count() > 1) {
      throw new UsageException("--verify and --remove exclude each other, --percent and --seed");
    }
    try (Connection connection = Connection.open(in)) {
      AshlarFileSystem fs = connection.fs();
      if (in.has("verify")) {
        UsedData.open(fs, RealWorld.INSTANCE).verify();
        in.terminal().out().println("All data of 'ashlar fill' is intact.");
      } else if (in.has("remove")) {
        if (!in.has("force")) {
          refuseOtherFiles(fs, UsedData.ROOT, "Move it away, or add --force to delete it too");
        }
        UsedData.remove(fs, RealWorld.INSTANCE);
      } else {
        if (!in.has("force")) {
          refuseOtherFiles(fs, "/", "Check --cluster, or add --force to fill this cluster anyway");
        }
        MasterReply.Space space = openOrCreate(fs, seed).fillTo(percent);
        in.terminal()
            .out()
            .println(
                "The cluster is %s%% full, and %s are free."
                    .formatted(UsedData.percentFull(space), Sizes.human(space.usableFreeBytes())));
      }
      return ExitCode.GOOD;
    }
  }

  private static void refuseOtherFiles(AshlarFileSystem fs, String directory, String remedy)
      throws IOException {
    Optional<String> other = UsedData.findOtherFile(fs, directory);
    if (other.isPresent()) {
      throw new FailedException(
          "The cluster holds " + other.get() + ", which is not from 'ashlar fill'. " + remedy);
    }
  }

  private static UsedData openOrCreate(AshlarFileSystem fs, int seed) throws IOException {
    if (UsedData.isUnfinished(fs)) {
      throw new FailedException(
          "An earlier fill was interrupted: run 'ashlar fill --remove' first");
    }
    UsedData earlier =
        Calls.orNull(() -> UsedData.open(fs, RealWorld.INSTANCE), ErrorCode.NOT_FOUND);
    if (earlier != null) {
      return earlier;
    }
    for (String path : UsedData.PATHS) {
      if (Calls.orNull(() -> fs.resolve(path, false), ErrorCode.NOT_FOUND) != null) {
        throw new FailedException(
            path + " exists, but not from a completed 'ashlar fill': rename or remove it");
      }
    }
    return UsedData.create(fs, RealWorld.INSTANCE, seed);
  }
}
