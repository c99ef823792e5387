package dev.ashlar.client.tree;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.BucketView;
import dev.ashlar.client.Guard;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.SnapshotIds;
import dev.ashlar.protocol.World;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.MasterReply;
import java.io.Closeable;
import java.io.IOException;
import java.util.List;

/**
 * Deletes whole trees. A deletion is not atomic.
 *
 * @param removesVersions whether a deletion destroys the versions of a bucket, or fails there
 */
public record TreeDeleter(AshlarFileSystem fs, World world, boolean removesVersions) {
  /** Its deletions fail at a bucket that has versions. */
  public TreeDeleter(AshlarFileSystem fs, World world) {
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
    if (directories.isEmpty()) {
      return;
    }
    RemovalCheck check = new RemovalCheck(fs);
    for (long directory : directories) {
      if (!SnapshotIds.isFrozen(directory)) { // else the first change is refused
        check.requireTree(directory);
      }
    }
  }

  /**
   * Like {@link #requireNoSnapshots}, except for the directory itself. Needs credentials without a
   * uid.
   */
  public void requireRemovableBelow(long directory) throws AshlarException {
    new RemovalCheck(fs).requirePart(directory, 0, "/"::equals);
  }

  /**
   * Deletes a directory with everything in it, if it exists. Refuses a tree with snapshots. Skips
   * the directories that are moved away before their turn.
   */
  public void delete(long parent, String name) throws IOException {
    Attr top = NameLookups.find(fs, parent, name);
    if (top != null && top.isDirectory()) {
      delete(parent, name, top);
    }
  }

  /** Like {@link #delete(long, String)}, but leaves another directory that has taken the name. */
  public void delete(long parent, String name, Attr top) throws IOException {
    requireNoSnapshots(top.inode());
    try (OrderedTasks tasks = new OrderedTasks(world);
        TreeRemoval removal =
            new TreeRemoval() {
              @Override
              protected Closeable lockTree(long directory) throws AshlarException {
                return new TreeLock(fs, directory);
              }

              @Override
              protected boolean isVersionedBucket(long directory) throws AshlarException {
                return new BucketView(fs).isVersioned(directory);
              }

              @Override
              protected boolean removesVersions() {
                return removesVersions;
              }

              @Override
              protected Attr lookup(long directory, String entry) throws AshlarException {
                return fs.lookup(directory, entry);
              }

              @Override
              protected void unlink(long directory, String path, MasterReply.Entry entry)
                  throws IOException {
                tasks.run(() ->
                    whileListed(directory, entry).run(() -> fs.unlink(directory, entry.name())));
              }

              @Override
              protected void rmdir(long directory, String path, MasterReply.Entry entry)
                  throws IOException {
                tasks.then(() ->
                    whileListed(directory, entry).run(() -> fs.rmdir(directory, entry.name())));
              }

              private Guard whileListed(long directory, MasterReply.Entry entry) {
                return fs.guard().named(directory, entry.name(), entry.attr().inode());
              }
            }) {
      removal.run(Subtrees.committed(fs), parent, name, new MasterReply.Entry(name, top));
      tasks.drain();
    }
  }
}
