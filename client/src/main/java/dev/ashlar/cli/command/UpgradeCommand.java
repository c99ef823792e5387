package dev.ashlar.cli.command;

import dev.ashlar.cli.ExitCode;
import dev.ashlar.cli.Invocation;
import dev.ashlar.cli.Json;
import dev.ashlar.cli.UsageException;
import dev.ashlar.cli.internal.CommandOptions;
import dev.ashlar.cli.internal.DescribedCommand;
import dev.ashlar.cli.remote.Connection;
import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.FeatureLevel;
import dev.ashlar.protocol.message.FeatureReply;
import dev.ashlar.protocol.message.FeatureReply.Features;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.time.Duration;
import java.util.List;
import org.apache.commons.cli.Options;

/** upgrade: raises the cluster's feature level and follows the migration. */
public final class UpgradeCommand extends DescribedCommand {
  private static final Duration POLL_INTERVAL = Duration.ofMillis(500);
  private static final int POLLS_PER_LINE = 10;

  public UpgradeCommand() {
    super(
        "upgrade [--status] [--ignore-servers NAME,...] [--json]",
        "enable this version's features after all servers have been updated",
        """
        Raises the feature level if every master and chunk server supports it, then waits while
        the masters migrate the metadata. The cluster stays online and no file data moves. The
        migration continues if this command is interrupted or a master restarts.

        The level cannot be lowered: older masters cannot open the cluster afterwards.
        """,
        "ashlar upgrade --status",
        "ashlar upgrade");
  }

  @Override
  public Options options() {
    return Connection.options()
        .addOption(CommandOptions.flag("status", "show the feature level and change nothing"))
        .addOption(
            CommandOptions.value(
                "ignore-servers", "NAME,...", "chunk servers that are gone for good"))
        .addOption(CommandOptions.flag("json", "print one JSON object"));
  }

  @Override
  public int run(Invocation in) throws UsageException, IOException {
    in.operands(0, 0, "no operand");
    if (in.has("status") && in.has("ignore-servers")) {
      throw new UsageException("--status cannot be combined with --ignore-servers");
    }
    try (Connection connection = Connection.open(in)) {
      Features features =
          in.has("status") ? connection.fs().admin().features() : upgrade(connection.fs(), in);
      in.terminal().out().println(in.has("json") ? Json.pretty(features) : describe(features));
      return ExitCode.GOOD;
    } catch (AshlarException e) {
      if (e.code() == ErrorCode.UNSUPPORTED_VERSION) {
        throw new AshlarException(
            ErrorCode.CONFLICT,
            "The cluster is at feature level 1 and its masters run an older version: update and restart them first",
            e);
      }
      throw e;
    }
  }

  private static Features upgrade(AshlarFileSystem fs, Invocation in) throws IOException {
    String ignored = in.text("ignore-servers");
    Features features =
        fs.admin().upgrade(ignored == null ? List.of() : List.of(ignored.split(",", -1)));
    for (int poll = 1; features.migrating(); poll++) {
      if (poll % POLLS_PER_LINE == 0) {
        in.terminal().err().println(describe(features));
      }
      try {
        Thread.sleep(POLL_INTERVAL);
      } catch (InterruptedException e) {
        Thread.currentThread().interrupt();
        throw new InterruptedIOException("Interrupted; the masters continue the migration");
      }
      features = fs.admin().features();
    }
    return features;
  }

  static String describe(Features f) {
    String level = "Feature level " + f.level();
    if (f.level() < f.supported()) {
      return level + "; run 'ashlar upgrade' to raise it to " + f.supported();
    }
    if (!f.migrating()) {
      return level
          + (f.supported() < FeatureLevel.LATEST
              ? ": the leading master runs an older version. Update and restart all servers, then run 'ashlar upgrade' again"
              : ": the cluster is up to date");
    }
    return level
        + ": migrating, "
        + (f.unmigratedChunks() < FeatureReply.MAX_COUNTED ? "" : "at least ")
        + f.unmigratedChunks()
        + " chunks left";
  }
}
