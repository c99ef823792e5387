package dev.ashlar.client.internal.level1;

import dev.ashlar.client.internal.file.MutableFile;
import dev.ashlar.client.internal.file.WritableFile;
import dev.ashlar.client.internal.read.ByteRange;
import dev.ashlar.client.internal.read.CommittedFile;
import dev.ashlar.client.internal.read.ReadableFile;
import dev.ashlar.client.internal.session.ClientServices;
import dev.ashlar.client.internal.session.Lease;
import dev.ashlar.client.internal.session.Mutex;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.message.Attr;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.concurrent.locks.ReentrantLock;

/**
 * A leased file at feature level 1: it only grows at its end, and a read publishes pending bytes.
 */
final class AppendOnlyFile implements WritableFile {
  private final String name;
  private final Lease lease;
  private final CommittedFile committed;
  private final ReentrantLock lock = new ReentrantLock();

  private volatile Attr attr;
  private final Appender appender;
  private volatile boolean closed;

  AppendOnlyFile(ClientServices services, String name, Lease lease, Attr attr)
      throws AshlarException {
    this.name = name;
    this.lease = lease;
    this.attr = attr;
    this.appender = new Appender(services, name, lease, attr);
    this.committed = new CommittedFile(services, attr);
  }

  @Override
  public MutableFile mutable(String feature) throws AshlarException {
    throw new AshlarException(ErrorCode.UNSUPPORTED_VERSION, needsUpgrade(feature));
  }

  private static String needsUpgrade(String feature) {
    return feature
        + " needs feature level 2, but the file was opened at level 1: run 'ashlar upgrade', then open it again";
  }

  private Mutex.Held locked() {
    lock.lock();
    return lock::unlock;
  }

  @Override
  public Attr attr() {
    return attr;
  }

  @Override
  public long size() {
    try (var _ = locked()) {
      return appender.size();
    }
  }

  @Override
  public int read(long offset, ByteBuffer target) throws AshlarException {
    var _ = fsync();
    return committed.read(offset, target);
  }

  @Override
  public List<ByteRange> dataRanges(long offset, long length, int limit) throws AshlarException {
    var _ = fsync();
    return committed.dataRanges(offset, length, limit);
  }

  @Override
  public int append(ByteBuffer source) throws AshlarException {
    try (var _ = locked()) {
      checkOpen();
      lease.check();
      int count = source.remaining();
      appender.write(source);
      adoptCommit();
      return count;
    }
  }

  @Override
  public int write(long offset, ByteBuffer source) throws AshlarException {
    try (var _ = locked()) {
      if (offset != size()) {
        throw new AshlarException(
            ErrorCode.INVALID,
            needsUpgrade(
                "Writing at offset " + offset + " of " + name + ", which ends at " + size() + ","));
      }
      return append(source);
    }
  }

  @Override
  public Attr fsync() throws AshlarException {
    try (var _ = locked()) {
      checkOpen();
      appender.publish(false);
      adoptCommit();
      return attr;
    }
  }

  /** Lets reads see the version that the appender has committed. */
  private void adoptCommit() {
    if (!attr.equals(appender.attr())) {
      attr = appender.attr();
      committed.dropVersion();
    }
  }

  @Override
  public Attr truncate(long size) throws AshlarException {
    try (var _ = locked()) {
      checkOpen();
      lease.check();
      appender.truncate(size);
      adoptCommit();
      return attr;
    }
  }

  @Override
  public void checkLease() throws AshlarException {
    checkOpen();
    lease.confirm();
  }

  @Override
  public void release() throws AshlarException {
    try (var _ = locked()) {
      try {
        appender.publish(true);
        adoptCommit();
        lease.release();
      } finally {
        close();
      }
    }
  }

  @Override
  public void close() {
    try (var _ = locked();
        appender;
        lease) {
      closed = true;
      committed.close();
    }
  }

  private void checkOpen() throws AshlarException {
    if (closed) {
      throw ReadableFile.released(lease.inode());
    }
  }
}
