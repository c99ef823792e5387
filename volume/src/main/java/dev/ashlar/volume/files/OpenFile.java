package dev.ashlar.volume.files;

import static dev.ashlar.volume.log.Blocks.BLOCK_BYTES;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.FileHandle;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.volume.log.BaseImage;
import dev.ashlar.volume.log.BaseSource;
import dev.ashlar.volume.log.Blocks;
import dev.ashlar.volume.log.LogBase;
import dev.ashlar.volume.log.LogFile;
import dev.ashlar.volume.log.LogPosition;
import dev.ashlar.volume.store.LanePosition;
import java.nio.ByteBuffer;

/** A file that is open for writing. It may use the cluster's reserve. For one thread. */
public final class OpenFile implements LogFile, BaseSource, AutoCloseable {
  private final AshlarFileSystem fs;
  private final FileHandle handle;
  private long syncedBytes;
  private boolean changed;

  /** Takes over the handle. */
  public OpenFile(AshlarFileSystem fs, FileHandle handle) {
    this.fs = fs;
    this.handle = handle;
    syncedBytes = handle.size();
  }

  public long inode() {
    return handle.inode();
  }

  long leaseEpoch() throws AshlarException {
    return fs.internal().leaseEpoch(handle);
  }

  @Override
  public long size() {
    return syncedBytes;
  }

  @Override
  public void read(long offset, ByteBuffer target) throws AshlarException {
    read(new long[] {offset}, new ByteBuffer[] {target});
  }

  @Override
  public void read(long[] offsets, ByteBuffer[] targets) throws AshlarException {
    fs.read(handle, offsets, targets);
    for (int i = 0; i < offsets.length; i++) {
      if (targets[i].hasRemaining()) {
        throw Blocks.corrupt("data", offsets[i] / BLOCK_BYTES);
      }
    }
  }

  @Override
  public void write(long offset, ByteBuffer source) throws AshlarException {
    var _ = fs.write(changing(), offset, source);
  }

  @Override
  public void punch(long offset, long length) throws AshlarException {
    fs.punchHole(changing(), offset, length);
  }

  /** Makes a range of this lane share the data and holes of a range of a log, durably. */
  public void share(Inode log, LogPosition from, LanePosition to, long blocks)
      throws AshlarException {
    var _ =
        fs.cloneRange(log.number(), from.offset(), changing(), to.offset(), blocks * BLOCK_BYTES);
  }

  /** Makes this empty file share all data of another, durably. */
  public void shareAll(Attr source) throws AshlarException {
    fs.internal().share(source, handle);
    syncedBytes = handle.size();
  }

  /** A log that is opened in this way gets another base, and reads none. */
  @Override
  public BaseImage open(LogBase base, Resources resources) {
    return BaseImage.EMPTY;
  }

  private FileHandle changing() throws AshlarException {
    fs.internal().useReserve(handle, true);
    changed = true;
    return handle;
  }

  @Override
  public void sync() throws AshlarException {
    if (changed) {
      fs.flush(handle);
      syncedBytes = handle.size();
      changed = false;
    }
  }

  @Override
  public void endChunk() {
    handle.startUpload();
  }

  @Override
  public void useReserve(boolean allowed) {}

  /** Releases the lease and drops the changes that were not synced. */
  @Override
  public void close() {
    fs.abort(handle);
  }
}
