package dev.ashlar.cli.transfer;

import dev.ashlar.cli.Progress;
import dev.ashlar.cli.Sizes;
import dev.ashlar.client.DataRange;
import dev.ashlar.client.FileReader;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.internal.damage.LostBytes;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.WritableByteChannel;
import java.util.concurrent.atomic.AtomicLong;

/** Copies ranges of files with zeros in place of lost bytes, and lists those. Thread-safe. */
public final class SalvagingCopy {
  /** Further losses are likely after one, so the reads start small and then double. */
  private static final int STEP_AFTER_LOSS = 64 << 10;

  private static final ByteBuffer ZEROS = ByteBuffer.allocate(64 << 10).asReadOnlyBuffer();

  private final Progress progress;
  private final AtomicLong lostBytes = new AtomicLong();

  public SalvagingCopy(Progress progress) {
    this.progress = progress;
  }

  /** Returns the bytes written, which are fewer than the range only if the file is shorter. */
  long copy(FileReader reader, String path, DataRange range, WritableByteChannel target)
      throws IOException {
    long at = range.offset();
    long lostFrom = at;
    long lostTo = at;
    try {
      for (long step = range.length(); at < range.end(); ) {
        try {
          long wanted = Math.min(step, range.end() - at);
          long written = reader.transferTo(at, wanted, target);
          at += written;
          if (written < wanted) {
            break;
          }
          step = 2 * Math.min(wanted, Long.MAX_VALUE / 2);
        } catch (AshlarException e) {
          LostBytes lost = LostBytes.of(e);
          if (lost == null) {
            throw e;
          }
          if (lost.inFile().offset() > lostTo) {
            report(path, lostFrom, lostTo);
            lostFrom = lost.inFile().offset();
          }
          lostTo = lost.inFile().offset() + lost.inFile().length();
          writeZeros(lost.inFile().length(), target);
          // Within a long loss, the steps grow too.
          step =
              lost.inFile().offset() == at
                  ? Math.max(STEP_AFTER_LOSS, 2 * (lostTo - at))
                  : STEP_AFTER_LOSS;
          at = lostTo;
        }
      }
    } finally {
      report(path, lostFrom, lostTo);
    }
    return at - range.offset();
  }

  private static void writeZeros(long count, WritableByteChannel target) throws IOException {
    for (long left = count; left > 0; ) {
      left -= target.write(ZEROS.slice(0, (int) Math.min(left, ZEROS.capacity())));
    }
  }

  private void report(String path, long from, long to) {
    if (from < to) {
      lostBytes.addAndGet(to - from);
      progress.say("lost: " + path + ": bytes " + from + " to " + to);
    }
  }

  /** Says how much was lost, and returns whether anything was. */
  public boolean summarize() {
    long lost = lostBytes.get();
    if (lost > 0) {
      progress.say(Sizes.human(lost) + " of lost data were replaced by zeros");
    }
    return lost > 0;
  }
}
