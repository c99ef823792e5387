package dev.ashlar.client.transfer;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.tree.TreeLock;
import dev.ashlar.protocol.World;
import dev.ashlar.protocol.message.TreeReply;
import java.io.IOException;

/** Clones the tree of a snapshot into another directory. A clone is not atomic. */
public final class SnapshotClone {
  private SnapshotClone() {}

  /**
   * Fills an empty directory with the tree of a snapshot, whose data it shares. The directory has a
   * snapshot of its own meanwhile, which a crash leaves behind.
   */
  public static void into(
      AshlarFileSystem fs, World world, TreeReply.Snapshot source, long directory)
      throws IOException {
    TreeReply.Snapshot empty = fs.snapshots().create(directory, "before-clone");
    try (var _ = fs.snapshots().pin(source);
        TreeLock lock = new TreeLock(fs, directory);
        TreeEditor editor =
            new TreeEditor(fs, lock.posix(), world, empty.root(), empty, TransferMode.REVERT);
        TreeSender sender = new TreeSender(fs, world, editor, editor)) {
      sender.sendTree(0, source.root());
    }
    fs.snapshots().delete(empty);
  }
}
