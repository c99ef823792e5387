package dev.ashlar.master.state.bucket;

import dev.ashlar.master.state.lease.DelegationTable;
import dev.ashlar.master.state.lease.LockTable;
import dev.ashlar.master.state.table.Changes;
import dev.ashlar.master.state.table.Inodes;
import dev.ashlar.master.state.table.Refusal;
import dev.ashlar.master.state.table.Rows.EntryRow;
import dev.ashlar.master.state.table.Rows.InodeRow;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.ErrorReason;
import dev.ashlar.protocol.FeatureLevel;
import dev.ashlar.protocol.FileNames;
import dev.ashlar.protocol.access.Caller;
import dev.ashlar.protocol.internal.names.BucketXattrs;
import dev.ashlar.protocol.message.BucketSettings;
import dev.ashlar.protocol.message.ObjectRequest;
import dev.ashlar.protocol.message.ObjectVersion;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * A name in a bucket with versioning, which a file command replaces or removes. Such a command has
 * the effect of the S3 request that does the same.
 *
 * <p>The holder of a tree lock is exempt. It restores or replicates the history itself, or removes
 * the whole bucket.
 *
 * @param names lead from the bucket to the entry
 */
public record VersionedKey(Changes c, long bucket, List<String> names) {
  /** Each part of a key takes at least a byte and a slash. */
  private static final int MAX_KEY_PARTS = ObjectRequest.MAX_KEY_BYTES / 2;

  /** Messages show only the last parts of a key that is too long. */
  private static final int SHOWN_PARTS = 8;

  /** Returns null unless the sender of the command must keep the versions of this entry. */
  public static @Nullable VersionedKey find(Changes c, long directory, List<String> names) {
    VersionedKey key = locate(c, directory, names);
    // A delegation in a bucket is older than this rule, and its operations are acknowledged.
    return key == null
            || (mayEditHistory(c, key.bucket) && LockTable.holdsTree(c, directory))
            || DelegationTable.covering(c, directory).isPresent()
        ? null
        : key;
  }

  public static @Nullable VersionedKey find(Changes c, long directory, String name) {
    return find(c, directory, List.of(name));
  }

  /** Any user who may write a directory can take its tree lock. */
  private static boolean mayEditHistory(Changes c, long bucket) {
    Caller caller = c.caller();
    return caller == null
        || caller.uid() == 0
        || caller.uid() == Inodes.existing(c, bucket).attr().uid();
  }

  /** Whether the sender of the command must keep the versions of a directory's files. */
  public static boolean covers(Changes c, long directory) {
    return find(c, directory, List.of()) != null;
  }

  /** Like {@link #find}, whoever sends the command. */
  static @Nullable VersionedKey locate(Changes c, long directory, List<String> names) {
    if (c.level() < FeatureLevel.VERSIONED_FILE_COMMANDS) {
      return null;
    }
    Deque<String> key = new ArrayDeque<>(names);
    // A tree can be deeper than any key if it is older than the versioning of its bucket.
    for (InodeRow at = c.inode(directory); at != null; at = c.inode(at.parent())) {
      if (c.bytes(Inodes.xattrKey(at.attr().inode(), BucketXattrs.VERSIONING)) != null) {
        return new VersionedKey(c, at.attr().inode(), List.copyOf(key));
      }
      if (key.size() > MAX_KEY_PARTS) {
        c.reads().count(2);
      }
      key.addFirst(at.name());
    }
    return null;
  }

  /** Whether S3 can name a file here. Its limit on keys also bounds the work of each method. */
  public boolean isValid() {
    return fits("") && !VersionChain.isReserved(names);
  }

  /** Whether a directory here can have objects in it. */
  public boolean isValidFolder() {
    return fits("/");
  }

  private boolean fits(String suffix) {
    return names.size() <= MAX_KEY_PARTS
        && FileNames.toBytes(String.join("/", names) + suffix).length
            <= ObjectRequest.MAX_KEY_BYTES;
  }

  public void requireValid() {
    if (!isValid()) {
      throw invalidKey("choose another name");
    }
  }

  /** Refuses to remove or replace a file that cannot become an old version under this key. */
  public void requireRecoverable(@Nullable EntryRow entry) {
    if (entry != null
        && !isValid()
        && !names.getFirst().equals(ObjectVersion.DIRECTORY)
        && KeyPath.isRegularFile(Inodes.existing(c, entry.inode()).attr())
        && settings().versioning() == BucketSettings.Versioning.ENABLED) {
      throw invalidKey("move it to a valid key or out of the bucket first");
    }
  }

  private Refusal invalidKey(String remedy) {
    return refusal(
        "cannot have versions, because its key has more than "
            + ObjectRequest.MAX_KEY_BYTES
            + " bytes, or a part that starts with "
            + ObjectVersion.RESERVED
            + ": "
            + remedy);
  }

  /** Refuses a directory whose files would be too far from their bucket to get versions. */
  public static void requireDirectoryAllowed(Changes c, long parent, String name) {
    VersionedKey key = find(c, parent, name);
    if (key != null) {
      key.requireFolderKey();
    }
  }

  public void requireFolderKey() {
    if (!isValidFolder()) {
      throw refusal(
          "its files could not have versions, because their keys would have more than "
              + ObjectRequest.MAX_KEY_BYTES
              + " bytes: choose a shorter path");
    }
  }

  public BucketSettings settings() {
    return BucketTable.of(c, bucket);
  }

  public VersionChain chain() {
    c.reads().count(4 * names.size());
    return VersionChain.forCommand(c, KeyPath.of(c, bucket, names, false));
  }

  /** The current version, if the entry is an object. */
  public VersionChain.@Nullable Entry current() {
    return isValid() ? chain().current() : null;
  }

  /** Whether versioning is suspended and the file is the version "null", which S3 replaces too. */
  public boolean isDisposable(VersionChain.Entry current) {
    return settings().versioning() == BucketSettings.Versioning.SUSPENDED
        && current.version().isNull();
  }

  private String shownKey() {
    return names.size() <= SHOWN_PARTS || fits("")
        ? String.join("/", names)
        : ".../" + String.join("/", names.subList(names.size() - SHOWN_PARTS, names.size()));
  }

  public Refusal refusal(String problem) {
    return refusal(ErrorReason.VERSIONED, problem);
  }

  public Refusal refusal(ErrorReason reason, String problem) {
    return new Refusal(
        ErrorCode.PERMISSION,
        reason,
        "",
        Inodes.path(c, bucket, shownKey()) + ": is in a bucket with versioning, and " + problem);
  }
}
