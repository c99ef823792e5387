package dev.ashlar.chunkserver.store.engine;

import dev.ashlar.chunkserver.store.directory.ArchiveFolder;
import dev.ashlar.chunkserver.store.directory.DiskHome;
import dev.ashlar.chunkserver.store.index.OrderedStore;
import dev.ashlar.chunkserver.store.io.DiskIo;
import java.io.IOException;
import java.nio.file.Path;
import java.util.NavigableMap;
import org.jspecify.annotations.Nullable;

/** The segments and the index of a recorded disk, opened by one run of a store. */
final class CrashHome implements DiskHome {
  static final long DISK = 99;

  private final CrashIo io;
  private @Nullable NavigableMap<byte[], byte[]> index;

  CrashHome(CrashIo io, @Nullable NavigableMap<byte[], byte[]> index) {
    this.io = io;
    this.index = index;
  }

  CrashIo io() {
    return io;
  }

  /** Returns the same disk for the next run, after a kill. */
  CrashHome nextLife() {
    return new CrashHome(io.nextLife(), index);
  }

  @Override
  public ArchiveFolder archive() {
    throw new UnsupportedOperationException();
  }

  @Override
  public Path path() {
    return Path.of("recorded");
  }

  @Override
  public long disk() {
    return DISK;
  }

  @Override
  public long cluster() {
    return 0;
  }

  @Override
  public void adopt(long cluster) {}

  @Override
  public void check() {}

  @Override
  public boolean prepareIndex() {
    return index != null;
  }

  @Override
  public void resetIndex() {
    index = null;
  }

  @Override
  public void suspectIndex() {
    if (io.alive()) {
      index = null;
    }
  }

  @Override
  public OrderedStore openIndex() {
    MemoryStore store = new MemoryStore(index);
    store.afterCommit(committed -> {
      io.note(new CrashOp.Commit(committed));
      index = committed;
    });
    return store;
  }

  @Override
  public DiskIo openLog() {
    return io;
  }

  @Override
  public void close() throws IOException {}

  @Override
  public byte[] readStamp() {
    return new byte[0];
  }

  @Override
  public void writeStamp(byte[] stamp) {
    throw new UnsupportedOperationException("Crash tests run without a master");
  }
}
