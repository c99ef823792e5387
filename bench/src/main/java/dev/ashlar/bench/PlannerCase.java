package dev.ashlar.bench;

import dev.ashlar.master.placement.BalanceStrategy;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.Policy;
import java.util.SplittableRandom;
import java.util.function.Consumer;

/**
 * Measures how evenly each balance strategy fills a modelled cluster, and how much data growth
 * moves.
 */
final class PlannerCase {
  static final int DEFAULT_SERVERS = 1_000;

  private static final int DISKS_PER_SERVER = 10;

  /** Small, so that every chunk can be allocated singly. Larger disks fill more evenly. */
  private static final long BLOCKS_PER_DISK = 2_048;

  private static final double FILL = 0.6;

  private PlannerCase() {}

  static void run(int servers, Policy policy, Consumer<Result> out) throws AshlarException {
    long diskBytes = BLOCKS_PER_DISK * policy.blockBytes();
    for (BalanceStrategy strategy : BalanceStrategy.values()) {
      ModelCluster cluster = new ModelCluster(policy);
      cluster.addServers(servers, DISKS_PER_SERVER, diskBytes);
      cluster.fill(FILL, strategy, new SplittableRandom(1));
      String name = "planner " + strategy.label();
      out.accept(
          Result.of(name + " fill")
              .with("disks", servers * DISKS_PER_SERVER)
              .with("fullest/mean", cluster.fullestOverMean()));
      cluster.addServers(Math.ceilDiv(servers, 10), DISKS_PER_SERVER, diskBytes);
      out.accept(rebalance(name + " +10%", cluster));
      cluster.addServers(Math.ceilDiv(servers, 10), DISKS_PER_SERVER, 2 * diskBytes);
      out.accept(rebalance(name + " +10% large", cluster));
    }
  }

  private static Result rebalance(String name, ModelCluster cluster) {
    double minimum = cluster.minimumMovement();
    ModelCluster.Rebalanced cost = cluster.rebalance();
    return Result.of(name)
        .with("fullest/mean", cluster.fullestOverMean())
        .with("moved/minimum", cost.bytes() / minimum)
        .with("ms/round", cost.planningNs() / 1e6 / cost.rounds());
  }
}
