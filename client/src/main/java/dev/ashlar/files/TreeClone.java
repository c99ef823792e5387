package dev.ashlar.files;

import static java.nio.file.LinkOption.NOFOLLOW_LINKS;
import static java.nio.file.StandardCopyOption.COPY_ATTRIBUTES;

import dev.ashlar.client.Snapshots;
import dev.ashlar.client.internal.session.DirectoryCursor;
import dev.ashlar.client.tree.OrderedTasks;
import dev.ashlar.client.tree.Subtrees;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.RealWorld;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.MasterReply;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;

/**
 * Clones a tree file by file, with {@link Files#copy}. Unlike {@code SnapshotClone}, it needs no
 * snapshot at either end, so credentials with a uid suffice.
 */
final class TreeClone implements Subtrees.Visitor {
  private final Session session;
  private final Path source;
  private final Path target;
  private final OrderedTasks tasks;

  /** The inode of the target, which a concurrent rename could move into the source. */
  private long targetInode;

  private TreeClone(Session session, Path source, Path target, OrderedTasks tasks) {
    this.session = session;
    this.source = source;
    this.target = target;
    this.tasks = tasks;
  }

  static void run(Session session, Path source, Attr top, Path target) throws IOException {
    Path real = source.toRealPath();
    if (target.resolveSibling(".").toRealPath().startsWith(real)) {
      throw intoItself(session, source);
    }
    Snapshots.Watch watch = session.client().snapshots().watch(top.inode());
    Subtrees.Lister lister =
        (_, directory) -> {
          long inode = directory.attr().inode();
          DirectoryCursor entries =
              new DirectoryCursor(after ->
                  watch.confirmed(session.posix().readdir(inode, after, DirectoryCursor.PAGE)));
          return _ -> entries.next();
        };
    try (OrderedTasks tasks = new OrderedTasks(RealWorld.INSTANCE)) {
      TreeClone clone = new TreeClone(session, real, target, tasks);
      clone.createDirectory(target, top);
      clone.targetInode = session.provider().directory(target);
      Subtrees.walk(lister, 0, "/", new MasterReply.Entry("", top), clone);
      tasks.drain();
    }
  }

  private static IOException intoItself(Session session, Path source) {
    return session.failure(source, ErrorCode.INVALID, "A directory cannot be cloned into itself");
  }

  /** It stays private and writable until it is filled. */
  private void createDirectory(Path path, Attr original) throws IOException {
    Files.createDirectory(
        path, PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rwx------")));
    if (!original.policy().isEmpty()) {
      PathPolicies.store(session, path, session.provider().directory(path), original.policy());
    }
  }

  @Override
  public boolean visit(long parent, String path, MasterReply.Entry entry) throws IOException {
    Path from = source.resolve(path.substring(1));
    Path to = target.resolve(path.substring(1));
    if (entry.attr().inode() == targetInode) {
      throw intoItself(session, source);
    }
    if (entry.attr().isDirectory()) {
      createDirectory(to, entry.attr());
      return true;
    }
    tasks.run(() -> Files.copy(from, to, COPY_ATTRIBUTES, NOFOLLOW_LINKS));
    return false;
  }

  @Override
  public void leave(long parent, String path, MasterReply.Entry directory) throws IOException {
    String relative = path.substring(1);
    tasks.then(() ->
        session
            .provider()
            .copyAttributes(source.resolve(relative), directory.attr(), target.resolve(relative)));
  }
}
