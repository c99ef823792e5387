package dev.ashlar.simulation;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.master.state.extent.ExtentView;
import dev.ashlar.master.state.lease.Holds;
import dev.ashlar.master.state.table.ExtentRows.ExtentRow;
import dev.ashlar.master.state.table.Inodes;
import dev.ashlar.master.state.table.Keys;
import dev.ashlar.master.state.table.Keys.Table;
import dev.ashlar.master.state.table.Origin;
import dev.ashlar.master.state.table.PendingCharge;
import dev.ashlar.master.state.table.Rows.EntryRow;
import dev.ashlar.master.state.table.Rows.InodeRow;
import dev.ashlar.master.state.table.Tables;
import dev.ashlar.master.state.table.UsageLedger;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.TreeReply;
import dev.ashlar.protocol.message.TreeReply.Totals;
import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.NullMarked;

/**
 * Briefly gives directories a quota, which they often exceed, and checks the usage counters. The
 * other workloads notice if such a quota costs them acknowledged data.
 */
@NullMarked
final class QuotaWorkload {
  private static final long ROOMY_BYTES = 1L << 30;

  private QuotaWorkload() {}

  static void step(AshlarFileSystem fs, SimWorld world, Model model) throws AshlarException {
    long directory = fs.resolve(model.randomDirectory(world.random()) + "/").attr().inode();
    boolean roomy = world.random().nextBoolean(); // then writers reserve bytes instead of failing
    fs.quotas().set(directory, roomy ? ROOMY_BYTES : 1, roomy ? 0 : world.random().nextInt(2));
    world.note("quota on directory " + directory);
    world.pause(world.random().nextLong(roomy ? 10_000_000_000L : 2_000_000_000L));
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
      verifyPending(t);
    }
  }

  /** Adds up the pending charges from the extents, and compares them with their counters. */
  private static void verifyPending(Tables t) {
    Map<Long, Totals> sums = new TreeMap<>();
    for (Tables.Found<PendingCharge> found :
        t.all(PendingCharge.class, Table.PENDING_CHARGES.key())) {
      long inode = Keys.number(found.key(), 0);
      PendingCharge charge = found.row();
      InodeRow file = t.inode(inode);
      if (file == null) { // a removed directory, which needs a charge below it
        sums.merge(inode, Totals.NONE, Totals::plus);
        continue;
      }
      if (t.lease(inode) == null && (charge.reservedBytes() > 0 || !Holds.isHeld(t, inode))) {
        throw new Violation("Inode " + inode + " has no writer, but still has " + charge);
      }
      long bytes = charge.reservedBytes() + (file.parent() == 0 ? allocated(t, inode) : 0);
      Totals own = new Totals(bytes, Math.max(0, bytes - charge.replacedBytes()), 1, 1);
      for (long at = charge.home(file); at != 0; at = UsageLedger.parent(t, at)) {
        sums.merge(at, own, Totals::plus);
      }
    }
    Map<Long, Totals> counted = new TreeMap<>();
    t.all(UsageLedger.Row.class, Table.PENDING_USAGE.key())
        .forEach(found -> counted.put(Keys.number(found.key(), 0), found.row().totals()));
    if (!counted.equals(sums)) {
      throw new Violation(
          "The counters of pending data are " + counted + ", but a walk finds " + sums);
    }
  }

  /** A frozen file counts in full, as a clone does. */
  private static long allocated(Tables t, long inode) {
    Origin origin = Origin.of(t, inode);
    if (origin != null && Origin.isFrozen(t, inode)) {
      return new ExtentView(t)
              .page(origin.inode(), origin.version(), 0, Long.MAX_VALUE, Integer.MAX_VALUE - 1)
              .extents()
              .stream()
              .mapToLong(ExtentRow::length)
              .sum();
    }
    return t.all(ExtentRow.class, Table.EXTENTS.key(inode)).stream()
        .mapToLong(extent -> extent.row().length())
        .sum();
  }

  /** No workload makes hard links, so each entry counts. */
  private static Totals walk(Tables t, long directory) {
    Totals sum = Totals.NONE;
    for (Tables.Found<EntryRow> entry : t.all(EntryRow.class, Table.ENTRIES.key(directory))) {
      Attr attr = Inodes.existing(t, entry.row().inode()).attr();

      sum =
          sum.plus(
              attr.isDirectory()
                  ? walk(t, attr.inode()).plus(new Totals(0, 0, 0, 1))
                  : new Totals(attr.size(), allocated(t, attr.inode()), 1, 1));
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
