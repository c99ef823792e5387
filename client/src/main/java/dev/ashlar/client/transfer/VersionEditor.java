package dev.ashlar.client.transfer;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.Paths;
import dev.ashlar.client.tree.ObjectLocks;
import dev.ashlar.client.tree.Subtrees;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.ErrorReason;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.internal.names.BucketXattrs;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.ObjectReply;
import dev.ashlar.protocol.message.ObjectVersion;
import java.util.LinkedHashSet;
import java.util.Map;
import java.util.Objects;
import java.util.Queue;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Helps a {@link TreeEditor} with the files of S3 buckets that have versioning or object lock,
 * which ordinary file commands cannot or must not move. A locked file cannot enter the {@link
 * Trash}, so it waits among the old versions of its key. A restore also leaves the files that it
 * replaces there. Memory grows with the number of moved files.
 */
public final class VersionEditor {
  private record Entry(long directory, String name) {}

  private final AshlarFileSystem fs;
  private final ObjectLocks locks;
  private final boolean mayHaveLocks;
  private final @Nullable BucketPaths history;
  private final boolean followsSource;

  /** The locked files that have lost their names and got no other yet, by inode. */
  private final Map<Long, ObjectReply.Placed> waiting = new ConcurrentHashMap<>();

  private final Set<Long> detached = ConcurrentHashMap.newKeySet();

  private final Queue<ObjectReply.Placed> vacated = new ConcurrentLinkedQueue<>();

  /** The directories that could not be removed yet, innermost first. */
  private final Set<Entry> postponed = new LinkedHashSet<>();

  private boolean hasPostponed;

  /**
   * @param history null unless the versions that are replaced have to stay
   * @param followsSource whether the source has lifted the locks of the files that it lacks
   */
  VersionEditor(
      AshlarFileSystem fs, long root, @Nullable BucketPaths history, boolean followsSource)
      throws AshlarException {
    this.fs = fs;
    this.history = history;
    this.followsSource = followsSource;
    locks = new ObjectLocks(fs);
    mayHaveLocks = locks.concern(root);
  }

  boolean mayHaveLocks() {
    return mayHaveLocks;
  }

  /** Whether entries may be there that the records have removed. */
  boolean leavesEntries() {
    return mayHaveLocks || hasPostponed;
  }

  /** See {@link ObjectLocks#concern}. */
  boolean hasLock(long inode) throws AshlarException {
    return mayHaveLocks && locks.concern(inode);
  }

  boolean isLocked(long inode) throws AshlarException {
    return mayHaveLocks && locks.isLocked(inode);
  }

  /** Whether a file has to become an old version when it is replaced or removed. */
  boolean keepsHistoryOf(String basePath) throws AshlarException {
    return history != null && history.isInBucket(basePath);
  }

  /** Whether an object stays as it is, because it belongs to the old versions. */
  boolean isKept(String basePath) throws AshlarException {
    return history != null && history.isArchived(basePath);
  }

  /** Whether a directory has to be emptied in its place. */
  boolean isImmovable(String basePath, long directory) throws AshlarException {
    return (history != null && history.hasHistoryBelow(basePath))
        || hasLock(directory)
        || keepsSettings(directory);
  }

  /** A restored bucket gets the settings of the one that has its name now. */
  private boolean keepsSettings(long directory) throws AshlarException {
    return history != null && history.hasSettings(directory);
  }

  /**
   * Makes a file an old version, if it has a lock or is to be kept. Returns whether it did.
   *
   * @param vacates whether its key gets no other file. The delete marker is added in the same step,
   *     because a restore that is repeated no longer sees the file
   */
  boolean detach(long inode, boolean keep, boolean vacates) throws AshlarException {
    boolean hasLock = hasLock(inode);
    ObjectReply.Placed at =
        keep && vacates
            ? unlessNoVersion(() -> fs.objects("/").versions().hide(inode))
            : keep || hasLock ? move(inode, 0) : null;
    if (at != null && hasLock && !at.replacedTwin()) {
      waiting.put(inode, at);
    }
    if (at != null) {
      detached.add(inode);
    }
    return at != null;
  }

  boolean wasDetached(long inode) {
    return detached.contains(inode);
  }

  private ObjectReply.@Nullable Placed move(long inode, long directory) throws AshlarException {
    return unlessNoVersion(() -> fs.objects("/").versions().move(inode, directory));
  }

  private static ObjectReply.@Nullable Placed unlessNoVersion(
      Calls.Call<ObjectReply.@Nullable Placed, AshlarException> move) throws AshlarException {
    return Calls.orNull(move, ErrorCode.INVALID, ErrorCode.NOT_FOUND, ErrorCode.IS_DIRECTORY);
  }

