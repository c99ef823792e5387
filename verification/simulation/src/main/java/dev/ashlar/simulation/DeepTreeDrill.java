package dev.ashlar.simulation;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.FileBatch;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.message.Attr;
import org.jspecify.annotations.NullMarked;

/**
 * Builds a deep tree with many files and snapshots, so that {@link BoundedApplier} catches any tree
 * walk that the master does not charge to its work budget. Removes the tree afterwards.
 */
@NullMarked
final class DeepTreeDrill {
  private static final int DEPTH = 24;
  private static final int WIDTH = 48;

  /** The older snapshots must still exist while the leader cleans up. */
  private static final long CLEANUP_NS = 10_000_000_000L;

  private DeepTreeDrill() {}

  static boolean run(AshlarFileSystem fs, SimWorld world) throws AshlarException {
    long[] chain = new long[DEPTH];
    long deep = Attr.ROOT;
    for (int i = 0; i < DEPTH; i++) {
      chain[i] = deep;
      deep = fs.mkdir(deep, "deep", 0755).inode();
    }
    long[] leaves = new long[WIDTH];
    for (int i = 0; i < WIDTH; i++) {
      leaves[i] = fs.mkdir(deep, "leaf" + i, 0755).inode();
    }
    for (long leaf : leaves) {
      var _ = fs.snapshots().create(leaf, "leaf");
    }
    var _ = fs.snapshots().create(chain[1], "top");
    FileBatch batch = new FileBatch(fs, deep, 0644);
    for (int i = 0; i < WIDTH; i++) {
      var _ = fs.symlink(leaves[i], "link", "target");
      batch.add("file" + i, new byte[1]);
    }
    if (batch.commit().stream().anyMatch(outcome -> outcome.refusal() != null)) {
      throw new Violation("A pack of files in deep directories is refused");
    }
    fs.snapshots().delete(chain[1], "top");
    world.pause(CLEANUP_NS);
    for (int i = 0; i < WIDTH; i++) {
      if (!fs.readdir(fs.snapshots().get(leaves[i], "leaf").root(), "", 1).entries().isEmpty()) {
        throw new Violation("Removing a snapshot has changed an older one");
      }
    }
    for (int i = 0; i < WIDTH; i++) {
      fs.snapshots().delete(leaves[i], "leaf");
      fs.unlink(leaves[i], "link");
      fs.unlink(deep, "file" + i);
      fs.rmdir(deep, "leaf" + i);
    }
    for (int i = DEPTH - 1; i >= 0; i--) {
      fs.rmdir(chain[i], "deep");
    }
    return true;
  }
}
