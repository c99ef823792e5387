package dev.ashlar.protocol.internal.storage;

import dev.ashlar.linux.AtomicFile;
import dev.ashlar.protocol.Checksums;
import dev.ashlar.protocol.codec.RecordCodec;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;

/** A small file that holds a CRC32C (u32), and then one encoded record. */
public record ChecksummedFile<T extends Record>(Path path, Class<T> type) {
  /** Fails if the file is missing or damaged. */
  public T read() throws IOException {
    ByteBuffer bytes = ByteBuffer.wrap(Files.readAllBytes(path));
    if (bytes.remaining() <= Integer.BYTES || bytes.getInt() != Checksums.crc(bytes)) {
      throw new IOException("checksum mismatch");
    }
    return RecordCodec.decode(type, bytes);
  }

  /** Replaces the file atomically and durably. */
  public void write(T value) throws IOException {
    byte[] record = RecordCodec.encode(value);
    ByteBuffer bytes = ByteBuffer.allocate(Integer.BYTES + record.length);
    bytes.putInt(Checksums.crc(ByteBuffer.wrap(record))).put(record);
    AtomicFile.replace(path, bytes.array());
  }
}
