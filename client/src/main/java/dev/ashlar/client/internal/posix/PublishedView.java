package dev.ashlar.client.internal.posix;

import dev.ashlar.client.internal.read.CommittedFile;
import dev.ashlar.client.internal.read.ExtentPage;
import dev.ashlar.client.internal.read.ReadableFile;
import dev.ashlar.client.internal.session.ClientServices;
import dev.ashlar.client.internal.session.Mutex;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.Attrs;
import dev.ashlar.protocol.message.Command;
import dev.ashlar.protocol.message.MasterRequest;
import dev.ashlar.protocol.message.NodeRequest;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * Follows the committed state of an open file: its newest known attributes and a pinned reader.
 * Thread-safe.
 */
final class PublishedView {
  /** The masters are asked again for reads after this time. */
  private static final long MAX_AGE_NS = 400_000_000;

  private final ClientServices services;
  private final long inode;
  private final Mutex refreshing;
  private @Nullable Attr attr;
  private @Nullable CommittedFile reader;
  private long validatedNs;
  private long invalidations = 1;
  private long validatedInvalidations;
  private boolean deleted;
  private boolean closed;
  private boolean forgotten;

  PublishedView(ClientServices services, long inode) {
    this.services = services;
    this.inode = inode;
    this.refreshing = new Mutex(services.world(), services::writeProgress);
  }

  /** The later of two states of a file; {@code second} if they cannot be told apart. */
  static Attr newer(@Nullable Attr first, Attr second) {
    return first != null
            && (first.version() > second.version() || first.changedNs() > second.changedNs())
        ? first
        : second;
  }

  synchronized @Nullable Attr attr() {
    return attr;
  }

  synchronized void observe(Attr seen) {
    if (!deleted) {
      attr = forgotten ? seen : newer(attr, seen);
      forgotten = false;
    }
  }

  /** After a recovery, the next attributes count although they may be older. */
  void forget() {
    synchronized (this) {
      forgotten = true;
      deleted = false;
      invalidations++;
    }
    unpin();
  }

  synchronized boolean isForgotten() {
    return forgotten;
  }

  /** Makes the next read ask the masters. */
  synchronized void invalidate() {
    invalidations++;
  }

  /** Fetches the attributes. */
  void refresh() throws AshlarException {
    var _ = refresh(new MasterRequest.GetAttr(inode));
  }

  /** Returns whether the masters have an older version than the one known before the request. */
  boolean refresh(MasterRequest query) throws AshlarException {
    Attr known = attr();
    try {
      Attr seen = services.masters().attr(query);
      observe(seen);
      return known != null && seen.version() < known.version();
    } catch (AshlarException e) {
      keepIfDeleted(e);
      return false;
    }
  }

  /** A file that was deleted without a hold stays readable, because its pin delays the purge. */
  private void keepIfDeleted(AshlarException e) throws AshlarException {
    Attr pinned;
    synchronized (this) {
      if (e.code() != ErrorCode.NOT_FOUND || reader == null || attr == null) {
        throw e;
      }
      if (deleted) {
        return;
      }
      pinned = hasNewestVersion() ? attr : reader.attr();
    }
    Attr last = Objects.requireNonNullElse(lastAttr(), pinned);
    if (last.version() != pinned.version()) {
      install(CommittedFile.openDeleted(services, last));
    }
    synchronized (this) {
      attr = Attrs.links(last, 0, last.changedNs());
      deleted = true;
    }
  }

  /**
   * Null if the file had no content, the masters are too old, or the credentials are restricted.
   */
  private @Nullable Attr lastAttr() throws AshlarException {
    var query = new NodeRequest.GetDeleted(inode);
    return Calls.orNull(
        () -> services.masters().attr(query), ErrorCode.NOT_FOUND, ErrorCode.PERMISSION);
  }

  /**
   * Changes the attributes of a deleted file, which exist only here. Returns false for any other
   * file.
   */
  synchronized boolean setIfDeleted(Command.SetAttr change) {
    if (deleted) {
      attr = Attrs.set(Objects.requireNonNull(attr), change, services.world().wallNs());
    }
    return deleted;
  }

  /** A reader of a recent version. It is closed when it is replaced; see {@link #isCurrent}. */
  CommittedFile reader() throws AshlarException {
    CommittedFile valid = validReader();
    if (valid != null) {
      return valid;
    }
    try (var _ = refreshing.lock(services.config().masterDeadline())) {
      valid = validReader();
      while (valid == null) {
        valid = revalidate();
      }
      return valid;
    }
  }

  /** Pins the current version, which saves the next {@link #reader} its request. */
  void load(ExtentPage.Sender sender) throws AshlarException {
    try (var _ = refreshing.lock(services.config().masterDeadline())) {
      long startNs = services.world().nanoTime();
      long seen = invalidations();
      install(CommittedFile.open(services, inode, sender));
      var _ = validated(startNs, seen);
    }
  }

  private synchronized long invalidations() {
    return invalidations;
  }

  private synchronized @Nullable CommittedFile validated(long startNs, long seen)
      throws AshlarException {
    if (closed) {
      throw ReadableFile.released(inode);
    }
    validatedNs = startNs;
    validatedInvalidations = seen;
    return reader;
  }

  private synchronized @Nullable CommittedFile validReader() {
    boolean fresh =
        validatedInvalidations == invalidations
            && services.world().nanoTime() - validatedNs < MAX_AGE_NS;
    return (fresh || deleted) && hasNewestVersion() ? reader : null;
  }

  private synchronized boolean hasNewestVersion() {
    return reader != null && attr != null && reader.attr().version() == attr.version();
  }

  private @Nullable CommittedFile revalidate() throws AshlarException {
    long startNs = services.world().nanoTime();
    long seen = invalidations();
    if (hasNewestVersion()) {
      refresh();
    }
    if (!hasNewestVersion()) {
      try {
        install(CommittedFile.open(services, inode));
      } catch (AshlarException e) {
        keepIfDeleted(e);
      }
    }
    return validated(startNs, seen);
  }

  synchronized boolean isCurrent(CommittedFile candidate) {
    return candidate.equals(reader);
  }

  private void install(@Nullable CommittedFile next) {
    CommittedFile unused;
    synchronized (this) {
      if (next != null) {
        observe(next.attr());
      }
      if (closed && next != null) {
        unused = next;
      } else {
        unused = reader;
        reader = next;
      }
    }
    if (unused != null) {
      unused.close();
    }
  }

  /** Releases the pinned version, so that it does not keep overwritten data. */
  void unpin() {
    install(null);
  }

  void close() {
    synchronized (this) {
      closed = true;
    }
    unpin();
  }
}
