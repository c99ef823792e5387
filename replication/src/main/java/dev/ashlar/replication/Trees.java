package dev.ashlar.replication;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.transfer.SnapshotClone;
import dev.ashlar.client.tree.TreeDeleter;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.World;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.TreeReply;
import java.io.IOException;
import java.util.List;

/**
 * Deletes and clones whole trees. Neither is atomic.
 *
 * @param removesVersions whether a deletion destroys the versions of a bucket, or fails there
 */
public record Trees(AshlarFileSystem fs, World world, boolean removesVersions) {
  /** Its deletions fail at a bucket that has versions. */
  public Trees(AshlarFileSystem fs, World world) {
    this(fs, world, false);
  }

  /**
   * Fails with NOT_EMPTY if a directory of the tree has a snapshot, or a quota, a schedule or a
   * policy that the credentials cannot remove, and with PERMISSION if they cannot change one.
   */
  public void requireNoSnapshots(long directory) throws AshlarException {
    requireRemovable(List.of(directory));
  }

  /** Like {@link #requireNoSnapshots}, for several trees at once. */
  public void requireRemovable(List<Long> directories) throws AshlarException {
    deleter().requireRemovable(directories);
  }

  /**
   * Like {@link #requireNoSnapshots}, except for the directory itself. Needs credentials without a
   * uid.
   */
  public void requireRemovableBelow(long directory) throws AshlarException {
    deleter().requireRemovableBelow(directory);
  }

  /**
   * Deletes a directory with everything in it, if it exists. Refuses a tree with snapshots. Skips
   * the directories that are moved away before their turn.
   */
  public void delete(long parent, String name) throws IOException {
    deleter().delete(parent, name);
  }

  /** Like {@link #delete(long, String)}, but leaves another directory that has taken the name. */
  public void delete(long parent, String name, Attr top) throws IOException {
    deleter().delete(parent, name, top);
  }

  /**
   * Fills an empty directory with the tree of a snapshot, whose data it shares. The directory has a
   * snapshot of its own meanwhile, which a crash leaves behind.
   */
  public void cloneInto(TreeReply.Snapshot source, long directory) throws IOException {
    SnapshotClone.into(fs, world, source, directory);
  }

  private TreeDeleter deleter() {
    return new TreeDeleter(fs, world, removesVersions);
  }
}
