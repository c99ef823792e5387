package dev.ashlar.cli.files;

import dev.ashlar.cli.ClusterOptions;
import dev.ashlar.cli.CommandOptions;
import dev.ashlar.cli.ExitCode;
import dev.ashlar.cli.FailedException;
import dev.ashlar.cli.Invocation;
import dev.ashlar.cli.UsageException;
import dev.ashlar.cli.remote.Connection;
import dev.ashlar.cli.remote.Destination;
import dev.ashlar.cli.remote.FileCommand;
import dev.ashlar.client.Paths;
import dev.ashlar.client.policy.PolicyCheck;
import dev.ashlar.client.tree.QuotaLimits;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.FileNames;
import dev.ashlar.protocol.Policy;
import dev.ashlar.protocol.access.Modes;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.TreeReply;
import java.io.IOException;
import java.util.List;
import org.apache.commons.cli.Options;

/** {@code ashlar mkdir}: creates directories. */
public final class MkdirCommand extends FileCommand {
  private static final int MODE = Modes.masked(0755);

  public MkdirCommand() {
    super(
        "mkdir [-p] [--policy POLICY] REMOTE...",
        "create directories",
        "New directories get mode 0755, less the umask.",
        "ashlar mkdir -p /backup/2026/november",
        "ashlar mkdir --policy mirror-3 /small");
  }

  @Override
  public Options options() {
    return ClusterOptions.all()
        .addOption("p", "parents", false, "create missing parents; accept an existing directory")
        .addOption(
            CommandOptions.value(
                "policy",
                "POLICY",
                "redundancy policy for new files in the directory, such as rs-6-3 or mirror-3"));
  }

  @Override
  public int run(Invocation in) throws UsageException, IOException {
    List<String> paths =
        CommandOptions.remotes(in.operands(1, Integer.MAX_VALUE, "at least one REMOTE"));
    String policy = CommandOptions.policy(in);

    try (Connection connection = Connection.open(in)) {
      OperandRunner each = new OperandRunner(in, name());
      for (String path : paths) {
        each.run(
            path,
            () -> {
              Attr created =
                  in.has("p")
                      ? makeWithParents(connection, Paths.normalize(path))
                      : make(connection, Paths.normalize(path));
              if (!policy.isEmpty()) {
                connection.files().setDirectoryPolicy(created.inode(), policy);
              }
            });
      }
      if (!policy.isEmpty() && each.exitCode() == ExitCode.GOOD) {
        warnIfUnwritable(in, connection, Policy.parse(policy));
      }
      return each.exitCode();
    }
  }

  private static void warnIfUnwritable(Invocation in, Connection connection, Policy policy) {
    try {
      PolicyCheck.requireEnoughDisks(connection.fs(), policy);
    } catch (AshlarException e) {
      // The directories exist, and these credentials may not be allowed to list the disks.
      if (e.code() == ErrorCode.INVALID) {
        in.terminal().err().println("ashlar mkdir: warning: " + e.getMessage());
      }
    }
  }

  /** Creates a directory and its parents, after checking all their names and the quotas. */
  private static Attr makeWithParents(Connection connection, String path) throws IOException {
    int missing = 0;
    for (String at = path; ; at = Paths.parent(at)) {
      try {
        Attr existing = connection.fs().resolve(at).attr();
        if (missing > 1) {
          for (TreeReply.Quota quota : connection.files().usage(existing.inode()).quotas()) {
            QuotaLimits.requireRoom(quota, 0, new TreeReply.Totals(0, 0, 0, missing));
          }
        }
        break;
      } catch (AshlarException e) {
        if (e.code() != ErrorCode.NOT_FOUND || at.equals("/")) {
          throw e;
        }
        FileNames.check(Paths.name(at));
        missing++;
      }
    }
    return connection.fs().mkdirs(path, MODE);
  }

  private static Attr make(Connection connection, String path) throws IOException {
    if (path.equals("/")) {
      throw new FailedException("/ already exists");
    }
    Attr parent = Destination.directory(connection.files(), Paths.parent(path));
    try {
      return connection.fs().mkdir(parent.inode(), Paths.name(path), MODE);
    } catch (AshlarException e) {
      if (e.code() == ErrorCode.EXISTS) {
        throw new FailedException(path + " already exists", e);
      }
      throw e;
    }
  }
}
