package dev.ashlar.protocol.internal.names;

import dev.ashlar.protocol.SnapshotIds;
import dev.ashlar.protocol.internal.volume.VolumeFiles;
import dev.ashlar.protocol.message.Attr;
import java.util.function.Predicate;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * The cluster's internal directories, which hold the volumes, the CSI driver's data, and the
 * unfinished uploads in the root of each S3 gateway. They are recognized by their names, so their
 * modes and their origin do not matter.
 */
public final class ClusterDirectories {
  public static final String CSI = "/.csi";

  /** Holds one directory for the files of each Kubernetes volume claim. */
  public static final String CSI_CLAIMS = CSI + "/directories";

  /** Any directory can be the root of a gateway, so this name is reserved everywhere. */
  public static final String UPLOADS = ".s3-uploads";

  private static final Pattern IN_CSI =
      Pattern.compile(
          "(/"
              + Pattern.quote(SnapshotIds.DIRECTORY)
              + "/[^/]+)?"
              + Pattern.quote(CSI)
              + "(?![^/])");

  private ClusterDirectories() {}

  /** Whether this entry of a directory has the name of an internal directory. */
  public static boolean isReserved(long parent, String name) {
    return name.equals(UPLOADS)
        || (parent == Attr.ROOT
            && (CSI.equals("/" + name) || VolumeFiles.DIRECTORY.equals("/" + name)));
  }

  /**
   * The length of the path prefix that ends at the innermost internal directory, or 0. The absolute
   * path may lead through a snapshot. Volumes are excluded: each has its own owner and mode.
   */
  public static int closedLength(String path) {
    int uploads = (path + "/").lastIndexOf("/" + UPLOADS + "/");
    if (uploads >= 0) {
      return uploads + 1 + UPLOADS.length();
    }
    Matcher csi = IN_CSI.matcher(path);
    return csi.lookingAt() ? csi.end() : 0;
  }

  /** Whether a path, which may be relative to a tree, leads into unfinished uploads. */
  public static boolean isUpload(String path) {
    return (path + "/").contains("/" + UPLOADS + "/");
  }

  /**
   * Tests whether a path within a tree, whose top is "/", leads into an internal directory. One
   * that contains the whole tree does not count.
   *
   * @param top the absolute path of the tree
   */
  public static Predicate<String> below(String top) {
    return path ->
        isUpload(path)
            || (top.equals("/")
                && (closedLength(path) > 0
                    || (path + "/").startsWith(VolumeFiles.DIRECTORY + "/")));
  }
}
