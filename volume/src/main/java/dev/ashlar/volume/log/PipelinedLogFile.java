package dev.ashlar.volume.log;

import java.nio.ByteBuffer;
import java.util.List;

/** A log file that can upload the data of the next commit while one is in progress. */
public interface PipelinedLogFile extends LogFile {
  /** The end of the data that the file has received, durable or not. */
  long receivedBytes();

  /**
   * Starts uploading consecutive batches, unless {@code offset} is no longer {@link
   * #receivedBytes}. Any thread may call this at any time. Each batch may become part of any
   * commit, and must still be passed to {@link #write}, which also reports failures.
   */
  void writeAhead(long offset, List<ByteBuffer> batches);

  /**
   * The same for batches that may begin a segment, at or after {@code receivedBytes}. They should
   * then share no chunk with earlier data.
   */
  default void writeAhead(long receivedBytes, long offset, List<ByteBuffer> batches) {
    if (receivedBytes == offset) {
      writeAhead(offset, batches);
    }
  }
}
