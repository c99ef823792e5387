package dev.ashlar.master.server;

import dev.ashlar.protocol.World;
import dev.ashlar.protocol.message.AlertRequest;
import dev.ashlar.protocol.message.ExtentRequest;
import dev.ashlar.protocol.message.FeatureRequest;
import dev.ashlar.protocol.message.JournalRequest;
import dev.ashlar.protocol.message.MasterRequest;
import dev.ashlar.protocol.message.Message;
import dev.ashlar.protocol.message.MonitorRequest;
import java.util.List;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.TimeUnit;

/**
 * The thread pools that answer requests. A full queue rejects new work.
 *
 * @param scans for requests that read the rows of whole disks or plan for all groups. After an
 *     election all servers send these at once for many seconds, which must not delay heartbeats and
 *     lease renewals
 */
record RequestPools(ExecutorService requests, ExecutorService scans, ExecutorService admin)
    implements AutoCloseable {
  private static final int REQUEST_QUEUE = 8192;

  /** Short, because each block report takes megabytes. */
  private static final int SCAN_QUEUE = 256;

  private static final int ADMIN_QUEUE = 4;

  static RequestPools of(String name, World world) {
    int processors = Runtime.getRuntime().availableProcessors();
    return new RequestPools(
        world.pool(name + "-request", Math.max(4, 2 * processors), REQUEST_QUEUE),
        world.pool(name + "-scan", Math.max(2, processors / 2), SCAN_QUEUE),
        world.pool(name + "-admin", 1, ADMIN_QUEUE));
  }

  /** Returns the pool for a request. */
  ExecutorService poolFor(Message request) {
    return switch (request) {
      case MasterRequest.GetRisk _,
          MonitorRequest.GetAbsorptions _,
          MonitorRequest.GetBacklog _,
          MonitorRequest.GetPolicyMargins _,
          AlertRequest.FindEvents _,
          MasterRequest.BlockDigests _,
          MasterRequest.BlockReport _,
          ExtentRequest.ScanContent _,
          ExtentRequest.ListChunkCandidates _,
          ExtentRequest.ListFrozenNarrowChunks _ ->
          scans;
      case MonitorRequest.GetProgress _ -> scans; // other requests wait while the store is replaced
      case FeatureRequest.Upgrade _ -> admin; // never concurrent with a change of masters
      case JournalRequest.SalvageJournal _ -> admin;
      default -> requests;
    };
  }

  /** Interrupts running requests and waits briefly for them. */
  @Override
  public void close() {
    List<ExecutorService> all = List.of(requests, scans, admin);
    all.forEach(ExecutorService::shutdownNow);
    try {
      for (ExecutorService pool : all) {
        var _ = pool.awaitTermination(10, TimeUnit.SECONDS);
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }
}
