package dev.ashlar.cli.replication;

import dev.ashlar.cli.ClusterOptions;
import dev.ashlar.cli.CommandOptions;
import dev.ashlar.cli.DescribedCommand;
import dev.ashlar.cli.ExitCode;
import dev.ashlar.cli.Invocation;
import dev.ashlar.cli.Program;
import dev.ashlar.cli.Progress;
import dev.ashlar.cli.Sizes;
import dev.ashlar.cli.Terminal;
import dev.ashlar.cli.UsageException;
import dev.ashlar.cli.gateway.GatewayMonitor;
import dev.ashlar.cli.remote.Connection;
import dev.ashlar.cli.remote.CredentialsOption;
import dev.ashlar.cli.snapshot.LockOptions;
import dev.ashlar.cli.snapshot.ScheduleOptions;
import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.ClientConfig;
import dev.ashlar.client.Paths;
import dev.ashlar.client.transfer.Change;
import dev.ashlar.client.transfer.Replica;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.RealWorld;
import dev.ashlar.protocol.internal.job.Job;
import dev.ashlar.protocol.internal.job.JobReporter;
import dev.ashlar.protocol.internal.job.JobRunner;
import dev.ashlar.protocol.internal.names.CopyHolds;
import dev.ashlar.protocol.internal.volume.VolumeFiles;
import dev.ashlar.protocol.message.ClusterStatus;
import dev.ashlar.protocol.message.JobStatus;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.MonitorRequest.ReportJob;
import dev.ashlar.protocol.message.TreeCommand;
import dev.ashlar.protocol.security.Credentials;
import dev.ashlar.replication.DirectoryReplica;
import dev.ashlar.replication.directory.CopySettings;
import dev.ashlar.replication.job.JobEnd;
import dev.ashlar.replication.job.JobSettings;
import dev.ashlar.replication.job.Promotion;
import dev.ashlar.replication.job.ReplicationJob;
import dev.ashlar.volume.catalog.VolumeRef;
import dev.ashlar.volume.lifecycle.VolumeService;
import dev.ashlar.volume.replica.VolumeReplica;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Collections;
import java.util.List;
import java.util.Set;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import org.apache.commons.cli.Options;
import org.jspecify.annotations.Nullable;

/** {@code ashlar replicate}: keeps a copy of a directory or a volume in another cluster. */
public final class ReplicateCommand extends DescribedCommand {
  private static final Duration RETRY = Duration.ofSeconds(5);
  private static final Duration IO_TIMEOUT = Duration.ofSeconds(30);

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
    if (in.has("job")) {
      runSiteJob(in);
      return ExitCode.GOOD;
    }
    for (String option : List.of("volumes", "prefix", "s3-keys", "serve", "switch", "back")) {
      if (in.has(option)) {
        throw new UsageException("--" + option + " needs --job NAME");
      }
    }
    String source = operand(in);
    String target = checked(in, in.text("as", source));
    Duration every = in.duration("every", Duration.ZERO);

