package dev.ashlar.launcher.demo;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.protocol.RealWorld;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.TreeReply;
import dev.ashlar.replication.Restorer;
import dev.ashlar.replication.Trees;
import java.io.IOException;
import java.util.List;
import org.jspecify.annotations.NullMarked;

/** Deletes a tree and restores it from a snapshot of its parent directory. */
@NullMarked
final class DemoSnapshot {

  private final AshlarFileSystem fs;

  DemoSnapshot(AshlarFileSystem fs) {
    this.fs = fs;
  }

  /** Returns the summary of the step. */
  String deleteAndRestore(String path) throws IOException {
    MasterReply.Resolved tree = fs.resolve(path);
    long startNs = System.nanoTime();
    TreeReply.Snapshot snapshot = fs.snapshots().create(tree.parent(), "before-rm");
    long snapshotMs = (System.nanoTime() - startNs) / 1_000_000;
    new Trees(fs, RealWorld.INSTANCE).delete(tree.parent(), tree.name());
    Restorer.restore(fs, RealWorld.INSTANCE, snapshot, List.of(tree.name()), _ -> {});
    return snapshot.path() + "@" + snapshot.name() + " took " + snapshotMs + " ms";
  }
}
