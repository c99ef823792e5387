package dev.ashlar.cli.remote;

import dev.ashlar.client.Paths;
import dev.ashlar.client.tree.Subtrees;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.FileType;
import org.jspecify.annotations.Nullable;

/**
 * A target name in a remote directory, which may or may not exist.
 *
 * @param path for messages
 * @param existing the attributes of the current entry, or null
 */
public record Place(long parent, String name, String path, @Nullable Attr existing) {
  /**
   * Whether this name already holds the source, or the file that the source links to. Replacing
   * that file with the link would destroy it.
   */
  public boolean holds(RemoteFiles files, String sourcePath, Attr source) throws AshlarException {
    if (existing == null) {
      return false;
    }
    try {
      return existing.inode() == source.inode()
          || (source.type() == FileType.SYMLINK
              && files.resolve(Paths.normalize(sourcePath), true).attr().inode()
                  == existing.inode());
    } catch (AshlarException e) {
      return switch (e.code()) {
        case NOT_FOUND, NOT_DIRECTORY, INVALID, NAME_TOO_LONG -> false; // dangling, or a loop
        default -> throw e;
      };
    }
  }

  /** The path of a name in a directory, whose path must be normalized. */
  public static String below(String directory, String name) {
    return Subtrees.child(directory, name);
  }
}
