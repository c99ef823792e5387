package dev.ashlar.client.internal.read;

import dev.ashlar.client.internal.session.ClientServices;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.message.Attr;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.ReentrantLock;
import org.jspecify.annotations.Nullable;

/** Reads one committed version of a file, and moves on to the current one if that is gone. */
public final class CommittedFile implements ReadableFile {
  /** A reader that may be replaced while it is in use; the last user closes it. */
  private record Shared(StripedReader reader, AtomicInteger users) implements AutoCloseable {
    Shared(StripedReader reader) {
      this(reader, new AtomicInteger(1));
    }

    @Override
    public void close() {
      if (users.decrementAndGet() == 0) {
        reader.close();
      }
    }
  }

  private final ClientServices services;
  private final Attr attr;
  private final ReentrantLock lock = new ReentrantLock();
  private @Nullable Shared current;
  private volatile boolean closed;

  /** A file that is pinned by its first read. */
  public CommittedFile(ClientServices services, Attr attr) {
    this.services = services;
    this.attr = attr;
  }

  /** Pins the current version now. */
  public static CommittedFile open(ClientServices services, long inode) throws AshlarException {
    return of(services, StripedReader.open(services, inode));
  }

  /** Like {@link #open(ClientServices, long)}, with another way to send the request. */
  public static CommittedFile open(ClientServices services, long inode, ExtentPage.Sender sender)
      throws AshlarException {
    ExtentPage first = ExtentPage.open(sender, services.masters().clientId(), inode);
    return of(services, StripedReader.open(services, "file " + inode, first));
  }

  /** Pins the last version of a deleted file. The caller has pinned an earlier one. */
  public static CommittedFile openDeleted(ClientServices services, Attr last)
      throws AshlarException {
    ExtentCache.Fetcher pages =
        (offset, limit) ->
            ExtentPage.pinned(services.masters(), last.inode(), last.version(), offset, limit);
    ExtentPage first =
        new ExtentPage(last, last.version(), pages.fetch(0, ExtentPage.SMALL).extents());
    return of(services, new StripedReader(services, "file " + last.inode(), first, pages));
  }

  private static CommittedFile of(ClientServices services, StripedReader reader) {
    CommittedFile file = new CommittedFile(services, reader.attr());
    file.current = new Shared(reader);
    return file;
  }

  @Override
  public Attr attr() {
    return attr;
  }

  @Override
  public long size() {
    return attr.size();
  }

  @Override
  public int read(long offset, ByteBuffer target) throws AshlarException {
    int start = target.position();
    try (Shared shared = acquire()) {
      return shared.reader().read(offset, target);
    } catch (AshlarException e) {
      if (e.code() != ErrorCode.CONFLICT) {
        throw e;
      }
    }
    dropVersion();
    target.position(start); // bytes of two versions must not be mixed
    try (Shared shared = acquire()) {
      return shared.reader().read(offset, target);
    }
  }

  @Override
  public void read(long[] offsets, ByteBuffer[] targets) throws AshlarException {
    try (Shared shared = acquire()) {
      shared.reader().read(offsets, targets);
      return;
    } catch (AshlarException e) {
      if (e.code() != ErrorCode.CONFLICT) {
        throw e;
      }
    }
    dropVersion(); // it is gone, so all ranges are read again from the current one
    try (Shared shared = acquire()) {
      shared.reader().read(offsets, targets);
    }
  }

  @Override
  public List<ByteRange> dataRanges(long offset, long length, int limit) throws AshlarException {
    try (Shared shared = acquire()) {
      return shared.reader().dataRanges(offset, length, limit);
    }
  }

  @Override
  public Attr fsync() throws AshlarException {
    if (closed) {
      throw ReadableFile.released(attr.inode());
    }
    return attr;
  }

  @Override
  public void release() {
    close();
  }

  private Shared acquire() throws AshlarException {
    lock.lock();
    try {
      if (closed) {
        throw ReadableFile.released(attr.inode());
      }
      if (current == null) {
        current = new Shared(StripedReader.open(services, attr.inode()));
      }
      current.users().incrementAndGet();
      return current;
    } finally {
      lock.unlock();
    }
  }

  /** Makes the next read open the current version. */
  public void dropVersion() {
    lock.lock();
    try {
      if (current != null) {
        current.close();
        current = null;
      }
    } finally {
      lock.unlock();
    }
  }

  @Override
  public void close() {
    lock.lock();
    try {
      closed = true;
      dropVersion();
    } finally {
      lock.unlock();
    }
  }
}
