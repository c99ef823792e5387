package dev.ashlar.simulation;

import dev.ashlar.chunkserver.store.io.DiskIo;
import dev.ashlar.chunkserver.store.io.NoSpaceException;
import dev.ashlar.chunkserver.store.io.PositionedChannel;
import dev.ashlar.chunkserver.store.io.SegmentFile;
import java.io.FileNotFoundException;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.channels.WritableByteChannel;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;

/**
 * The {@link DiskIo} of one process on a simulated disk. Every operation takes time, may fail, and
 * is a possible crash point.
 */
final class SimIo implements DiskIo {
  private static final long WRITE_NS = 30_000;
  private static final long READ_NS = 80_000;
  private static final long SYNC_NS = 800_000;
  private static final int SLOW = 1_000;
  private static final long HANG_STEP_NS = 100_000_000;

  /** One in this many reads evicts the pages that a sync failed to write. */
  private static final int EVICTED_ONE_IN = 200;

  /** One in this many small reads misses the page cache. */
  private static final int NOT_CACHED_ONE_IN = 4;

  private final SimDisk disk;
  private final SimWorld world;
  private final Runnable beforeEach;
  private final int spareBytes;
  private boolean syncFailed;

  /**
   * @param spareBytes the size of the spares that most new segments are made of; 0 for none
   * @param beforeEach run before each I/O; may kill the process
   */
  SimIo(SimDisk disk, SimWorld world, int spareBytes, Runnable beforeEach) {
    this.spareBytes = spareBytes;
    this.disk = disk;
    this.world = world;
    this.beforeEach = beforeEach;
  }

  /** Whether a sync has failed. Earlier writes may then be lost, so the disk cannot be trusted. */
  boolean syncFailed() {
    return syncFailed;
  }

  /** Unwinds the calling thread if the process is dead, so that it has no further effect. */
  void requireAlive() {
    if (world.process().dead()) {
      throw new ProcessKilled();
    }
  }

  /** For a small file beside the log. It takes time only on a disk that spins down. */
  void touch() {
    requireAlive();
    if (disk.spinsDown()) {
      spend(SYNC_NS);
    }
  }

  private void spend(long ns) {
    requireAlive();
    Fiber me = world.scheduler().current();
    if (me != null) {
      long elapsedNs = ns / 2 + (long) (disk.random().nextDouble() * ns);
      try {
        world.sleep(
            disk.use(world.scheduler().nowNs())
                + (disk.faults().slow ? elapsedNs * SLOW : elapsedNs));
        while (disk.faults().hangs) {
          world.sleep(HANG_STEP_NS);
        }
      } catch (InterruptedException e) {
        me.interrupt();
      }
    }
    requireAlive();
    beforeEach.run();
    world.scheduler().trace().note(disk.disk() ^ ns);
  }

  private SimFile file(String name) throws FileNotFoundException {
    SimFile file = disk.files().get(name);
    if (file == null) {
      throw new FileNotFoundException(name);
    }
    return file;
  }

  @Override
  public List<String> list() {
    requireAlive();
    return List.copyOf(disk.files().keySet());
  }

  @Override
  public SegmentFile create(String name) throws IOException {
    spend(WRITE_NS);
    if (disk.files().containsKey(name)) {
      throw new IOException(name + " exists");
    }
    failWrites();
    if (disk.freeBytes() < 4096) {
      throw full();
    }
    SimFile file = disk.create(name);
    if (spareBytes > 0 && disk.random().nextInt(4) > 0) {
      file.prefill(spareBytes);
    }
    return new Segment(name, file);
  }

  @Override
  public SegmentFile open(String name) throws IOException {
    requireAlive();
    return new Segment(name, file(name));
  }

  @Override
  public void delete(String name) throws IOException {
    spend(WRITE_NS);
    failWrites();
    var _ = file(name);
    disk.delete(name);
  }

  @Override
  public void syncDirectory() throws IOException {
    spend(SYNC_NS);
    failWrites();
    disk.syncNames();
  }

  void testWriting() throws IOException {
    spend(SYNC_NS);
    if (disk.faults().failWrites || disk.faults().failSync) {
      throw new IOException("Input/output error");
    }
  }

  private void failWrites() throws IOException {
    if (disk.faults().failWrites) {
      throw new IOException("Input/output error");
    }
  }

  private static NoSpaceException full() {
    return new NoSpaceException("full", new IOException("No space left on device"));
  }

  @Override
  public long totalBytes() {
    return disk.capacity();
  }

  @Override
  public long usableBytes() {
    return disk.freeBytes();
  }

  @Override
  public void close() {}

  private final class Segment implements SegmentFile {
    private final String name;
    private final SimFile file;
    private final FileChannel channel = new SimChannel(this);

    Segment(String name, SimFile file) {
      this.name = name;
      this.file = file;
    }

    @Override
    public long size() {
      return file.size();
    }

    @Override
    public long allocated() {
      return file.allocated();
    }

