package dev.ashlar.launcher.local;

import dev.ashlar.cli.ClusterOptions;
import dev.ashlar.cli.CommandOptions;
import dev.ashlar.cli.DescribedCommand;
import dev.ashlar.cli.Durations;
import dev.ashlar.cli.FailedException;
import dev.ashlar.cli.Invocation;
import dev.ashlar.cli.Program;
import dev.ashlar.cli.UsageException;
import dev.ashlar.cli.config.Addresses;
import dev.ashlar.cli.config.Setting;
import dev.ashlar.cli.gateway.InsecureOption;
import dev.ashlar.client.ClientConfig;
import dev.ashlar.host.server.BusyWorkload;
import dev.ashlar.host.server.HttpOption;
import java.io.IOException;
import java.nio.file.Files;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.apache.commons.cli.Option;
import org.apache.commons.cli.Options;
import org.jspecify.annotations.Nullable;

/** {@code ashlar up}: starts a cluster on this machine. */
public final class UpCommand extends DescribedCommand {
  public static final Duration DOWN_AFTER = Duration.ofSeconds(15);
  private static final int SERVERS = 10;
  private static final int MAX_DISKS = 64;
  private static final int MAX_PORT = 65000;

  public UpCommand() {
    super(
        "up [--dir D] [--masters N] [--servers 10] [--disks 1] [--policy rs-6-3] [--port P] [--capacity SIZE] [--processes] [--secure] [--s3] [--busy] [--used] [--detach]",
        "start a local cluster, or restart its stopped servers",
        """
        By default one master and all chunk servers run in a single process. With --processes, each server
        runs in its own process and there are three masters.
        The cluster runs until Ctrl-C, or with --detach in the background until 'ashlar down'. Data and
        settings are kept in D, so a later 'up' needs only --dir.
        If some servers are already running, only the missing ones are started. --servers and --disks can be
        increased later. Other chunk server settings apply to each server when it next starts.
            --secure creates a CA in D/ca and credentials in D/credentials, and stays on for later starts.
            Each 'up' renews the certificates that expire within 90 days.
        --busy is for trials on a cluster that is in use. Its quota on / makes 'mount --writeback' synchronous
        until 'ashlar quota rm /'.
        --used also writes the data of 'ashlar fill' to a new cluster. Its disks have 75, 100 or 125 % of
        --capacity, which then defaults to 64MiB.
        """,
        "ashlar up --detach",
        "ashlar up --dir /tmp/try --processes --servers 12 --policy rs-8-2 --port 9000 --detach");
  }

  @Override
  public Options options() {
    Options options =
        CommandOptions.add(
            new Options(),
            CommandOptions.value(
                "dir",
                "D",
                "directory for data, settings and logs (default ./"
                    + ClusterDirectory.DEFAULT
                    + ")"),
            CommandOptions.value(
                "masters", "N", "the number of masters: 1, 3 or 5 (default 1; with --processes 3)"),
            CommandOptions.value("master-count", "N", "the same as --masters"),
            CommandOptions.value("server-count", "N", "the same as --servers"),
            CommandOptions.value(
                "timeout",
                "TIME",
                "give up if the start makes no progress for this long (default "
                    + Durations.exact(Readiness.STALL_LIMIT)
                    + ")"),
            CommandOptions.value(
                "servers", "N", "the number of chunk servers (default " + SERVERS + ")"),
            CommandOptions.value(
                "disks", "N", "the number of disks (directories) per chunk server (default 1)"),
            CommandOptions.value(
                "policy", "POLICY", "redundancy: rs-K-M, xor-K-1 or mirror-N (default rs-6-3)"),
            CommandOptions.value(
                "port",
                "P",
                "client port on loopback; the servers use the ports after it (default "
                    + ClientConfig.DEFAULT_PORT
                    + ")"),
            CommandOptions.value(
                "down-after",
                "TIME",
                "rebuild a server's data after it has been unreachable this long (default "
                    + Durations.exact(DOWN_AFTER)
                    + ")"),
            CommandOptions.value(
                HttpOption.NAME,
                "HOST:PORT",
                "address of the console and metrics, or 'off' (default 'auto': loopback, port P+9 if free)"),
            CommandOptions.flag(
                "s3",
                "also start an S3 gateway on port P-1, and print a key; stays on for later starts"),
            CommandOptions.flag("processes", "run each server in a separate process"),
            CommandOptions.flag(
                "secure", "require mutual TLS; an administrator is in D/credentials/admin"),
            InsecureOption.option(),
            CommandOptions.flag(
                "detach", "run in the background; return when the cluster is ready"));
    ServerSettings.addTo(options);
    return options;
  }

