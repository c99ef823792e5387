package dev.ashlar.simulation;

import dev.ashlar.chunkserver.store.directory.ArchiveFolder;
import dev.ashlar.chunkserver.store.directory.DiskHome;
import dev.ashlar.chunkserver.store.index.OrderedStore;
import dev.ashlar.chunkserver.store.io.DiskIo;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import java.io.IOException;
import java.nio.file.Path;

/** The {@link DiskHome} through which one process uses a simulated disk. */
final class SimHome implements DiskHome {
  private final SimDisk disk;
  private final SimIo io;
  private final Path path;
  private final boolean readOnly;
  private boolean temporaryIndex;

  /**
   * @param path must not exist on the real machine
   */
  SimHome(SimDisk disk, SimIo io, Path path, boolean readOnly) {
    this.readOnly = readOnly;
    this.disk = disk;
    this.io = io;
    this.path = path;
  }

  @Override
  public Path path() {
    return path;
  }

  @Override
  public long disk() {
    return disk.disk();
  }

  @Override
  public boolean isReadOnly() {
    return readOnly;
  }

  @Override
  public void testWriting() throws IOException {
    io.testWriting();
  }

  @Override
  public long cluster() {
    return disk.cluster();
  }

  @Override
  public void adopt(long cluster) throws IOException {
    if (disk.cluster() != 0 && disk.cluster() != cluster) {
      throw new AshlarException(ErrorCode.INVALID, "The disk belongs to another cluster");
    }
    disk.cluster(cluster);
  }

  @Override
  public void check() throws IOException {
    io.requireAlive();
  }

  @Override
  public boolean prepareIndex() {
    if (disk.trustedIndex() != null) {
      return true;
    }
    resetIndex();
    return false;
  }

  @Override
  public void resetIndex() {
    if (readOnly) {
      temporaryIndex = true;
    } else {
      disk.resetIndex();
    }
  }

  @Override
  public void suspectIndex() {
    disk.distrustIndex();
  }

  @Override
  public byte[] readStamp() {
    return disk.stamp();
  }

  @Override
  public void writeStamp(byte[] stamp) throws IOException {
    io.touch();
    disk.stamp(stamp);
  }

  @Override
  public ArchiveFolder archive() {
    return new SimArchive(disk, io);
  }

  @Override
  public OrderedStore openIndex() {
    return temporaryIndex ? new SimIndex(new SimDisk.Faults()) : disk.index().open(readOnly);
  }

  @Override
  public DiskIo openLog() {
    return io;
  }

  @Override
  public void close() {}
}
