package dev.ashlar.mount.cli;

import dev.ashlar.cli.ClusterOptions;
import dev.ashlar.cli.CommandOptions;
import dev.ashlar.cli.DescribedCommand;
import dev.ashlar.cli.ExitCode;
import dev.ashlar.cli.Invocation;
import dev.ashlar.cli.Program;
import dev.ashlar.cli.Terminal;
import dev.ashlar.cli.UsageException;
import dev.ashlar.cli.gateway.GatewayMonitor;
import dev.ashlar.cli.process.BackgroundProcess;
import dev.ashlar.cli.process.JavaCommand;
import dev.ashlar.cli.process.Logs;
import dev.ashlar.cli.process.ShutdownHook;
import dev.ashlar.cli.remote.Connection;
import dev.ashlar.cli.remote.CredentialsOption;
import dev.ashlar.cli.remote.KnownMasters;
import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.ClientConfig;
import dev.ashlar.mount.AshlarMount;
import dev.ashlar.mount.linux.MountOptions;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.RealWorld;
import dev.ashlar.protocol.internal.concurrent.Retry;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.security.Credentials;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.EnumSet;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import org.apache.commons.cli.Option;
import org.apache.commons.cli.Options;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** {@code ashlar mount}: serves a FUSE mount, by default from a background process. */
public final class MountCommand extends DescribedCommand {
  private static final Logger LOG = LoggerFactory.getLogger(MountCommand.class);
  private static final String READY = "Mounted ";
  private static final String WAITING = "Waiting for the cluster ";
  private static final Duration PROBE_TIMEOUT = Duration.ofSeconds(5);
  private static final Duration FOREVER = Duration.ofDays(36_500);
  private static final JavaCommand.Memory MEMORY = new JavaCommand.Memory(1024, 32, 1024);

  private final GatewayMonitor.Factory http;

  public MountCommand(GatewayMonitor.Factory http) {
    super(
        "mount MOUNTPOINT [--path REMOTE] [--read-only] [--allow-other] [--writeback] [--foreground]",
        "mount the cluster as a local file system",
        """
        Returns when the mount is ready. Needs Linux, and fusermount3 for users other than root.
        Data is durable after fsync or close; with --writeback, after fsync or within a second.
            Replaces a mount whose process has died.
        """,
        "ashlar mount /mnt/ashlar",
        "ashlar mount photos --path /photos --read-only");
    this.http = http;
  }

  @Override
  public Options options() {
    return CommandOptions.add(
        ClusterOptions.all().addOptions(http.options()),
        CommandOptions.value("path", "REMOTE", "the directory to mount; default /"),
        CommandOptions.flag("read-only", "refuse changes"),
        CommandOptions.flag("allow-other", "admit other users, subject to file permissions"),
        CommandOptions.flag("writeback", "queue changes to new directories, which is much faster"),
        CommandOptions.flag(
            "cache-names",
            "look up paths faster, but see renames by other clients up to 0.5s late"),
        CommandOptions.flag("foreground", "keep running until unmounted"),
        CommandOptions.flag("wait", "wait without a time limit until the masters answer"),
        CommandOptions.flag(
            "wait-in-background", "like --wait, but return if they do not answer within 5s"),
        CommandOptions.value(
            "options", "LIST", "any of suid,dev,noexec; default nosuid,nodev,exec"),
        CommandOptions.value(
            "io-timeout",
            "DURATION",
            "how long I/O waits for the cluster before it fails with EIO; default 60s"),
        CommandOptions.value(
            "log", "FILE", "default ~/.local/state/ashlar/, or stderr with --foreground"));
  }

  @Override
  public int run(Invocation in) throws UsageException, IOException, InterruptedException {
    Path target = mountPoint(in);
    ClientConfig config = Connection.config(in);
    Duration timeout = in.duration("io-timeout", config.masterDeadline());
    if (timeout.toSeconds() < 1) {
      throw new UsageException("--io-timeout must be at least 1s");
    }
    String remote = in.text("path", "/");
    MountOptions options =
        new MountOptions(
            String.join(",", config.masters()) + ":" + remote,
            AshlarMount.SUBTYPE,
            in.has("allow-other"),
            flags(in));
    http.check(in);
    Credentials own = in.has("writeback") ? CredentialsOption.loadForServing(in) : null;
    if (own != null && Objects.requireNonNullElse(own.identity().uid(), 0) != 0) {
      throw new UsageException(
          "--writeback needs credentials without a uid, because it cannot predict their permission checks");
    }
    if (!in.has("foreground")) {
      return startInBackground(in, target);
    }
    if (in.has("log")) {
      Logs.toFile(logFile(in, target));
    } else {
      Logs.toStandardError();
    }
    if (in.has("wait") || in.has("wait-in-background")) {
      AshlarMount.prepare(target);
      awaitCluster(in, config, remote);
    }
    try (AshlarFileSystem fs =
            AshlarFileSystem.connect(
                config.withMasterDeadline(timeout), CredentialsOption.loadForServing(in));
        GatewayMonitor monitor = http.open(in, fs.credentials(), 1);
        AshlarMount mount =
            AshlarMount.start(
                fs, remote, target, options, timeout, in.has("writeback"), in.has("cache-names"))) {
      KnownMasters.storeWhenLearned(fs, in);
      fs.admin().announce("mount", remote + " on " + target.normalize());
      if (monitor != null) {
        mount.observe(monitor.mount(target.normalize().toString()));
        monitor.addGateway(fs, config.masters());
      }
      ShutdownHook.onStop(() -> stop(mount, fs));
      ShutdownHook.install();
      in.terminal()
          .out()
          .println(
              READY
                  + Terminal.harmless(remote + " on " + target)
                  + " (pid "
                  + ProcessHandle.current().pid()
                  + ")");
      in.terminal().out().flush();
      mount.awaitUnmount();
      LOG.info("{} was unmounted", target);
    }
    return ExitCode.GOOD;
  }

