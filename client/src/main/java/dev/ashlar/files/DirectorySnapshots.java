package dev.ashlar.files;

import dev.ashlar.client.Paths;
import dev.ashlar.client.diff.PathDifferences;
import dev.ashlar.client.recall.DirectoryRecall;
import dev.ashlar.client.transfer.TreeRestore;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.FileNames;
import dev.ashlar.protocol.NodeType;
import dev.ashlar.protocol.RealWorld;
import dev.ashlar.protocol.SnapshotNames;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.message.TreeReply;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.atomic.AtomicLong;

/**
 * The snapshots of one directory, from {@link AshlarFiles#snapshots}. Each call looks up the
 * directory's path again. Thread-safe.
 *
 * <p>To read a snapshot, use the ordinary operations on its {@link Snapshot#path path}. In a
 * cluster with credentials, those that are limited to a uid can only {@link #list} snapshots. A
 * missing snapshot is a {@link java.nio.file.NoSuchFileException}.
 */
public final class DirectorySnapshots {
  private static final int MAX_NOTICES = 1_000;

  private final Session session;
  private final Path directory;

  DirectorySnapshots(Session session, Path directory) {
    this.session = session;
    this.directory = directory;
  }

  /**
   * Freezes the tree atomically, in a time that does not depend on its size. The snapshot has all
   * that was committed or synced, but no write that a channel still buffers.
   *
   * @param name starts with a letter, digit or {@code _}, may also contain {@code . : + -}, and has
   *     at most 120 bytes
   * @throws java.nio.file.FileAlreadyExistsException if the directory has a snapshot of that name
   */
  public Snapshot create(String name) throws IOException {
    long inode = inode();
    return describe(
        session.call(
            pathOf(name), () -> session.client().snapshots().create(inode, name, Duration.ZERO)));
  }

  /**
   * Lists the snapshots of this directory, the oldest first. Those of other directories are left
   * out.
   */
  public List<Snapshot> list() throws IOException {
    long inode = inode();
    return session
        .call(directory, () -> session.client().snapshots().listWithSafetySnapshots(inode))
        .stream()
        .map(this::describe)
        .toList();
  }

  /**
   * Deletes a snapshot. Its space returns in the background. Fails with {@link Failure#PROTECTED}
   * if the snapshot is locked or held.
   *
   * @return false if there was no such snapshot
   */
  public boolean delete(String name) throws IOException {
    DirectoryRecall recall = new DirectoryRecall(session.client(), RealWorld.INSTANCE, inode());
    return session.call(
        pathOf(name), () -> Calls.attempt(() -> recall.removeSnapshot(name), ErrorCode.NOT_FOUND));
  }

  /**
   * Reports how the live tree differs from a snapshot, in no particular order. The work grows with
   * the changes, and not with the tree. An added or removed directory is reported with all its
   * entries, and a renamed one without them. A file that was both renamed and changed is reported
   * twice. If the tree is changed meanwhile, the result may mix its states; compare two snapshots
   * to avoid that.
   */
  public void changes(String since, IoConsumer<? super PathChange> action) throws IOException {
    TreeReply.Snapshot from = find(since);
    compare(from.root(), from.directory(), action);
  }

  /** Like {@link #changes(String, IoConsumer)}, for the changes from one snapshot to another. */
  public void changes(String from, String to, IoConsumer<? super PathChange> action)
      throws IOException {
    compare(find(from).root(), find(to).root(), action);
  }

  private void compare(long from, long to, IoConsumer<? super PathChange> action)
      throws IOException {
    session.runInterruptibly(
        directory,
        () ->
            PathDifferences.compare(
                session.client(), from, to, item -> action.accept(convert(item))));
  }

  private PathChange convert(PathDifferences.Item item) {
    PathChange.Kind kind =
        switch (item.kind()) {
          case ADDED -> PathChange.Kind.ADDED;
          case REMOVED -> PathChange.Kind.REMOVED;
          case CHANGED -> PathChange.Kind.CHANGED;
          case RENAMED -> PathChange.Kind.RENAMED;
        };
    String from = item.from();
    return new PathChange(
        kind,
        Paths.normalize(directory + item.path()),
        from == null ? null : Paths.normalize(directory + from),
        item.type() == NodeType.DIRECTORY);
  }

  /**
   * Returns the live tree to a snapshot, which stays. Files get back their content, owners, modes,
   * modification times and extended attributes. It first takes a snapshot named {@code
   * before-restore-TIME} of the present state. It copies no data, and its work grows with the
   * changes.
   *
   * <p>A restore is not atomic: stop the programs that use the tree, and repeat the call after a
   * failure. It changes nothing if the result would exceed a quota, or if it would remove a
   * directory that has snapshots. The files of block volumes, in {@code /.volumes}, are left as
   * they are.
   */
  public RestoreResult restore(String name) throws IOException {
    return restore(name, directory.toString());
  }

  /**
   * Like {@link #restore(String)}, for one file or directory of the tree.
   *
   * @param path its absolute path, which must start with that of this directory, and exist in the
   *     snapshot. Symbolic links below this directory are not followed
   */
  public RestoreResult restore(String name, String path) throws IOException {
    Path part = session.path(path);
    if (!part.startsWith(directory)) {
      throw session.failure(part, ErrorCode.INVALID, "Not within " + directory);
    }
    List<String> names = new ArrayList<>();
    for (int i = directory.getNameCount(); i < part.getNameCount(); i++) {
      String next = part.getName(i).toString();
      session.run(part, () -> FileNames.check(next));
      names.add(next);
    }
    TreeReply.Snapshot snapshot = find(name);
    List<TreeReply.Snapshot> safety = new ArrayList<>();
    List<String> notices = new ArrayList<>();
    AtomicLong count = new AtomicLong();
    session.runInterruptibly(
        part,
        () ->
            TreeRestore.restore(
                session.client(),
                RealWorld.INSTANCE,
                snapshot,
                names,
                safety::add,
                notice -> {
                  if (count.incrementAndGet() <= MAX_NOTICES) {
                    notices.add(notice);
                  }
                }));
    if (count.get() > MAX_NOTICES) {
      notices.add("Further notices: " + (count.get() - MAX_NOTICES));
    }
    return new RestoreResult(describe(safety.getFirst()), notices);
  }

  private long inode() throws IOException {
    return session.provider().directory(directory);
  }

  private TreeReply.Snapshot find(String name) throws IOException {
    long inode = inode();
    return session.call(pathOf(name), () -> session.client().snapshots().get(inode, name));
  }

  /** Also checks the name. */
  private Path pathOf(String name) throws IOException {
    session.run(directory, () -> SnapshotNames.check(name));
    return session.path(Snapshot.path(directory.toString(), name));
  }

  private Snapshot describe(TreeReply.Snapshot snapshot) {
    return new Snapshot(directory.toString(), snapshot);
  }
}
