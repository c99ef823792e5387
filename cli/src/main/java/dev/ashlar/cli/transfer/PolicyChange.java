package dev.ashlar.cli.transfer;

import dev.ashlar.cli.FailedException;
import dev.ashlar.cli.Progress;
import dev.ashlar.cli.remote.RemoteFiles;
import dev.ashlar.cli.walk.Tasks;
import dev.ashlar.cli.walk.TreeWalk;
import dev.ashlar.client.ClientConfig;
import dev.ashlar.client.ProgressListener;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorReason;
import dev.ashlar.protocol.Plural;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.FileType;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Semaphore;
import java.util.concurrent.atomic.AtomicLong;

/**
 * Re-encodes a file or tree. It keeps no state of its own: the masters know the policy of every
 * chunk, so a second run resumes the first. For one thread; {@link Tasks} re-encode the files.
 */
public final class PolicyChange {
  /** Small files are re-encoded in batches, so that they share chunks again. */
  private static final int BATCH_FILES = 1000;

  private final List<TreeWalk.Node> smallFiles = new ArrayList<>();
  private final AtomicLong locked = new AtomicLong();
  private final RemoteFiles files;
  private final Tasks tasks;
  private final Semaphore transfers;
  private final Progress progress;
  private final String policy;
  private boolean isSingleFile;

  /**
   * @param transfers how many of the tasks may move data at a time
   */
  public PolicyChange(
      RemoteFiles files, Tasks tasks, int transfers, Progress progress, String policy) {
    this.files = files;
    this.tasks = tasks;
    this.transfers = new Semaphore(transfers);
    this.progress = progress;
    this.policy = policy;
  }

  private interface Action {
    void apply(TreeWalk.Node node) throws IOException;
  }

  /** Changes {@code root} and everything below it, and waits for the result. */
  public void apply(TreeWalk.Node root) throws IOException {
    // All policies are set before any data moves. New files then get the new policy at once, and
    // clones within the tree keep sharing their data.
    isSingleFile = !root.attr().isDirectory();
    if (!isSingleFile) {
      files.setDirectoryPolicy(root.attr().inode(), policy);
    }
    visit(root, this::prepare);
    tasks.join();
    if (tasks.failures() > 0) {
      return;
    }
    visit(root, this::enqueue);
    startBatch();
    tasks.join();
    if (locked.get() > 0) {
      throw new FailedException(
          "The policy of "
              + Plural.of(locked.get(), "locked S3 object")
              + " stays as it was, because a lock keeps the parity. All other files have the new one");
    }
  }

  private void prepare(TreeWalk.Node node) throws IOException {
    Attr attr = node.attr();
    if (attr.type() == FileType.FILE) {
      progress.expect(1, attr.size());
      if (!attr.policy().equals(policy) || isSingleFile) { // which records the choice
        tasks.start(node.path(), () -> setPolicy(attr.inode()));
      }
    } else if (attr.isDirectory() && !attr.policy().isEmpty() && !attr.policy().equals(policy)) {
      tasks.start(
          node.path(),
          () ->
              Calls.unlessMissing(
                  attr.inode(), () -> files.setDirectoryPolicy(attr.inode(), policy)));
    }
  }

  private void setPolicy(long file) throws AshlarException {
    try {
      var _ = Calls.unlessMissing(file, () -> files.setPolicy(file, policy));
    } catch (AshlarException e) {
      if (e.reason() != ErrorReason.OBJECT_LOCKED) {
        throw e;
      }
      locked.incrementAndGet();
    }
  }

  /** Includes files that already name the policy: an interrupted run may have left old chunks. */
  private void enqueue(TreeWalk.Node node) throws IOException {
    if (node.attr().type() != FileType.FILE
        || (locked.get() > 0 && !node.attr().policy().equals(policy))) {
      return;
    }
    if (node.attr().size() > ClientConfig.PACK_BYTES) {
      tasks.start(node.path(), () -> reencode(List.of(node)));
      return;
    }
    smallFiles.add(node);
    if (smallFiles.size() == BATCH_FILES) {
      startBatch();
    }
  }

  private void startBatch() throws IOException {
    List<TreeWalk.Node> batch = List.copyOf(smallFiles);
    smallFiles.clear();
    tasks.start(
        "",
        () -> {
          try {
            reencode(batch);
          } catch (AshlarException e) {
            // Retried singly, so that the error names its file and the others are still converted.
            batch.forEach(file -> tasks.guard(file.path(), () -> reencode(List.of(file))));
          }
        });
  }

  private void reencode(List<TreeWalk.Node> batch) throws IOException {
    long size = batch.stream().mapToLong(file -> file.attr().size()).sum();
    AtomicLong done = new AtomicLong();
    AtomicLong total = new AtomicLong(size);
    ProgressListener listener =
        (doneBytes, totalBytes) -> {
          progress.expect(0, totalBytes - total.getAndSet(totalBytes));
          progress.bytes(doneBytes - done.getAndSet(doneBytes));
        };
    transfers.acquireUninterruptibly(); // the holders' calls have deadlines
    try {
      if (!tasks.stopped()) {
        files.reencode(batch.stream().map(file -> file.attr().inode()).toList(), policy, listener);
        batch.forEach(_ -> progress.file());
      }
    } finally {
      transfers.release();
    }
  }

  /** Visits a file, or everything below a directory. */
  private void visit(TreeWalk.Node root, Action action) throws IOException {
    if (!root.attr().isDirectory()) {
      action.apply(root);
      return;
    }
    TreeWalk.Visitor<Attr> visitor =
        new TreeWalk.Visitor<>() {
          @Override
          public Attr enter(TreeWalk.Node directory, Attr parent) {
            return directory.attr();
          }

          @Override
          public void entry(TreeWalk.Node entry, Attr parent) throws IOException {
            action.apply(entry);
          }
        };
    TreeWalk.walk(files::listPresent, tasks, root, root.attr(), visitor);
  }
}