    @Override
    public void write(long position, ByteBuffer... parts) throws IOException {
      int bytes = 0;
      for (ByteBuffer part : parts) {
        bytes += part.remaining();
      }
      byte[] data = new byte[bytes];
      int at = 0;
      for (ByteBuffer part : parts) {
        int n = part.remaining();
        part.get(data, at, n);
        at += n;
      }
      long freeBytes = disk.freeBytes();
      try {
        spend(WRITE_NS);
      } catch (ProcessKilled e) {
        file.write(position, data, disk.random().nextInt(bytes + 1));
        throw e;
      }
      failWrites();
      if (freeBytes < bytes) {
        file.write(position, data, (int) freeBytes);
        throw full();
      }
      put(position, data);
      file.appended(position + bytes);
    }

    private void put(long position, byte[] data) {
      SimDisk.Faults f = disk.faults();
      if (f.loseWrites > 0) {
        f.loseWrites--;
        // The drive acknowledges the write but drops it.
        file.write(position, new byte[data.length], data.length);
      } else if (f.misdirectWrites > 0) {
        f.misdirectWrites--;
        Random r = disk.random();
        List<SimFile> all = new ArrayList<>(disk.files().values());
        SimFile other = all.get(r.nextInt(all.size()));
        file.write(position, new byte[data.length], data.length);
        if (other.size() > data.length) {
          other.misdirectedWrite(r.nextInt(other.size() - data.length), data);
        }
      } else {
        file.write(position, data, data.length);
      }
    }

    @Override
    public int read(ByteBuffer into, long position) throws IOException {
      spend(READ_NS);
      return fetch(into, position);
    }

    /** Simulates a page cache that usually has the data. */
    @Override
    public boolean readCached(ByteBuffer into, long position) {
      if (disk.faults().failReads
          || position + into.remaining() > file.size()
          || disk.random().nextInt(NOT_CACHED_ONE_IN) == 0) {
        return false;
      }
      try {
        var _ = fetch(into, position);
        return true;
      } catch (IOException e) {
        throw new IllegalStateException("Only faults make a read fail", e);
      }
    }

    int fetch(ByteBuffer into, long position) throws IOException {
      if (file.hasUnwrittenPages() && disk.random().nextInt(EVICTED_ONE_IN) == 0) {
        file.evict(0, file.size());
      }
      if (disk.faults().failReads) {
        throw new IOException("Input/output error");
      }
      int n = into.remaining();
      if (into.hasArray()) {
        int start = into.arrayOffset() + into.position();
        int read = file.read(into.array(), start, n, position);
        flip(into.array(), start, read);
        into.position(into.position() + read);
        return read;
      }
      byte[] copy = new byte[(int) Math.max(0, Math.min(n, file.size() - position))];
      int read = file.read(copy, 0, copy.length, position);
      flip(copy, 0, read);
      into.put(copy, 0, read);
      return read;
    }

    private void flip(byte[] bytes, int from, int length) {
      double chance = disk.faults().flipReads;
      if (chance > 0 && length > 0 && disk.random().nextDouble() < chance) {
        int at = from + disk.random().nextInt(length);
        bytes[at] ^= (byte) (1 << disk.random().nextInt(8));
      }
    }

    @Override
    public void sync() throws IOException {
      spend(SYNC_NS);
      if (disk.faults().failSync) {
        file.failSync();
        syncFailed = true;
        throw new IOException("Input/output error");
      }
      failWrites();
      file.sync();
    }

    @Override
    public void truncate(long size) throws IOException {
      spend(WRITE_NS);
      failWrites();
      file.truncate(size);
    }

    @Override
    public boolean punch(long position, long length) throws IOException {
      spend(WRITE_NS);
      failWrites();
      file.punch(position, length);
      return true;
    }

    @Override
    public void evictFromCache(long position, long length) {
      file.evict(position, length);
    }

    @Override
    public boolean isPrefilled() {
      return file.prefilledBytes() > 0;
    }

    /** Cuts the remaining zeros off a spare, as the real appender does. */
    @Override
    public void endWriting() throws IOException {
      if (isPrefilled()) {
        truncate(file.size() - file.prefilledBytes());
        sync();
      }
    }

    @Override
    public FileChannel channel() {
      requireAlive();
      return channel;
    }

    @Override
    public void close() {}

    @Override
    public String toString() {
      return name;
    }
  }

  /** The channel through which a segment is sent to a reader. */
  private static final class SimChannel extends PositionedChannel {
    private final Segment segment;

    SimChannel(Segment segment) {
      this.segment = segment;
    }

    @Override
    public long size() {
      return segment.size();
    }

    /** Reads from the page cache, without a delay. */
    @Override
    public int read(ByteBuffer into, long position) throws IOException {
      return segment.fetch(into, position);
    }

    /** Loads a range into the page cache, which waits for the disk. */
    @Override
    public long transferTo(long position, long count, WritableByteChannel target)
        throws IOException {
      return segment.read(ByteBuffer.allocate((int) count), position);
    }
  }
}