  @Override
  public int run(Invocation typed) throws UsageException, IOException, InterruptedException {
    Invocation in = withShortCountNames(typed);
    Duration timeout = in.duration("timeout", Readiness.STALL_LIMIT);
    if (timeout.toSeconds() < 1) {
      throw new UsageException("--timeout must be 1s or longer");
    }
    in.operands(0, 0, "options only");
    ClusterDirectory directory = ClusterDirectory.of(in.text("dir", ClusterDirectory.DEFAULT));
    if (Boolean.getBoolean(LocalCluster.BACKGROUND)) {
      LocalCluster detached =
          new LocalCluster(directory, ClusterSettings.load(directory.settings()), in.terminal());
      detached.setTimeout(timeout);
      return detached.serveInBackground();
    }
    ClusterSettings requested = requestedSettings(in);
    if (!Files.exists(directory.settings())) {
      requested.check(); // before anything is created
      requireProtectedConsole(in, requested);
    }
    directory.create();
    LocalCluster cluster;
    LocalCluster.Started started;
    try (var _ = directory.lock()) {
      boolean known = Files.exists(directory.settings());
      ClusterSettings kept = known ? ClusterSettings.load(directory.settings()) : requested;
      ClusterSettings settings = known ? merged(kept, requested, in) : requested;
      settings.check();
      if (!settings.http().equals(kept.http())) {
        requireProtectedConsole(in, settings);
      }
      boolean becomesUsed = settings.each().used() && !settings.formed();
      if (!settings.secure() && !in.text(ClusterOptions.CREDENTIALS, "").isEmpty()) {
        throw new UsageException("A local cluster creates its own credentials: use --secure");
      }
      cluster = new LocalCluster(directory, settings, in.terminal());
      cluster.setTimeout(timeout);
      started = cluster.start(in.has("detach"));
      if (becomesUsed || in.has(BusyWorkload.NAME)) {
        cluster.makeBusy();
      }
      if (becomesUsed) {
        cluster.makeUsed();
      }
      cluster.startS3(in.has("s3"));
    }
    return cluster.supervise(started);
  }

  private static void requireProtectedConsole(Invocation in, ClusterSettings settings)
      throws UsageException {
    if (new LocalHttp(settings).isChosenWithoutCredentials() && !in.has(InsecureOption.NAME)) {
      InsecureOption.requireLoopback(
          HttpOption.NAME,
          Addresses.resolve(Setting.flag("--http", settings.http()), HttpOption.MASTER_PORT),
          "add --secure");
    }
  }

  /** Replaces --master-count and --server-count with --masters and --servers. */
  private Invocation withShortCountNames(Invocation in) throws UsageException {
    List<String> words = new ArrayList<>();
    for (Option given : in.line().getOptions()) {
      words.add(
          "--"
              + given.getLongOpt().replace("-count", "s")
              + (given.hasArg() ? "=" + given.getValue() : ""));
    }
    words.addAll(in.operands());
    return new Invocation(Program.parse(this, words), in.terminal());
  }

  /** Returns the settings from the flags, with the defaults for a new cluster. */
  private static ClusterSettings requestedSettings(Invocation in) throws UsageException {
    int masters =
        in.integer("masters", in.has("processes") ? 3 : 1, 1, ClusterSettings.MAX_MASTERS);
    if (masters % 2 == 0) {
      throw new UsageException(
          "--masters must be 1, 3 or 5: an even number tolerates no more failures than the odd number below it");
    }
    String policy = CommandOptions.policy("--policy", in.text("policy", "rs-6-3"));
    return new ClusterSettings(
        ClusterSettings.firstNames(masters),
        in.integer("servers", SERVERS, 1, ClusterSettings.MAX_SERVERS),
        in.integer("disks", 1, 1, MAX_DISKS),
        policy,
        in.integer("port", ClientConfig.DEFAULT_PORT, 1, MAX_PORT),
        in.has("processes"),
        in.duration("down-after", DOWN_AFTER),
        ServerSettings.of(in),
        false,
        in.has("secure"),
        ClusterSettings.normalizeHttp(in.text(HttpOption.NAME, LocalHttp.AUTO)));
  }

  /** Applies the flags that may still change to the stored settings. */
  private static ClusterSettings merged(
      ClusterSettings kept, ClusterSettings requested, Invocation in) throws IOException {
    requireUnchanged(in, "masters", kept.masters(), requested.masters());
    requireUnchanged(in, "policy", kept.policy(), requested.policy());
    requireUnchanged(in, "port", kept.port(), requested.port());
    if (requested.each().used() && !kept.each().used()) {
      throw new FailedException("--used creates a new cluster: give it another --dir");
    }
    return new ClusterSettings(
        kept.masterNames(),
        requireNotSmaller(in, "servers", kept.servers(), requested.servers()),
        requireNotSmaller(in, "disks", kept.disks(), requested.disks()),
        kept.policy(),
        kept.port(),
        kept.processes() || in.has("processes"),
        in.text("down-after") == null ? kept.downAfter() : requested.downAfter(),
        requested.each().over(kept.each()),
        kept.formed(),
        kept.secure() || requested.secure(),
        in.has(HttpOption.NAME) ? requested.http() : kept.http());
  }

  private static void requireUnchanged(Invocation in, String flag, Object kept, Object requested)
      throws FailedException {
    if (in.text(flag) != null && !kept.equals(requested)) {
      throw new FailedException(
          "This cluster was created with --"
              + flag
              + " "
              + kept
              + ", which cannot be changed to "
              + requested
              + ": omit the option, "
              + (flag.equals("policy")
                  ? "and use 'ashlar policy default'"
                  : "or create a new cluster in another --dir"));
    }
  }

  private static int requireNotSmaller(Invocation in, String flag, int kept, int requested)
      throws FailedException {
    @Nullable String given = in.text(flag);
    if (given != null && requested < kept) {
      throw new FailedException(
          "This cluster has --"
              + flag
              + " "
              + kept
              + ", which can grow but not shrink to "
              + requested);
    }
    return given == null ? kept : requested;
  }
}
