package dev.ashlar.maintenance;

import dev.ashlar.cli.ExitCode;
import dev.ashlar.cli.FailedException;
import dev.ashlar.cli.Invocation;
import dev.ashlar.cli.Terminal;
import dev.ashlar.cli.UsageException;
import dev.ashlar.cli.internal.CommandOptions;
import dev.ashlar.cli.internal.DescribedCommand;
import dev.ashlar.cli.remote.Connection;
import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.protocol.security.Credentials;
import dev.ashlar.protocol.security.IdentityRole;
import dev.ashlar.replication.internal.Promotion;
import java.io.IOException;
import org.apache.commons.cli.Options;

/** {@code ashlar promote}: lets a copy take over from its source. */
public final class PromoteCommand extends DescribedCommand {
  public PromoteCommand() {
    super(
        "promote DIR|--volume NAME",
        "let a copy take over from its source",
        """
        Run it at the site of the copy, as an admin. It undoes an unfinished round, sets the quotas of the source, starts
        the schedules and lifecycle rules, and says what the copy lacks. The job that wrote to the copy then stops.
        """,
        "ashlar promote /buckets",
        "ashlar promote --volume vm1");
  }

  @Override
  public Options options() {
    return Connection.options()
        .addOption(
            CommandOptions.value("volume", "NAME", "promote this volume instead of a directory"));
  }

  @Override
  public int run(Invocation in) throws UsageException, IOException {
    String name = ReplicateCommand.operand(in);
    try (Connection here = Connection.open(in)) {
      AshlarFileSystem fs = here.fs();
      Credentials credentials = fs.credentials();
      if (credentials != null && credentials.identity().role() != IdentityRole.ADMIN) {
        throw new FailedException("A promotion needs credentials with --role admin");
      }
      Promotion.promote(
          ReplicateCommand.side(in, fs, name, _ -> {}),
          line -> ReplicateCommand.say(in, Terminal.harmless(line)));
      if (!in.has("volume")
          && (name.equals("/") || (name + "/").startsWith("/buckets/"))
          && fs.accessKeys().list().isEmpty()) {
        ReplicateCommand.say(
            in,
            "It lacks S3 keys: create those of the source with 'ashlar s3 key create NAME --access-key ID'");
      }
    }
    return ExitCode.GOOD;
  }
}
