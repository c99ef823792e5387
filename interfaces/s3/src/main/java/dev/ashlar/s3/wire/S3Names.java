package dev.ashlar.s3.wire;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.FileNames;
import dev.ashlar.protocol.message.ObjectRequest;
import java.util.regex.Pattern;

/** The rules for the names of buckets and objects. */
public final class S3Names {
  public static final String BUCKET_RULE =
      "use 3 to 63 lower-case letters, digits, dots and dashes, as in a host name";

  private static final Pattern HOST_NAME =
      Pattern.compile("(?!.*(\\.\\.|\\.-|-\\.))[a-z0-9][a-z0-9.-]{1,61}[a-z0-9]");
  private static final Pattern LEGACY_NAME = Pattern.compile("[A-Za-z0-9_-][A-Za-z0-9._-]*");
  private static final Pattern ADDRESS = Pattern.compile("\\d+(\\.\\d+){3}");

  private S3Names() {}

  /** Whether a bucket can be created with this name. */
  public static boolean isNewBucket(String name) {
    return HOST_NAME.matcher(name).matches() && !ADDRESS.matcher(name).matches();
  }

  /** Whether a directory with this name is a bucket. Hidden ones are not. */
  public static boolean isBucket(String name) {
    return !name.isEmpty()
        && !name.startsWith(".")
        && name.chars().noneMatch(c -> c < ' ' || c == '/');
  }

  /** Whether ListBuckets shows a bucket. SDKs refuse the names that S3 has never allowed. */
  public static boolean isListedBucket(String name) {
    return LEGACY_NAME.matcher(name).matches();
  }

  /** Refuses a key that a directory tree cannot hold. */
  public static void requireKey(String key) throws S3Exception {
    if (key.getBytes(UTF_8).length > ObjectRequest.MAX_KEY_BYTES) {
      throw S3Error.KEY_TOO_LONG.because(
          "A key can have " + ObjectRequest.MAX_KEY_BYTES + " bytes at most");
    }
    if (FileNames.hasEscapes(key)) {
      throw S3Error.INVALID_KEY.because("A key cannot contain NUL");
    }
    try {
      for (String name : path(key).split("/", -1)) {
        FileNames.check(name);
      }
    } catch (AshlarException e) {
      throw (e.code() == ErrorCode.NAME_TOO_LONG ? S3Error.KEY_TOO_LONG : S3Error.INVALID_KEY)
          .because("The parts of a key between slashes are file names. " + e.getMessage(), e);
    }
  }

  /** A key without the slash of a directory. */
  public static String path(String key) {
    return key.endsWith("/") ? key.substring(0, key.length() - 1) : key;
  }
}
