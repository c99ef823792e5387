package dev.ashlar.cli.transfer;

import dev.ashlar.cli.Progress;
import dev.ashlar.cli.posix.Libc;
import dev.ashlar.client.StageOptions;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.nio.file.attribute.BasicFileAttributeView;
import java.nio.file.attribute.FileTime;
import java.nio.file.attribute.PosixFilePermission;
import java.time.Instant;
import java.util.EnumSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.TimeUnit;

/** Converts modes and times between local files and the cluster's format. */
final class LocalAttributes {

  // Every common file system can store times from 1981 to 2038. FAT rounds them to two seconds.
  private static final Instant PORTABLE_FROM = Instant.ofEpochSecond(347_155_200);
  private static final Instant PORTABLE_UNTIL = Instant.ofEpochSecond(Integer.MAX_VALUE);
  private static final int MAX_ROUNDING_SECONDS = 2;

  private LocalAttributes() {}

  /** The low 12 bits of st_mode. */
  static int mode(Path file, LinkOption... options) throws IOException {
    return (Integer) Files.getAttribute(file, "unix:mode", options) & 07777;
  }

  /**
   * Sets the mode without setuid and setgid. Owners are not restored, so a copied program would run
   * with the privileges of the user who copied it.
   */
  static void setMode(Path file, int mode) throws IOException {
    Files.setAttribute(file, "unix:mode", mode & 01777);
  }

  /** Permissions without the set-id and sticky bits, as a new file can be given them. */
  static Set<PosixFilePermission> permissions(int mode) {
    List<PosixFilePermission> fromOwnerRead = List.of(PosixFilePermission.values());
    Set<PosixFilePermission> set = EnumSet.copyOf(fromOwnerRead);
    set.removeIf(permission -> (mode & (0400 >> fromOwnerRead.indexOf(permission))) == 0);
    return set;
  }

  /** Converts to the cluster's format. A time outside its range is clamped with a warning. */
  static long modifiedNs(Path file, FileTime time, Progress progress) {
    long ns = Math.max(time.to(TimeUnit.NANOSECONDS), StageOptions.NOW + 1); // to() saturates
    Instant stored = Instant.EPOCH.plusNanos(ns);
    if (!stored.equals(time.toInstant())) {
      progress.warn(
          file
              + ": modification time "
              + time
              + " is out of range (years 1678 to 2261); stored as "
              + stored);
    }
    return ns;
  }

  /**
   * Sets the time of a file, directory or symbolic link, and warns if the file system clamps it.
   *
   * @param finalName names the file in the warning
   */
  static void setModified(Path file, long ns, Path finalName, Progress progress)
      throws IOException {
    Instant time = Instant.EPOCH.plusNanos(ns);
    if (ns < 0) {
      Libc.setModified(file, time); // the JDK turns most of these into 1970
    } else {
      Files.getFileAttributeView(file, BasicFileAttributeView.class, LinkOption.NOFOLLOW_LINKS)
          .setTimes(FileTime.from(time), null, null);
    }
    if (time.isBefore(PORTABLE_FROM) || time.isAfter(PORTABLE_UNTIL)) {
      Instant stored = Files.getLastModifiedTime(file, LinkOption.NOFOLLOW_LINKS).toInstant();
      if (Math.abs(stored.getEpochSecond() - time.getEpochSecond()) > MAX_ROUNDING_SECONDS) {
        progress.warn(
            finalName
                + ": modification time "
                + time
                + " is out of range for the local file system; stored as "
                + stored);
      }
    }
  }
}
