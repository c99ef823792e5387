package dev.ashlar.volume.attachment;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.World;
import dev.ashlar.protocol.internal.concurrent.Retry;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.volume.engine.BlockDevice;
import dev.ashlar.volume.engine.Damage;
import dev.ashlar.volume.engine.Volume;
import dev.ashlar.volume.lease.LeasedLog;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.Optional;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A volume or snapshot that this process serves. Operations wait out temporary failures of the
 * cluster, because a file system treats one I/O error as fatal.
 */
public final class AttachedVolume implements BlockDevice, AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(AttachedVolume.class);

  private final Volume volume;
  private final World world;
  private final Duration ioTimeout;
  private final Runnable release;
  private final @Nullable Writing writing;

  /** The parts that only a writable volume has. */
  record Writing(LeasedLog log, Maintenance maintenance) {}

  public AttachedVolume(
      Volume volume, World world, Duration ioTimeout, Runnable release, @Nullable Writing writing) {
    this.volume = volume;
    this.world = world;
    this.ioTimeout = ioTimeout;
    this.release = release;
    this.writing = writing;
  }

  /** Whether another process has taken over. Every operation then fails with LEASE_LOST. */
  public boolean isFenced() {
    return writing != null && writing.log.isFenced();
  }

  /** Asks the masters, and takes an expired lease again. */
  public boolean keepsLease() throws AshlarException {
    return writing != null
        && Calls.attempt(() -> writing.log.confirmLease(0), ErrorCode.LEASE_LOST);
  }

  /** How much of its log a writer has made durable; 0 for a reader. */
  public long durableLogBytes() {
    return writing == null ? 0 : writing.log.size();
  }

  /** After a loss, how a read-only volume differs from its last acknowledged state. */
  public Optional<Damage> damage() {
    return volume.damage();
  }

  @Override
  public long size() {
    return volume.size();
  }

  @Override
  public boolean isReadOnly() {
    return volume.isReadOnly();
  }

  @Override
  public void read(long offset, ByteBuffer target) throws AshlarException {
    noteRequest(target);
    retry(() -> {
      volume.read(offset, target);
      checkLease(); // a successor may have punched the log while this process was paused
    });
  }

  @Override
  public void write(long offset, ByteBuffer source) throws AshlarException {
    noteRequest(source);
    if (offset < 0 || offset > size() - source.remaining() || !source.hasRemaining()) {
      change(() -> volume.write(offset, source)); // fails, or does nothing
      return;
    }
    // Piece by piece, so that waiting for space does not start a large write over.
    for (int done = 0; done < source.remaining(); ) {
      long at = offset + done;
      int length = Volume.pieceLength(at, source.remaining() - done);
      ByteBuffer piece = source.slice(source.position() + done, length);
      if (writing != null) {
        writing.maintenance.throttle(at, length);
      }
      change(() -> volume.write(at, piece));
      done += length;
    }
  }

  @Override
  public void trim(long offset, long length) throws AshlarException {
    change(() -> volume.trim(offset, length));
  }

  @Override
  public void flush() throws AshlarException {
    long startNs = world.nanoTime();
    retry(volume::flush);
    if (writing != null) {
      writing.maintenance.noteFlush(startNs);
    }
  }

  @Override
  public Allocation allocation(long offset, long length) throws AshlarException {
    return retryQuery(() -> volume.allocation(offset, length));
  }

  public void resize(long size) throws AshlarException {
    change(() -> volume.resize(size));
  }

  public long fixedMemoryBytes() throws AshlarException {
    return volume.fixedMemoryBytes();
  }

  public void releaseMemory() throws AshlarException {
    volume.releaseMemory();
  }

  private void noteRequest(ByteBuffer bytes) {
    if (writing != null) {
      writing.maintenance.noteRequest(bytes.remaining());
    }
  }

  private void change(Calls.Action<AshlarException> action) throws AshlarException {
    if (writing == null) {
      retry(action);
      return;
    }
    writing.maintenance.beginWrite();
    try {
      retry(action);
    } finally {
      writing.maintenance.endWrite();
    }
  }

  private void retry(Calls.Action<AshlarException> action) throws AshlarException {
    var _ = retryQuery(Calls.asCall(action));
  }

  private <T> T retryQuery(Calls.Call<T, AshlarException> query) throws AshlarException {
    return new Retry(world, ioTimeout)
        .call(() -> {
          checkLease();
          return query.run();
        });
  }

  private void checkLease() throws AshlarException {
    if (writing != null) {
      writing.log.checkLease();
    }
  }

  /** Detaches without flushing. */
  public void abandon() {
    release.run();
    if (writing != null) {
      writing.maintenance.stop();
    }
  }

  /** Flushes and detaches. The volume is detached even if the flush fails. */
  @Override
  public void close() throws AshlarException {
    try {
      if (writing != null) {
        writing.maintenance.stop();
        flush();
        checkpoint();
        commitJournal(writing.log);
      }
    } finally {
      release.run();
    }
  }

  /** Frees dead segments, and shows the background cleaner that the volume is detached. */
  private void checkpoint() {
    try {
      volume.checkpoint();
    } catch (AshlarException e) {
      LOG.warn("The checkpoint before the detach failed: {}", e.getMessage());
    }
  }

  private static void commitJournal(LeasedLog log) {
    try {
      log.endChunk();
    } catch (AshlarException e) {
      LOG.debug("The journal is left to the masters: {}", e.getMessage());
    }
  }
}
