package dev.ashlar.cli.remote;

import dev.ashlar.cli.FailedException;
import dev.ashlar.client.Paths;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.internal.text.ShellWords;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.MasterReply;
import java.io.IOException;
import org.jspecify.annotations.Nullable;

/**
 * The resolved last operand of put, cp and mv. As with cp(1), sources go into an existing
 * directory; any other operand is the new name itself.
 *
 * @param directory the existing directory, or null if the operand is a new name
 * @param directoryPath the path of that directory
 * @param place the new name, or null if the operand is a directory
 * @param mustBeDirectory whether the operand ends with a slash
 */
public record Destination(
    @Nullable Attr directory,
    String directoryPath,
    @Nullable Place place,
    boolean mustBeDirectory) {

  /**
   * Resolves the operand.
   *
   * @param followFile whether a symbolic link to a file is followed rather than replaced
   * @throws IOException if neither the path nor its parent directory exists
   */
  public static Destination of(RemoteFiles files, String remote, boolean followFile)
      throws IOException {
    String path = Paths.normalize(remote);
    boolean slash = Paths.meansDirectory(remote);
    try {
      MasterReply.Resolved r = files.resolve(path, true);
      if (r.attr().isDirectory()) {
        return new Destination(r.attr(), path, null, true);
      }
      if (slash) {
        throw new FailedException(path + " is not a directory");
      }
      if (!followFile) {
        r = files.resolve(path, false);
      }
      return new Destination(null, "", new Place(r.parent(), r.name(), path, r.attr()), false);
    } catch (AshlarException e) {
      if (e.code() != ErrorCode.NOT_FOUND) {
        throw e;
      }
      return new Destination(null, "", unusedTarget(files, path, followFile), slash);
    }
  }

  /** Resolves a path that does not exist yet. Its parent must exist. */
  private static Place unusedTarget(RemoteFiles files, String path, boolean followFile)
      throws IOException {
    Attr directory = directory(files, Paths.parent(path));
    Attr link = existing(files, directory.inode(), Paths.name(path));
    if (link != null && followFile) {
      throw new FailedException(
          path + " is a dangling symbolic link: remove it first, or choose another target");
    }
    return new Place(directory.inode(), Paths.name(path), path, link);
  }

  /** Resolves a directory that must exist. */
  public static Attr directory(RemoteFiles files, String path) throws IOException {
    try {
      Attr attr = files.resolve(path, true).attr();
      if (attr.isDirectory()) {
        return attr;
      }
    } catch (AshlarException e) {
      if (e.code() != ErrorCode.NOT_FOUND) {
        throw e;
      }
      throw new FailedException(
          "There is no directory "
              + path
              + ": create it with "
              + ShellWords.command("ashlar mkdir -p %s", path),
          e);
    }
    throw new FailedException(path + " is not a directory");
  }

  /** Returns the target for a source with this name. */
  public Place forSource(RemoteFiles files, String name) throws IOException {
    if (place != null) {
      return place;
    }
    Attr into = java.util.Objects.requireNonNull(directory);
    String path = Place.below(directoryPath, name);
    return new Place(into.inode(), name, path, existing(files, into.inode(), name));
  }

  /** Returns the attributes of a directory entry, or null if it does not exist. */
  public static @Nullable Attr existing(RemoteFiles files, long parent, String name)
      throws IOException {
    return Calls.orNull(() -> files.lookup(parent, name), ErrorCode.NOT_FOUND);
  }
}
