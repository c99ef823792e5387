package dev.ashlar.cli.replication;

import dev.ashlar.cli.ClusterOptions;
import dev.ashlar.cli.CommandOptions;
import dev.ashlar.cli.DescribedCommand;
import dev.ashlar.cli.ExitCode;
import dev.ashlar.cli.Invocation;
import dev.ashlar.cli.UsageException;
import dev.ashlar.cli.gateway.GatewayMonitor;
import dev.ashlar.cli.remote.Connection;
import dev.ashlar.cli.remote.CredentialsOption;
import dev.ashlar.cli.snapshot.LockOptions;
import dev.ashlar.cli.snapshot.ScheduleOptions;
import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.ClientConfig;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.message.TreeCommand;
import dev.ashlar.protocol.security.Credentials;
import dev.ashlar.replication.job.JobSettings;
import dev.ashlar.replication.job.Promotion;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import org.apache.commons.cli.Options;
import org.jspecify.annotations.Nullable;

/** {@code ashlar replicate}: keeps a copy of a directory or a volume in another cluster. */
public final class ReplicateCommand extends DescribedCommand {
  private final GatewayMonitor.Factory http;

  public ReplicateCommand(GatewayMonitor.Factory http) {
    super(
        """
        replicate DIR|--volume NAME --to HOST:PORT,... [--to-credentials DIR] [--every TIME]
        replicate --job NAME [DIR]... [--volumes] --to HOST:PORT,... [--every TIME|--serve|--switch|--back]\
        """,
        "copy changes to another cluster, once or in the foreground (see also 'replication')",
        """
        'replicate' does the copying itself, in the foreground. To set up a permanent service, or to see its state,
        use 'ashlar replication'.

        Replication works in rounds. Each round takes a snapshot, and sends the changes since the last snapshot that
        both clusters have. Without --every, the command runs one round. With --every, it runs until it is stopped,
        and retries after failures. An interrupted transfer resumes.
        The copy is read-only for everyone else, and each of its 'replica-' snapshots is complete. The copy remembers
        --keep, --retain, --lock and --with-snapshots, so an omitted option keeps its earlier value. The job holds its
        last snapshot in both clusters until --end.
        With --job, each round copies all of the job's directories and volumes as of the same moment, and new volumes
        are included automatically. Both clusters store such a job, so several hosts can run it; one works at a time.
        """,
        "ashlar replicate /projects --to site2:7420 --every 5min",
        "ashlar replicate /projects --to site2:7420 --every 5min --retain 24h,30d,12mo --lock 7d",
        "ashlar replicate --volume vm1 --to site2:7420 --to-credentials /etc/ashlar/site2",
        "ashlar replicate --job site /buckets /home --volumes --to site2:7420 --every 5min");
    this.http = http;
  }

  @Override
  public Options options() {
    return ClusterOptions.all()
        .addOptions(http.options())
        .addOption(
            CommandOptions.value("volume", "NAME", "replicate this volume instead of a directory"))
        .addOption(
            CommandOptions.value(
                "to", "HOST:PORT,...", "the master addresses of the other cluster"))
        .addOption(
            CommandOptions.value(
                "to-credentials", "DIR", "TLS credentials for the other cluster (default: none)"))
        .addOption(
            CommandOptions.value(
                "as",
                "DIR|NAME",
                "the directory or volume in the other cluster (default: the same name)"))
        .addOption(
            CommandOptions.value("job", "NAME", "one job for several directories and volumes"))
        .addOption(CommandOptions.flag("volumes", "the job copies all volumes"))
        .addOption(
            CommandOptions.flag(
                "s3-keys",
                "the job copies the S3 keys; needs the admin or replication role at both sites"))
        .addOption(
            CommandOptions.value(
                "prefix", "TEXT", "the job copies the volumes whose names begin with TEXT"))
        .addOption(
            CommandOptions.flag(
                "switch", "hand the job's data over to the other cluster, without any loss"))
        .addOption(
            CommandOptions.flag(
                "serve", "run the job as the clusters have stored it, at its interval"))
        .addOption(CommandOptions.flag("back", "take the job's data back from the other cluster"))
        .addOption(
            CommandOptions.value(
                "every", "TIME", "copy the changes at this interval, such as 5min"))
        .addOption(
            CommandOptions.value(
                "keep",
                "N",
                "how many of the newest snapshots the copy keeps (default "
                    + JobSettings.DEFAULT_KEEP
                    + ")"))
        .addOption(
            CommandOptions.value(
                "retain",
                "PERIODS",
                "older snapshots that the copy keeps, such as 24h,30d,12mo, or 'none' (default "
                    + JobSettings.DEFAULT_RETAIN
                    + " without --keep)"))
        .addOption(
            CommandOptions.value(
                "lock", "TIME", "lock the copy's history for this long, such as 7d, or none"))
        .addOption(CommandOptions.flag("with-snapshots", "also send the source's own snapshots"))
        .addOption(
            CommandOptions.flag("without-snapshots", "stop sending the source's own snapshots"))
        .addOption(
            CommandOptions.flag(
                "force",
                "in the first round, discard changes that were made to the copy, after taking a safety snapshot"))
        .addOption(
            CommandOptions.flag(
                "end", "end the job; without --to, the job that writes to DIR or NAME"));
  }

