package dev.ashlar.host.setup;

import dev.ashlar.cli.Action;
import dev.ashlar.cli.CommandOptions;
import dev.ashlar.cli.CompoundCommand;
import dev.ashlar.cli.ExitCode;
import dev.ashlar.cli.FailedException;
import dev.ashlar.cli.Invocation;
import dev.ashlar.cli.Program;
import dev.ashlar.cli.Terminal;
import dev.ashlar.cli.UsageException;
import dev.ashlar.cli.config.ConfigFile;
import dev.ashlar.cli.config.Setting;
import dev.ashlar.cli.config.ValueSyntax;
import dev.ashlar.cli.output.JsonOutput;
import dev.ashlar.cli.remote.Connection;
import dev.ashlar.cli.remote.CredentialsOption;
import dev.ashlar.cli.replication.ReplicateCommand;
import dev.ashlar.cli.replication.SiteActions;
import dev.ashlar.client.Paths;
import dev.ashlar.host.setup.machine.Host;
import dev.ashlar.host.setup.membership.HostCredentials;
import dev.ashlar.host.setup.membership.Invitation;
import dev.ashlar.linux.LocalFiles;
import dev.ashlar.pki.CertificateAuthority;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.SafeText;
import dev.ashlar.protocol.message.SiteJob;
import dev.ashlar.protocol.security.Credentials;
import dev.ashlar.protocol.security.IdentityRole;
import dev.ashlar.protocol.security.PeerIdentity;
import dev.ashlar.replication.job.Promotion;
import java.io.Closeable;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.apache.commons.cli.Option;

/** {@code ashlar replication}: runs {@code replicate} as a service of this host. */
public final class ReplicationCommand extends CompoundCommand {
  /** The options of {@code replicate} that a job stores. */
  private static final List<String> STORED =
      List.of(
          "volume",
          "volumes",
          "prefix",
          "s3-keys",
          "as",
          "every",
          "keep",
          "retain",
          "lock",
          "with-snapshots",
          "http");

  private static final String DIRECTORY = "directory";
  private static final String TO = "to";
  private static final String JOB = "job";

  /** The service's credentials for this cluster, if those of a client are not enough. */
  private static final String OWN_CREDENTIALS = "own-credentials";

  /** Separates the directories of a job with a name. No path has it. */
  private static final String SEPARATOR = " // ";

  private static final Option ERROR_AS_JSON =
      CommandOptions.flag("json", "report an error as JSON");

  private final Host host;
  private final ReplicateCommand replicate;

  public ReplicationCommand(Host host, ReplicateCommand replicate) {
    super(
        "replication",
        "set up and manage replication to another cluster as a service (see also 'replicate')",
        """
        'replication' manages jobs that run permanently, as systemd services. To copy changes once or in the
        foreground, use 'ashlar replicate'.

        'add' reads the output of 'ashlar invite --replication' from the other cluster, and starts the service
        ashlar-replicate@NAME. By default, the service copies the changes every five minutes; each such transfer is a round.
        Repeat 'add' to change the options or to renew the credentials.
        A job with volumes or with several directories fails over as a whole. Add it on several hosts to survive the
        loss of one host. For a job with a single directory or volume, 'back' only stops the service and fetches the
        changes. A snapshot keeps any data that 'back' replaces.
        """,
        "ssh site2 ashlar invite site1 --replication | ashlar replication add buckets /buckets --lock 7d",
        "ssh site2 ashlar invite site1 --replication | ashlar replication add site /buckets /home --volumes --s3-keys",
        "ashlar replication list",
        "ashlar replication status site",
        "ashlar replication sync site",
        "ashlar replication switch site",
        "ashlar replication back site",
        "ashlar replication promote site",
        "ashlar replication drill site",
        "ashlar replication drill site --end",
        "ashlar replication rm site",
        "ashlar replication run site");
    this.host = host;
    this.replicate = replicate;
  }

  private static String unit(String name) {
    return "ashlar-replicate@" + name + ".service";
  }

  @Override
  public List<Action> subcommands() {
    Option[] addOptions =
        Stream.concat(
                STORED.stream().map(replicate.options()::getOption),
                Stream.of(force("replace a site of the job that was lost")))
            .toArray(Option[]::new);
    return List.of(
        onHost(
            "add NAME [DIR]...",
            "create or change a job, and start its service on this host",
            addOptions),
        onCluster(
            "list",
            "list the jobs of this cluster, with the age of each copy",
            JsonOutput.option()),
        onCluster(
            "status [NAME]",
            "show the state of a job in detail; without NAME, list all jobs",
            JsonOutput.option()),
        onHost(
            "sync NAME",
            "copy the changes now, and wait until they have arrived",
            force("discard changes that were made to the copy")),
        onHost("switch NAME", "hand the job's data over to the other site, without any loss"),
        onHost(
            "back NAME",
            "take the job's data back from the other site",
            force("go on even if the copy was not promoted")),
        onCluster(
            "promote NAME",
            "at the site of the copy: take over after the source was lost",
            ERROR_AS_JSON),
        onCluster(
            "drill NAME",
            "at the site of the copy: make writable clones of the copy, to rehearse a failover",
            CommandOptions.flag("end", "remove the clones"),
            ERROR_AS_JSON),
        onHost(
            "rm NAME",
            "end a job in both clusters, and remove its service",
            force("remove only the service, without contacting the clusters")),
        onHost("run NAME", "for systemd: run a job in the foreground"));
  }

