package dev.ashlar.files;

import dev.ashlar.client.Snapshots;
import dev.ashlar.client.internal.session.DirectoryCursor;
import dev.ashlar.client.tree.Subtrees;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.SnapshotIds;
import dev.ashlar.protocol.message.MasterReply;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.Spliterator;
import java.util.Spliterators;
import java.util.function.Consumer;
import java.util.stream.Stream;
import java.util.stream.StreamSupport;
import org.jspecify.annotations.Nullable;

/** Streams a tree depth first. It holds one page of entries for each open level. */
final class Listing extends Spliterators.AbstractSpliterator<FileStatus> {
  private final Session session;
  private final Subtrees.Walk walk;
  private Snapshots.@Nullable Watch watch;

  /** The number of open directories. */
  private int depth = 1;

  /** The entry that the last step has found, until it is consumed. */
  private @Nullable FileStatus found;

  private Listing(Session session, FileStatus top, int maxDepth) {
    super(Long.MAX_VALUE, Spliterator.ORDERED | Spliterator.NONNULL);
    this.session = session;
    Subtrees.Visitor visitor =
        new Subtrees.Visitor() {
          @Override
          public boolean visit(long parent, String path, MasterReply.Entry entry) {
            found = new FileStatus(path, entry.attr());
            boolean descends =
                entry.attr().isDirectory() && entry.attr().size() > 0 && depth < maxDepth;
            depth += descends ? 1 : 0;
            return descends;
          }

          @Override
          public void leave(long parent, String path, MasterReply.Entry directory) {
            depth--;
          }
        };
    walk =
        new Subtrees.Walk(
            (_, directory) -> open(directory.attr().inode()),
            0,
            top.path(),
            new MasterReply.Entry("", top.attr()),
            visitor);
  }

  /** Everything below a directory. It sends nothing until the stream is consumed. */
  static Stream<FileStatus> below(Session session, FileStatus top, int maxDepth) {
    return top.isDirectory() && maxDepth > 0
        ? StreamSupport.stream(new Listing(session, top, maxDepth), false)
        : Stream.empty();
  }

  /** The first page of the top directory starts the watch, which covers the whole tree. */
  private MasterReply.Entries page(long inode, String after) throws AshlarException {
    Snapshots.Watch started = watch == null ? session.client().snapshots().watch(inode) : watch;
    watch = started;
    return started.confirmed(session.posix().readdir(inode, after, DirectoryCursor.PAGE));
  }

  @Override
  public boolean tryAdvance(Consumer<? super FileStatus> action) {
    try {
      while (found == null && !walk.isDone()) {
        walk.step();
      }
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
    FileStatus next = found;
    found = null;
    if (next != null) {
      action.accept(next);
    }
    return next != null;
  }

  private Subtrees.Cursor open(long inode) {
    DirectoryCursor entries = new DirectoryCursor(after -> page(inode, after));
    return path -> {
      try {
        return entries.next();
      } catch (AshlarException e) {
        // A live directory is empty when it is removed. A snapshot is not, so its end is an error.
        if (e.isMissing(inode) && !SnapshotIds.isFrozen(inode)) {
          return null;
        }
        throw session.translate(session.path(path), e);
      }
    };
  }
}
