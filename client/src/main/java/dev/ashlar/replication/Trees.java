package dev.ashlar.replication;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.PosixFileSystem;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.FeatureLevel;
import dev.ashlar.protocol.World;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.TreeReply;
import java.io.IOException;
import java.util.HashSet;
import java.util.Set;
import org.jspecify.annotations.NullMarked;

/** Deletes and clones whole trees. Neither is atomic. */
@NullMarked
public record Trees(AshlarFileSystem fs, World world) {
  /** Fails with NOT_EMPTY if a directory of the tree has a snapshot, or a quota that must stay. */
  public void requireNoSnapshots(long directory) throws AshlarException {
    if (fs.featureLevel() < FeatureLevel.STEPWISE) {
      return;
    }
    try {
      Restorer.requireRemovable(fs, directory, 0, _ -> false);
    } catch (AshlarException e) {
      if (e.code() != ErrorCode.PERMISSION) {
        throw e;
      }
      requireNoVisibleSnapshots(directory);
    }
  }

  /** For credentials with a uid, which may not search a tree for inodes. */
  private void requireNoVisibleSnapshots(long directory) throws AshlarException {
    Set<Long> outside = new HashSet<>(Set.of(Attr.ROOT));
    for (TreeReply.Snapshot snapshot : fs.snapshots().list(0)) {
      long at = snapshot.directory();
      while (at != directory && outside.add(at)) {
        at = fs.lookup(at, "..").inode();
      }
      if (at == directory) {
        throw Restorer.wouldRemove(snapshot);
      }
    }
  }

  /** Deletes a directory with everything in it, if it exists. Refuses a tree with snapshots. */
  public void delete(long parent, String name) throws IOException {
    Attr top = TreeEditor.find(fs, parent, name);
    if (top == null || !top.isDirectory()) {
      return;
    }
    requireNoSnapshots(top.inode());
    try (OrderedTasks tasks = new OrderedTasks(world)) {
      Subtrees.walk(
          fs,
          parent,
          "/",
          new MasterReply.Entry(name, top),
          new Subtrees.Visitor() {
            @Override
            public boolean visit(long directory, String path, MasterReply.Entry entry)
                throws IOException {
              if (!entry.attr().isDirectory()) {
                tasks.run(() -> fs.unlink(directory, entry.name()));
              }
              return entry.attr().isDirectory();
            }

            @Override
            public void leave(long directory, MasterReply.Entry emptied) throws IOException {
              tasks.then(() -> fs.rmdir(directory, emptied.name()));
            }
          });
      tasks.drain();
    }
  }

  /**
   * Fills an empty directory with the tree of a snapshot, whose data it shares. The directory has a
   * snapshot of its own meanwhile, which a crash leaves behind.
   */
  public void cloneInto(TreeReply.Snapshot source, long directory) throws IOException {
    TreeReply.Snapshot empty = fs.snapshots().create(directory, "before-clone");
    try (PosixFileSystem posix = new PosixFileSystem(fs);
        TreeEditor editor =
            new TreeEditor(fs, posix, world, empty.root(), empty.id(), TreeEditor.Mode.RESTORE);
        TreeSender sender = new TreeSender(fs, world, editor, editor)) {
      sender.sendTree(0, source.root());
    }
    fs.snapshots().delete(directory, empty.name());
  }
}