  private static void awaitCluster(Invocation in, ClientConfig config, String remote)
      throws IOException {
    Credentials credentials = CredentialsOption.loadForServing(in);
    Calls.Action<AshlarException> probe =
        () -> {
          try (AshlarFileSystem fs =
              AshlarFileSystem.connect(config.withMasterDeadline(PROBE_TIMEOUT), credentials)) {
            var _ = fs.resolve(remote);
          }
        };
    try {
      probe.run();
      return;
    } catch (AshlarException e) {
      if (!Retry.isTemporary(e)) {
        throw e;
      }
      in.terminal()
          .out()
          .println(
              WAITING
                  + "(pid "
                  + ProcessHandle.current().pid()
                  + "): "
                  + Terminal.harmless(Program.explain(e)));
      in.terminal().out().flush();
    }
    try {
      new Retry(RealWorld.INSTANCE, FOREVER).run(probe);
    } catch (AshlarException e) {
      LOG.error("Cannot mount {}: {}", remote, Program.explain(e)); // the command may have returned
      throw e;
    }
  }

  static Path mountPoint(Invocation in) throws UsageException {
    String text = in.operands(1, 1, "a mount point").getFirst();
    if (text.isEmpty()) {
      throw new UsageException("The mount point must not be empty");
    }
    return Path.of(text).toAbsolutePath();
  }

  private static void stop(AshlarMount mount, AshlarFileSystem fs) throws IOException {
    try (fs) {
      mount.close();
    }
  }

  private static Set<MountOptions.Flag> flags(Invocation in) throws UsageException, IOException {
    Set<MountOptions.Flag> flags = EnumSet.of(MountOptions.Flag.NOSUID, MountOptions.Flag.NODEV);
    for (String word : in.text("options", "rw").split(",", -1)) {
      MountOptions.Flag flag =
          Arrays.stream(MountOptions.Flag.values())
              .filter(f -> word.equals(f.option()) || word.equals(f.opposite()))
              .findFirst()
              .orElseThrow(() -> new UsageException("Unknown mount option '" + word + "'"));
      if (word.equals(flag.option())) {
        flags.add(flag);
      } else {
        flags.remove(flag);
      }
    }
    Credentials credentials = CredentialsOption.loadForServing(in);
    if (in.has("read-only") || (credentials != null && credentials.identity().readOnly())) {
      flags.add(MountOptions.Flag.RO);
    }
    return flags;
  }

  private static Path logFile(Invocation in, Path target) throws IOException, UsageException {
    Path log =
        Logs.chosenFile(in, "mount" + target.normalize().toString().replace('/', '-') + ".log");
    if (log.startsWith(target.normalize())) {
      throw new UsageException(
          "The log " + log + " would be inside the mount; choose another --log");
    }
    return Logs.prepareFile(log);
  }

  private static int startInBackground(Invocation in, Path target)
      throws IOException, InterruptedException, UsageException {
    List<String> arguments =
        new ArrayList<>(
            List.of("mount", target.toString(), "--foreground", "--log=" + logFile(in, target)));
    // The new process has another working directory.
    arguments.add(
        "--credentials=" + Objects.toString(CredentialsOption.directoryForServing(in), ""));
    for (Option option : in.line().getOptions()) {
      if (!Set.of("log", ClusterOptions.CREDENTIALS).contains(option.getLongOpt())) {
        arguments.add(
            "--" + option.getLongOpt() + (option.hasArg() ? "=" + option.getValue() : ""));
      }
    }
    return BackgroundProcess.start(
        "mount",
        target.toString(),
        JavaCommand.server(JavaCommand.Kind.FULL, MEMORY, arguments),
        line ->
            line.startsWith(READY) || (in.has("wait-in-background") && line.startsWith(WAITING)),
        in.terminal().out()::println,
        in.terminal());
  }
}
