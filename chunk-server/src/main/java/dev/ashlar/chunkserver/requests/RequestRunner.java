package dev.ashlar.chunkserver.requests;

import dev.ashlar.chunkserver.disks.DiskSet;
import dev.ashlar.chunkserver.scheduling.BackgroundReads;
import dev.ashlar.chunkserver.scheduling.BackgroundWindow;
import dev.ashlar.chunkserver.scheduling.ClientLoad;
import dev.ashlar.chunkserver.scheduling.PerDiskExecutor;
import dev.ashlar.chunkserver.store.io.DiskMeter;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.World;
import dev.ashlar.protocol.access.AuditLog;
import dev.ashlar.protocol.internal.bounded.RateLimitedLog;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.message.ChunkReply;
import dev.ashlar.protocol.message.ChunkRequest;
import dev.ashlar.protocol.message.ReplicaRequest;
import dev.ashlar.protocol.rpc.RpcRequest;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs requests that read an index on a small thread pool per disk, because a page fault would
 * block the event loop. It also logs and answers the failures of all requests. Thread-safe.
 */
final class RequestRunner {
  private static final Logger LOG = LoggerFactory.getLogger(ChunkHandler.class);

  private static final int LOOKUP_THREADS = 4;
  private static final int LOOKUP_QUEUE = 4_096;
  private static final int FOLD_THREADS = 4;
  private static final int FOLD_QUEUE = 16;

  private final String server;
  private final DiskSet disks;
  private final ClientLoad load;
  private final PerDiskExecutor lookups;

  /** A fold waits for reads, also for those of this server, so it must not occupy their threads. */
  private final PerDiskExecutor folds;

  /** Like {@link #folds}. Few may wait, because each holds up to 4 MiB. */
  private final PerDiskExecutor repairs;

  private final BackgroundReads backgroundReads;
  private final RateLimitedLog refusalLog;
  private final AuditLog audit;

  RequestRunner(
      String server, DiskSet disks, ClientLoad load, BackgroundWindow window, World world) {
    this.server = server;
    this.disks = disks;
    this.load = load;
    audit = new AuditLog(world::nanoTime);
    refusalLog = new RateLimitedLog(LOG, 1, world::nanoTime);
    lookups = new PerDiskExecutor(world, server + "-lookup", LOOKUP_THREADS, LOOKUP_QUEUE);
    folds = new PerDiskExecutor(world, server + "-fold", FOLD_THREADS, FOLD_QUEUE);
    repairs = new PerDiskExecutor(world, server + "-repair", 1, 2);
    backgroundReads = new BackgroundReads(server, window, world);
  }

  /** Runs a job that waits for a disk in service, and measures it. */
  void lookUp(RpcRequest request, long disk, Calls.Action<AshlarException> job)
      throws AshlarException {
    DiskMeter meter = disks.serving(disk).meter();
    List<ChunkRequest.ReadBlock> reads =
        switch (request.message()) {
          case ChunkRequest.ReadBlock read -> List.of(read);
          case ChunkRequest.ReadBlocks batch -> batch.reads();
          default -> List.of();
        };
    run(
        request,
        disk,
        () -> {
          try (var _ = meter.begin()) {
            long start = meter.now();
            job.run();
            if (!reads.isEmpty()) {
              meter.read(
                  start,
                  reads.size(),
                  reads.stream().mapToLong(ChunkRequest.ReadBlock::length).sum());
            }
          }
        });
  }

  void run(RpcRequest request, long disk, Calls.Action<AshlarException> job) {
    Runnable task =
        () -> {
          try {
            job.run();
          } catch (AshlarException | RuntimeException e) {
            fail(request, e);
          }
        };
    boolean queued =
        switch (request.message()) {
          case ChunkRequest.ReadBlock read when ClientLoad.isBackground(read) ->
              backgroundReads.offer(disk, task);
          case ChunkRequest.ReadBlock _, ChunkRequest.ReadBlocks _ -> offerClientRead(disk, task);
          case ChunkRequest.FoldJournal _ -> folds.offer(disk, task);
          case ChunkRequest.RepairBlock _ -> repairs.offer(disk, task);
          default -> lookups.offer(disk, task);
        };
    if (!queued) {
      request.fail(ErrorCode.RETRY, "Chunk server " + server + " has too many requests waiting");
    }
  }

  private boolean offerClientRead(long disk, Runnable read) {
    Runnable endWait = load.beginWait();
    return lookups.offer(
        disk,
        () -> {
          read.run();
          endWait.run();
        });
  }

  void finish(RpcRequest request, CompletableFuture<? extends ChunkReply> answer) {
    var _ =
        answer.whenComplete((reply, error) -> {
          if (error == null) {
            request.reply(reply);
          } else {
            fail(request, error);
          }
        });
  }

  void fail(RpcRequest request, Throwable error) {
    Throwable cause =
        error instanceof CompletionException && error.getCause() != null ? error.getCause() : error;
    if (cause instanceof AshlarException e) {
      if (e.code() == ErrorCode.PERMISSION || e.code() == ErrorCode.BAD_TOKEN) {
        audit.denial(request, e.getMessage());
      }
      if (e.code() == ErrorCode.STALE_EPOCH && request.message() instanceof ReplicaRequest) {
        request.fail(e); // routine: a reader had the journal folded
        return;
      }
      switch (e.code()) {
        case BAD_TOKEN, STALE_EPOCH, INVALID, CORRUPT, CONFLICT ->
            refusalLog.warn(
                server + " refused a request of " + request.peer() + ": " + e.getMessage());
        default ->
            LOG.debug(
                "{} could not do a request of {}: {}", server, request.peer(), e.getMessage());
      }
      request.fail(e);
    } else {
      LOG.error("{}: internal error while handling {}", server, request.message(), cause);
      request.fail(ErrorCode.INTERNAL, "Internal error in chunk server " + server + ": " + cause);
    }
  }

  /**
   * Completes the queued requests, waiting a limited time. Returns whether all threads have ended.
   */
  boolean stop() {
    boolean backgroundEnded = backgroundReads.stop();
    boolean foldsEnded = folds.stop();
    boolean repairsEnded = repairs.stop();
    return lookups.finish() && backgroundEnded && foldsEnded && repairsEnded;
  }
}
