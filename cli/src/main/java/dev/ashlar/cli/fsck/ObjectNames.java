package dev.ashlar.cli.fsck;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.Paths;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.internal.names.BucketXattrs;
import dev.ashlar.protocol.message.ObjectReply;
import dev.ashlar.protocol.message.ObjectVersion;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * Finds the names that S3 has for files. The cluster does not know the roots of its gateways, so a
 * bucket is a directory in the default root, or any directory with versioning. Thread-safe.
 */
final class ObjectNames {
  private static final String DEFAULT_ROOT = "/buckets";
  private static final int MAX_CACHED = 10_000;
  private static final Pattern OLD_VERSION =
      Pattern.compile(
          Pattern.quote(ObjectVersion.DIRECTORY + "/")
              + "(.+)"
              + Pattern.quote("/" + ObjectVersion.RESERVED + "-")
              + "([0-7][0-9a-f]{15})",
          Pattern.DOTALL);

  private final AshlarFileSystem fs;
  private final Map<String, Boolean> versioned = new ConcurrentHashMap<>();

  ObjectNames(AshlarFileSystem fs) {
    this.fs = fs;
  }

  /** Returns null unless the live file with this path is an object, or an old version of one. */
  DamagedFile.@Nullable S3Version of(String path) throws AshlarException {
    int end = path.startsWith("/") ? path.indexOf('/', 1) : -1;
    for (; end > 0; end = path.indexOf('/', end + 1)) {
      String directory = path.substring(0, end);
      if (Paths.parent(directory).equals(DEFAULT_ROOT) || isVersioned(directory)) {
        String rest = path.substring(end + 1);
        return Calls.orNull(
            () -> find(directory, rest), ErrorCode.NAME_TOO_LONG, ErrorCode.INVALID);
      }
    }
    return null;
  }

  private boolean isVersioned(String directory) throws AshlarException {
    Boolean known = versioned.get(directory);
    if (known == null) {
      if (versioned.size() >= MAX_CACHED) {
        versioned.clear();
      }
      known =
          Calls.attempt(
              () -> fs.getxattr(fs.resolve(directory).attr().inode(), BucketXattrs.VERSIONING),
              ErrorCode.NOT_FOUND,
              ErrorCode.NO_ATTRIBUTE);
      versioned.put(directory, known);
    }
    return known;
  }

  private DamagedFile.@Nullable S3Version find(String directory, String rest)
      throws AshlarException {
    Matcher old = OLD_VERSION.matcher(rest);
    boolean isOld = old.matches();
    String bucket = Paths.name(directory);
    String key = isOld ? old.group(1) : rest;
    ObjectReply.Node node =
        fs.objects(Paths.parent(directory))
            .versions()
            .find(bucket, key, isOld ? old.group(2) : "", List.of())
            .found()
            .object();
    if (node == null) {
      return null;
    }
    return new DamagedFile.S3Version(
        bucket, key, ObjectVersion.parse(node.xattr(ObjectVersion.XATTR)).name());
  }
}
