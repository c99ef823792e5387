package dev.ashlar.s3.request;

import dev.ashlar.client.FileReader;
import java.io.IOException;
import java.nio.channels.WritableByteChannel;

/**
 * Streams an object to a receiver in steps. A step holds read-ahead memory and one of the gateway's
 * limited slots, so it is only as large as the receiver accepts in half a second.
 */
public final class Transfer {
  /** A step of this size needs no slot. */
  private static final long MIN_STEP_BYTES = 128 << 10;

  private static final long FIRST_STEP_BYTES = 2 << 20;
  private static final int MAX_GROWTH = 8;
  private static final double STEP_NS = 0.5e9;

  private Transfer() {}

  public static void run(
      Call call, FileReader reader, long offset, long length, WritableByteChannel target)
      throws IOException {
    long step = FIRST_STEP_BYTES;
    for (long done = 0; done < length; ) {
      long wanted = Math.min(step, length - done);
      long bytes = wanted <= MIN_STEP_BYTES || call.tryTakeStreamSlot() ? wanted : MIN_STEP_BYTES;
      long startNs = System.nanoTime();
      done += reader.transferTo(offset + done, bytes, target);
      call.releaseStreamSlot();
      double possible = bytes * STEP_NS / Math.max(1, System.nanoTime() - startNs);
      step = Math.max(MIN_STEP_BYTES, Math.min((long) possible, MAX_GROWTH * bytes));
    }
  }
}
