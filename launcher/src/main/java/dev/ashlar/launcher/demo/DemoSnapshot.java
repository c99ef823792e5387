package dev.ashlar.launcher.demo;

import dev.ashlar.cli.FailedException;
import dev.ashlar.cli.transfer.Tasks;
import dev.ashlar.cli.transfer.TreeWalk;
import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.protocol.RealWorld;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.TreeReply;
import dev.ashlar.replication.Restorer;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import org.jspecify.annotations.NullMarked;

/** Deletes a tree and restores it from a snapshot of its parent directory. */
@NullMarked
final class DemoSnapshot implements TreeWalk.Visitor<Boolean> {
  private static final int PARALLEL = 64;

  private final AshlarFileSystem fs;
  private final List<String> errors = Collections.synchronizedList(new ArrayList<>());
  private final Tasks tasks = new Tasks(PARALLEL, errors::add);

  DemoSnapshot(AshlarFileSystem fs) {
    this.fs = fs;
  }

  /** Returns the summary of the step. */
  String deleteAndRestore(String path) throws IOException {
    MasterReply.Resolved tree = fs.resolve(path);
    long startNs = System.nanoTime();
    TreeReply.Snapshot snapshot = fs.snapshots().create(tree.parent(), "before-rm");
    long snapshotMs = (System.nanoTime() - startNs) / 1_000_000;
    TreeWalk.walk(
        fs::list,
        tasks,
        new TreeWalk.Node(tree.parent(), tree.name(), path, tree.attr()),
        true,
        this);
    if (!errors.isEmpty()) {
      throw new FailedException("rm: " + errors.getFirst() + " (" + errors.size() + " failures)");
    }
    Restorer.restore(fs, RealWorld.INSTANCE, snapshot, List.of(tree.name()), _ -> {});
    return snapshot.path() + "@" + snapshot.name() + " took " + snapshotMs + " ms";
  }

  @Override
  public Boolean enter(TreeWalk.Node directory, Boolean parent) {
    return true;
  }

  @Override
  public void entry(TreeWalk.Node entry, Boolean parent) throws IOException {
    if (!entry.attr().isDirectory()) {
      tasks.start(entry.path(), () -> fs.unlink(entry.parent(), entry.name()));
    }
  }

  @Override
  public void leave(TreeWalk.Node directory, Boolean state) throws IOException {
    tasks.join();
    fs.rmdir(directory.parent(), directory.name());
  }
}
