package dev.ashlar.launcher.local;

import dev.ashlar.cli.Terminal;
import dev.ashlar.cli.internal.process.PidFile;
import dev.ashlar.client.DiskBackups;
import dev.ashlar.host.admin.MetadataCommand;
import dev.ashlar.host.server.HttpOption;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.function.Consumer;
import java.util.stream.Stream;

/** Reads the metadata backup of a local cluster that has lost its masters. */
public final class LocalRecovery implements MetadataCommand.LocalClusters {
  @Override
  public List<Path> masters(Path dir) throws IOException {
    ClusterDirectory local = new ClusterDirectory(dir);
    return Files.exists(local.settings())
        ? ClusterSettings.load(local.settings()).masterNames().stream().map(local::master).toList()
        : List.of();
  }

  /** If the cluster is stopped, its chunk servers run meanwhile. */
  @Override
  public void download(Path dir, Path file, Terminal terminal, Consumer<String> warnings)
      throws IOException, InterruptedException {
    ClusterDirectory directory = new ClusterDirectory(dir);
    ClusterSettings settings = ClusterSettings.load(directory.settings());
    List<LocalServers.Member> servers = new LocalServers(directory, settings).servers();
    List<String> addresses =
        servers.stream()
            .map(server -> ClusterSettings.HOST + ":" + server.ports().getFirst())
            .toList();
    boolean running = false;
    for (String name :
        Stream.concat(Stream.of(LocalCluster.EMBEDDED), settings.serverNames().stream()).toList()) {
      running |= new PidFile(directory.pid(name)).process().isPresent();
    }
    try (var _ = directory.lock();
        EmbeddedCluster _ =
            running
                ? null
                : EmbeddedCluster.start(directory, servers, true, HttpOption.OFF, terminal)) {
      DiskBackups.download(
          addresses, new LocalCredentials(directory, settings).admin(), file, warnings);
    }
  }
}
