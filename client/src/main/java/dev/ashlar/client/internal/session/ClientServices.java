package dev.ashlar.client.internal.session;

import dev.ashlar.client.internal.buffer.BufferPool;
import dev.ashlar.client.internal.buffer.CacheBudget;
import dev.ashlar.client.internal.buffer.MemoryBudget;
import dev.ashlar.client.internal.buffer.WriteBackMemory;
import dev.ashlar.protocol.World;
import dev.ashlar.protocol.rpc.RpcSender;

/**
 * The state that all transfers of one client share.
 *
 * @param world the source of time, threads and randomness
 * @param blocks the transport to chunk servers
 * @param pool the memory of writers
 * @param readAhead the memory of readers
 * @param extentMemory the memory of the extent caches of all open files
 * @param readHealth the latency and failures of servers, as seen by reads
 * @param writeHealth the same as seen by writes
 */
public record ClientServices(
    ClientSettings config,
    World world,
    MasterClient masters,
    RpcSender blocks,
    BufferPool pool,
    WriteBackMemory writeBack,
    MemoryBudget readAhead,
    CacheBudget extentMemory,
    Interner interner,
    CodeCache codes,
    ServerHealth readHealth,
    ServerHealth writeHealth,
    HedgeBudget hedges,
    ReportedSlices reported,
    KeepAlive keepAlive,
    Counters stats) {

  public ClusterLevel level() {
    return masters.level();
  }

  /**
   * Grows while the cluster accepts this client's writes. Operations that wait for other writes
   * time out only if it stands still.
   */
  public long writeProgress() {
    return stats.uploads.sum() + masters.commitSteps();
  }
}
