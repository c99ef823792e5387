package dev.ashlar.launcher.local;

import dev.ashlar.cli.FailedException;
import dev.ashlar.cli.Terminal;
import dev.ashlar.cli.UsageException;
import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.ClientConfig;
import dev.ashlar.host.admin.Confirmation;
import dev.ashlar.host.admin.MetadataCommand;
import dev.ashlar.host.admin.RecoveryCompletion;
import dev.ashlar.host.admin.RecoverySources;
import dev.ashlar.host.admin.RecoverySurvey;
import dev.ashlar.host.admin.RunningMasters;
import dev.ashlar.host.server.HttpOption;
import dev.ashlar.linux.AtomicFile;
import dev.ashlar.linux.LocalFiles;
import dev.ashlar.master.backup.KeptDirectory;
import dev.ashlar.master.backup.RestoredDirectory;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.internal.concurrent.Retry;
import dev.ashlar.protocol.internal.text.ShellWords;
import dev.ashlar.protocol.security.Credentials;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Stream;

/**
 * Recovers a local cluster that has lost a majority of its masters. The new directories of all
 * masters replace the old ones in one step, which a repeated run finishes.
 */
public final class LocalRecovery implements MetadataCommand.LocalClusters {
  /** Each further attempt takes a newer state from disks that had not answered before. */
  private static final int MAX_ATTEMPTS = 3;

  private static final Duration LEADER_SEARCH = Duration.ofSeconds(5);

  @Override
  public List<Path> masters(Path dir) throws IOException {
    ClusterDirectory local = new ClusterDirectory(dir);
    return Files.exists(local.settings())
        ? ClusterSettings.load(local.settings()).masterNames().stream().map(local::master).toList()
        : List.of();
  }

  @Override
  public void restore(Path dir, Terminal terminal)
      throws UsageException, IOException, InterruptedException {
    ClusterDirectory directory = new ClusterDirectory(dir);
    try (var _ = directory.lock()) {
      List<Path> masters = masters(dir);
      if (2 * masters.stream().filter(master -> !RestoredDirectory.isEmpty(master)).count()
          > masters.size()) {
        throw new AshlarException(
            ErrorCode.NOT_EMPTY,
            "A majority of the directories in %s is not empty: start the cluster with 'ashlar up'. If they are damaged, run %s"
                .formatted(
                    directory.masters(), ShellWords.command("ashlar recover --dir %s", dir)));
      }
      replaceMasters(directory, false, terminal, Confirmation.GIVEN);
    }
  }

  @Override
  public void recover(Path dir, Terminal terminal, Confirmation confirmation)
      throws UsageException, IOException, InterruptedException {
    ClusterDirectory directory = new ClusterDirectory(dir);
    ClusterSettings settings = ClusterSettings.load(directory.settings());
    LocalCredentials credentials = new LocalCredentials(directory, settings);
    try (var _ = directory.lock()) {
      Confirmation beforeAccept = confirmation;
      for (int attempt = 0; attempt < MAX_ATTEMPTS; attempt++) {
        if (attempt > 0 || !awaitsDecision(directory, settings)) {
          replaceMasters(directory, true, terminal, confirmation);
          beforeAccept = Confirmation.GIVEN;
        }
        directory.create();
        LocalCluster cluster = new LocalCluster(directory, settings, terminal);
        cluster.startForRecovery();
        try (AshlarFileSystem fs = credentials.connect()) {
          if (new RecoveryCompletion(fs, terminal).run(beforeAccept)) {
            cluster.startS3(false);
            return;
          }
        }
        var _ = DownCommand.stop(runningMasters(directory, settings));
      }
      throw new FailedException(
          "The disks with the newest state answer only at times. See the logs in "
              + directory.root()
              + ", and run 'ashlar recover' again");
    }
  }

  private static boolean awaitsDecision(ClusterDirectory directory, ClusterSettings settings)
      throws IOException {
    if (runningMasters(directory, settings).isEmpty()) {
      return false;
    }
    try (AshlarFileSystem fs =
        AshlarFileSystem.connect(
            ClientConfig.of(addresses(settings)).withMasterDeadline(LEADER_SEARCH),
            new LocalCredentials(directory, settings).admin())) {
      return RecoveryCompletion.isUnderWay(fs);
    } catch (AshlarException e) {
      if (!Retry.isTemporary(e)) {
        throw e;
      }
      return false;
    }
  }

