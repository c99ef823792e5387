package dev.ashlar.maintenance;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.Compactor;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.internal.job.Job;
import dev.ashlar.protocol.message.JobStatus;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.BooleanSupplier;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Runs the compactor at an interval, and when a client waits for it. */
final class BackgroundCompaction implements Job {
  private static final Logger LOG = LoggerFactory.getLogger(BackgroundCompaction.class);

  /** After a round without work, one round is skipped for each multiple of this that it took. */
  private static final Duration SEARCH_PER_ROUND = Duration.ofMillis(500);

  private static final int MAX_SKIPPED_ROUNDS = 60;

  private final Compactor compactor;
  private final BooleanSupplier proceed;
  private final LongSupplier requests;
  private final Duration interval;
  private final AtomicLong itemsDone = new AtomicLong();
  private long servedRequests;
  private long nextRoundNs;
  private long nextRequestNs = System.nanoTime();

  /**
   * @param requests changes when a client begins to wait for a round
   * @param interval the pause between rounds
   */
  BackgroundCompaction(
      AshlarFileSystem files, BooleanSupplier proceed, LongSupplier requests, Duration interval) {
    this.requests = requests;
    this.proceed = proceed;
    this.interval = interval;
    compactor = new Compactor(files);
    nextRoundNs = System.nanoTime() + interval.toNanos();
  }

  @Override
  public boolean isDue() {
    long now = System.nanoTime();
    return now - nextRoundNs >= 0
        || (now - nextRequestNs >= 0 && requests.getAsLong() != servedRequests);
  }

  @Override
  public void run() {
    long start = System.nanoTime();
    servedRequests = requests.getAsLong();
    long skipped = round();
    // After a slow round without work, delay requests too, to limit the load on the leader.
    long end = System.nanoTime();
    nextRequestNs = end + (skipped == 0 ? 0 : 10 * (end - start));
    nextRoundNs = end + interval.multipliedBy(1 + skipped).toNanos();
  }

  @Override
  public Map<String, Exception> failures() {
    Map<String, Exception> failures = new HashMap<>(compactor.failures());
    failures.values().removeIf(BackgroundReencoding::disksAreAbsent);
    return failures;
  }

  @Override
  public List<JobStatus.Count> progress() {
    return List.of(new JobStatus.Count("items_done", itemsDone.get()));
  }

  /**
   * Keeps an idle cluster from searching a long list of candidates again and again. A round that
   * has failed is retried soon, unless a file only waits for absent disks.
   */
  static long roundsToSkip(long compacted, @Nullable Exception failure, Duration elapsed) {
    boolean idle =
        compacted == 0 && (failure == null || BackgroundReencoding.disksAreAbsent(failure));
    return idle ? Math.min(MAX_SKIPPED_ROUNDS, elapsed.dividedBy(SEARCH_PER_ROUND)) : 0;
  }

  /** Returns the number of rounds to skip. */
  private long round() {
    long start = System.nanoTime();
    Exception failure = null;
    try {
      var _ = compactor.round(proceed);
    } catch (AshlarException | RuntimeException e) {
      LOG.debug("Compaction failed, will retry: {}", e.getMessage());
      failure = e;
    }
    long compacted = compactor.totalCompacted() - itemsDone.get();
    itemsDone.addAndGet(compacted);
    if (compacted > 0) {
      LOG.info("Compacted {} files and chunks", compacted);
    }
    return roundsToSkip(compacted, failure, Duration.ofNanos(System.nanoTime() - start));
  }
}
