package dev.ashlar.protocol.message;

import dev.ashlar.protocol.codec.Tag;
import java.util.List;

/**
 * Requests about the files in which a disk keeps its part of the metadata archive. The server does
 * not interpret them. They need no token, and so no master.
 */
public sealed interface ArchiveRequest extends ChunkRequest.Archive {
  /** The most bytes that one request reads or appends. */
  int MAX_BYTES = 2 << 20;

  long disk();

  /** Answered by {@link ChunkReply.ArchiveFiles}. */
  @Tag(6600)
  @Needs(Privilege.OBSERVE)
  record ListArchive(long disk) implements ArchiveRequest {}

  /** Answered by {@link ChunkReply.ArchiveDone}, with the bytes that exist as its payload. */
  @Tag(6601)
  @Needs(Privilege.OBSERVE)
  record ReadArchive(long disk, String name, long offset, int length) implements ArchiveRequest {}

  /**
   * Appends the payload durably, and creates the file at offset 0. Fails with CONFLICT unless the
   * file ends at the offset. Answered by {@link ChunkReply.ArchiveDone}.
   */
  @Tag(6602)
  @Needs(Privilege.MASTER)
  record AppendArchive(long disk, long cluster, String name, long offset)
      implements ArchiveRequest {}

  /** Answered by {@link ChunkReply.ArchiveDone}, also if the files are missing. */
  @Tag(6603)
  @Needs(Privilege.MASTER)
  record DeleteArchive(long disk, long cluster, List<String> names) implements ArchiveRequest {}
}
