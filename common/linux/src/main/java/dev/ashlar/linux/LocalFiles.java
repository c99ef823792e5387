package dev.ashlar.linux;

import java.io.IOException;
import java.net.ConnectException;
import java.net.UnixDomainSocketAddress;
import java.nio.channels.FileChannel;
import java.nio.channels.SocketChannel;
import java.nio.file.FileVisitResult;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.SimpleFileVisitor;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.BasicFileAttributes;
import java.nio.file.attribute.PosixFileAttributes;
import java.nio.file.attribute.PosixFilePermission;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.HashSet;
import java.util.Set;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Deletes, syncs and protects local files and directories. */
public final class LocalFiles {
  private static final Logger LOG = LoggerFactory.getLogger(LocalFiles.class);
  private static final int FILE_TYPE_MASK = 0170000;
  private static final int FILE_TYPE_SOCKET = 0140000;
  private static final int STICKY = 01000;
  private static final Set<PosixFilePermission> OWNER_RIGHTS =
      PosixFilePermissions.fromString("rwx------");

  private LocalFiles() {}

  /**
   * Deletes a file or a tree if it exists, tolerating concurrent deletions. Symbolic links are not
   * followed.
   */
  public static void delete(Path root) throws IOException {
    if (!Files.exists(root)) {
      return;
    }
    Files.walkFileTree(
        root,
        new SimpleFileVisitor<>() {
          @Override
          public FileVisitResult visitFile(Path file, BasicFileAttributes attributes)
              throws IOException {
            Files.deleteIfExists(file);
            return FileVisitResult.CONTINUE;
          }

          @Override
          public FileVisitResult visitFileFailed(Path file, IOException e) throws IOException {
            if (e instanceof NoSuchFileException) {
              return FileVisitResult.CONTINUE;
            }
            throw e;
          }

          @Override
          public FileVisitResult postVisitDirectory(Path directory, @Nullable IOException e)
              throws IOException {
            if (e != null) {
              throw e;
            }
            Files.deleteIfExists(directory);
            return FileVisitResult.CONTINUE;
          }
        });
  }

  /** Deletes temporary files and only logs a failure, because the next start removes them. */
  public static void discard(Path root) {
    try {
      delete(root);
    } catch (IOException e) {
      LOG.warn("Cannot delete {}: {}", root, e.toString());
    }
  }

  /** Removes the socket that a killed server left behind, but no live socket and no other file. */
  public static void deleteStaleSocket(Path path) throws IOException {
    if (Files.exists(path)
        && ((int) Files.getAttribute(path, "unix:mode", LinkOption.NOFOLLOW_LINKS) & FILE_TYPE_MASK)
            == FILE_TYPE_SOCKET) {
      try {
        SocketChannel.open(UnixDomainSocketAddress.of(path)).close();
      } catch (ConnectException e) {
        Files.delete(path);
      }
    }
  }

  /**
   * Creates a directory if it is missing, and closes it to the group and to other users.
   *
   * @param entries are closed too, if they exist. That protects them in a directory that stays
   *     open: a shared one with the sticky bit, or one of another user, such as a Kubernetes volume
   */
  public static void createPrivateDirectory(Path directory, String... entries) throws IOException {
    if (!Files.isDirectory(directory)) {
      Files.createDirectories(directory.toAbsolutePath().resolve("..").normalize());
      Files.createDirectories(
          directory,
          PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rwx------")));
    }
    Path real = directory.toRealPath();
    if (((int) Files.getAttribute(real, "unix:mode") & STICKY) == 0) {
      makePrivate(real);
    }
    for (String entry : entries) {
      makePrivate(real.resolve(entry));
    }
  }

  /**
   * Takes all rights on a file or a directory from the group and from other users, which also masks
   * the entries of an ACL. Skips links, devices, missing files, and files that this process may not
   * change.
   */
  public static void makePrivate(Path path) {
    try {
      PosixFileAttributes found =
          Files.readAttributes(path, PosixFileAttributes.class, LinkOption.NOFOLLOW_LINKS);
      Set<PosixFilePermission> rights = new HashSet<>(found.permissions());
      if ((found.isDirectory() || found.isRegularFile()) && rights.retainAll(OWNER_RIGHTS)) {
        Files.setPosixFilePermissions(path, rights);
      }
    } catch (IOException e) {
      LOG.debug("Cannot close {} to other users: {}", path, e.toString());
    }
  }

  /** Makes the directory entry of a file durable. */
  public static void syncParent(Path path) throws IOException {
    Path parent = path.toAbsolutePath().getParent();
    if (parent != null) {
      sync(parent);
    }
  }

  /** Syncs a file, or the entries of a directory. */
  public static void sync(Path path) throws IOException {
    try (FileChannel channel = FileChannel.open(path, StandardOpenOption.READ)) {
      channel.force(true);
    }
  }
}
