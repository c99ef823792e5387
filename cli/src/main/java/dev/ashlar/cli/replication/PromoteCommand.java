package dev.ashlar.cli.replication;

import dev.ashlar.cli.ClusterOptions;
import dev.ashlar.cli.CommandOptions;
import dev.ashlar.cli.DescribedCommand;
import dev.ashlar.cli.ExitCode;
import dev.ashlar.cli.FailedException;
import dev.ashlar.cli.Invocation;
import dev.ashlar.cli.UsageException;
import dev.ashlar.cli.remote.Connection;
import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.protocol.security.Credentials;
import dev.ashlar.protocol.security.IdentityRole;
import dev.ashlar.replication.job.Promotion;
import dev.ashlar.replication.site.SiteAccess;
import dev.ashlar.replication.site.SitePromotion;
import java.io.IOException;
import java.util.List;
import java.util.function.Consumer;
import org.apache.commons.cli.Options;

/** {@code ashlar promote}: lets a copy take over from its source. */
public final class PromoteCommand extends DescribedCommand {
  public PromoteCommand() {
    super(
        "promote DIR|--volume NAME|--job NAME",
        "make a replicated copy writable, so that it takes over from its source",
        """
        Run this command as an admin in the cluster that has the copy. It undoes an unfinished transfer, applies the
        source's quotas, starts the snapshot schedules and lifecycle rules, and lists the settings that the copy lacks.
        The replication job then stops, and makes its source read-only.
        With --job, all directories and volumes of the job return to its last complete snapshot, and take over together.
        After an interruption, run the command again.
        """,
        "ashlar promote /buckets",
        "ashlar promote --volume vm1",
        "ashlar promote --job site");
  }

  @Override
  public Options options() {
    return ClusterOptions.all()
        .addOption(
            CommandOptions.value("volume", "NAME", "promote this volume instead of a directory"))
        .addOption(CommandOptions.value("job", "NAME", "promote everything that this job copies"));
  }

  @Override
  public int run(Invocation in) throws UsageException, IOException {
    if (in.has("job") && (in.has("volume") || !in.operands().isEmpty())) {
      throw new UsageException("Give only one of DIR, --volume and --job");
    }
    String name = in.has("job") ? in.text("job", "") : OneMemberRun.operand(in);
    try (Connection here = Connection.open(in)) {
      promote(in, here.fs(), name, in.has("job"));
    }
    return ExitCode.GOOD;
  }

  /**
   * @param name of a job, or else of a directory or a volume
   */
  static void promote(Invocation in, AshlarFileSystem fs, String name, boolean isJob)
      throws IOException {
    Credentials credentials = fs.credentials();
    if (credentials != null && credentials.identity().role() != IdentityRole.ADMIN) {
      throw new FailedException("A promotion needs credentials with --role admin");
    }
    Consumer<String> notices = line -> Sites.say(in, line);
    List<String> directories = in.has("volume") ? List.of() : List.of(name);
    if (isJob) {
      SiteAccess site = Sites.open(in, fs);
      SitePromotion.promote(site, name, notices);
      directories = site.find(name).orElseThrow().scope().directories();
    } else {
      Promotion.promote(Sites.open(fs, _ -> {}).side(name), notices);
    }
    if (directories.stream()
            .anyMatch(path -> path.equals("/") || (path + "/").startsWith("/buckets/"))
        && fs.accessKeys().list().isEmpty()) {
      Sites.say(
          in,
          "It lacks S3 keys, which only a job with --s3-keys copies. Create those of the source with 'ashlar s3 key create NAME --access-key ID'");
    }
  }
}
