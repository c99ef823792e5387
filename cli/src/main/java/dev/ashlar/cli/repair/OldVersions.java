package dev.ashlar.cli.repair;

import dev.ashlar.protocol.message.ObjectVersion;
import java.util.ArrayList;
import java.util.List;

/**
 * Computes the directories in which a bucket keeps the old versions of an S3 object, so that a
 * repair can look for good copies there.
 */
public final class OldVersions {
  private OldVersions() {}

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
