package dev.ashlar.cli.remote;

import dev.ashlar.cli.FailedException;
import dev.ashlar.client.Paths;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.MasterReply;
import java.io.IOException;
import org.jspecify.annotations.Nullable;

/**
 * What the last operand of put and mv means, as with cp: an existing directory takes things inside
 * it, anything else is the new name itself.
 *
 * @param directory the existing directory, null if it is a name
 * @param directoryPath its path
 * @param place the name, null if it is a directory
 * @param mustBeDirectory whether it was written with a slash at the end
 */
public record Destination(
    @Nullable Attr directory,
    String directoryPath,
    @Nullable Place place,
    boolean mustBeDirectory) {

  /**
   * Looks it up.
   *
   * @param followFile whether a symbolic link to a file means that file; else it is the link that
   *     is replaced
   * @throws IOException if neither it nor its parent directory is there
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
      return new Destination(null, "", free(files, path, followFile), slash);
    }
  }

  /** A path that leads nowhere yet: its parent must be there. */
  private static Place free(RemoteFiles files, String path, boolean followFile) throws IOException {
    Attr directory = directory(files, Paths.parent(path));
    Attr link = existing(files, directory.inode(), Paths.name(path));
    if (link != null && followFile) {
      throw new FailedException(
          path + " is a dangling symbolic link: remove it first, or choose another target");
    }
    return new Place(directory.inode(), Paths.name(path), path, link);
  }

  /** A directory that must be there. */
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
          "There is no directory " + path + ": create it with 'bin/ashlar mkdir -p " + path + "'",
          e);
    }
    throw new FailedException(path + " is not a directory");
  }

  /** Where a source of this name goes. */
  public Place forSource(RemoteFiles files, String name) throws IOException {
    if (place != null) {
      return place;
    }
    Attr into = java.util.Objects.requireNonNull(directory);
    String path = Place.below(directoryPath, name);
    return new Place(into.inode(), name, path, existing(files, into.inode(), name));
  }

  /** What has this name, null if nothing. */
  public static @Nullable Attr existing(RemoteFiles files, long parent, String name)
      throws IOException {
    try {
      return files.lookup(parent, name);
    } catch (AshlarException e) {
      if (e.code() == ErrorCode.NOT_FOUND) {
        return null;
      }
      throw e;
    }
  }
}
