package dev.ashlar.protocol.message;

import dev.ashlar.protocol.codec.Tag;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Replies to {@link ObjectRequest}. */
public sealed interface ObjectReply extends MasterReply.ObjectAnswer {
  /** A file or directory, with those of the requested extended attributes that it has. */
  record Node(Attr attr, List<CommitFiles.Xattr> xattrs) {
    public byte @Nullable [] xattr(String name) {
      for (CommitFiles.Xattr xattr : xattrs) {
        if (xattr.name().equals(name)) {
          return xattr.value();
        }
      }
      return null;
    }
  }

  /**
   * @param bucket 0 if it does not exist
   * @param object null if the key has none
   * @param blocked whether the key cannot have an object, because a file is where it needs a
   *     directory, or the reverse
   * @param policy that of a new file with the key
   * @param extents the first ones of a file that was opened
   */
  @Tag(3220)
  record Found(
      long bucket,
      @Nullable Node object,
      boolean blocked,
      String policy,
      ExtentReply.@Nullable Extents extents)
      implements ObjectReply {}

  /**
   * An object, or a common prefix.
   *
   * @param node with its {@link ObjectCommand#DIGEST}; null for a prefix
   */
  record Item(String key, @Nullable Node node) {}

  /**
   * @param next where the listing continues; null at its end. Earlier pages may be short or empty
   */
  @Tag(3221)
  record Page(List<Item> items, byte @Nullable [] next) implements ObjectReply {}

  @Tag(3222)
  record AccessKeys(List<AccessKey> keys) implements ObjectReply {}

  @Tag(3223)
  record Verified(AccessKey key, byte[] signingKey) implements ObjectReply {}

  /**
   * @param maxComplianceMs the longest retention in compliance mode that the leader accepts
   */
  @Tag(4520)
  record ResolvedObject(Found found, BucketSettings settings, long maxComplianceMs)
      implements ObjectReply {}

  /**
   * @param version the version that was deleted, or the delete marker that was created; or empty
   */
  @Tag(4521)
  record Deleted(String version, boolean deleteMarker) implements ObjectReply {}

  @Tag(4522)
  record Authenticated(Verified signer, KeyLimits limits) implements ObjectReply {}

  /** Two lists in the same order. */
  @Tag(4523)
  record LimitedKeys(List<String> ids, List<KeyLimits> limits) implements ObjectReply {}

  /** A key with all that another site needs to create it. */
  record ExportedKey(AccessKey key, String secret, KeyLimits limits) {
    @Override
    public String toString() {
      return key.toString();
    }
  }

  @Tag(7152)
  record ExportedKeys(List<ExportedKey> keys) implements ObjectReply {}

  /**
   * @param path empty if the bucket has no rules, or has left the directory in which it got them
   * @param revision changes with the rules
   * @param rules empty if there are none, and in a list
   */
  @Tag(4524)
  record Lifecycle(long bucket, String path, long revision, byte[] rules) implements ObjectReply {}

  @Tag(4525)
  record Lifecycles(List<Lifecycle> buckets) implements ObjectReply {}

  /**
   * @param required whether all masters and chunk servers refuse disks that are not encrypted
   */
  @Tag(4526)
  record Encryption(boolean required) implements ObjectReply {}

  /**
   * The directory entry of a version.
   *
   * @param replacedTwin whether a locked version has taken the place of an unlocked one with its id
   */
  @Tag(5220)
  record Placed(long directory, String name, long bucket, String key, boolean replacedTwin)
      implements ObjectReply {}

  /**
   * @param limited whether a key with limits has set the retention
   */
  record LockBucket(long inode, BucketSettings.DefaultRetention retention, boolean limited) {}

  @Tag(5221)
  record LockBuckets(List<LockBucket> buckets) implements ObjectReply {}
}
