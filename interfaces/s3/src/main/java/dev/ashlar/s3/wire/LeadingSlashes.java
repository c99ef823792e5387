package dev.ashlar.s3.wire;

/**
 * Slashes at the start of a key are no part of it, as on MinIO: "/a" and "a" name the same object.
 * They are dropped where a key or a prefix enters the gateway, before any check of access.
 */
public final class LeadingSlashes {
  private LeadingSlashes() {}

  /**
   * Leaves a text of only slashes as it is, so that it matches no object. As the empty text, it
   * would turn a request for one object, or for an empty folder, into one for the whole bucket.
   */
  public static String drop(String keyOrPrefix) {
    for (int i = 0; i < keyOrPrefix.length(); i++) {
      if (keyOrPrefix.charAt(i) != '/') {
        return keyOrPrefix.substring(i);
      }
    }
    return keyOrPrefix;
  }
}
