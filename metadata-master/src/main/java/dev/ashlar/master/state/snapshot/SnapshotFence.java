package dev.ashlar.master.state.snapshot;

import dev.ashlar.master.state.lease.Journals;
import dev.ashlar.master.state.table.Changes;
import dev.ashlar.master.state.table.Keys;
import dev.ashlar.master.state.table.Keys.Table;
import dev.ashlar.master.state.table.ReadMeter;
import dev.ashlar.master.state.table.Refusal;
import dev.ashlar.master.state.table.RowChanges;
import dev.ashlar.master.state.table.Subtree;
import dev.ashlar.master.state.table.Tables;
import dev.ashlar.master.state.table.Tables.Found;
import dev.ashlar.protocol.message.Attr;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;

/**
 * Keeps busy writers from starving a snapshot, which needs its tree free of open journals and
 * delegations. While it waits, no new ones are granted in the tree, and writers commit instead. The
 * fence of a file that is being frozen covers only that file.
 */
public final class SnapshotFence {
  /** How long a fence lasts. Each retry of the snapshot command renews it. */
  private static final long DURATION_NS = 5_000_000_000L;

  private static final int PAGE = 1_024;

  record Row(long untilNs) {}

  private SnapshotFence() {}

  public static void raise(Changes c, long directory) {
    c.put(Table.SNAPSHOT_FENCES.key(directory), new Row(c.nowNs() + DURATION_NS));
  }

  public static void lower(Changes c, long directory) {
    c.delete(Table.SNAPSHOT_FENCES.key(directory));
  }

  /** Whether a waiting snapshot may contain an inode. Drops some fences that have expired. */
  public static boolean covers(Changes c, long inode) {
    boolean covered = false;
    for (Found<Row> fence :
        c.page(Row.class, Table.SNAPSHOT_FENCES.key(), Table.SNAPSHOT_FENCES.key(), c.budget())) {
      if (fence.row().untilNs < c.nowNs() || isFromTheFuture(c, fence.row())) {
        c.delete(fence.key());
      } else {
        covered =
            covered
                || c.budget() == 0
                || mayContain(Subtree.of(c, null, Keys.number(fence.key(), 0)), inode);
        c.spendReads();
      }
    }
    return covered;
  }

  private static boolean isFromTheFuture(Changes c, Row fence) {
    return fence.untilNs - c.cluster().timeNs() > RowChanges.MAX_SKEW_NS;
  }

  private static boolean mayContain(Subtree tree, long inode) {
    try {
      return tree.contains(inode);
    } catch (Refusal tooManyNames) {
      return true;
    }
  }

  /**
   * The open journals that a snapshot waits for.
   *
   * @param fenced the directory of the snapshot; or the root, if the journals were too many or too
   *     deep to tell which are below it
   */
  public record Obstacles(List<Journals.JournalRow> journals, long fenced) {}

  public static Obstacles obstacles(Tables t, long directory) {
    ReadMeter meter = t.reads().separate(Changes.ENTRY_BUDGET);
    Subtree tree = Subtree.of(t, directory, meter);
    List<Journals.JournalRow> journals = new ArrayList<>();
    byte[] all = Table.OPEN_JOURNALS.key();
    List<byte[]> page = t.keys(all, PAGE);
    while (!page.isEmpty() && journals.size() < PAGE) {
      for (byte[] key : page) {
        long inode = Keys.number(key, 0);
        meter.count(3);
        if (meter.isExhausted() || mayContain(tree, inode)) {
          journals.add(Objects.requireNonNull(Journals.openOf(t, inode)));
        }
      }
      page = t.keysFrom(all, Keys.next(page.getLast()), PAGE);
    }
    return new Obstacles(journals, meter.isExhausted() ? Attr.ROOT : directory);
  }
}
