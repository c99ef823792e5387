package dev.ashlar.client.internal.posix;

import dev.ashlar.client.internal.read.CommittedFile;
import dev.ashlar.client.internal.read.ReadableFile;
import dev.ashlar.client.internal.session.ClientServices;
import dev.ashlar.client.internal.session.Mutex;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.MasterRequest;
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

  PublishedView(ClientServices services, long inode) {
    this.services = services;
    this.inode = inode;
    this.refreshing = new Mutex(services.world());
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
      attr = newer(attr, seen);
    }
  }

  /** Makes the next read ask the masters. */
  synchronized void invalidate() {
    invalidations++;
  }

  /** Fetches the attributes. */
  void refresh() throws AshlarException {
    refresh(new MasterRequest.GetAttr(inode));
  }

  void refresh(MasterRequest query) throws AshlarException {
    try {
      observe(services.masters().query(query, MasterReply.AttrReply.class).attr());
    } catch (AshlarException e) {
      keepIfDeleted(e);
    }
  }

  /** A file that was deleted without a hold stays readable at its pinned version. */
  private synchronized void keepIfDeleted(AshlarException e) throws AshlarException {
    if (e.code() != ErrorCode.NOT_FOUND || reader == null || attr == null) {
      throw e;
    }
    Attr a = attr.version() == reader.attr().version() ? attr : reader.attr();
    attr =
        new Attr(
            inode,
            a.type(),
            a.mode(),
            a.uid(),
            a.gid(),
            0,
            a.size(),
            a.version(),
            a.accessedNs(),
            a.modifiedNs(),
            a.changedNs(),
            a.policy());
    deleted = true;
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
    long seen;
    synchronized (this) {
      seen = invalidations;
    }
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
    synchronized (this) {
      if (closed) {
        throw ReadableFile.released(inode);
      }
      validatedNs = startNs;
      validatedInvalidations = seen;
      return reader;
    }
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
