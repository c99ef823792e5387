package dev.ashlar.launcher.completion;

import dev.ashlar.cli.ClusterOptions;
import dev.ashlar.cli.Durations;
import dev.ashlar.cli.Invocation;
import dev.ashlar.cli.Terminal;
import dev.ashlar.cli.remote.Connection;
import dev.ashlar.cli.remote.CredentialsOption;
import dev.ashlar.cli.status.DiskDetailsQuery;
import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.RealWorld;
import dev.ashlar.protocol.internal.concurrent.WorkerThread;
import dev.ashlar.protocol.internal.disk.DiskDetails;
import dev.ashlar.protocol.internal.disk.Drive;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.message.AccessKey;
import dev.ashlar.protocol.message.ClusterStatus;
import dev.ashlar.protocol.message.Inventory;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.SiteJob;
import dev.ashlar.volume.lifecycle.VolumeService;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.stream.Stream;
import org.apache.commons.cli.DefaultParser;
import org.apache.commons.cli.ParseException;

/**
 * Looks up names for completion in the running cluster. A user is waiting at the prompt, so a
 * lookup has a short time limit, and any failure yields no names.
 */
record ClusterNames(Terminal terminal) implements Completer.Names {
  private static final String TIMEOUT_VARIABLE = "ASHLAR_COMPLETION_TIMEOUT";
  private static final Duration DEFAULT_TIMEOUT = Duration.ofSeconds(2);
  private static final int MAX_ENTRIES = 1_000;

  @Override
  public List<String> find(ValueKind kind, String prefix, List<String> connection) {
    try {
      String configured = terminal.variable(TIMEOUT_VARIABLE);
      Duration timeout = configured == null ? DEFAULT_TIMEOUT : Durations.parse(configured);
      Invocation in = invocation(connection);
      FutureTask<List<String>> lookup =
          new FutureTask<>(() -> {
            try (AshlarFileSystem fs =
                AshlarFileSystem.connect(Connection.config(in), CredentialsOption.load(in))) {
              return names(fs, kind, prefix);
            }
          });
      new WorkerThread("completion").start(lookup::run);
      return lookup.get(timeout.toMillis(), TimeUnit.MILLISECONDS);
    } catch (ParseException | IllegalArgumentException | ExecutionException | TimeoutException e) {
      return List.of();
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      return List.of();
    }
  }

  /** The shell has not expanded the line, so a path to credentials may still start with a tilde. */
  private Invocation invocation(List<String> connection) throws ParseException {
    String home = terminal.variable("HOME");
    String[] words =
        connection.stream()
            .map(word -> home != null && word.startsWith("~/") ? home + word.substring(1) : word)
            .toArray(String[]::new);
    return new Invocation(new DefaultParser().parse(ClusterOptions.all(), words), terminal);
  }

  private static List<String> names(AshlarFileSystem fs, ValueKind kind, String prefix)
      throws AshlarException {
    return switch (kind) {
      case PATH, DIRECTORY -> paths(fs, prefix, kind == ValueKind.DIRECTORY);
      case DIRECTORY_SNAPSHOT ->
          fs.snapshots().listWithSafetySnapshots(0).stream()
              .map(snapshot -> snapshot.path() + "@" + snapshot.name())
              .toList();
      case VOLUME, NEW_VOLUME_SNAPSHOT, VOLUME_SNAPSHOT, VOLUME_OR_SNAPSHOT ->
          volumes(fs, kind, prefix);
      case DISK -> disks(fs, prefix);
      case SERVER -> fs.admin().inventory().servers().stream().map(Inventory.Server::name).toList();
      case MASTER ->
          fs.admin().status().masters().stream().map(ClusterStatus.Master::name).toList();
      case LOSS -> prefix.contains("=") ? losses(fs) : List.of("server=", "domain=", "disk=");
      case REPLICATION_JOB -> fs.snapshots().siteJobs().stream().map(SiteJob::name).toList();
      case S3_KEY -> fs.accessKeys().list().stream().map(AccessKey::name).toList();
      default -> throw new IllegalArgumentException(kind + " is no name in the cluster");
    };
  }

  /** Reads one page of the directory, starting at the typed name. A directory ends with a slash. */
  private static List<String> paths(AshlarFileSystem fs, String prefix, boolean onlyDirectories)
      throws AshlarException {
    String directory = prefix.substring(0, prefix.lastIndexOf('/') + 1);
    String start = prefix.substring(directory.length());
    long inode = fs.resolve(directory).attr().inode();
    MasterReply.Entries page = fs.readdir(inode, start, MAX_ENTRIES);
    List<MasterReply.Entry> entries = new ArrayList<>();
    if (!start.matches("\\.{0,2}")) { // a page begins after the name that it starts at
      Calls.attempt(
          () -> entries.add(new MasterReply.Entry(start, fs.lookup(inode, start))),
          ErrorCode.NOT_FOUND);
    }
    entries.addAll(page.entries());
    Stream<String> paths =
        entries.stream()
            .filter(entry -> !start.isEmpty() || !entry.name().startsWith("."))
            .filter(entry -> !onlyDirectories || entry.attr().isDirectory())
            .map(entry -> directory + entry.name() + (entry.attr().isDirectory() ? "/" : ""));
    // With further matches, the typed text keeps the shell from inserting this page's common
    // prefix.
    boolean incomplete =
        page.more() && (entries.isEmpty() || entries.getLast().name().startsWith(start));
    return Stream.concat(incomplete ? Stream.of(prefix) : Stream.empty(), paths).toList();
  }

  private static List<String> volumes(AshlarFileSystem fs, ValueKind kind, String prefix)
      throws AshlarException {
    boolean snapshots =
        kind == ValueKind.VOLUME_SNAPSHOT
            || (kind == ValueKind.VOLUME_OR_SNAPSHOT && prefix.contains("@"));
    return new VolumeService(fs, RealWorld.INSTANCE, "completion", DEFAULT_TIMEOUT)
        .names(prefix).stream()
            .filter(name -> name.isSnapshot() == snapshots)
            .map(name -> name + (kind == ValueKind.NEW_VOLUME_SNAPSHOT ? "@" : ""))
            .toList();
  }

  /** Offers the ids, and once the user has begun to type, the other names of each disk too. */
  private static List<String> disks(AshlarFileSystem fs, String prefix) throws AshlarException {
    Map<String, DiskDetails> details =
        prefix.isEmpty() ? Map.of() : DiskDetailsQuery.fetch(fs.admin());
    List<String> names = new ArrayList<>();
    for (Inventory.Disk disk : fs.admin().inventory().disks()) {
      names.add(disk.id());
      if (!prefix.isEmpty() || disk.id().isEmpty()) {
        names.add(disk.server() + ":" + disk.path());
      }
      DiskDetails known = details.get(disk.id());
      for (Drive drive : known == null ? List.<Drive>of() : known.drives()) {
        names.addAll(List.of(drive.serial(), disk.server() + ":" + drive.device()));
      }
    }
    return names.stream().filter(name -> !name.isEmpty()).toList();
  }

  private static List<String> losses(AshlarFileSystem fs) throws AshlarException {
    Inventory inventory = fs.admin().inventory();
    return Stream.concat(
            inventory.servers().stream()
                .flatMap(
                    server -> Stream.of("server=" + server.name(), "domain=" + server.domain())),
            inventory.disks().stream()
                .filter(disk -> !disk.id().isEmpty())
                .map(disk -> "disk=" + disk.id()))
        .toList();
  }
}
