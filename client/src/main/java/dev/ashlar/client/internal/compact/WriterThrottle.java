package dev.ashlar.client.internal.compact;

import dev.ashlar.client.internal.file.MutableFile;
import dev.ashlar.client.internal.read.Extent;
import dev.ashlar.client.internal.session.ClientServices;
import dev.ashlar.client.internal.session.CodeCache;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.Policy;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.ExtentReply;
import java.util.List;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Makes a writer that outruns background compaction merge its own extents before fsync returns.
 * This bounds the file's metadata and only ever delays the writer. For one thread at a time.
 */
public final class WriterThrottle implements MutableFile.Throttle {
  private static final Logger LOG = LoggerFactory.getLogger(WriterThrottle.class);

  /**
   * A file may have this many seams (splits between extents), plus one for every {@link
   * #BYTES_PER_SEAM} of data.
   */
  private static final long FREE_SEAMS = 2_048;

  private static final long BYTES_PER_SEAM = 64 << 10;

  /** How far below the limit one pass brings the file. */
  private static final long HEADROOM = FREE_SEAMS / 2;

  private final ClientServices services;

  /** Passes sweep the file in a circle, so each starts at the part merged longest ago. */
  private long cursor;

  /** After a pass that fell short, the next waits until the file has this many seams. */
  private long retryAtSeams;

  public WriterThrottle(ClientServices services) {
    this.services = services;
  }

  @Override
  public boolean afterCommit(Attr attr, ExtentReply.Usage usage) {
    long excess = usage.seams() - FREE_SEAMS - usage.allocatedBytes() / BYTES_PER_SEAM;
    if (excess <= 0) {
      retryAtSeams = 0;
      return false;
    }
    if (usage.seams() < retryAtSeams) {
      return false;
    }
    long merged = 0;
    try {
      boolean fromStart = cursor == 0;
      merged = sweep(attr, excess + HEADROOM);
      if (merged < excess && !fromStart) {
        merged += sweep(attr, excess + HEADROOM - merged);
      }
    } catch (AshlarException e) {
      LOG.debug("Could not compact file {}, will retry: {}", attr.inode(), e.getMessage());
    }
    long left = usage.seams() - merged;
    retryAtSeams = merged < excess ? left + Math.max(HEADROOM, left / 8) : 0;
    return merged > 0;
  }

  /** Merges from the cursor until {@code goal} seams are gone or the file ends. */
  private long sweep(Attr attr, long goal) throws AshlarException {
    Policy policy = CodeCache.policy(attr.policy());
    long large = RunScanner.largeExtentBytes(policy);
    // Merging shared data would only move the seams to the clone, whose writer would move them
    // back.
    RunScanner scanner =
        new RunScanner(
            services.masters(),
            attr.inode(),
            policy,
            cursor,
            extent ->
                extent.length() < large && !extent.chunk().shared() && !extent.chunk().isLost());
    Relocator relocator = new Relocator(services, policy, false, _ -> {}).allowNarrow();
    long merged = 0;
    while (merged < goal && relocator.stalls() == 0) {
      List<Extent> run = scanner.next();
      if (run.isEmpty()) {
        cursor = 0;
        break;
      }
      cursor = run.getLast().end();
      if (RunScanner.worthMerging(run, BYTES_PER_SEAM)) {
        relocator.add(run);
        merged += run.size() - 1;
      }
    }
    relocator.finish();
    return relocator.movedBytes() == 0 ? 0 : merged;
  }
}
