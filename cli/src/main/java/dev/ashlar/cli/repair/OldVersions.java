package dev.ashlar.cli.repair;

import dev.ashlar.protocol.SnapshotIds;
import dev.ashlar.protocol.message.ObjectVersion;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Pattern;

/**
 * Computes the directories in which a bucket keeps the old versions of an S3 object, so that a
 * repair can look for good copies there.
 */
public final class OldVersions {
  private static final Pattern SNAPSHOT =
      Pattern.compile(Pattern.quote("/" + SnapshotIds.DIRECTORY + "/") + "[^/]+");
  private static final Pattern OLD_VERSION =
      Pattern.compile(
          Pattern.quote("/" + ObjectVersion.DIRECTORY)
              + "(/.+)"
              + Pattern.quote("/" + ObjectVersion.RESERVED + "-")
              + "[0-9a-f]{16}$",
          Pattern.DOTALL);

  private OldVersions() {}

  /** The path that a file in a snapshot, or an old version of an object, had when it was live. */
  public static String livePath(String path) {
    String outside = outsideSnapshot(path);
    return outside.isEmpty() ? "/" : OLD_VERSION.matcher(outside).replaceFirst("$1");
  }

  /** The path of a file without the snapshot that it is in. */
  static String outsideSnapshot(String path) {
    return SNAPSHOT.matcher(path).replaceFirst("");
  }

  /**
   * The directories that may have the old versions of the key or prefix with this path. There is
   * one for each of its ancestors, because any of them may be the bucket.
   */
  public static List<String> directories(String path) {
    List<String> directories = new ArrayList<>();
    for (int end = path.indexOf('/', 1); end > 0; end = path.indexOf('/', end + 1)) {
      directories.add(path.substring(0, end) + "/" + ObjectVersion.DIRECTORY + path.substring(end));
    }
    return directories;
  }
}
