package dev.ashlar.maintenance;

import dev.ashlar.cli.status.SpaceOutlook;
import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.ClusterAdmin;
import dev.ashlar.client.Compactor;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.NarrowPolicy;
import dev.ashlar.protocol.internal.concurrent.WorkerThread;
import dev.ashlar.protocol.internal.job.Job;
import dev.ashlar.protocol.message.JobStatus;
import dev.ashlar.protocol.message.MonitorReply.Assignment;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Supplier;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Re-encodes the data that got a narrower code during an outage. Each thread of each maintenance
 * process takes a fixed share of it. Shares that overlap for a moment cost only a useless copy.
 */
final class BackgroundReencoding implements Job {
  private static final Logger LOG = LoggerFactory.getLogger(BackgroundReencoding.class);

  /** The same on all hosts, because the shares are numbered across them. */
  private static final int THREADS = 3;

  static final long MEMORY_BYTES = THREADS * Compactor.MEMORY_BYTES;

  private static final Duration POLL = Duration.ofSeconds(1);
  private static final Duration MIN_BACKOFF = Duration.ofSeconds(3);
  private static final Duration MAX_BACKOFF = Duration.ofMinutes(1);

  private final Supplier<Assignment> assignments;
  private final ClusterAdmin admin;
  private final List<Compactor> compactors;
  private final AtomicLong filesDone = new AtomicLong();
  private final Map<String, Exception> failures = new ConcurrentHashMap<>();
  private Duration pause = POLL;
  private boolean waits; // guarded by this
  private long askedNs = System.nanoTime() - POLL.toNanos();

  BackgroundReencoding(AshlarFileSystem files, Supplier<Assignment> assignments) {
    this.assignments = assignments;
    admin = files.admin();
    compactors = Stream.generate(() -> new Compactor(files)).limit(THREADS).toList();
  }

  @Override
  public void run() {
    failures.clear();
    pause = POLL;
    Assignment assigned = assignments.get();
    if (assigned.narrowChunks() == 0 || waitsForSpace()) {
      return;
    }
    long startNs = System.nanoTime();
    long before = filesDone.get();
    try (ExecutorService threads =
        Executors.newThreadPerTaskExecutor(WorkerThread.factory("re-encoder"))) {
      IntStream.range(0, THREADS)
          .forEach(thread -> threads.execute(() -> reencode(assigned, thread)));
    }
    if (filesDone.get() > before) {
      LOG.info("Re-encoded the narrow data of {} files", filesDone.get() - before);
    } else if (isCurrent(assigned)) {
      // The round may have been a long search, so back off in proportion.
      long searchNs = System.nanoTime() - startNs;
      pause = Duration.ofNanos(Math.clamp(searchNs, MIN_BACKOFF.toNanos(), MAX_BACKOFF.toNanos()));
    }
  }

  private void reencode(Assignment assigned, int thread) {
    Compactor compactor = compactors.get(thread);
    try {
      int files;
      do {
        files =
            compactor.restorePolicies(
                () -> isCurrent(assigned) && !waitsForSpace(),
                assigned.share() * THREADS + thread,
                assigned.shares() * THREADS,
                assigned.reencodeInReserve());
        filesDone.addAndGet(files);
      } while (files > 0);
    } catch (AshlarException | RuntimeException e) {
      LOG.debug("Narrow data cannot be re-encoded yet: {}", e.getMessage());
    } catch (VirtualMachineError | LinkageError e) {
      failures.put("", new ExecutionException(e));
    }
    compactor
        .failures()
        .forEach((item, e) -> {
          if (!disksAreAbsent(e)) {
            failures.put(item, e);
          }
        });
  }

  /** Whether the free space is down to the clients' share. Asks the leader once a second. */
  private synchronized boolean waitsForSpace() {
    if (System.nanoTime() - askedNs >= POLL.toNanos()) {
      try {
        waits = SpaceOutlook.backlog(admin).reencodingWaits();
      } catch (AshlarException e) {
        LOG.debug("Re-encoding waits for a leader: {}", e.getMessage());
        waits = true;
      }
      askedNs = System.nanoTime();
    }
    return waits;
  }

  /** Whether a failure is due to absent disks. The job then waits; health reports the outage. */
  static boolean disksAreAbsent(Exception e) {
    return e instanceof AshlarException known && NarrowPolicy.offeredBy(known).isPresent();
  }

  /** A rotation of the shares does not end a round, or a long search might never finish. */
  private boolean isCurrent(Assignment assigned) {
    Assignment now = assignments.get();
    return now.shares() == assigned.shares()
        && now.reencodeInReserve() == assigned.reencodeInReserve();
  }

  @Override
  public Map<String, Exception> failures() {
    return failures;
  }

  @Override
  public List<JobStatus.Count> progress() {
    JobStatus.Count done = new JobStatus.Count("files_done", filesDone.get());
    Assignment assigned = assignments.get();
    // One process reports the cluster's total, so that the metric can be summed.
    return assigned.primary()
        ? List.of(done, new JobStatus.Count("chunks_left", assigned.narrowChunks()))
        : List.of(done);
  }

  @Override
  public Duration pause() {
    return pause;
  }
}
