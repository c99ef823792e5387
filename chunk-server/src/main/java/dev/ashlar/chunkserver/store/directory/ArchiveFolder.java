package dev.ashlar.chunkserver.store.directory;

import dev.ashlar.protocol.message.ChunkReply;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.List;

/**
 * The files in which one disk keeps its part of the metadata archive; see {@link
 * dev.ashlar.protocol.message.ArchiveRequest}. The simulation provides its own implementation.
 * Methods block. Thread-safe.
 */
public interface ArchiveFolder {
  List<ChunkReply.ArchiveFiles.Entry> list() throws IOException;

  /** Returns fewer bytes at the end of the file. */
  byte[] read(String name, long offset, int length) throws IOException;

  /** Appends durably. Fails with CONFLICT unless the file ends at the offset. */
  void append(String name, long offset, ByteBuffer bytes) throws IOException;

  void delete(String name) throws IOException;
}
