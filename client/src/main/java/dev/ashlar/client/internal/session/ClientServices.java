package dev.ashlar.client.internal.session;

import dev.ashlar.client.ClientConfig;
import dev.ashlar.client.internal.buffer.MemoryBudget;
import dev.ashlar.client.internal.buffer.PiecePool;
import dev.ashlar.client.internal.buffer.WriteBackMemory;
import dev.ashlar.protocol.World;

/**
 * What all transfers of one client share.
 *
 * @param world time and waiting
 * @param blocks requests to chunk servers
 * @param pool memory of writers
 * @param readAhead memory of readers
 * @param readHealth what reads learned of the servers
 * @param writeHealth what writes learned of them
 */
public record ClientServices(
    ClientConfig config,
    World world,
    MasterClient masters,
    Transport blocks,
    ClusterLevel level,
    PiecePool pool,
    WriteBackMemory writeBack,
    MemoryBudget readAhead,
    Codes codes,
    ServerHealth readHealth,
    ServerHealth writeHealth,
    HedgeBudget hedges,
    KeepAlive keepAlive,
    Counters stats) {}
