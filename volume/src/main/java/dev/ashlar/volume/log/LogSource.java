package dev.ashlar.volume.log;

import dev.ashlar.protocol.AshlarException;
import java.nio.ByteBuffer;

/** The committed content of a log file. Thread-safe. */
public interface LogSource {
  /** The committed size in bytes. */
  long size();

  /** Fills {@code target} from a byte offset. Holes read as zeros. */
  void read(long offset, ByteBuffer target) throws AshlarException;
}
