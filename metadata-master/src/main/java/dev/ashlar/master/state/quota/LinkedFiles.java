package dev.ashlar.master.state.quota;

import dev.ashlar.master.state.table.Changes;
import dev.ashlar.master.state.table.Inodes;
import dev.ashlar.master.state.table.Keys;
import dev.ashlar.master.state.table.Keys.Table;
import dev.ashlar.master.state.table.OldLevel;
import dev.ashlar.master.state.table.Refusal;
import dev.ashlar.master.state.table.Rows.EntryRow;
import dev.ashlar.master.state.table.Rows.InodeRow;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.ErrorReason;
import dev.ashlar.protocol.message.ErrorReply;
import java.util.List;
import java.util.Set;

/**
 * Decides which hard link of a file is charged for it: the first name, stored in the inode row. A
 * name under a strict superset of its quotas becomes the first, so each quota counts the file once.
 */
public record LinkedFiles(Changes c) {
  /** The most hard links examined when choosing a new first name. */
  private static final int EXAMINED_NAMES = 64;

  public boolean apply() {
    return c.level() >= OldLevel.PENDING_USAGE && QuotaTable.any(c);
  }

  private Set<Long> quotas(long directory) {
    return QuotaTable.above(c, directory).keySet();
  }

  /** Whether every quota that applies to {@code other} also applies to {@code directory}. */
  public boolean hasQuotasOf(long directory, long other) {
    return !apply() || quotas(directory).containsAll(quotas(other));
  }

  /** Whether a new link in {@code directory} takes over the charge from one in {@code first}. */
  public boolean takesCharge(long directory, long first) {
    return !hasQuotasOf(first, directory) && hasQuotasOf(directory, first);
  }

  /** The LINKS key of the hard link that is under the most quotas. The file must have one. */
  public byte[] successor(long inode) {
    List<byte[]> names = c.keys(Table.LINKS.key(inode), apply() ? EXAMINED_NAMES : 1);
    if (names.isEmpty()) {
      throw new IllegalStateException("Inode " + inode + " counts further names but has none");
    }
    byte[] best = names.getFirst();
    int most = 0;
    for (int i = 0; names.size() > 1 && i < names.size() && !c.reads().isExhausted(); i++) {
      int quotas = quotas(Keys.number(names.get(i), 1)).size();
      if (quotas > most) {
        best = names.get(i);
        most = quotas;
      }
    }
    return best;
  }

  /** Checks a new hard link of a file against the quotas. */
  public void requireLink(InodeRow file, long directory) {
    if (hasQuotasOf(file.parent(), directory)) {
      return;
    }
    if (!hasQuotasOf(directory, file.parent()) && Overdrafts.covering(c, directory) == null) {
      throw new Refusal(
          ErrorCode.NO_SPACE,
          ErrorReason.CROSSES_QUOTAS,
          "",
          ErrorReply.QUOTA_EXCEEDED
              + ": "
              + Inodes.path(c, file.attr().inode())
              + " and "
              + Inodes.path(c, directory)
              + " have separate quotas, which a hard link cannot cross. Copy the file instead");
    }
    new Quotas(c).requireMove(file.parent(), directory, file.attr().inode(), null);
  }

  /**
   * Checks the quotas before an unlink that moves the file's charge to another hard link. That link
   * is under additional quotas only if they were set later, or if it was moved there.
   */
  public void requireUnlink(long parent, String name) {
    EntryRow entry = apply() ? Inodes.entryIfValid(c, parent, name) : null;
    InodeRow file = entry == null ? null : c.inode(entry.inode());
    if (file == null
        || file.attr().isDirectory()
        || file.attr().links() < 2
        || file.parent() != parent
        || !file.name().equals(name)) {
      return;
    }
    byte[] next = successor(file.attr().inode());
    try {
      new Quotas(c).requireMove(parent, Keys.number(next, 1), file.attr().inode(), null);
    } catch (Refusal full) {
      throw new Refusal(
          ErrorCode.NO_SPACE,
          ErrorReason.QUOTA_EXCEEDED,
          "",
          full.getMessage()
              + ". Without "
              + Inodes.path(c, parent, name)
              + ", the file would count there as "
              + Inodes.path(c, Keys.number(next, 1), Keys.name(next, 2)));
    }
  }
}
