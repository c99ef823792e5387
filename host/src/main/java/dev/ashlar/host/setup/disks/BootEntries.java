package dev.ashlar.host.setup.disks;

import dev.ashlar.host.setup.machine.Host;
import java.nio.file.Path;
import java.util.regex.Pattern;

/** The mount points of the devices that the set-up prepares, and their lines in /etc/fstab. */
public final class BootEntries {
  static final String MOUNT_POINTS = "/srv/ashlar";

  /** A damaged file system becomes read-only, so that its disk still serves reads. */
  static final String ON_ERRORS = "errors=remount-ro";

  private BootEntries() {}

  /** Whether a path is one at which the set-up mounts devices. */
  public static boolean isMountPoint(Host host, String path) {
    return path.matches(Pattern.quote(host.path(MOUNT_POINTS) + "/") + "\\p{XDigit}{8}");
  }

  static Path mountPoint(Host host, String uuid) {
    return host.path(MOUNT_POINTS).resolve(uuid.substring(0, 8));
  }

  public static boolean hasField(String line, int index, String value) {
    String[] fields = line.strip().split("\\s+", -1);
    return fields.length > index && !fields[0].startsWith("#") && fields[index].equals(value);
  }
}
