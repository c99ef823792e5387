package dev.ashlar.chunkserver.store.io;

import dev.ashlar.protocol.internal.storage.WriteTuning;
import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Segment files in a directory of the real file system. */
public final class RealDiskIo implements DiskIo {

  private final Path directory;
  private final SegmentFileSystem fileSystem;
  private final SpareSegments spares;
  private final @Nullable Boolean hardDisk;

  /** The directory, kept open so that it can be synced even when no descriptors are left. */
  private final FileChannel names;

  public RealDiskIo(Path directory) throws IOException {
    this(directory, HardDiskProbe.run(directory, Mount.of(directory)));
  }

  RealDiskIo(Path directory, @Nullable Boolean hardDisk) throws IOException {
    this.hardDisk = hardDisk;
    this.spares = new SpareSegments(directory);
    this.directory = directory;
    this.fileSystem = new SegmentFileSystem(directory);
    this.names = LinuxFiles.open(directory, StandardOpenOption.READ);
  }

  /** For tests. */
  SegmentFileSystem fileSystem() {
    return fileSystem;
  }

  @Override
  public List<String> list() throws IOException {
    List<String> names = new ArrayList<>();
    try (DirectoryStream<Path> files = Files.newDirectoryStream(directory)) {
      for (Path file : files) {
        names.add(String.valueOf(file.getFileName()));
      }
    }
    names.removeIf(name -> name.startsWith(SpareSegments.PREFIX));
    return names;
  }

  @Override
  public SegmentFile create(String name) throws IOException {
    RealSegmentFile file = new RealSegmentFile(directory.resolve(name), fileSystem);
    file.create(spares.take(directory.resolve(name)));
    return file;
  }

  @Override
  public boolean prepareFiles(int bytes) throws IOException {
    boolean wanted = Boolean.TRUE.equals(hardDisk) && WriteTuning.SPARE_FILES.isOn();
    return fileSystem.direct()
        && fileSystem.overwritesInPlace()
        && spares.step(bytes, usableBytes(), wanted);
  }

  @Override
  public @Nullable Boolean isHardDisk() {
    return hardDisk;
  }

  @Override
  public SegmentFile open(String name) throws IOException {
    return new RealSegmentFile(directory.resolve(name), fileSystem);
  }

  @Override
  public void delete(String name) throws IOException {
    Files.delete(directory.resolve(name));
  }

  @Override
  public void syncDirectory() throws IOException {
    names.force(true);
  }

  @Override
  public boolean holesFreeSpace() {
    return fileSystem.holesFreeSpace();
  }

  @Override
  public long totalBytes() throws IOException {
    return fileSystem.totalBytes();
  }

  @Override
  public long usableBytes() throws IOException {
    return fileSystem.usableBytes();
  }

  @Override
  public void close() throws IOException {
    names.close();
  }
}
