package dev.ashlar.protocol.message;

import dev.ashlar.protocol.codec.Tag;

/**
 * Commands for object storage. A bucket is a directory. Its objects are the regular files below it,
 * and the directories that have a {@link #DIGEST}. A key is the path from the bucket, and that of a
 * directory ends with a slash. No symbolic link is followed.
 */
public sealed interface ObjectCommand extends Command.Extension {
  /** The start of the names of the extended attributes that belong to an object. */
  String XATTR_PREFIX = "user.s3.";

  /** The extended attribute that describes an object's content. Changing the content removes it. */
  String DIGEST = XATTR_PREFIX + "digest";

  /**
   * The hidden extended attribute with the version in which a file got its content, if a change of
   * policy has raised its version since.
   */
  String CONTENT_VERSION = "ashlar.content-version";

  /**
   * The permissions that new objects and their directories lack from feature level 8, unless their
   * directory has a default ACL. Others can still pass through to the directories that they own.
   */
  int UMASK = 0066;

  /**
   * An instruction among the extended attributes of an object's commit, from feature level 8. Its
   * value is the inode of a multipart upload, in 8 bytes. The commit ends that upload, and fails
   * with NOT_FOUND if it has ended already.
   */
  String COMPLETED_UPLOAD = "ashlar.completed-upload";

  /**
   * An instruction among the extended attributes of a commit, from feature level 8. The commit also
   * does what {@link SettleRestored} does.
   */
  String RESTORED = "ashlar.restored";

  /** The extended attribute of a directory that goes away with its last object. */
  String IMPLICIT = "user.s3-implicit";

  /**
   * Makes a directory an object, and replaces the object's extended attributes. The directory is
   * created if it is missing. Answered by AttrReply.
   *
   * @param name its condition is about the object, not the directory
   */
  @Tag(3200)
  @Needs(Privilege.WRITE_ALL)
  record PutDirectory(CommitFiles.Name name, int uid, int gid) implements ObjectCommand {}

  /**
   * Deletes an object, and the {@link #IMPLICIT} directories that this leaves empty. The key of an
   * empty directory deletes that, even if it is no object. Answered by Done.
   *
   * @param condition fails with EXISTS if the key has another object
   */
  @Tag(3201)
  @Needs(Privilege.WRITE_ALL)
  record Remove(long bucket, String key, CommitFiles.Condition condition)
      implements ObjectCommand {}

  /** Fails with EXISTS if another key has the name. Answered by Done. */
  @Tag(3202)
  @Needs(Privilege.REPLICATE)
  record CreateAccessKey(AccessKey key, String secret) implements ObjectCommand {
    /** Omits the secret, because the audit log prints commands. */
    @Override
    public String toString() {
      return "CreateAccessKey[" + key + "]";
    }
  }

  /** Answered by Done. */
  @Tag(3203)
  @Needs(Privilege.REPLICATE)
  record RemoveAccessKey(String id) implements ObjectCommand {}

  /** Enables or suspends versioning. CONFLICT if the bucket has object lock. Answered by Done. */
  @Tag(4500)
  @Needs(Privilege.WRITE_ALL)
  record SetVersioning(long bucket, boolean enabled) implements ObjectCommand {}

  /** Enables object lock for good. CONFLICT unless versioning is enabled. Answered by Done. */
  @Tag(4501)
  @Needs(Privilege.WRITE_ALL)
  record SetBucketLock(long bucket, BucketSettings.DefaultRetention retention)
      implements ObjectCommand {}

  /**
   * Deletes a version permanently, or the object as {@link Remove} does. A missing one counts as
   * deleted, unless there is a condition. Answered by {@link ObjectReply.Deleted}.
   *
   * @param version empty for the object
   * @param onlyOld fails with EXISTS if the version is the latest
   * @param now leader fills
   */
  @Tag(4502)
  @Needs(Privilege.WRITE_ALL)
  record Delete(
      long bucket,
      String key,
      String version,
      CommitFiles.Condition condition,
      boolean onlyOld,
      boolean bypassGovernance,
      ClockReading now)
      implements ObjectCommand {}

  /**
   * Answered by Done.
   *
   * @param now leader fills
   */
  @Tag(4503)
  @Needs(Privilege.WRITE_ALL)
  record SetRetention(
      long inode, ObjectLock.Mode mode, long untilMs, boolean bypassGovernance, ClockReading now)
      implements ObjectCommand {}

  /** Answered by Done. */
  @Tag(4504)
  @Needs(Privilege.WRITE_ALL)
  record SetLegalHold(long inode, boolean on) implements ObjectCommand {}

  /** Like {@link CreateAccessKey}. Gateways that know no limits cannot use such a key. */
  @Tag(4505)
  @Needs(Privilege.REPLICATE)
  record CreateLimitedKey(CreateAccessKey key, KeyLimits limits) implements ObjectCommand {}

  /**
   * Stores the lifecycle rules of a bucket. They apply while it stays in its present directory.
   * Answered by Done.
   *
   * @param rules opaque to the masters; empty to remove them
   */
  @Tag(4506)
  @Needs(Privilege.WRITE_ALL)
  record SetLifecycle(long bucket, byte[] rules) implements ObjectCommand {
    public static final int MAX_BYTES = 128 << 10;
  }

  /**
   * Turns the current version of a key into an old one, or the reverse, even if it is locked. A
   * file that is old already stays so. INVALID if the file is no version, or has a hard link.
   * Answered by {@link ObjectReply.Placed}.
   *
   * @param directory the directory of its key, to make it current; or else 0
   */
  @Tag(5200)
  @Needs(Privilege.WRITE_FILES)
  record MoveVersion(long inode, long directory) implements ObjectCommand {}

  /**
   * Gives a current version that a restore has written, and that has never had a lock, an id if it
   * has none, and the default retention of its bucket. Any other file is left alone. It needs
   * feature level 8. Answered by Done.
   */
  @Tag(8200)
  @Needs(Privilege.WRITE_FILES)
  record SettleRestored(long inode) implements ObjectCommand {}

  /**
   * Makes a file an old version as {@link MoveVersion} does, and adds a delete marker if its key
   * has no latest entry then. It needs feature level 8. Answered by {@link ObjectReply.Placed}.
   */
  @Tag(8201)
  @Needs(Privilege.WRITE_FILES)
  record HideVersion(long inode) implements ObjectCommand {
    /** The first of its two steps. */
    public MoveVersion move() {
      return new MoveVersion(inode, 0);
    }
  }

  /** A default retention from a key with limits, which --max-limited-lock keeps bounding. */
  @Tag(5303)
  @Needs(Privilege.WRITE_ALL)
  record SetLimitedBucketLock(SetBucketLock lock) implements ObjectCommand {}
}
