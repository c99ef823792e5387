package dev.ashlar.chunkserver.store.directory;

import dev.ashlar.linux.LocalFiles;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.message.ChunkReply;
import java.io.File;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.Arrays;
import java.util.List;
import java.util.stream.Stream;

/** The folder of the metadata archive in a {@link DiskDirectory}. */
final class ArchiveDirectory implements ArchiveFolder {
  /**
   * Keeps a listing within one message. The reference cluster has at most 1,000 files on a disk.
   */
  private static final int MAX_FILES = 10_000;

  /** Part of the space that the store leaves free, so that deleting blocks still works. */
  private static final long MAX_KEPT_FREE_BYTES = 64 << 20;

  private final Path folder;

  ArchiveDirectory(Path folder) {
    this.folder = folder;
  }

  @Override
  public List<ChunkReply.ArchiveFiles.Entry> list() throws IOException {
    if (Files.notExists(folder)) {
      return List.of();
    }
    try (Stream<Path> files = Files.list(folder)) {
      return files
          .limit(MAX_FILES)
          .map(file ->
              new ChunkReply.ArchiveFiles.Entry(
                  String.valueOf(file.getFileName()), file.toFile().length()))
          .toList();
    } catch (UncheckedIOException e) {
      throw new IOException(e.getMessage(), e);
    }
  }

  @Override
  public byte[] read(String name, long offset, int length) throws IOException {
    try (FileChannel file = FileChannel.open(folder.resolve(name))) {
      ByteBuffer bytes = ByteBuffer.allocate(Math.clamp(file.size() - offset, 0, length));
      while (bytes.hasRemaining()) {
        if (file.read(bytes, offset + bytes.position()) < 0) {
          break;
        }
      }
      return Arrays.copyOf(bytes.array(), bytes.position());
    }
  }

  @Override
  public synchronized void append(String name, long offset, ByteBuffer bytes) throws IOException {
    if (Files.notExists(folder)) {
      Files.createDirectory(
          folder,
          PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rwx------")));
      LocalFiles.syncParent(folder);
    }
    File space = folder.toFile();
    if (space.getUsableSpace() - bytes.remaining()
        < Math.min(MAX_KEPT_FREE_BYTES, space.getTotalSpace() / 1_000)) {
      throw new AshlarException(ErrorCode.NO_SPACE, "its file system is full");
    }
    Path path = folder.resolve(name);
    if (path.toFile().length() != offset) {
      throw new AshlarException(ErrorCode.CONFLICT, path + " does not end at byte " + offset);
    }
    try (FileChannel file =
        FileChannel.open(path, StandardOpenOption.CREATE, StandardOpenOption.APPEND)) {
      while (bytes.hasRemaining()) {
        var _ = file.write(bytes);
      }
      file.force(false);
    }
    if (offset == 0) {
      LocalFiles.syncParent(path);
    }
  }

  @Override
  public void delete(String name) throws IOException {
    Files.deleteIfExists(folder.resolve(name));
  }
}
