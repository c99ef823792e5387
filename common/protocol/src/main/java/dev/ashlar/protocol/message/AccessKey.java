package dev.ashlar.protocol.message;

import java.util.List;

/**
 * The public part of a key for S3 gateways.
 *
 * @param id what S3 clients call the access key
 * @param buckets those that the key can use; empty for all
 */
public record AccessKey(
    String id, String name, List<String> buckets, boolean readOnly, long createdMs) {
  /** The most keys in a cluster. */
  public static final int MAX_KEYS = 1_000;

  public static final int MAX_BUCKETS = 32;

  /** The most characters of each text in a key. */
  public static final int MAX_LENGTH = 64;

  public AccessKey {
    buckets = List.copyOf(buckets);
  }

  public boolean covers(String bucket) {
    return buckets.isEmpty() || buckets.contains(bucket);
  }
}
