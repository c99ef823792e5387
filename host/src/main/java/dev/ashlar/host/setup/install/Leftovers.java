package dev.ashlar.host.setup.install;

import dev.ashlar.chunkserver.config.ChunkServerConfig.DiskDir;
import dev.ashlar.chunkserver.store.directory.DiskHome;
import dev.ashlar.cli.FailedException;
import dev.ashlar.host.setup.disks.BootEntries;
import dev.ashlar.host.setup.disks.EarlierData;
import dev.ashlar.host.setup.machine.Host;
import dev.ashlar.host.setup.machine.Plan;
import dev.ashlar.master.config.MasterConfig;
import dev.ashlar.master.server.PeerFile;
import dev.ashlar.protocol.internal.text.ShellWords;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Keeps {@code init} from reviving a cluster whose disks were erased. An erased disk may mean a new
 * start or a repair, and other disks may still need the metadata. So the operator has to choose,
 * and nothing is deleted here.
 *
 * @param configured the disks in the chunk server's configuration
 */
record Leftovers(Host host, EarlierData earlier, List<DiskDir> configured) {
  private static final String START_OVER =
      "To start over with a new cluster, run 'ashlar leave --force', erase the other disks too, and repeat this command";

  /** Lists the disks that a setup has configured, until the chunk server has formatted them. */
  private Path note() {
    return host.pending.resolve("new-disks");
  }

  /** To be called before the disks enter the configuration. */
  void noteNew(List<DiskDir> disks) throws IOException {
    String[] added =
        disks.stream()
            .map(DiskDir::path)
            .filter(path -> !isConfigured(path) && !DiskHome.exists(path))
            .map(Path::toString)
            .toArray(String[]::new);
    if (added.length > 0) {
      Host.makeDirectory(host.pending, 0755);
      host.edit(note(), _ -> false, added);
    }
  }

  /** To be called once the disks are in service. */
  void forgetNew() throws IOException {
    host.machine.delete(note());
  }

  private boolean isConfigured(Path path) {
    return configured.stream().anyMatch(disk -> disk.path().equals(path));
  }

  /** The configured disks that are gone, if this command would take a new disk in their absence. */
  private List<Path> displaced(List<DiskDir> disks) throws IOException {
    if (disks.isEmpty()) {
      return List.of();
    }
    List<String> unformatted = Host.lines(note());
    List<Path> gone =
        configured.stream()
            .map(DiskDir::path)
            .filter(path -> !unformatted.contains(Host.asBytes(path.toString())))
            .filter(path -> !DiskHome.exists(path))
            .toList();
    for (DiskDir disk : disks) {
      Path path = disk.path();
      boolean isUnmounted =
          BootEntries.isMountPoint(host, path.toString()) && !host.machine.isMounted(path);
      if (!isConfigured(path) || (gone.contains(path) && !isUnmounted)) {
        return gone;
      }
    }
    return List.of();
  }

  /**
   * Checks the disks of {@code init}, after {@link EarlierData} has seen them.
   *
   * @param sources the disks as they were given
   * @param disks their directories
   * @param master the master that stays configured, if any
   */
  void checkInit(List<DiskDir> sources, List<DiskDir> disks, @Nullable MasterConfig master)
      throws IOException {
    List<Path> gone = displaced(disks);
    if (!gone.isEmpty()) {
      throw new FailedException(
          "This host still belongs to a cluster, whose data is missing from %s. %s. To keep the cluster, run 'ashlar init' without disks, and then 'ashlar doctor'"
              .formatted(names(gone), START_OVER));
    }
    if (master != null && Files.isDirectory(master.dir().resolve("raft"))) {
      PeerFile peers = PeerFile.read(master.dir()); // 0.5.0 wrote none
      long own = peers == null ? 0 : peers.cluster();
      if (earlier.cluster() == 0 ? configured.isEmpty() : own != 0 && own != earlier.cluster()) {
        throw new FailedException(
            "This host still has a master in %s, but none of these disks belongs to its cluster. To keep that cluster, give its disks. Otherwise run 'ashlar leave --force', and repeat this command"
                .formatted(master.dir()));
      }
    }
    List<Path> blank =
        sources.stream().map(DiskDir::path).filter(path -> !earlier.used().contains(path)).toList();
    if (configured.isEmpty() && !earlier.used().isEmpty() && !blank.isEmpty()) {
      throw new FailedException(
          "The cluster %x has data on %s, but none on %s. To bring it back, give only the disks with data, and add the others later with 'ashlar disk add'. To start over with a new cluster, %s"
              .formatted(earlier.cluster(), names(earlier.used()), names(blank), howToErase()));
    }
  }

  /** The cluster of a joining host runs, and rebuilds the data of an erased disk. */
  void checkJoin(Plan plan, List<DiskDir> disks) throws IOException {
    List<Path> gone = displaced(disks);
    if (!gone.isEmpty()) {
      plan.warn(
          "This host's earlier data is missing from " + names(gone),
          "Run 'ashlar doctor' afterwards, which names the remedy for each disk");
    }
  }

  private String howToErase() throws IOException {
    List<String> steps = new ArrayList<>();
    for (Path source : earlier.used()) {
      steps.add(
          host.machine.isBlockDevice(source)
              ? "run " + ShellWords.command("wipefs --all %s", source)
              : "empty " + source);
    }
    return String.join(", and ", steps);
  }

  private static String names(List<Path> paths) {
    return paths.stream().map(Path::toString).collect(Collectors.joining(", "));
  }
}
