package dev.ashlar.launcher;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.Compactor;
import dev.ashlar.protocol.AshlarException;
import java.time.Duration;
import java.util.function.BooleanSupplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Runs the compactor on the leading master, as a client of its own cluster. */
final class BackgroundCompaction implements LeaderTask.Rounds {
  private static final Logger LOG = LoggerFactory.getLogger(BackgroundCompaction.class);

  /** Small level-1 packs are left alone for this many rounds, as more may follow. */
  private static final int SETTLED_AFTER = 5;

  /** A round that finds no work skips one further round for each such time that it took. */
  private static final Duration SEARCH_PER_ROUND = Duration.ofMillis(500);

  private static final int MAX_SKIPPED_ROUNDS = 60;

  private final Compactor compactor;
  private final BooleanSupplier proceed;
  private final Duration every;

  /**
   * @param every the pause between rounds
   */
  BackgroundCompaction(AshlarFileSystem files, BooleanSupplier proceed, Duration every) {
    this.proceed = proceed;
    this.every = every;
    compactor = new Compactor(files, every.multipliedBy(SETTLED_AFTER));
  }

  @Override
  public Duration run() {
    return every.multipliedBy(1 + round());
  }

  /** Keeps an idle cluster from searching a long list of candidates again and again. */
  static long roundsToSkip(int compacted, Duration took) {
    return compacted > 0 ? 0 : Math.min(MAX_SKIPPED_ROUNDS, took.dividedBy(SEARCH_PER_ROUND));
  }

  /** Returns the number of rounds to skip. */
  private long round() {
    long start = System.nanoTime();
    try {
      int compacted = compactor.round(proceed);
      if (compacted > 0) {
        LOG.info("Compacted {} files and chunks", compacted);
      }
      return roundsToSkip(compacted, Duration.ofNanos(System.nanoTime() - start));
    } catch (AshlarException e) {
      LOG.info("Compaction failed, will retry: {}", e.getMessage());
      return 0;
    }
  }
}
