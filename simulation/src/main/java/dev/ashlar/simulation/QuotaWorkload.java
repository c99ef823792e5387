package dev.ashlar.simulation;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.master.state.table.ExtentRows.ExtentRow;
import dev.ashlar.master.state.table.Inodes;
import dev.ashlar.master.state.table.Keys.Table;
import dev.ashlar.master.state.table.Rows.EntryRow;
import dev.ashlar.master.state.table.Tables;
import dev.ashlar.master.state.table.UsageLedger;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.TreeReply;
import dev.ashlar.protocol.message.TreeReply.Totals;
import org.jspecify.annotations.NullMarked;

/**
 * Briefly gives directories a quota that they exceed, and checks the usage counters. The other
 * workloads notice if such a quota costs them acknowledged data.
 */
@NullMarked
final class QuotaWorkload {
  private QuotaWorkload() {}

  static void step(AshlarFileSystem fs, SimWorld world, Model model) throws AshlarException {
    long directory = fs.resolve(model.randomDirectory(world.random()) + "/").attr().inode();
    fs.quotas().set(directory, 1, world.random().nextInt(2));
    world.scheduler().trace().note(world.scheduler().nowNs(), "quota on directory " + directory);
    Workload.pause(world, world.random().nextLong(2_000_000_000L));
    var _ = removeAll(fs);
  }

  static boolean removeAll(AshlarFileSystem fs) throws AshlarException {
    for (TreeReply.Quota quota : fs.quotas().list()) {
      fs.quotas().set(quota.directory(), 0, 0);
    }
    return true;
  }

  /** Compares the counters of every directory with a walk, unless they are in flux. */
  static void verifyCounters(Tables t) {
    if (UsageLedger.cursor(t) == UsageLedger.COUNTED
        && t.keys(Table.EDITED_FILES.key(), 1).isEmpty()) {
      var _ = walk(t, Attr.ROOT);
    }
  }

  /** No workload makes hard links, so each entry counts. */
  private static Totals walk(Tables t, long directory) {
    Totals sum = Totals.NONE;
    for (Tables.Found<EntryRow> entry : t.all(EntryRow.class, Table.ENTRIES.key(directory))) {
      Attr attr = Inodes.existing(t, entry.row().inode()).attr();
      long allocated =
          t.all(ExtentRow.class, Table.EXTENTS.key(attr.inode())).stream()
              .mapToLong(extent -> extent.row().length())
              .sum();
      sum =
          sum.plus(
              attr.isDirectory()
                  ? walk(t, attr.inode()).plus(new Totals(0, 0, 0, 1))
                  : new Totals(attr.size(), allocated, 1, 1));
    }
    Totals counted = UsageLedger.of(t, directory).totals();
    if (!counted.equals(sum)) {
      throw new Violation(
          "The counters of "
              + Inodes.path(t, directory)
              + " are "
              + counted
              + ", but a walk finds "
              + sum);
    }
    return sum;
  }
}