  /** Earlier releases accepted --force with every action. */
  @Override
  protected boolean ignores(String option) {
    return "force".equals(option);
  }

  private static Option force(String description) {
    return CommandOptions.flag("force", description);
  }

  /** An action that needs only a cluster. */
  private static Action onCluster(String usage, String summary, Option... options) {
    return Action.withExitCode(
        usage,
        summary,
        in -> new SiteActions(in).run(usage.split(" ", 2)[0], in.operands()),
        options);
  }

  /** An action that needs the job's configuration on this host. */
  private Action onHost(String usage, String summary, Option... options) {
    return Action.withExitCode(
        usage,
        summary,
        in -> runOnHost(in, usage.split(" ", 2)[0]),
        Stream.concat(Stream.of(options), Stream.of(ERROR_AS_JSON)).toArray(Option[]::new));
  }

  private int runOnHost(Invocation in, String action)
      throws UsageException, IOException, InterruptedException {
    List<String> words =
        in.operands(
            1,
            1 + SiteJob.MAX_DIRECTORIES,
            "NAME and at most " + SiteJob.MAX_DIRECTORIES + " directories");
    String name = words.getFirst();
    if (!name.matches("\\w[\\w.-]{0,63}")) {
      throw new UsageException(
          "The NAME of a job has up to 64 letters, digits and the characters . _ -");
    }
    Path home = host.etc.resolve("replication").resolve(name);
    if (action.equals("add")) {
      add(in, name, home, words.subList(1, words.size()));
      return ExitCode.GOOD;
    }

    Map<String, String> job = read(in, home);
    switch (action) {
      case "run" -> { // the service
        try {
          if (job.containsKey(JOB)) {
            job.put("serve", "");
          }
          if (Files.exists(home.resolve(OWN_CREDENTIALS))) {
            job.put("credentials", home.resolve(OWN_CREDENTIALS).toString());
          }
          return run(in, job, home);
        } catch (Promotion.JobStopped e) {
          in.terminal().err().println(Terminal.harmless("ashlar replication: " + e.getMessage()));
          return ExitCode.GOOD;
        }
      }
      case "sync" -> {
        job.keySet().removeAll(List.of("every", "http"));
        job.putAll(in.has("force") ? Map.of("force", "") : Map.of());
      }
      case "switch" -> {
        if (!job.containsKey(JOB)) {
          throw new UsageException(
              "A job for a single directory or volume cannot switch: run 'sync', and then 'ashlar promote' at its copy");
        }
        job.keySet().removeAll(List.of("every", "http"));
        job.put(action, "");
      }
      case "back" -> {
        if (job.containsKey(JOB)) {
          job.keySet().removeAll(List.of("every", "http"));
          job.put(action, "");
          break;
        }
        Invocation back = invocation(in, reverse(in, job, home));
        if (!in.has("force")) {
          ReplicateCommand.requirePromoted(back);
        }
        host.run("systemctl", "stop", unit(name));
        return replicate.run(back);
      }
      case "rm" -> {
        host.run("systemctl", "disable", "--now", unit(name));
        job.keySet().retainAll(List.of(DIRECTORY, JOB, "volume", "as", TO));
        job.put("end", "");
        int result = in.has("force") ? ExitCode.GOOD : run(in, job, home);
        host.machine.delete(home);
        return result;
      }
      default -> throw new IllegalArgumentException(action);
    }
    return run(in, job, home);
  }

