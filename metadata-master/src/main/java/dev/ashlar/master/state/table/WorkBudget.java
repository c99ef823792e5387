package dev.ashlar.master.state.table;

import dev.ashlar.master.state.table.Rows.InodeRow;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.HashSet;
import java.util.Set;

/** The number of items that one log entry may still process. Tree walks use it up too. */
final class WorkBudget {
  private final Set<Long> changedDirectories = new HashSet<>();
  private final Deque<Long> unchargedDirectories = new ArrayDeque<>();
  private int left;
  private int spentOnReads;

  WorkBudget(int units) {
    left = units;
  }

  int left() {
    return Math.max(0, left);
  }

  void spend(int units) {
    left -= units;
  }

  /** Records a directory whose totals and ancestors the {@link UsageLedger} will update. */
  void changedIn(long directory) {
    if (directory != 0 && changedDirectories.add(directory)) {
      unchargedDirectories.push(directory);
    }
  }

  void spendReads(Tables t) {
    while (left > unspentReads(t) && !unchargedDirectories.isEmpty()) {
      for (InodeRow at = t.inode(unchargedDirectories.pop());
          at != null;
          at = t.inode(at.parent())) {
        t.reads().count(3);
      }
    }
    int units = unspentReads(t);
    spentOnReads += units;
    spend(units);
  }

  private int unspentReads(Tables t) {
    return (int) (t.reads().rows() / ReadMeter.ROWS_PER_UNIT) - spentOnReads;
  }
}