  @Override
  public int run(Invocation in) throws UsageException, IOException, InterruptedException {
    JobRun job = parse(in);
    if (in.has("end") && !in.has("to")) {
      try (Connection here = Connection.open(in)) {
        job.endAlone(here.fs());
      }
      return ExitCode.GOOD;
    }
    ClientConfig remote = remoteConfig(in);
    Credentials credentials = remoteCredentials(in);
    try (GatewayMonitor monitor = http.open(in, CredentialsOption.load(in), 0);
        Connection here = Connection.open(in);
        AshlarFileSystem there = AshlarFileSystem.connect(remote, credentials)) {
      here.beforeStop(there::close);
      if (monitor != null) {
        job.loop().export(monitor);
      }
      job.run(here.fs(), there);
    }
    return ExitCode.GOOD;
  }

  private static JobRun parse(Invocation in) throws UsageException {
    return in.has("job")
        ? new SiteJobRun(in, jobOptions(in))
        : new OneMemberRun(in, jobOptions(in));
  }

  /**
   * Fails if the arguments are wrong, the source is missing, or a cluster cannot be used. Creates a
   * job that has a name.
   */
  public static void check(Invocation in) throws UsageException, IOException {
    JobRun job = parse(in);
    try (Connection here = Connection.open(in);
        AshlarFileSystem there =
            AshlarFileSystem.connect(remoteConfig(in), remoteCredentials(in))) {
      job.prepareService(here.fs(), there);
    }
  }

  /** Fails unless the source of a failback has been promoted. */
  public static void requirePromoted(Invocation in) throws UsageException, IOException {
    try (Connection here = Connection.open(in)) {
      Promotion.requirePromoted(Sites.open(in, here.fs()).side(OneMemberRun.operand(in)));
    }
  }

  private static @Nullable Credentials remoteCredentials(Invocation in) throws AshlarException {
    return in.text("to-credentials", "").isEmpty()
        ? null
        : Credentials.load(Path.of(in.text("to-credentials", "")).toAbsolutePath());
  }

  private static JobSettings.Options jobOptions(Invocation in) throws UsageException {
    for (String option :
        List.of(
            "every", "retain", "lock", "with-snapshots", "without-snapshots", "force", "http")) {
      if (in.has("end") && in.has(option)) {
        throw new UsageException("--end cannot be combined with --" + option);
      }
    }
    for (String option : List.of("as", "to-credentials")) {
      if (in.has("end") && in.has(option) && !in.has("to")) {
        throw new UsageException("--" + option + " needs --to");
      }
    }
    if (in.has("every") && in.duration("every", Duration.ZERO).toSeconds() < 1) {
      throw new UsageException("--every must be 1s or longer");
    }
    boolean with = in.has("with-snapshots");
    if (with && in.has("without-snapshots")) {
      throw new UsageException("Give either --with-snapshots or --without-snapshots");
    }
    return new JobSettings.Options(
        in.has("keep")
            ? in.integer("keep", 1, in.has("end") ? 0 : 1, TreeCommand.SetSchedule.MAX_KEEP)
            : null,
        in.has("retain") ? ScheduleOptions.retention(in) : null,
        LockOptions.setting(in),
        with || in.has("without-snapshots") ? with : null,
        in.has("every") ? in.duration("every", Duration.ZERO) : null);
  }

  private static ClientConfig remoteConfig(Invocation in) throws UsageException {
    if (!in.has("to")) {
      throw new UsageException(
          "--to HOST:PORT,... is missing: give the masters of the other cluster");
    }
    ClientConfig local = Connection.config(in);
    try {
      return ClientConfig.of(in.text("to", "")).withOwner(local.uid(), local.gid());
    } catch (IllegalArgumentException e) {
      throw new UsageException("--to: " + e.getMessage(), e);
    }
  }
}
