package dev.ashlar.cli.transfer;

import dev.ashlar.cli.FailedException;
import dev.ashlar.cli.LocalPaths;
import java.io.IOException;
import java.nio.file.FileSystems;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.PathMatcher;
import org.jspecify.annotations.Nullable;

/**
 * The resolved last operand of get. As with cp(1), sources go into an existing directory; any other
 * operand is the new name itself.
 *
 * @param path as typed
 * @param directory whether it is an existing directory
 * @param mustBeDirectory whether it ends with a slash
 */
public record LocalDestination(Path path, boolean directory, boolean mustBeDirectory) {
  /** Paths of open descriptors. Other processes may write to them, so they are never replaced. */
  private static final PathMatcher OPEN_FILES =
      FileSystems.getDefault()
          .getPathMatcher("glob:{/dev/stdout,/dev/stderr,/dev/fd/*,/proc/*/fd/*}");

  /**
   * Resolves the operand.
   *
   * @throws IOException if neither the path nor its parent directory exists
   */
  public static LocalDestination of(String local) throws IOException {
    Path path = LocalPaths.of(local);
    boolean slash = local.endsWith("/");
    if (Files.isDirectory(path)) {
      return new LocalDestination(path, true, slash);
    }
    if (slash && Files.exists(path)) {
      throw new FailedException(path + " is not a directory");
    }
    Path parent = path.toAbsolutePath().getParent();
    if (parent != null && !Files.isDirectory(parent)) {
      throw new FailedException("There is no directory " + parent);
    }
    return new LocalDestination(path, false, slash);
  }

  /** Returns the target for a source with this name. */
  Path forSource(String name) {
    return directory ? path.resolve(LocalPaths.of(name)) : path;
  }

  /**
   * Returns the file to create or replace for {@code target}. Symbolic links are followed only if
   * the user typed the target. Other links are replaced: an earlier get may have created them, and
   * remote content must not redirect local writes.
   *
   * @param typed whether the target is the operand itself
   * @return null for a device, a pipe or an open descriptor, which is written in place
   */
  static @Nullable Path file(Path target, boolean typed) throws IOException {
    if (OPEN_FILES.matches(target.toAbsolutePath().normalize())) {
      return null;
    }
    // In this order, an unused name costs one system call and no exception.
    if (!typed && (!Files.exists(target) || Files.isSymbolicLink(target))) {
      return target;
    }
    if (Files.isDirectory(target)) {
      throw new FailedException(target + " is a directory and cannot be overwritten");
    }
    if (!Files.exists(target)) {
      if (Files.isSymbolicLink(target)) {
        throw new FailedException(target + " is a dangling symbolic link: remove it first");
      }
      return target;
    }
    Path real = Files.isSymbolicLink(target) ? target.toRealPath() : target;
    return Files.isRegularFile(real) ? real : null;
  }
}
