package dev.ashlar.simulation;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.master.state.lease.Journals;
import dev.ashlar.master.state.table.SnapshotView;
import dev.ashlar.master.state.table.Tables;
import dev.ashlar.master.store.ReadTxn;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.message.ClusterStatus;
import dev.ashlar.protocol.message.JournalReply.JournalInfo;
import java.util.Arrays;
import java.util.List;
import org.jspecify.annotations.NullMarked;

/**
 * Acts as an operator who salvages the stuck journals that wait for a destroyed disk. The checks of
 * the files make no allowance for this, so every acknowledged fsync must survive it.
 */
@NullMarked
record JournalSalvage(Cluster cluster, AuditClient auditor) {
  private static final long LIMIT_NS = 60_000_000_000L;

  void run() {
    if (anyDependsOnADamagedDisk()) {
      var _ = auditor.runJob((fs, _) -> salvage(fs), LIMIT_NS);
    }
  }

  private boolean anyDependsOnADamagedDisk() {
    try (ReadTxn txn = cluster.newest().store().read()) {
      Tables t = SnapshotView.tables(txn);
      return Journals.open(t).stream()
          .filter(journal -> Journals.writer(t, journal) == 0)
          .flatMapToLong(journal -> Arrays.stream(journal.disks()))
          .anyMatch(cluster::wasDamaged);
    }
  }

  private boolean salvage(AshlarFileSystem fs) throws AshlarException {
    List<Long> remaining =
        fs.admin().status().disks().stream()
            .filter(disk -> !disk.state().equals("failed"))
            .map(ClusterStatus.Disk::id)
            .toList();
    for (JournalInfo journal : fs.admin().journals()) {
      if (!journal.problem().isEmpty()
          && !journal.leased()
          && !Arrays.stream(journal.disks()).allMatch(remaining::contains)) {
        var _ = fs.admin().salvageJournal(journal.inode());
      }
    }
    return true;
  }
}
