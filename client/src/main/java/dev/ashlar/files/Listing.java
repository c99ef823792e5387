package dev.ashlar.files;

import dev.ashlar.client.Snapshots;
import dev.ashlar.client.internal.session.DirectoryCursor;
import dev.ashlar.client.tree.Subtrees;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.SnapshotIds;
import dev.ashlar.protocol.message.MasterReply;
import java.io.UncheckedIOException;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.Spliterator;
import java.util.Spliterators;
import java.util.function.Consumer;
import java.util.stream.Stream;
import java.util.stream.StreamSupport;
import org.jspecify.annotations.Nullable;

/** Streams a tree depth first. It holds one page of entries for each open level. */
final class Listing extends Spliterators.AbstractSpliterator<FileStatus> {
  /** Holds the length of its path only: a path per level would take quadratic memory. */
  private record Level(long inode, int pathLength, DirectoryCursor entries) {}

  private final Session session;
  private final int maxDepth;
  private final Deque<Level> levels = new ArrayDeque<>();

  /** The path of the last entry, which starts with those of all open levels. */
  private String path;

  private Snapshots.@Nullable Watch watch;

  private Listing(Session session, String top, long inode, int maxDepth) {
    super(Long.MAX_VALUE, Spliterator.ORDERED | Spliterator.NONNULL);
    this.session = session;
    this.maxDepth = maxDepth;
    path = top;
    descend(inode);
  }

  /** Everything below a directory. It sends nothing until the stream is consumed. */
  static Stream<FileStatus> below(Session session, Path directory, long inode, int maxDepth) {
    return StreamSupport.stream(new Listing(session, directory.toString(), inode, maxDepth), false);
  }

  private void descend(long inode) {
    if (levels.size() < maxDepth) {
      DirectoryCursor entries = new DirectoryCursor(after -> page(inode, after));
      levels.push(new Level(inode, path.length(), entries));
    }
  }

  /** The first page of the top directory starts the watch, which covers the whole tree. */
  private MasterReply.Entries page(long inode, String after) throws AshlarException {
    Snapshots.Watch started = watch == null ? session.client().snapshots().watch(inode) : watch;
    watch = started;
    return started.confirmed(session.posix().readdir(inode, after, DirectoryCursor.PAGE));
  }

  @Override
  public boolean tryAdvance(Consumer<? super FileStatus> action) {
    while (!levels.isEmpty()) {
      Level level = levels.element();
      path = path.substring(0, level.pathLength);
      MasterReply.Entry entry = next(level);
      if (entry != null) {
        path = Subtrees.child(path, entry.name());
        if (entry.attr().isDirectory() && entry.attr().size() > 0) {
          descend(entry.attr().inode());
        }
        action.accept(new FileStatus(path, entry.attr()));
        return true;
      }
      levels.pop();
    }
    return false;
  }

  private MasterReply.@Nullable Entry next(Level level) {
    try {
      return level.entries.next();
    } catch (AshlarException e) {
      // A live directory is empty when it is removed. A snapshot is not, so its end is an error.
      if (e.isMissing(level.inode) && !SnapshotIds.isFrozen(level.inode)) {
        return null;
      }
      throw new UncheckedIOException(session.translate(session.path(path), e));
    }
  }
}
