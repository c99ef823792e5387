package dev.ashlar.host.setup.disks;

import dev.ashlar.chunkserver.config.ChunkServerConfig.DiskDir;
import dev.ashlar.chunkserver.drive.Medium;
import dev.ashlar.chunkserver.store.directory.DiskHome;
import dev.ashlar.chunkserver.store.io.Mount;
import dev.ashlar.cli.Sizes;
import dev.ashlar.host.setup.machine.Host;
import dev.ashlar.protocol.internal.text.ShellWords;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.function.BiConsumer;

/**
 * Finds storage that works, but is unsuitable. The set-up commands warn of it, and {@code ashlar
 * doctor} reports it.
 *
 * @param problems receives each problem and its remedy
 */
public record StorageAdvice(Host host, BiConsumer<String, String> problems) {
  /** The supported file systems, as a pattern. */
  static String fileSystems(String unit) {
    return unit.equals(Host.MASTER_UNIT) ? "ext4|xfs" : "ext4|xfs|btrfs";
  }

  /** Checks the file system of a server's directory. */
  public void checkFileSystem(Path directory, String unit) throws IOException {
    String type = host.machine.fileSystemType(directory);
    if (!type.matches(fileSystems(unit))) {
      problems.accept(
          directory + " is on " + type, "Use " + fileSystems(unit).replace("|", " or "));
    }
  }

  /** Checks that the size of a new disk in a directory leaves room on its file system. */
  void checkSize(DiskDir disk) throws IOException {
    if (disk.capacityBytes() == 0
        || host.machine.isBlockDevice(disk.path())
        || DiskHome.exists(disk.path())) {
      return;
    }
    long free = host.machine.usableBytes(Mount.nearestExisting(disk.path()));
    if (disk.capacityBytes() > free) {
      problems.accept(
          "%s may take %s, but its file system has only %s free, so the cluster could fill it"
              .formatted(disk.path(), Sizes.human(disk.capacityBytes()), Sizes.human(free)),
          "Give a smaller size, here or later in " + host.serverConfig);
    }
  }

  /** Compares the class of a host's disks with their drives. */
  public void checkClasses(List<DiskDir> disks) {
    String change =
        (" If it is in service, first run 'ashlar disk drain --wait' and 'ashlar disk remove' for it, "
                + "delete its lines in %s and %s, run %s, and unmount and erase it")
            .formatted(
                host.serverConfig,
                host.fstab,
                ShellWords.command("systemctl reload %s", Host.SERVER_UNIT));
    boolean hasHardDisks =
        disks.stream()
            .anyMatch(disk -> !disk.ssd() && host.machine.medium(disk.path()) == Medium.ROTATING);
    for (DiskDir disk : disks) {
      Medium medium = host.machine.medium(disk.path());
      if (medium == Medium.ZONED) {
        problems.accept(disk.path() + " is on a zoned drive", "Use a conventional drive");
      } else if (medium == Medium.ROTATING && disk.ssd()) {
        problems.accept(
            disk.path() + " is given as an SSD, but its drive rotates, which slows all journals",
            "Add it without --ssd." + change);
      } else if (medium == Medium.SOLID_STATE && !disk.ssd() && hasHardDisks) {
        problems.accept(
            disk.path() + " is an SSD among hard disks, which set its pace",
            "Add it with --ssd." + change);
      }
    }
  }

  /** Checks the lines that {@link Storage} has written; those of 0.5.0 lack some options. */
  public void checkBootEntries() throws IOException {
    for (String line : Host.lines(host.fstab)) {
      String[] fields = line.strip().split("\\s+", -1);
      if (BootEntries.hasField(line, 2, "ext4")
          && BootEntries.isMountPoint(host, fields[1])
          && !(line.contains("errors=") && fields.length > 5 && !fields[5].equals("0"))) {
        problems.accept(
            "After damage, " + fields[1] + " would still be written to, or never be checked",
            "In its line in %s, add the option %s and set the last field to 2. That takes effect at the next boot"
                .formatted(host.fstab, BootEntries.ON_ERRORS));
      }
    }
    for (String line : Host.lines(host.crypttab)) {
      if (line.matches("ashlar_\\p{XDigit}{8}\\s+UUID=.*") && !line.contains("discard")) {
        String id = line.split("[_\\s]", -1)[1];
        Path point = BootEntries.mountPoint(host, id);
        if (host.machine.medium(point) != Medium.ROTATING) {
          problems.accept(
              "The encrypted device of " + point + " is never trimmed",
              "In its line in %s, add the option discard. That takes effect at the next boot"
                  .formatted(host.crypttab));
        }
      }
    }
  }
}
