package dev.ashlar.mount.block;

import dev.ashlar.linux.Errno;
import dev.ashlar.linux.Libc;
import dev.ashlar.linux.MountEntry;
import dev.ashlar.linux.ProcFs;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.regex.Pattern;
import java.util.stream.IntStream;

/**
 * An NBD or loop device of this machine. It is found by the label that it was created with, which
 * the kernel keeps in sysfs, so there is no record of device names that could become stale.
 */
public record LocalDevice(Driver driver, int index) {
  public static final int SECTOR_BYTES = 512;

  private static final Path SYS_BLOCK = Path.of("/sys/block");

  // Fields of a device's stat file.
  private static final int STAT_READS = 0;
  private static final int STAT_WRITES = 4;
  private static final int STAT_IN_FLIGHT = 8;
  private static final int STAT_DISCARDS = 11;

  /** The kernel driver, and the sysfs attribute that contains a device's label. */
  public enum Driver {
    NBD("backend"),
    LOOP("loop/backing_file");

    private final String labelAttribute;

    Driver(String labelAttribute) {
      this.labelAttribute = labelAttribute;
    }

    @Override
    public String toString() {
      return name().toLowerCase(Locale.ROOT);
    }
  }

  public static Optional<LocalDevice> find(String label) {
    for (String name : ProcFs.entries(SYS_BLOCK)) {
      for (Driver driver : Driver.values()) {
        if (name.matches(driver + "\\d+")
            && ProcFs.read(SYS_BLOCK.resolve(name, driver.labelAttribute)).contains(label)) {
          return Optional.of(
              new LocalDevice(
                  driver, Integer.parseInt(name.substring(driver.toString().length()))));
        }
      }
    }
    return Optional.empty();
  }

  public Path path() {
    return Path.of("/dev/" + driver + index);
  }

  /** The nodes of this device, of its partitions, and of devices that are built on those. */
  public List<Path> withDependents() {
    List<String> names = new ArrayList<>(List.of(driver.toString() + index));
    for (int i = 0; i < names.size(); i++) {
      String name = names.get(i);
      Path directory = Path.of("/sys/class/block", name);
      ProcFs.entries(directory).stream()
          .filter(entry -> entry.startsWith(name + "p"))
          .forEach(names::add);
      names.addAll(ProcFs.entries(directory.resolve("holders")));
    }
    return names.stream().map(name -> Path.of("/dev", name)).toList();
  }

  /** Describes how the device or one of its partitions is in use, as a sentence fragment. */
  public Optional<String> usage() throws IOException {
    Pattern node = Pattern.compile(path() + "(p\\d+)?");
    for (MountEntry mount : MountEntry.all()) {
      if (node.matcher(mount.source()).matches()) {
        return Optional.of("mounted on " + mount.point());
      }
    }
    for (String name : ProcFs.entries(SYS_BLOCK)) {
      if (node.matcher(ProcFs.read(SYS_BLOCK.resolve(name, Driver.LOOP.labelAttribute)))
          .matches()) {
        return Optional.of("the backing file of /dev/" + name);
      }
    }
    for (String pid : ProcFs.entries(Path.of("/proc"))) {
      Path descriptors = Path.of("/proc", pid, "fd");
      if (Character.isDigit(pid.charAt(0))
          && ProcFs.entries(descriptors).stream()
              .anyMatch(fd -> node.matcher(ProcFs.linkTarget(descriptors.resolve(fd))).matches())) {
        return Optional.of(
            "open in process " + pid + " (" + ProcFs.read(Path.of("/proc", pid, "comm")) + ")");
      }
    }
    try {
      Libc.close(Libc.open(path(), Libc.O_EXCL, 0));
    } catch (Errno e) {
      if (e.number() == Errno.EBUSY) {
        return Optional.of("in use by LVM, RAID, swap or a mount in another namespace");
      }
    }
    return Optional.empty();
  }

  /** Enlarges the device, also while it is in use. Does nothing if it is large enough. */
  public void grow(String label, long bytes) throws IOException {
    try {
      if (sectors() < bytes / SECTOR_BYTES) {
        switch (driver) {
          case NBD -> NbdDriver.grow(index, label, bytes);
          case LOOP -> LoopDriver.grow(path(), bytes);
        }
      }
    } catch (Errno e) {
      throw new IOException(
          "Cannot enlarge " + path() + ": " + e.getMessage() + "; unmap it, then map again", e);
    }
    if (sectors() < bytes / SECTOR_BYTES) {
      throw new IOException(path() + " cannot grow while it is mapped: unmap it, then map again");
    }
  }

  /** The number of requests that the device has completed; empty unless further ones wait. */
  public OptionalLong completedWhileWaiting() {
    String[] fields =
        ProcFs.read(SYS_BLOCK.resolve(driver.toString() + index, "stat")).split(" +", -1);
    return fields.length <= STAT_DISCARDS || fields[STAT_IN_FLIGHT].equals("0")
        ? OptionalLong.empty()
        : OptionalLong.of(
            IntStream.of(STAT_READS, STAT_WRITES, STAT_DISCARDS)
                .mapToLong(i -> Long.parseLong(fields[i]))
                .sum());
  }

  private long sectors() throws IOException {
    return Long.parseLong(
        Files.readString(SYS_BLOCK.resolve(driver.toString() + index, "size")).strip());
  }

  /**
   * Releases the device unless anything has it or a partition open, and returns whether it has. The
   * kernel decides that atomically, and also knows the users that {@link #usage} cannot see.
   */
  public boolean detachIfClosed(String label) throws IOException {
    try {
      int fd = Libc.open(path(), 0, 0); // from now on, no other device can take this index
      try {
        if (!find(label).equals(Optional.of(this))) {
          return true;
        }
        switch (driver) {
          case NBD -> NbdDriver.setDisconnectOnClose(index, label, true);
          case LOOP -> LoopDriver.detachIfOnlyUser(fd);
        }
      } finally {
        Libc.close(fd);
      }
      if (driver == Driver.NBD && find(label).isPresent()) {
        NbdDriver.setDisconnectOnClose(index, label, false);
      }
    } catch (Errno e) {
      if (find(label).isPresent()) {
        throw new IOException("Cannot detach " + path() + ": " + e.getMessage(), e);
      }
    }
    return find(label).isEmpty();
  }

  /** Releases the device, whether or not it is in use. */
  public void detach() throws IOException {
    try {
      switch (driver) {
        case NBD -> NbdDriver.disconnect(index);
        case LOOP -> LoopDriver.detach(path());
      }
    } catch (Errno e) {
      if (e.number() != Errno.ENXIO) {
        throw new IOException("Cannot detach " + path() + ": " + e.getMessage(), e);
      }
    }
  }
}