    JobSettings.Options options = jobOptions(in);
    if (in.has("end") && !in.has("to")) {
      try (Connection here = Connection.open(in)) {
        ReplicationJob.Side copy = side(in, here.fs(), source, _ -> {});
        Promotion.requireNoMember(copy);
        JobEnd.end(null, copy, options.keep(), line -> say(in, line));
      }
      return ExitCode.GOOD;
    }
    ClientConfig remote = remoteConfig(in);
    Credentials credentials = remoteCredentials(in);
    Counters counters = new Counters();
    try (GatewayMonitor monitor = http.open(in, CredentialsOption.load(in), 0);
        Connection here = Connection.open(in);
        AshlarFileSystem there = AshlarFileSystem.connect(remote, credentials)) {
      here.beforeStop(there::close);
      if (monitor != null) {
        monitor.addReplication(
            source, counters.copiedMs::get, counters.sentBytes::get, counters.failures::get);
      }
      Rounds job =
          new Rounds(in, here.fs(), source, there, target, options, counters, new AtomicBoolean());
      if (in.has("end")) {
        ReplicationJob ended = job.open(_ -> {}, _ -> {});
        JobEnd.end(ended.from(), ended.to(), options.keep(), line -> say(in, line));
      } else if (every.isZero()) {
        job.round(in.has("force"), true);
      } else {
        job.repeat(every);
      }
    }
    return ExitCode.GOOD;
  }

  private void runSiteJob(Invocation in) throws UsageException, IOException, InterruptedException {
    SiteJobRun job = new SiteJobRun(in, jobOptions(in));
    if (in.has("end") && !in.has("to")) {
      try (Connection here = Connection.open(in)) {
        job.endAlone(here.fs());
      }
      return;
    }
    ClientConfig remote = remoteConfig(in);
    try (GatewayMonitor monitor = http.open(in, CredentialsOption.load(in), 0);
        Connection here = Connection.open(in);
        AshlarFileSystem there = AshlarFileSystem.connect(remote, remoteCredentials(in))) {
      here.beforeStop(there::close);
      if (monitor != null) {
        job.export(monitor);
      }
      job.run(here.fs(), there);
    }
  }

  /**
   * Fails if the arguments are wrong, the source is missing, or a cluster cannot be used. Creates a
   * job that has a name.
   */
  public static void check(Invocation in) throws UsageException, IOException {
    if (in.has("job")) {
      SiteJobRun job = new SiteJobRun(in, jobOptions(in));
      try (Connection here = Connection.open(in);
          AshlarFileSystem there =
              AshlarFileSystem.connect(remoteConfig(in), remoteCredentials(in))) {
        job.defineService(here.fs(), there);
      }
      return;
    }
    String source = operand(in);
    var _ = jobOptions(in);
    try (Connection here = Connection.open(in);
        AshlarFileSystem there =
            AshlarFileSystem.connect(remoteConfig(in), remoteCredentials(in))) {
      var _ = here.fs().resolve(in.has("volume") ? VolumeFiles.DIRECTORY + "/" + source : source);
      var _ = side(in, there, checked(in, in.text("as", source)), _ -> {}).replica().snapshots();
    }
  }

  /** Fails unless the source of a failback has been promoted. */
  public static void requirePromoted(Invocation in) throws UsageException, IOException {
    try (Connection here = Connection.open(in)) {
      Promotion.requirePromoted(side(in, here.fs(), operand(in), _ -> {}));
    }
  }

  /** The first request to the other cluster, whose errors would name this one's option. */
  private static long clusterOfCopy(AshlarFileSystem there) throws AshlarException {
    try {
      return there.admin().status().cluster();
    } catch (AshlarException e) {
      throw new AshlarException(
          e.code(),
          "The cluster of the copy: "
              + String.valueOf(e.getMessage())
                  .replace("--credentials", "--to-credentials")
                  .replaceAll(" or (set )?ASHLAR_CREDENTIALS", ""),
          e);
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

  static void say(Invocation in, String line) {
    in.terminal().out().println(Terminal.harmless(line) + ".");
    in.terminal().out().flush();
  }

  static ReplicationJob.Side side(
      Invocation in, AshlarFileSystem fs, String name, Consumer<String> notices)
      throws AshlarException {
    Replica replica =
        in.has("volume")
            ? new VolumeReplica(
                new VolumeService(
                    fs,
                    RealWorld.INSTANCE,
                    "ashlar replicate (pid " + ProcessHandle.current().pid() + ")",
                    IO_TIMEOUT),
                new VolumeRef(name, ""),
                notices)
            : new DirectoryReplica(fs, RealWorld.INSTANCE, name, notices);
    ClusterStatus status = fs.admin().status();
    return new ReplicationJob.Side(
        replica,
        CopyHolds.jobId(status.cluster(), name),
        name
            + " at "
            + status.masters().stream()
                .map(ClusterStatus.Master::clientAddress)
                .findFirst()
                .orElse("?"));
  }

  static String operand(Invocation in) throws UsageException {
    int operands = in.has("volume") ? 0 : 1;
    var _ = in.operands(operands, operands, "either DIR or --volume NAME");
    return checked(in, in.has("volume") ? in.text("volume", "") : in.operands().getFirst());
  }

  private static String checked(Invocation in, String name) throws UsageException {
    try {
      if (in.has("volume")) {
        VolumeRef.parse(name).requireVolume();
        return name;
      }
    } catch (AshlarException e) {
      throw new UsageException(e.getMessage(), e);
    }
    return Paths.normalize(CommandOptions.remote(name));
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

  private static final class Counters {
    /** Until the state of the copy is known, the lag counts from the start. */
    final AtomicLong copiedMs = new AtomicLong(System.currentTimeMillis());

    final AtomicBoolean hasCopy = new AtomicBoolean();
    final AtomicLong sentBytes = new AtomicLong();
    final AtomicLong failures = new AtomicLong();
    volatile List<String> lacks = List.of();

    void copied(Replica.Point snapshot) {
      copiedMs.set(snapshot.createdNs() / 1_000_000);
      hasCopy.set(true);
    }
  }

  /**
   * @param undone set once the copy has reported a safety snapshot, so that --force applies once
   */
  private record Rounds(
      Invocation in,
      AshlarFileSystem here,
      String source,
      AshlarFileSystem there,
      String target,
      JobSettings.Options options,
      Counters counters,
      AtomicBoolean undone) {
    void repeat(Duration every) throws IOException, InterruptedException {
      JobRunner runner =
          new JobRunner(
              "replication",
              source + " to " + in.text("to", "") + " as " + target,
              RealWorld.INSTANCE);
      // Once there is a copy, health warns when that is overdue, and not about each failure.
      try (var _ =
          new JobReporter(() ->
              here.admin()
                  .monitor(
                      counters.hasCopy.get()
                          ? new ReportJob(runner.report().status(), counters.lacks)
                          : runner.report(),
                      MasterReply.Done.class))) {
        repeat(every, runner);
      }
    }

    private void repeat(Duration every, JobRunner runner) throws IOException, InterruptedException {
      boolean succeeded = false;
      while (true) {
        long startNs = System.nanoTime();
        try {
          boolean force = in.has("force") && !succeeded && !undone.get();
          runner.runOrThrow(
              Job.measured(
                  () -> round(force, false),
                  () -> List.of(new JobStatus.Count("bytes_done", counters.sentBytes.get()))));
          succeeded = true;
          Thread.sleep(every.minusNanos(System.nanoTime() - startNs));
        } catch (AshlarException e) {
          if (!succeeded && isArgumentError(e.code())) {
            throw e;
          }
          counters.failures.incrementAndGet();
          in.terminal()
              .err()
              .println("ashlar replicate: will retry: " + Terminal.harmless(Program.explain(e)));
          Thread.sleep(
              ReplicationJob.isRefusal(e) ? every : Collections.min(List.of(every, RETRY)));
        }
      }
    }

    /** Whether a failure of the first round is due to the arguments. */
    private static boolean isArgumentError(ErrorCode code) {
      return Set.of(
              ErrorCode.INVALID,
              ErrorCode.NOT_FOUND,
              ErrorCode.NOT_DIRECTORY,
              ErrorCode.NOT_EMPTY,
              ErrorCode.PERMISSION,
              ErrorCode.UNSUPPORTED_VERSION)
          .contains(code);
    }

    ReplicationJob open(Consumer<String> notices, Consumer<Change> progress)
        throws AshlarException {
      if (clusterOfCopy(there) == here.admin().status().cluster()
          && (contains(source, target) || contains(target, source))) {
        throw new AshlarException(
            ErrorCode.INVALID,
            "The copy would overlap its source: give another cluster with --to, or another name with --as");
      }
      return new ReplicationJob(
          RealWorld.INSTANCE,
          side(in, here, source, notices),
          side(
              in,
              there,
              target,
              notice -> {
                undone.set(true);
                notices.accept(notice);
              }),
          progress,
          notices);
    }

    void round(boolean force, boolean awaitWriteBack) throws IOException {
      here.admin().markSnapshotsAsRoutine();
      there.admin().markSnapshotsAsRoutine();
      Replica.Point point;
      long bytes;
      try (Progress progress = Progress.start("replicate", in.terminal())) {
        ReplicationJob job =
            open(
                progress::say,
                change -> {
                  progress.bytes(change.dataBytes());
                  counters.sentBytes.addAndGet(change.dataBytes());
                });
        job.newestCommon().ifPresent(counters::copied);
        point = job.round(options, force, awaitWriteBack);
        bytes = progress.doneBytes();
        counters.lacks =
            job.missingLocks().stream()
                .map(lack -> "Replication of " + source + ": the copy lacks " + lack)
                .toList();
        if (in.has("volume")) {
          CopySettings.copySchedule(here, source, there, target);
        }
      }
      counters.copied(point);
      String sent = in.terminal().printable(source) + "@" + point.name();
      say(in, "Replicated " + sent + " (" + Sizes.human(bytes) + " of data)");
    }

    private static boolean contains(String outer, String inner) {
      return outer.equals("/") || (inner + "/").startsWith(outer + "/");
    }
  }
}