  private void add(Invocation in, String name, Path home, List<String> directory)
      throws UsageException, IOException {
    Invitation invitation = Invitation.read(in.terminal().in());
    if (invitation.isForServer()) {
      throw new UsageException("This invitation is for a server: make one with --replication");
    }
    Map<String, String> job =
        new TreeMap<>(Map.of(TO, String.join(",", invitation.masters()), "every", "5m"));
    if ((directory.size() != 1 && !in.has("volume"))
        || Stream.of("volumes", "prefix", "s3-keys").anyMatch(in::has)) {
      job.put(JOB, name);
      job.remove("every"); // the job keeps its interval
      job.putAll(in.has("force") ? Map.of("force", "") : Map.of());
    }
    if (!directory.isEmpty()) {
      job.put(
          DIRECTORY,
          job.containsKey(JOB)
              ? String.join(SEPARATOR, normalized(directory))
              : directory.getFirst());
    }
    STORED.stream().filter(in::has).forEach(option -> job.put(option, in.text(option, "")));
    if (job.values().stream().anyMatch(SafeText::hasControls)) {
      throw new UsageException("A job cannot store a name with control characters");
    }
    boolean hasCa = Files.isReadable(host.ca.resolve(CertificateAuthority.KEY_FILE));
    if (in.has("s3-keys") && !hasCa) {
      throw new FailedException(
          "--s3-keys needs the CA in "
              + host.ca
              + ": run this command as root on a server of the cluster");
    }
    Path temporary = host.temporaryDirectory();
    try (Closeable _ = host.lock()) {
      invitation.unpack(host, temporary);
      ReplicateCommand.check(invocation(in, forward(job, temporary)));
      Host.makeDirectory(home, 0755);
      invitation.unpack(host, home.resolve("credentials"));
      host.giveToService(home.resolve("credentials"));
      if (job.containsKey(JOB)) {
        job.keySet().retainAll(List.of(JOB, TO, "http")); // the clusters have stored the rest
      }
      if (job.containsKey(JOB) && hasCa) {
        Path own = home.resolve(OWN_CREDENTIALS);
        host.machine.issue(
            host.ca,
            PeerIdentity.of(holder(), IdentityRole.REPLICATION),
            List.of(),
            own,
            HostCredentials.firstIssue(host, holder(), null));
        host.giveToService(own);
      }
      host.write(
          home.resolve("job.conf"),
          job.entrySet().stream()
              .map(line -> line.getKey() + "=" + ValueSyntax.quote(line.getValue()) + "\n")
              .collect(Collectors.joining()));
      host.run("systemctl", "enable", unit(name));
      host.run("systemctl", "restart", unit(name));
    } finally {
      LocalFiles.delete(temporary);
    }
    in.terminal()
        .out()
        .println(
            unit(name)
                + " runs. 'ashlar replication list' shows it, and health warns if the copy is overdue.");
  }

  /** The name in this host's credentials, so that their revocation covers the job. */
  private String holder() throws AshlarException {
    return Credentials.load(host.credentials.resolve(IdentityRole.CLIENT.label()))
        .identity()
        .name();
  }

  private static List<String> normalized(List<String> directories) throws UsageException {
    List<String> paths = new ArrayList<>();
    for (String directory : directories) {
      paths.add(Paths.normalize(CommandOptions.remote(directory)));
    }
    return paths;
  }

  private static Map<String, String> read(Invocation in, Path home)
      throws UsageException, IOException {
    Path file = home.resolve("job.conf");
    if (!Files.exists(file)) {
      throw new FailedException("This host has no such job: see " + home.getParent());
    }
    Set<String> keys = new HashSet<>(STORED);
    keys.addAll(List.of(DIRECTORY, JOB, TO));
    Map<String, String> job = new TreeMap<>();
    for (ConfigFile.Entry line : ConfigFile.read(file, keys).entries()) {
      job.put(
          line.key(),
          ValueSyntax.parse(line, false, in.terminal()::variable).stream()
              .map(Setting::text)
              .collect(Collectors.joining()));
    }
    return job;
  }

  private int run(Invocation in, Map<String, String> job, Path home)
      throws UsageException, IOException, InterruptedException {
    return replicate.run(invocation(in, forward(job, home.resolve("credentials"))));
  }

  private static Map<String, String> forward(Map<String, String> job, Path credentials) {
    Map<String, String> all = new TreeMap<>(job);
    all.put("to-credentials", credentials.toString());
    return all;
  }

  private static Map<String, String> reverse(Invocation in, Map<String, String> job, Path home)
      throws UsageException {
    String kind = job.containsKey("volume") ? "volume" : DIRECTORY;
    String source = job.getOrDefault(kind, "");
    return Map.of(
        kind,
        job.getOrDefault("as", source),
        "as",
        source,
        "cluster",
        job.getOrDefault(TO, ""),
        "credentials",
        home.resolve("credentials").toString(),
        TO,
        String.join(",", Connection.config(in).masters()),
        "to-credentials",
        Objects.toString(CredentialsOption.directory(in), ""),
        "force",
        "");
  }

  private Invocation invocation(Invocation in, Map<String, String> options) throws UsageException {
    List<String> line = new ArrayList<>();
    options.forEach((key, value) -> {
      if (!key.equals(DIRECTORY)) {
        line.add("--" + key + (replicate.options().getOption(key).hasArg() ? "=" + value : ""));
      } else if (options.containsKey(JOB)) {
        line.addAll(List.of(value.split(SEPARATOR, -1)));
      } else {
        line.add("/" + value);
      }
    });
    return new Invocation(Program.parse(replicate, line), in.terminal());
  }
}
