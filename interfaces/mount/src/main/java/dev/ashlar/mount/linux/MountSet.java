package dev.ashlar.mount.linux;

import dev.ashlar.linux.Errno;
import dev.ashlar.linux.Libc;
import dev.ashlar.linux.MountEntry;
import dev.ashlar.linux.ProcFs;
import dev.ashlar.linux.Programs;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Stream;

/**
 * The mounts of some block devices and file system types, with their bind mounts and everything
 * that is mounted on top of them. Each call reads the mount table again.
 *
 * <p>Calls that wait for a device run in child processes. A thread that waited for a loop device of
 * its own process would keep that process from ever ending, even after SIGKILL.
 */
public record MountSet(List<Path> devices, Set<String> types) {
  /** Selects the members from a mount table, in which a mount follows those that it covers. */
  List<MountEntry> select(List<MountEntry> table) {
    List<MountEntry> members = new ArrayList<>();
    for (MountEntry entry : table) {
      if (matches(entry) || members.stream().anyMatch(lower -> isWithin(entry.point(), lower))) {
        members.add(entry);
      }
    }
    return members;
  }

  /** The mount points in this namespace. */
  public List<Path> points() throws IOException {
    return select(MountEntry.all()).stream().map(entry -> Path.of(entry.point())).toList();
  }

  /** The source may be a link, as in /dev/mapper. btrfs does not report its device's number. */
  private boolean matches(MountEntry entry) {
    String name =
        ProcFs.linkTarget(Path.of("/sys/dev/block", entry.device())).replaceAll(".*/", "/dev/");
    return types.contains(entry.type())
        || devices.stream()
            .map(Path::toString)
            .anyMatch(node -> node.equals(name) || node.equals(entry.source()));
  }

  private static boolean isWithin(String path, MountEntry mount) {
    return (path + "/").startsWith(mount.point() + "/");
  }

  /**
   * The other processes that have a file, a directory or one of the devices open. Paths are not
   * compared, because they mean something else in another mount namespace.
   */
  public List<ProcessHandle> users() throws IOException {
    List<MountEntry> members = select(MountEntry.all());
    List<Long> numbers = devices.stream().flatMap(node -> blockDevice(node).stream()).toList();
    return ProcessHandle.allProcesses()
        .filter(process -> process.pid() != 1 && !process.equals(ProcessHandle.current()))
        .filter(process -> uses(process, members, numbers))
        .toList();
  }

  private boolean uses(ProcessHandle process, List<MountEntry> members, List<Long> numbers) {
    // A process may hold files of this namespace as well as of its own.
    List<Integer> ids =
        Stream.concat(members.stream(), select(mountsOf(process)).stream())
            .map(MountEntry::id)
            .toList();
    Path proc = Path.of("/proc/" + process.pid());
    return Stream.concat(
            Stream.of("cwd", "root").map(proc::resolve),
            Stream.of("fd", "map_files").flatMap(name -> ProcFs.paths(proc.resolve(name)).stream()))
        .anyMatch(file ->
            mountId(file).filter(ids::contains).isPresent()
                || (ProcFs.linkTarget(file).startsWith("/dev/")
                    && blockDevice(file).filter(numbers::contains).isPresent()));
  }

  /** Unlike stat(2), O_PATH sends no request that an unresponsive file system could block. */
  private static Optional<Integer> mountId(Path file) {
    try {
      int fd = Libc.open(file, Libc.O_PATH | Libc.O_CLOEXEC, 0);
      try {
        return ProcFs.words(Path.of("/proc/self/fdinfo/" + fd), "mnt_id:")
            .map(Integer::valueOf)
            .findFirst();
      } finally {
        Libc.close(fd);
      }
    } catch (Errno e) {
      return Optional.empty(); // closed meanwhile
    }
  }

  /** The device number, if the file exists and is a block device. */
  private static Optional<Long> blockDevice(Path file) {
    try {
      return ((int) Files.getAttribute(file, "unix:mode") & 0170000) == 0060000
          ? Optional.of((long) Files.getAttribute(file, "unix:rdev"))
          : Optional.empty();
    } catch (IOException e) {
      return Optional.empty();
    }
  }

  /** Unmounts from the top down. Returns the obstacle if a mount remains in any namespace. */
  public Optional<String> unmount() throws IOException {
    // An unmount can propagate to other members, whose paths then lead to unrelated mounts.
    for (List<MountEntry> left = select(MountEntry.all());
        !left.isEmpty();
        left = select(MountEntry.all())) {
      Programs.Result result = Programs.run(List.of("umount", "-i", "-c", left.getLast().point()));
      if (result.exitCode() != 0) {
        return Optional.of(result.errors());
      }
    }
    for (ProcessHandle process : ProcessHandle.allProcesses().toList()) {
      for (MountEntry entry : mountsOf(process)) {
        if (matches(entry)) {
          return Optional.of(
              entry.point() + " is mounted in the namespace of process " + process.pid());
        }
      }
    }
    return Optional.empty();
  }

  /** Writes the kernel's cached changes to the devices, and to the file systems on them. */
  public void sync() throws IOException {
    List<String> failures = new ArrayList<>();
    for (MountEntry member : select(MountEntry.all())) {
      failures.add(Programs.run(List.of("sync", "-f", member.point())).errors());
    }
    for (Path device : devices.reversed()) {
      if (Files.exists(device)) {
        failures.add(Programs.run(List.of("sync", device.toString())).errors());
      }
    }
    failures.removeIf(String::isEmpty);
    if (!failures.isEmpty()) {
      throw new IOException(String.join("; ", failures));
    }
  }

  private static List<MountEntry> mountsOf(ProcessHandle process) {
    return MountEntry.parse(ProcFs.read(process.pid(), "mountinfo"));
  }
}
