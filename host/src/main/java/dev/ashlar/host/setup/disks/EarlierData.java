package dev.ashlar.host.setup.disks;

import dev.ashlar.chunkserver.config.ChunkServerConfig.DiskDir;
import dev.ashlar.chunkserver.store.directory.BlankPath;
import dev.ashlar.chunkserver.store.directory.DiskDirectory;
import dev.ashlar.chunkserver.store.directory.DiskHome;
import dev.ashlar.cli.FailedException;
import dev.ashlar.host.setup.machine.Host;
import dev.ashlar.host.setup.membership.Cluster;
import dev.ashlar.master.server.PeerFile;
import dev.ashlar.protocol.internal.text.ShellWords;
import dev.ashlar.protocol.message.Inventory;
import java.io.IOException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;

/**
 * Examines the disks that {@code init} or {@code join} is given for the data of an earlier setup,
 * so that the command can reuse that data or refuse the disks. All disks must belong to one
 * cluster: the cluster that the host joins, or else the cluster of the first disk.
 */
public final class EarlierData {
  private final Host host;

  /** The other servers that use a disk right now, by the disk's id. */
  private final Map<Long, String> servedElsewhere = new HashMap<>();

  /** The directories of masters, and whether each had other members beside it. */
  private final Map<String, Boolean> masters = new TreeMap<>();

  /** The sources that hold data of the cluster. */
  private final List<Path> used = new ArrayList<>();

  private long cluster;
  private boolean hasBackup;

  public EarlierData(Host host) {
    this.host = host;
  }

  /** Accepts only the disks of a running cluster. */
  public void expect(Cluster running, String server) throws IOException {
    cluster = running.status().cluster();
    for (Inventory.Disk disk : running.masters().inventory().disks()) {
      if (!disk.server().equals(server) && disk.state().matches("up|full")) {
        servedElsewhere.put(Long.parseUnsignedLong(disk.id(), 16), disk.server());
      }
    }
  }

  /** The cluster of the disks, or 0 if none is known. */
  public long cluster() {
    return cluster;
  }

  public List<Path> used() {
    return used;
  }

  public boolean hasBackup() {
    return hasBackup;
  }

  /**
   * The name of the directory that {@link #checkMasterHome} found with metadata, which is newer
   * than any backup.
   *
   * @param hasCa whether the CA is the earlier one, which the other masters demand
   */
  public Optional<String> master(boolean hasCa) throws FailedException {
    if (masters.size() > 1) {
      throw new FailedException(
          "The master's disk holds the metadata of several masters (%s): move all but the newest away"
              .formatted(String.join(", ", masters.keySet())));
    }
    if (!hasCa && masters.containsValue(true)) {
      throw new FailedException(
          "The master's disk holds the metadata of %s, one of several masters. If the cluster still runs, join it with 'ashlar invite'. Otherwise copy %s from another host, and add --ca COPY. If the other masters are lost, 'ashlar recover' then continues from it"
              .formatted(String.join("", masters.keySet()), host.ca));
    }
    return masters.keySet().stream().findAny();
  }

  /**
   * @param directory where the files of the source can be read
   */
  public void checkDisk(DiskDir source, Path directory) throws IOException {
    if (!DiskHome.exists(directory)) {
      if (Files.isDirectory(directory) && BlankPath.inspect(directory) == null) {
        throw new FailedException(
            source.path()
                + " is not empty, and is no disk of Ashlar: choose an empty directory or a blank device");
      }
      return;
    }
    DiskDirectory.requireClass(directory, source.ssd());
    DiskDirectory.Identity found = host.machine.identityOf(directory);
    if (cluster != 0 && found.cluster() != 0 && found.cluster() != cluster) {
      throw new FailedException(
          "%s holds data of the cluster %x, not of %x. 'ashlar init' on a free host brings that cluster back. If its data is not needed, %s"
              .formatted(source.path(), found.cluster(), cluster, howToErase(source.path())));
    }
    if (servedElsewhere.containsKey(found.disk())) {
      throw new FailedException(
          "%s is a disk that %s uses right now: take it out of that host first"
              .formatted(source.path(), servedElsewhere.get(found.disk())));
    }
    cluster = cluster == 0 ? found.cluster() : cluster;
    if (found.cluster() != 0) {
      used.add(source.path());
    }
    hasBackup |=
        Files.exists(directory.resolve(DiskDirectory.MANIFEST))
            || Files.exists(directory.resolve(DiskDirectory.ARCHIVE));
  }

  String howToErase(Path source) throws IOException {
    return host.machine.isBlockDevice(source)
        ? "erase it with " + ShellWords.command("wipefs --all %s", source)
        : "empty that directory";
  }

  /** Checks the place in which a master's directory will be. Call it after the disks. */
  void checkMasterHome(Path source, Path directory) throws IOException {
    if (DiskHome.exists(directory)) {
      throw new FailedException(source + " is a disk with data: give it as --disk or --ssd");
    }
    try (DirectoryStream<Path> entries = Files.newDirectoryStream(directory)) {
      for (Path entry : entries) {
        String name = String.valueOf(entry.getFileName());
        if (cluster != 0
            && name.matches("[\\w.-]+-\\p{XDigit}{4}")
            && Files.isDirectory(entry.resolve("raft"))) {
          PeerFile peers = PeerFile.read(entry); // 0.5.0 wrote none
          if (peers == null || peers.cluster() == cluster) {
            masters.put(name, peers != null && !peers.entries().isEmpty());
          }
        }
      }
    }
  }
}