  /** Gives a waiting file a name. Returns false for any other. */
  boolean attach(long inode, long directory, String name) throws AshlarException {
    ObjectReply.Placed at = waiting.remove(inode);
    if (at == null) {
      return false;
    }
    if (at.directory() != directory || !at.name().equals(name)) {
      vacated.add(at);
      at = Objects.requireNonNullElse(move(inode, directory), at);
    }
    if (at.directory() != directory || !at.name().equals(name)) {
      unlock(inode);
      fs.rename(at.directory(), at.name(), directory, name, true, false);
    }
    return true;
  }

  /** Whether a file that a restore writes into a directory of the base may need {@link #settle}. */
  boolean makesVersionsIn(String basePath) throws AshlarException {
    return history != null && (mayHaveLocks || history.holdsVersions(basePath));
  }

  /** Gives a file that a restore has written a version id, and its bucket's default retention. */
  void settle(long inode) throws AshlarException {
    if (history != null) {
      fs.objects("/").versions().settleRestored(inode);
    }
  }

  /** Whether a restore must leave an old version wherever it takes a file from its key. */
  boolean keepsHistory() {
    return history != null;
  }

  /** Notes that the new state has a file which is there already. */
  void reuseFile(long inode) {
    waiting.remove(inode);
  }

  void reuseDirectory(long parent, String name) {
    postponed.remove(new Entry(parent, name));
  }

  /** Renames a bucket that stays for its history, if another object needs its name. */
  void makeWay(long parent, String name) throws AshlarException {
    if (postponed.remove(new Entry(parent, name)) && !rmdir(parent, name)) {
      String start =
          name.substring(
              0, name.offsetByCodePoints(0, Math.min(30, name.codePointCount(0, name.length()))));
      String aside = start + "-" + TreeRestore.SAFETY_PREFIX + fs.lookup(parent, name).inode();
      fs.rename(parent, name, parent, aside, true, false);
    }
  }

  /** Prepares a change that the source can have made only without a lock. */
  void unlock(long inode) throws AshlarException {
    if (mayHaveLocks && followsSource) {
      locks.lift(inode);
    }
  }

  void removeDirectory(long parent, String name, long inode) throws AshlarException {
    unlock(inode);
    if (keepsSettings(inode) || !rmdir(parent, name)) {
      hasPostponed = true;
      postponed.add(new Entry(parent, name));
    }
  }

  private boolean rmdir(long parent, String name) throws AshlarException {
    try {
      var _ = Calls.attempt(() -> fs.rmdir(parent, name), ErrorCode.NOT_FOUND);
      return true;
    } catch (AshlarException e) {
      if (e.code() != ErrorCode.NOT_EMPTY && e.reason() != ErrorReason.OBJECT_LOCKED) {
        throw e;
      }
      return false;
    }
  }

  /**
   * Deletes the files that still wait. Those whose locks hold stay, unless the source lacks them.
   */
  void finish() throws AshlarException {
    for (Map.Entry<Long, ObjectReply.Placed> file : new TreeMap<>(waiting).entrySet()) {
      unlock(file.getKey());
      if (history == null && !locks.isLocked(file.getKey())) {
        fs.unlink(file.getValue().directory(), file.getValue().name());
        vacated.add(file.getValue());
      } else if (history == null) {
        // It may be newer than the current version, which must keep its id.
        fs.setxattr(file.getValue().directory(), BucketXattrs.MERGED, new byte[0], false, false);
      }
    }
    for (ObjectReply.Placed place : vacated) {
      prune(place.bucket(), "/" + ObjectVersion.DIRECTORY + "/" + place.key());
    }
    for (Entry directory : postponed) {
      if (!rmdir(directory.directory, directory.name) && history != null) {
        long folder = fs.lookup(directory.directory, directory.name).inode();
        if (isLocked(folder)) {
          fs.setxattr(folder, BucketXattrs.DELETED, new byte[0], false, false);
        }
      }
    }
  }

  /** Removes the empty directories on a path, as the deletion of a version does. */
  private void prune(long bucket, String path) throws AshlarException {
    for (String at = path; !at.equals("/"); at = Paths.parent(at)) {
      Attr parent = Subtrees.find(fs, bucket, Paths.parent(at));
      if (parent != null && !rmdir(parent.inode(), Paths.name(at))) {
        return;
      }
    }
  }

  /** Whether a rename does more than to turn a current version into an old one, or the reverse. */
  public static boolean changesKey(String from, String to) {
    return Stream.of(from, to)
        .noneMatch(path -> Paths.name(path).startsWith(ObjectVersion.RESERVED));
  }
}
