package dev.ashlar.cli.remote;

import dev.ashlar.client.AttrChange;
import dev.ashlar.client.FileReader;
import dev.ashlar.client.FileWriter;
import dev.ashlar.client.Guard;
import dev.ashlar.client.ProgressListener;
import dev.ashlar.client.StageOptions;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.ErrorReason;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.TreeReply;
import java.io.Closeable;
import java.io.UncheckedIOException;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.OptionalLong;
import org.jspecify.annotations.Nullable;

/**
 * The operations that the file commands need, as in {@link dev.ashlar.client.AshlarFileSystem}.
 * Thread-safe.
 */
public interface RemoteFiles extends RemoteNames {
  @Override
  MasterReply.Resolved resolve(String path, boolean followLast) throws AshlarException;

  Attr lookup(long parent, String name) throws AshlarException;

  @Override
  Iterator<MasterReply.Entry> list(long directory);

  /** Like {@link #list}, without the old versions of a bucket. */
  Iterator<MasterReply.Entry> listCurrent(long directory);

  /** Gives a copy the extended attributes that its maker may set, but no settings of a bucket. */
  void copyXattrs(long source, Attr copy) throws AshlarException;

  /** See {@link dev.ashlar.client.VolumeGuard#directory}. */
  long volumeDirectory() throws AshlarException;

  boolean isVersionedBucket(long directory) throws AshlarException;

  /** The extended attributes that {@link FileAttributes#isCopied}. */
  Map<String, byte[]> xattrs(long inode) throws AshlarException;

  /**
   * Commits a file, which was staged with their mode, with as many of its attributes as allowed.
   */
  Attr commit(FileWriter writer, @Nullable FileAttributes attributes, String chosenPolicy)
      throws AshlarException;

  /**
   * Clones a file with the extended attributes that {@link #copyXattrs} copies.
   *
   * @param access null for that of a new file
   */
  Attr copyFile(
      long source, long parent, String name, StageOptions options, @Nullable FileAttributes access)
      throws AshlarException;

  /** Fails if a file has an object lock. */
  void requireUnlocked(String path, long file) throws AshlarException;

  /** Allows the removal of the old versions below a directory, until it is closed. */
  Closeable lockTree(long directory) throws AshlarException;

  /** Like {@link #list}, but treats a concurrently removed directory as empty. */
  default Iterator<MasterReply.Entry> listPresent(long directory) {
    Iterator<MasterReply.Entry> entries = list(directory);
    return new Iterator<>() {
      @Override
      public boolean hasNext() {
        try {
          return entries.hasNext();
        } catch (UncheckedIOException e) {
          if (e.getCause() instanceof AshlarException a && a.code() == ErrorCode.NOT_FOUND) {
            return false;
          }
          throw e;
        }
      }

      @Override
      public MasterReply.Entry next() {
        return entries.next();
      }
    };
  }

  /**
   * Call before an entry is removed, moved or replaced; see {@link dev.ashlar.client.VolumeGuard}.
   */
  void protectVolumes(long parent, String name) throws AshlarException;

  /** The same for a command that asks before it removes a volume that nothing else needs. */
  void protectUsedVolumes(long parent, String name) throws AshlarException;

  /** Call before trees are removed; see {@link dev.ashlar.replication.Trees#requireRemovable}. */
  void requireRemovable(List<Long> directories) throws AshlarException;

  Attr mkdir(long parent, String name, int mode) throws AshlarException;

  /** Makes changes only while a name still refers to an inode. See {@link Guard}. */
  void whileNamed(long parent, String name, long inode, Guard.Action<AshlarException> steps)
      throws AshlarException;

  /**
   * Removes an entry that was listed, unless it is gone. Fails if another object has its name now.
   *
   * @return whether this call has removed it
   */
  default boolean remove(long parent, String name, Attr listed) throws AshlarException {
    Guard.Action<AshlarException> removal =
        listed.isDirectory() ? () -> rmdir(parent, name) : () -> unlink(parent, name);
    try {
      return Calls.unlessMissing(parent, () -> whileNamed(parent, name, listed.inode(), removal));
    } catch (AshlarException e) {
      if (e.reason() != ErrorReason.TARGET_CHANGED
          || Calls.attempt(() -> lookup(parent, name), ErrorCode.NOT_FOUND)) {
        throw e;
      }
      return false;
    }
  }

  void unlink(long parent, String name) throws AshlarException;

  void rmdir(long parent, String name) throws AshlarException;

  void rename(long parent, String name, long newParent, String newName, boolean noReplace)
      throws AshlarException;

  Attr symlink(long parent, String name, String target) throws AshlarException;

  @Override
  String readlink(long inode) throws AshlarException;

  Attr setattr(long inode, AttrChange change) throws AshlarException;

  FileWriter stage(long parent, String name, StageOptions options) throws AshlarException;

  FileWriter stageResumable(
      long parent, String name, StageOptions options, String source, boolean fences)
      throws AshlarException;

  void discardPart(long parent, String name) throws AshlarException;

  Attr cloneFile(long source, long parent, String name, StageOptions options)
      throws AshlarException;

  Attr setPolicy(long file, String policy) throws AshlarException;

  void reencode(List<Long> inodes, String policy, ProgressListener progress) throws AshlarException;

  /** Sets the policy that new files in a directory get. */
  void setDirectoryPolicy(long directory, String policy) throws AshlarException;

  FileReader reader(long inode) throws AshlarException;

  FileReader reader(String path, boolean followLast) throws AshlarException;

  /** All quotas that the credentials may see. */
  List<TreeReply.Quota> quotas() throws AshlarException;

  /** The quota usage of an object, excluding its children. */
  TreeReply.Totals charge(Attr object) throws AshlarException;

  /** The totals of a tree and its quotas, if the masters keep them. */
  TreeReply.TreeUsage usage(long directory) throws AshlarException;

  /** What a volume holds alone, or what removing a snapshot would free; empty for another name. */
  OptionalLong volumeBytes(String name) throws AshlarException;

  /** What is stored for the volumes that the credentials can see; empty if there are none. */
  OptionalLong visibleVolumeBytes() throws AshlarException;

  /** The part of a quota's used bytes that is in files without a name, such as parts. */
  long unnamedBytes(TreeReply.Quota quota) throws AshlarException;

  /**
   * Makes a volume from the file of a snapshot, which may be a volume in the snapshot of a
   * directory.
   */
  void cloneVolume(String sourcePath, long source, String name) throws AshlarException;
}
