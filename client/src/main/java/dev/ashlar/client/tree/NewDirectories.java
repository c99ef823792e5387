package dev.ashlar.client.tree;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.AttrChange;
import dev.ashlar.client.Paths;
import dev.ashlar.client.StoredAcl;
import dev.ashlar.protocol.Acl;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.message.Attr;
import java.util.ArrayList;
import java.util.List;

/**
 * The directories that are missing on the way to a copy. They are created with {@link #MODE}, and
 * then opened as far as the corresponding directories of the source.
 *
 * @param paths the deepest first
 */
public record NewDirectories(AshlarFileSystem fs, List<String> paths) {
  public static final int MODE = 0700;
  private static final int SEARCH_FOR_ALL = 011;

  /** A directory and its parents, as far as they do not exist yet. */
  public static NewDirectories upTo(AshlarFileSystem fs, String path) throws AshlarException {
    List<String> missing = new ArrayList<>();
    for (String at = Paths.normalize(path); !exists(fs, at); at = Paths.parent(at)) {
      missing.add(at);
    }
    return new NewDirectories(fs, missing);
  }

  private static boolean exists(AshlarFileSystem fs, String path) throws AshlarException {
    return Calls.attempt(() -> fs.resolve(path), ErrorCode.NOT_FOUND);
  }

  /**
   * Gives the directories, which exist by now, the owner, mode and ACL of a directory of the source
   * and of its parents. The highest stays private if a further parent protects the source. So does
   * each one whose model the credentials cannot read or reproduce.
   *
   * @param model the directory of the source that corresponds to the deepest
   */
  public void follow(AshlarFileSystem source, String model) throws AshlarException {
    String at = Paths.normalize(model);
    for (String path : paths) {
      String original = at;
      var _ =
          Calls.attempt(
              () -> {
                if (!path.equals(paths.getLast()) || parentsAreOpen(source, original)) {
                  copyAccess(source, source.resolve(original).attr(), path);
                }
              },
              ErrorCode.PERMISSION);
      at = Paths.parent(at);
    }
  }

  private boolean parentsAreOpen(AshlarFileSystem source, String original) throws AshlarException {
    for (String at = original; !at.equals("/"); ) {
      at = Paths.parent(at);
      int mode = StoredAcl.modeWithout(source, source.resolve(at).attr());
      if ((mode & SEARCH_FOR_ALL) != SEARCH_FOR_ALL) {
        return false;
      }
    }
    return true;
  }

  private void copyAccess(AshlarFileSystem source, Attr model, String path) throws AshlarException {
    long inode = fs.resolve(path).attr().inode();
    byte[] acl = StoredAcl.find(source, model.inode());
    var _ = fs.setattr(inode, AttrChange.NONE.uid(model.uid()).gid(model.gid()));
    if (acl != null) {
      fs.setxattr(inode, Acl.ACCESS, acl, false, false);
    }
    var _ = fs.setattr(inode, AttrChange.NONE.mode(model.mode() | MODE));
  }
}
