package dev.ashlar.protocol.internal.names;

import dev.ashlar.protocol.message.ObjectCommand;
import dev.ashlar.protocol.message.ObjectLock;
import dev.ashlar.protocol.message.ObjectVersion;
import java.nio.charset.StandardCharsets;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/** The extended attributes that hold the settings of buckets, and the state of their objects. */
public final class BucketXattrs {
  public static final String VERSIONING = ObjectCommand.XATTR_PREFIX + "versioning";
  public static final String POLICY = ObjectCommand.XATTR_PREFIX + "policy";
  public static final String ACL = ObjectCommand.XATTR_PREFIX + "acl";
  public static final String CORS = ObjectCommand.XATTR_PREFIX + "cors";
  public static final String TAGS = ObjectCommand.XATTR_PREFIX + "tags";

  public static final String PUBLIC_ACCESS_BLOCK =
      ObjectCommand.XATTR_PREFIX + "public-access-block";

  /**
   * When a directory was last renamed, which gave new keys to its objects; like {@link #TAGGED}.
   * The lookup of an object returns the latest of its directories.
   */
  public static final String MOVED = "ashlar.moved";

  /** When the tags of an object were last changed, in decimal milliseconds. */
  public static final String TAGGED = "ashlar.tagged";

  /** The id of the null version, on the directory with the old versions of a key. */
  public static final String NULL_ID = "user.s3-null-version";

  /** Marks a deleted folder that stays as an old version, because it has a lock. */
  public static final String DELETED = ObjectCommand.XATTR_PREFIX + "deleted";

  /** What a replication notes at the top of its copy; see docs/design/FORMATS.md. */
  public static final String COPY_NOTE = "ashlar.copy";

  /**
   * Marks the directory of old versions to which a failback has added some from the other site.
   * They may be newer than the current version.
   */
  public static final String MERGED = ObjectCommand.XATTR_PREFIX + "merged";

  /** Marks a new file in a versioned bucket that is still open, and so is no version yet. */
  public static final String DRAFT = "ashlar.draft";

  /** The masters do not list these, and do not count them as changes of a tree. */
  public static final Set<String> UNLISTED =
      Set.of(
          ObjectLock.XATTR,
          TAGGED,
          MOVED,
          COPY_NOTE,
          OutgrownPolicies.XATTR,
          OutgrownPolicies.FOLLOWED_XATTR,
          OutgrownPolicies.CHOSEN_XATTR,
          DRAFT);

  public static final Set<String> PUBLIC_ACCESS = Set.of(POLICY, ACL);
  public static final Set<String> SETTINGS =
      Set.of(VERSIONING, POLICY, ACL, CORS, PUBLIC_ACCESS_BLOCK);

  private BucketXattrs() {}

  /** The value of {@link #MOVED} or {@link #TAGGED}; 0 if there is none. */
  public static long timeMs(byte @Nullable [] stamp) {
    return stamp == null ? 0 : Long.parseLong(new String(stamp, StandardCharsets.UTF_8));
  }

  /** Whether programs that copy files must neither see nor change an attribute. */
  public static boolean isHidden(String name) {
    return SETTINGS.contains(name) || name.equals(ObjectVersion.XATTR) || name.equals(DELETED);
  }
}
