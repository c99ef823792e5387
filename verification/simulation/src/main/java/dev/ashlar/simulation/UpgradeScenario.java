package dev.ashlar.simulation;

import dev.ashlar.master.raft.LogApplier;
import dev.ashlar.master.state.log.ContentLogCommand;
import dev.ashlar.master.state.log.LogCommand;
import dev.ashlar.master.state.table.DigestRow;
import dev.ashlar.master.state.table.Keys.Table;
import dev.ashlar.master.state.table.Rows.GroupRow;
import dev.ashlar.master.state.table.SnapshotView;
import dev.ashlar.master.state.table.Tables;
import dev.ashlar.master.store.ReadTxn;
import dev.ashlar.protocol.FeatureLevel;
import dev.ashlar.protocol.Policy;
import dev.ashlar.protocol.codec.DecodeException;
import dev.ashlar.protocol.codec.RecordCodec;
import java.util.SplittableRandom;
import java.util.function.Predicate;

/**
 * Starts every third seed at the level of the previous release, and raises the level amid the first
 * round's faults. A used cluster starts at the latest level, because its content needs that.
 */
final class UpgradeScenario {
  private static final long RETRY_NS = 1_000_000_000L;

  private final long seed;
  private final Cluster cluster;
  private final Scheduler scheduler;

  /** To be created before the cluster starts. */
  UpgradeScenario(Plan plan, Cluster cluster, Scheduler scheduler) {
    seed = plan.seed();
    this.cluster = cluster;
    this.scheduler = scheduler;
    for (Machine machine : cluster.machines()) {
      if (seed % 3 == 0 && !plan.hardware().used() && machine instanceof MasterMachine master) {
        LogApplier real = master.disk().applier;
        master.disk().applier =
            (txn, timeNs, command) -> real.apply(txn, timeNs, atPreviousLevel(command));
      }
    }
  }

  /** Replaces the creation of the cluster with the entry that the previous release writes. */
  private static byte[] atPreviousLevel(byte[] command) {
    try {
      return RecordCodec.decodeTagged(LogCommand.class, command)
              instanceof ContentLogCommand.InitAtLevel m
          ? RecordCodec.encodeTagged(
              new ContentLogCommand.InitAtLevel(m.init(), FeatureLevel.PREVIOUS))
          : command;
    } catch (DecodeException e) {
      throw new IllegalStateException(e);
    }
  }

  void schedule() {
    scheduler.after(new SplittableRandom(seed).nextLong(Plan.WINDOW_NS), this::raise);
  }

  private void raise() {
    MasterMachine leader = cluster.leader();
    SimRaft raft = leader == null ? null : leader.raft();
    if (leader != null && raft != null) {
      if (holds(leader, t -> t.level() == FeatureLevel.LATEST)) {
        return;
      }
      scheduler.note("UPGRADE");
      var _ =
          raft.propose(
              RecordCodec.encodeTagged(new ContentLogCommand.RaiseLevel(FeatureLevel.LATEST)));
    }
    scheduler.after(RETRY_NS, this::raise);
  }

  /** Once the cluster has recovered, its level must have risen, and no digest wrong. */
  void requireMigrated() {
    MasterMachine leader = cluster.leader();
    if (leader != null && !holds(leader, t -> t.level() == FeatureLevel.LATEST)) {
      throw new Violation("The feature level did not rise");
    }
    if (leader != null && !holds(leader, UpgradeScenario::digestsMatchRows)) {
      throw new Violation("The stored digests of a placement group do not match its chunk rows");
    }
  }

  private static boolean digestsMatchRows(Tables t) {
    for (Tables.Found<GroupRow> found : t.all(GroupRow.class, Table.GROUPS.key())) {
      Policy policy = Policy.parse(found.row().policy());
      DigestRow.Sums sums = DigestRow.Sums.none(policy.width());
      t.chunksOfGroup(found.row().id(), 0, Integer.MAX_VALUE)
          .forEach(row -> sums.count(row, policy, 1));
      DigestRow stored = DigestRow.read(t, found.row().id());
      if (stored != null && stored.complete() != null && !stored.complete().matches(sums)) {
        return false;
      }
    }
    return true;
  }

  private static boolean holds(MasterMachine master, Predicate<Tables> condition) {
    try (ReadTxn txn = master.disk().store().read()) {
      return condition.test(SnapshotView.tables(txn));
    }
  }
}
