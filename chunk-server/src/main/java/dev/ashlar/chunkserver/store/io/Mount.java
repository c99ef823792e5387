package dev.ashlar.chunkserver.store.io;

import dev.ashlar.linux.MountEntry;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.util.List;
import java.util.UUID;

/**
 * The mounted file system that a path is on.
 *
 * @param point where it is mounted
 * @param type such as ext4 or btrfs
 * @param pool equal for mounts of this machine that share their free space
 * @param root the directory of the file system that is mounted there
 */
public record Mount(String point, String type, String pool, String root) {
  /** For systems without a mount table. */
  public static final Mount UNKNOWN = new Mount("", "", "", "/");

  /** The mount of a path, or of its nearest existing parent. */
  public static Mount of(Path path) throws IOException {
    return find(nearestExisting(path).toRealPath().toString(), MountEntry.all());
  }

  /** The mount point, and in brackets the directory of a bind mount, as containers have them. */
  public String describe() {
    return root.equals("/") || point.equals("/") ? point : point + "[" + root + "]";
  }

  /** A hash of {@link #pool}, never 0. */
  public long poolId() {
    return UUID.nameUUIDFromBytes(pool.getBytes(StandardCharsets.UTF_8)).getMostSignificantBits();
  }

  /** False for copy-on-write file systems, where zeros that are written in advance gain nothing. */
  boolean overwritesInPlace() {
    return !type.matches("btrfs|zfs|bcachefs");
  }

  public static Path nearestExisting(Path path) {
    Path at = path.toAbsolutePath();
    while (!Files.exists(at, LinkOption.NOFOLLOW_LINKS) && at.getParent() != null) {
      at = at.getParent();
    }
    return at;
  }

  /** Looks a real path up in a mount table. */
  public static Mount find(String path, List<MountEntry> table) {
    Mount best = UNKNOWN;
    for (MountEntry entry : table) {
      String point = entry.point();
      boolean contains = point.equals("/") || (path + "/").startsWith(point + "/");
      if (contains && point.length() >= best.point.length()) {
        // Datasets of a ZFS pool have different device numbers.
        String pool = entry.type().equals("zfs") ? entry.source().split("/", 2)[0] : entry.device();
        best = new Mount(point, entry.type(), pool, entry.root());
      }
    }
    return best;
  }
}
