package dev.ashlar.launcher;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.ClientConfig;
import dev.ashlar.client.Compactor;
import dev.ashlar.master.server.MasterConfig;
import dev.ashlar.master.server.MasterServer;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.security.Credentials;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Runs the compactor on the leading master, as a client of its own cluster. */
final class BackgroundCompaction implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(BackgroundCompaction.class);

  /** Small level-1 packs are left alone for this many rounds, as more may follow. */
  private static final int SETTLED_AFTER = 5;

  /** A round that finds no work skips one further round for each such time that it took. */
  private static final Duration SEARCH_PER_ROUND = Duration.ofMillis(500);

  private static final int MAX_SKIPPED_ROUNDS = 60;

  private final MasterServer master;
  private final String address;
  private final @Nullable Credentials credentials;
  private final Duration every;
  private final CountDownLatch closed = new CountDownLatch(1);
  private final Thread thread;

  private BackgroundCompaction(MasterServer master, MasterConfig config, Duration every) {
    this.master = master;
    this.address = config.clientAddress();
    this.credentials = config.credentials();
    this.every = every;
    this.thread =
        Thread.ofPlatform().daemon().name(config.name() + "-compactor").unstarted(this::run);
  }

  /**
   * Starts the thread.
   *
   * @param every the pause between rounds
   */
  static BackgroundCompaction start(MasterServer master, MasterConfig config, Duration every) {
    BackgroundCompaction compaction = new BackgroundCompaction(master, config, every);
    compaction.thread.start();
    return compaction;
  }

  private void run() {
    try {
      while (awaitRound()) {
        if (master.leads()) {
          compactWhileLeading();
        }
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt(); // closed
    }
  }

  private boolean awaitRound() throws InterruptedException {
    return !closed.await(every.toMillis(), TimeUnit.MILLISECONDS);
  }

  private void compactWhileLeading() throws InterruptedException {
    ClientConfig config =
        ClientConfig.of(List.of(address, address)) // twice: no neighboring ports are tried
            .withMemoryBytes(Compactor.MEMORY_BYTES)
            .withMasterDeadline(Duration.ofSeconds(10));
    try (AshlarFileSystem files = AshlarFileSystem.connect(config, credentials)) {
      Compactor compactor = new Compactor(files, every.multipliedBy(SETTLED_AFTER));
      long skipped = 0;
      do {
        skipped = skipped > 0 ? skipped - 1 : round(compactor);
      } while (awaitRound() && master.leads());
    } catch (AshlarException | RuntimeException | VirtualMachineError | LinkageError e) {
      // A bug or a lack of memory must not end compaction for good.
      LOG.error("Compaction failed, will retry", e);
    }
  }

  /** Keeps an idle cluster from searching a long list of candidates again and again. */
  static long roundsToSkip(int compacted, Duration took) {
    return compacted > 0 ? 0 : Math.min(MAX_SKIPPED_ROUNDS, took.dividedBy(SEARCH_PER_ROUND));
  }

  /** Returns the number of rounds to skip. */
  private long round(Compactor compactor) {
    long start = System.nanoTime();
    try {
      int compacted = compactor.round(() -> closed.getCount() > 0 && master.leads());
      if (compacted > 0) {
        LOG.info("Compacted {} files and chunks", compacted);
      }
      return roundsToSkip(compacted, Duration.ofNanos(System.nanoTime() - start));
    } catch (AshlarException e) {
      LOG.info("Compaction failed, will retry: {}", e.getMessage());
      return 0;
    }
  }

  @Override
  public void close() {
    closed.countDown();
    thread.interrupt();
    try {
      thread.join(TimeUnit.SECONDS.toMillis(10));
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }
}