  /** The client tries the neighboring ports of a single address, unless it is listed twice. */
  private static List<String> addresses(ClusterSettings settings) {
    return Stream.concat(
            settings.masterAddresses().stream(), settings.masterAddresses().stream().limit(1))
        .toList();
  }

  private static boolean hasFiles(Path top) throws IOException {
    if (Files.notExists(top)) {
      return false;
    }
    try (Stream<Path> tree = Files.walk(top)) {
      return tree.anyMatch(path -> !Files.isDirectory(path, LinkOption.NOFOLLOW_LINKS));
    }
  }

  private static Map<String, ProcessHandle> runningMasters(
      ClusterDirectory directory, ClusterSettings settings) throws IOException {
    Map<String, ProcessHandle> running = directory.processes();
    running
        .keySet()
        .removeIf(
            name -> !name.equals(LocalCluster.EMBEDDED) && !settings.masterNames().contains(name));
    return running;
  }

  private static void replaceMasters(
      ClusterDirectory directory,
      boolean acceptFollows,
      Terminal terminal,
      Confirmation confirmation)
      throws UsageException, IOException, InterruptedException {
    ClusterSettings settings = ClusterSettings.load(directory.settings());
    Path partial = directory.root().resolve("masters.recovering");
    Path complete = directory.root().resolve("masters.recovered");
    List<Path> directories = new ArrayList<>();
    for (String name : settings.masterNames()) {
      directories.add(directory.master(name));
      directories.add(complete.resolve(name)); // the result of an interrupted run
    }
    LocalFiles.delete(partial);
    try {
      prepare(directory, settings, directories, partial, acceptFollows, terminal, confirmation);
      var _ = DownCommand.stop(runningMasters(directory, settings));
      if (Files.exists(complete)) {
        var _ = KeptDirectory.keep(complete);
      }
      AtomicFile.install(partial, complete);
    } finally {
      LocalFiles.discard(partial);
    }
    if (hasFiles(directory.masters())) {
      terminal
          .out()
          .println(
              "The old directories are now in " + KeptDirectory.keep(directory.masters()) + ".");
    } else {
      LocalFiles.delete(directory.masters());
    }
    AtomicFile.rename(complete, directory.masters());
  }

  /** If the cluster is stopped, its chunk servers run meanwhile. */
  private static void prepare(
      ClusterDirectory directory,
      ClusterSettings settings,
      List<Path> directories,
      Path target,
      boolean acceptFollows,
      Terminal terminal,
      Confirmation confirmation)
      throws UsageException, IOException, InterruptedException {
    List<LocalServers.Member> servers = new LocalServers(directory, settings).servers();
    List<String> addresses =
        servers.stream()
            .map(server -> ClusterSettings.HOST + ":" + server.ports().getFirst())
            .toList();
    Set<String> running = directory.processes().keySet();
    boolean stopped =
        !running.contains(LocalCluster.EMBEDDED)
            && Collections.disjoint(running, settings.serverNames());
    List<String> masters =
        runningMasters(directory, settings).isEmpty() ? List.of() : settings.masterAddresses();
    Credentials admin = new LocalCredentials(directory, settings).admin();
    try (RunningMasters others = new RunningMasters(admin)) {
      others.requireNoMajority(masters);
    }
    try (EmbeddedCluster _ =
            stopped
                ? EmbeddedCluster.start(directory, servers, true, HttpOption.OFF, terminal)
                : null;
        RecoverySurvey survey =
            new RecoverySurvey(
                new RecoverySources(directories, masters, List.of(), addresses, false),
                admin,
                target.resolve("scratch"),
                terminal)) {
      var _ = survey.run();
      confirmation.require("Recover the cluster from this state?");
      survey.requireNoBetterMaster();
      for (String name : settings.masterNames()) {
        survey.writeTo(target.resolve(name), acceptFollows);
      }
    }
  }
}
