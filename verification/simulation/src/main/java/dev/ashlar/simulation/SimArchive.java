package dev.ashlar.simulation;

import dev.ashlar.chunkserver.store.directory.ArchiveFolder;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.message.ChunkReply;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.NoSuchFileException;
import java.util.Arrays;
import java.util.List;

/**
 * The archive folder through which one process uses a simulated disk. A crash or an error during an
 * append leaves any part of its bytes.
 */
record SimArchive(SimDisk disk, SimIo io) implements ArchiveFolder {
  @Override
  public List<ChunkReply.ArchiveFiles.Entry> list() {
    io.requireAlive();
    return disk.archive().entrySet().stream()
        .map(file -> new ChunkReply.ArchiveFiles.Entry(file.getKey(), file.getValue().length))
        .toList();
  }

  @Override
  public byte[] read(String name, long offset, int length) throws IOException {
    io.touch();
    byte[] file = disk.archive().get(name);
    if (file == null) {
      throw new NoSuchFileException(name);
    }
    if (disk.faults().failReads) {
      throw new IOException("Input/output error");
    }
    int from = (int) Math.min(offset, file.length);
    byte[] bytes = Arrays.copyOfRange(file, from, Math.min(file.length, from + length));
    if (bytes.length > 0 && disk.random().nextDouble() < disk.faults().flipReads) {
      bytes[disk.random().nextInt(bytes.length)] ^= 1;
    }
    return bytes;
  }

  @Override
  public void append(String name, long offset, ByteBuffer bytes) throws IOException {
    io.requireAlive();
    if (disk.faults().full || disk.faults().refusesArchive) {
      throw new AshlarException(ErrorCode.NO_SPACE, "its file system is full");
    }
    byte[] before = disk.archive().getOrDefault(name, new byte[0]);
    if (before.length != offset) {
      throw new AshlarException(ErrorCode.CONFLICT, name + " does not end at byte " + offset);
    }
    byte[] after =
        ByteBuffer.allocate(before.length + bytes.remaining()).put(before).put(bytes).array();
    disk.archive()
        .put(name, Arrays.copyOf(after, disk.random().nextInt(before.length, after.length + 1)));
    io.testWriting();
    disk.archive().computeIfPresent(name, (_, torn) -> torn.length > after.length ? torn : after);
  }

  @Override
  public void delete(String name) {
    io.requireAlive();
    disk.archive().remove(name);
  }
}
