package dev.ashlar.s3.expiry;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.internal.concurrent.Retry;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.internal.job.Job;
import dev.ashlar.protocol.message.JobStatus;
import dev.ashlar.protocol.message.ObjectReply;
import dev.ashlar.protocol.message.TreeReply;
import dev.ashlar.s3.rules.LifecycleRule;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Applies the lifecycle rules of all buckets. It runs in a master's maintenance process, and needs
 * no gateway. Buckets take turns by the page, so a large one delays no other.
 */
public final class LifecycleJob implements Job {
  private static final Duration POLL = Duration.ofSeconds(2);

  /** The pause after a pass is this multiple of its duration, within the following bounds. */
  private static final int REST_FACTOR = 50;

  private static final long MIN_REST_MS = Math.min(30_000, LifecycleRule.DAY_MS / 10);
  private static final long MAX_REST_MS = LifecycleRule.DAY_MS / 4;

  private static final class Bucket {
    final ObjectReply.Lifecycle listed;
    @Nullable LifecyclePass pass;
    long workNs;
    long dueNs;
    Map<String, Exception> failures = Map.of();

    Bucket(ObjectReply.Lifecycle listed, long nowNs) {
      this.listed = listed;
      dueNs = nowNs;
    }
  }

  private final AshlarFileSystem fs;
  private final LongSupplier clockNs;
  private final Calls.Call<Instant, AshlarException> time;
  private final AtomicLong actionsDone = new AtomicLong();
  private Map<Long, Bucket> buckets = Map.of();

  /**
   * @param time decides what has expired, so it must never be ahead
   */
  public LifecycleJob(
      AshlarFileSystem fs, LongSupplier clockNs, Calls.Call<Instant, AshlarException> time) {
    this.fs = fs;
    this.clockNs = clockNs;
    this.time = time;
  }

  @Override
  public void run() throws AshlarException {
    Map<Long, Bucket> listed = new TreeMap<>();
    List<ObjectReply.Lifecycle> active = fs.objects("/").versions().lifecycles();
    if (!active.isEmpty()) { // listed second, because a copy gets its rules last
      TreeReply.Copies copies = fs.snapshots().copies();
      active.removeIf(lifecycle -> copies.contains(lifecycle.path()));
    }
    for (ObjectReply.Lifecycle lifecycle : active) {
      Bucket known = buckets.get(lifecycle.bucket());
      listed.put(
          lifecycle.bucket(),
          known != null && isSame(known.listed, lifecycle)
              ? known
              : new Bucket(lifecycle, clockNs.getAsLong()));
    }
    buckets = listed;
    long endNs = clockNs.getAsLong() + POLL.toNanos();
    do {
      for (Bucket bucket : buckets.values()) {
        if (clockNs.getAsLong() - bucket.dueNs >= 0) {
          advance(bucket);
        }
      }
    } while (isBusy() && clockNs.getAsLong() - endNs < 0);
  }

  private static boolean isSame(ObjectReply.Lifecycle a, ObjectReply.Lifecycle b) {
    return a.revision() == b.revision() && a.path().equals(b.path());
  }

  private void advance(Bucket bucket) throws AshlarException {
    long startNs = clockNs.getAsLong();
    boolean more = false;
    try {
      // The rules are fetched for each page, so that their removal stops a pass.
      ObjectReply.Lifecycle now = fs.objects("/").versions().lifecycle(bucket.listed.bucket());
      if (isSame(now, bucket.listed)) {
        LifecyclePass pass =
            bucket.pass == null ? new LifecyclePass(fs, now, actionsDone) : bucket.pass;
        bucket.pass = pass;
        more = pass.nextPage(time.run().toEpochMilli());
        if (!more || !pass.failures().isEmpty()) {
          bucket.failures = pass.failures();
        }
      }
    } catch (IOException | RuntimeException e) {
      if (e instanceof AshlarException known && Retry.isOutage(known)) {
        var _ = time.run(); // ends the round, unless only this bucket is stuck
      }
      bucket.failures = Map.of(bucket.listed.path(), e);
    }
    bucket.workNs += clockNs.getAsLong() - startNs;
    if (!more) {
      long restMs = Math.clamp(REST_FACTOR * bucket.workNs / 1_000_000, MIN_REST_MS, MAX_REST_MS);
      bucket.dueNs = clockNs.getAsLong() + restMs * 1_000_000;
      bucket.workNs = 0;
      bucket.pass = null;
    }
  }

  /** Whether a pass is in progress. */
  private boolean isBusy() {
    return buckets.values().stream().anyMatch(bucket -> bucket.pass != null);
  }

  @Override
  public Duration pause() {
    return isBusy() ? POLL.dividedBy(10) : POLL;
  }

  @Override
  public Map<String, Exception> failures() {
    Map<String, Exception> all = new HashMap<>();
    buckets.values().forEach(bucket -> all.putAll(bucket.failures));
    return all;
  }

  @Override
  public List<JobStatus.Count> progress() {
    return List.of(new JobStatus.Count("actions_done", actionsDone.get()));
  }
}
