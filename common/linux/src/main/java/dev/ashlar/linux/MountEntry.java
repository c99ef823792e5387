package dev.ashlar.linux;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/**
 * An entry of the kernel's mount table.
 *
 * @param id unique among the mounts of all namespaces
 * @param device MAJOR:MINOR
 * @param type such as ext4 or fuse.ashlar
 * @param source such as /dev/sda1
 * @param root the file or directory of the file system that is mounted
 * @param options those of this mount, such as ro and noexec
 * @param superOptions those of the file system
 */
public record MountEntry(
    int id,
    String device,
    String point,
    String type,
    String source,
    String root,
    List<String> options,
    List<String> superOptions) {
  private static final Path TABLE = Path.of("/proc/self/mountinfo");

  /**
   * The mounts of this process, in the order in which they cover each other. Empty without /proc.
   */
  public static List<MountEntry> all() throws IOException {
    // Decoded leniently: the names of other mounts need not be UTF-8.
    return Files.isReadable(TABLE)
        ? parse(new String(Files.readAllBytes(TABLE), StandardCharsets.UTF_8))
        : List.of();
  }

  /** The topmost mount on a path. Does not access a mount that is named directly: it may hang. */
  public static Optional<MountEntry> at(Path path) throws IOException {
    Path absolute = path.toAbsolutePath().normalize();
    Path parent = absolute.getParent();
    Optional<MountEntry> found = find(absolute);
    if (found.isEmpty() && parent != null && Files.isDirectory(parent)) {
      found = find(parent.toRealPath().resolve(absolute.getFileName()));
    }
    return found.isEmpty() && Files.exists(path) ? find(path.toRealPath()) : found;
  }

  private static Optional<MountEntry> find(Path point) throws IOException {
    return all().reversed().stream()
        .filter(entry -> entry.point.equals(point.toString()))
        .findFirst();
  }

  /** Parses a table in the format of proc_pid_mountinfo(5). */
  public static List<MountEntry> parse(String table) {
    List<MountEntry> entries = new ArrayList<>();
    for (String line : table.split("\n", -1)) {
      List<String> fields = List.of(line.split(" ", -1));
      int separator = fields.indexOf("-");
      if (separator >= 6 && separator + 2 < fields.size()) {
        entries.add(
            new MountEntry(
                Integer.parseInt(fields.getFirst()),
                fields.get(2),
                fields.get(4).translateEscapes(),
                fields.get(separator + 1),
                fields.get(separator + 2),
                fields.get(3).translateEscapes(),
                List.of(fields.get(5).split(",", -1)),
                List.of(fields.getLast().split(",", -1))));
      }
    }
    return entries;
  }
}
