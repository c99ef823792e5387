package dev.ashlar.volume.log;

import dev.ashlar.protocol.AshlarException;
import java.nio.ByteBuffer;

/**
 * A sparse file with atomic commits. One thread at a time changes it while others read.
 *
 * <p>After any failure the caller repeats every change made since the last successful {@link
 * #sync}.
 */
public interface LogFile extends LogSource {
  /** Writes all of {@code source}, or nothing. */
  void write(long offset, ByteBuffer source) throws AshlarException;

  void punch(long offset, long length) throws AshlarException;

  /** Makes all earlier changes durable. A crash keeps all of them or none. */
  void sync() throws AshlarException;

  /** Keeps the synced data and all later data in separate chunks. */
  default void endChunk() throws AshlarException {}

  /** Selects whether writes may use the space that the cluster reserves for compaction. */
  void useReserve(boolean allowed);
}
