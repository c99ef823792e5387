package dev.ashlar.protocol.message;

import dev.ashlar.protocol.codec.Tag;
import java.util.List;

/** Queries about the buckets and objects of {@link ObjectCommand}. */
public sealed interface ObjectRequest extends MasterRequest.ObjectQuery {
  /** The longest key, in bytes of UTF-8. */
  int MAX_KEY_BYTES = 1_024;

  /** The most items in a page. */
  int MAX_ITEMS = 1_024;

  /**
   * Looks up a key. Answered by {@link ObjectReply.Found}.
   *
   * @param root the path of the directory that has the buckets
   * @param key empty for the bucket itself
   * @param xattrs the extended attributes to return
   * @param reader the client for which a file is opened and pinned, or 0
   */
  @Tag(3210)
  @Needs(Privilege.READ_ALL)
  record Find(String root, String bucket, String key, List<String> xattrs, long reader)
      implements ObjectRequest {}

  /**
   * Lists objects in the byte order of their keys. Files that no key can name are left out.
   * Answered by {@link ObjectReply.Page}.
   *
   * @param delimiter keys that have it after the prefix are cut there, and listed once
   * @param from the lowest key to list, in UTF-8
   */
  @Tag(3211)
  @Needs(Privilege.READ_ALL)
  record ListObjects(long bucket, String prefix, String delimiter, byte[] from, int limit)
      implements ObjectRequest {
    /** The key of the deepest directory that contains all keys with the prefix. */
    public String directoryKey() {
      return prefix.substring(0, prefix.lastIndexOf('/') + 1);
    }
  }

  /** Answered by {@link ObjectReply.AccessKeys}. */
  @Tag(3212)
  @Needs(Privilege.REPLICATE)
  record ListAccessKeys() implements ObjectRequest {}

  /**
   * Checks a signature of {@link dev.ashlar.protocol.security.SignatureV4}. Fails with NOT_FOUND
   * for an unknown key, and with CONFLICT for a wrong signature. So a secret never leaves the
   * masters, and a gateway learns a signing key only from a request that was signed with it.
   * Answered by {@link ObjectReply.Verified}.
   */
  @Tag(3213)
  @Needs(Privilege.WRITE_ALL)
  record Verify(String id, String scope, String text, String signature) implements ObjectRequest {}

  /**
   * Like {@link Find}, for any version. In a versioned bucket the object has its {@link
   * ObjectVersion#XATTR}, and may be a delete marker. Answered by {@link
   * ObjectReply.ResolvedObject}.
   *
   * @param version empty for the latest
   */
  @Tag(4510)
  @Needs(Privilege.READ_ALL)
  record ResolveObject(Find find, String version) implements ObjectRequest {}

  /**
   * Lists all versions and delete markers, each with its {@link ObjectVersion#XATTR}. A version
   * sorts as its key, a NUL and its formatted id. A common prefix may be repeated on the next page.
   * Answered by {@link ObjectReply.Page}.
   */
  @Tag(4511)
  @Needs(Privilege.READ_ALL)
  record ListVersions(ListObjects range) implements ObjectRequest {}

  /**
   * Like {@link Verify}, also for a key with limits. Answered by {@link ObjectReply.Authenticated}.
   *
   * @param signature with an empty scope for Signature Version 2, which gives no signing key
   */
  @Tag(4512)
  @Needs(Privilege.WRITE_ALL)
  record Authenticate(Verify signature) implements ObjectRequest {}

  /** Answered by {@link ObjectReply.LimitedKeys}. */
  @Tag(4513)
  @Needs(Privilege.REPLICATE)
  record ListKeyLimits() implements ObjectRequest {}

  /** Answered by {@link ObjectReply.ExportedKeys}. */
  @Tag(7102)
  @Needs(Privilege.REPLICATE)
  record ExportAccessKeys() implements ObjectRequest {}

  /** Answered by {@link ObjectReply.Lifecycle}. */
  @Tag(4514)
  @Needs(Privilege.READ_ALL)
  record GetLifecycle(long bucket) implements ObjectRequest {}

  /**
   * Lists the next buckets with lifecycle rules, by their inodes. Answered by {@link
   * ObjectReply.Lifecycles}, which is empty at the end.
   */
  @Tag(4515)
  @Needs(Privilege.READ_ALL)
  record ListLifecycles(long after) implements ObjectRequest {}

  /** Answered by {@link ObjectReply.Encryption}. */
  @Tag(4516)
  @Needs(Privilege.READ_ALL)
  record GetEncryption() implements ObjectRequest {}

  /**
   * Lists the next buckets with object lock at or below a directory, by their inodes. Answered by
   * {@link ObjectReply.LockBuckets}, which is empty at the end.
   */
  @Tag(5210)
  @Needs(Privilege.READ_ALL)
  record ListLockBuckets(long directory, long after) implements ObjectRequest {}
}
