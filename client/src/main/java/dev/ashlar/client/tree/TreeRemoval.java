package dev.ashlar.client.tree;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.ErrorReason;
import dev.ashlar.protocol.SafeText;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.MasterReply.Entry;
import java.io.Closeable;
import java.io.IOException;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Deletes a tree from the bottom up, as the visitor of a {@link Subtrees} walk. A directory that
 * another client moves away before its turn is kept, with everything below it.
 */
public abstract class TreeRemoval implements Subtrees.Visitor, Closeable {
  /** Without a path, only the nearest ancestors are checked, which bounds the lookups. */
  private static final int MAX_CHECKED_LEVELS = 32;

  private record Link(long parent, Entry entry) {}

  /** The directories from the top to the current one. */
  private final List<Link> open = new ArrayList<>();

  /** The inodes of the open directories that are no longer in the tree. */
  private final Set<Long> moved = new HashSet<>();

  /** The lock of the top, once the walk has reached a versioned bucket, which it removes whole. */
  private @Nullable Closeable lock;

  protected abstract Closeable lockTree(long directory) throws AshlarException;

  protected abstract boolean isVersionedBucket(long directory) throws AshlarException;

  /** Whether a versioned bucket may be removed with its versions. */
  protected abstract boolean removesVersions();

  /** Refuses to remove a versioned bucket that has entries, as S3 does. */
  public static AshlarException versionsRefusal(String path) {
    return new AshlarException(
        ErrorCode.PERMISSION,
        SafeText.of(path)
            + " is a bucket with versioning, and removing it would destroy all its versions. Remove the entries in it to keep those, or else use 'ashlar rm -r --versions'",
        ErrorReason.VERSIONED,
        "");
  }

  protected abstract Attr lookup(long parent, String name) throws AshlarException;

  /** Whether a path still leads to an inode, if one request can tell. */
  protected Optional<Boolean> leadsTo(String path, long inode) throws AshlarException {
    return Optional.empty();
  }

  /** May return before the file is gone. */
  protected abstract void unlink(long parent, String path, Entry file) throws IOException;

  /** Must take effect after all earlier calls. */
  protected abstract void rmdir(long parent, String path, Entry directory) throws IOException;

  public final void run(Subtrees.Lister lister, long parent, String path, Entry top)
      throws IOException {
    open.clear();
    open.add(new Link(parent, top));
    lockIfVersioned(path, top);
    Subtrees.walk(lister, parent, path, top, this);
  }

  @Override
  public boolean visit(long parent, String path, Entry entry) throws IOException {
    if (moved.contains(parent)) {
      return false;
    }
    if (!entry.attr().isDirectory()) {
      unlink(parent, path, entry);
      return false;
    }
    lockIfVersioned(path, entry);
    Link next = new Link(parent, entry);
    Optional<Boolean> inPlace = leadsTo(path, entry.attr().inode());
    if (inPlace.orElse(false)) {
      return open.add(next);
    }
    for (Link link : open.subList(Math.max(0, open.size() - MAX_CHECKED_LEVELS), open.size())) {
      if (moved.contains(link.parent) || !isInPlace(link)) {
        moved.add(link.entry.attr().inode());
      }
    }
    return inPlace.isEmpty() && !moved.contains(parent) && isInPlace(next) && open.add(next);
  }

  @Override
  public void leave(long parent, String path, Entry directory) throws IOException {
    open.removeLast();
    if (!moved.remove(directory.attr().inode())) {
      rmdir(parent, path, directory);
    }
  }

  /** Call once the removals of a run have ended. */
  @Override
  public void close() throws IOException {
    try (Closeable _ = lock) {
      lock = null;
    }
  }

  /** Without the lock, each removed file would become another old version. */
  private void lockIfVersioned(String path, Entry directory) throws AshlarException {
    if (lock != null || !isVersionedBucket(directory.attr().inode())) {
      return;
    }
    if (removesVersions()) {
      lock = lockTree(open.getFirst().entry.attr().inode());
    } else if (directory.attr().size() > 0) {
      throw versionsRefusal(path);
    }
  }

  private boolean isInPlace(Link link) throws AshlarException {
    return Calls.orElse(
        () -> lookup(link.parent, link.entry.name()).inode() == link.entry.attr().inode(),
        false,
        ErrorCode.NOT_FOUND,
        ErrorCode.NOT_DIRECTORY);
  }
}
