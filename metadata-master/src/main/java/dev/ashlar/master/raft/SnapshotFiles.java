package dev.ashlar.master.raft;

import dev.ashlar.master.store.EnvironmentFaults;
import dev.ashlar.master.store.FileTrees;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.security.DigestInputStream;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.apache.ratis.io.MD5Hash;
import org.apache.ratis.util.MD5FileUtil;
import org.jspecify.annotations.Nullable;

/**
 * The snapshots in a directory, newest first, each read and compared with the checksum beside it:
 * the library compares that checksum only with itself.
 */
final class SnapshotFiles {
  private static final Pattern NAME = Pattern.compile("snapshot\\.(\\d{1,18})_(\\d{1,18})");
  private static final String SET_ASIDE = "damaged-";

  /**
   * @param fault what is wrong with it, null if nothing
   */
  record Snapshot(Path path, long index, @Nullable String fault) {}

  private SnapshotFiles() {}

  /**
   * The library puts a snapshot from another master in place by renaming the directory and giving
   * its name to the new one. If it was killed in between, there is none: this takes the old one.
   */
  static void putBack(Path dir) throws IOException {
    if (!Files.exists(dir)) {
      List<Path> old = replaced(dir);
      if (!old.isEmpty()) {
        Files.move(old.getLast(), dir, StandardCopyOption.ATOMIC_MOVE);
      }
    }
  }

  /** Deletes replaced directories, and snapshots of which only a part came. */
  static void deleteLeftovers(Path dir) throws IOException {
    for (Path old : replaced(dir)) {
      FileTrees.delete(old);
    }
    FileTrees.delete(dir.resolveSibling("tmp"));
  }

  /** Oldest first: the names end in the time. */
  private static List<Path> replaced(Path dir) throws IOException {
    List<Path> found = new ArrayList<>();
    Path parent = dir.resolveSibling(".");
    if (Files.isDirectory(parent)) {
      try (DirectoryStream<Path> old =
          Files.newDirectoryStream(parent, dir.getFileName() + ".tmp*")) {
        old.forEach(found::add);
      }
    }
    found.sort(Comparator.naturalOrder());
    return found;
  }

  /** Reads all of every snapshot. */
  static List<Snapshot> in(Path dir) throws IOException {
    List<Snapshot> found = new ArrayList<>();
    if (Files.isDirectory(dir)) {
      try (DirectoryStream<Path> files = Files.newDirectoryStream(dir)) {
        for (Path path : files) {
          Matcher m = NAME.matcher(String.valueOf(path.getFileName()));
          if (m.matches()) {
            found.add(new Snapshot(path, Long.parseLong(m.group(2)), fault(path)));
          }
        }
      }
    }
    found.sort(Comparator.comparingLong(Snapshot::index).reversed());
    return found;
  }

  /** Index of the newest one, whatever is in it; -1 if there is none. */
  static long newest(List<Snapshot> all) {
    return all.isEmpty() ? -1 : all.getFirst().index();
  }

  /** What is wrong with a snapshot, null if it is as it was written. */
  static @Nullable String fault(Path file) throws IOException {
    try {
      MD5Hash stored = MD5FileUtil.readStoredMd5ForFile(file.toFile());
      if (stored == null) {
        return "has no checksum file beside it";
      }
      if (!Files.isRegularFile(file)) {
        return "is not a regular file";
      }
      return stored.equals(md5(file)) ? null : "does not match the checksum beside it";
    } catch (IOException | RuntimeException e) {
      if (EnvironmentFaults.caused(e)) {
        throw e;
      }
      return "cannot be read (" + e.getMessage() + ")";
    }
  }

  /** By reading: the library maps the file, and an unreadable page of that is no exception. */
  private static MD5Hash md5(Path file) throws IOException {
    try (DigestInputStream in =
        new DigestInputStream(Files.newInputStream(file), MessageDigest.getInstance("MD5"))) {
      in.transferTo(OutputStream.nullOutputStream());
      return MD5Hash.newInstance(in.getMessageDigest().digest());
    } catch (NoSuchAlgorithmException e) {
      throw new IllegalStateException(e); // every JDK has it
    }
  }

  /** Renames a damaged one, so that the library does not see it. */
  static void setAside(Snapshot damaged) throws IOException {
    Path sums = damaged.path.resolveSibling(damaged.path.getFileName() + ".md5");
    for (Path path : List.of(damaged.path, sums)) {
      if (Files.exists(path)) {
        Files.move(
            path,
            path.resolveSibling(SET_ASIDE + path.getFileName()),
            StandardCopyOption.ATOMIC_MOVE,
            StandardCopyOption.REPLACE_EXISTING);
      }
    }
  }
}
