package dev.ashlar.master.state.tree;

import dev.ashlar.master.state.table.Changes;
import dev.ashlar.master.state.table.Inodes;
import dev.ashlar.master.state.table.Keys;
import dev.ashlar.master.state.table.Keys.Table;
import dev.ashlar.master.state.table.Refusal;
import dev.ashlar.master.state.table.Rows.EntryRow;
import dev.ashlar.master.state.table.Rows.InodeRow;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.ErrorReason;
import dev.ashlar.protocol.FeatureLevel;
import dev.ashlar.protocol.message.ErrorReply;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.NullMarked;

/**
 * Decides under which of its names a file counts. That is the first name, the one in its inode row.
 * A name that has all its quotas and more takes its place, so the file counts once in each of them.
 */
@NullMarked
public record LinkedFiles(Changes c) {
  /** Bounds the search for the next first name. */
  private static final int EXAMINED_NAMES = 64;

  boolean apply() {
    return c.level() >= FeatureLevel.PENDING_USAGE && Quotas.any(c);
  }

  private Set<Long> quotas(long directory) {
    return Quotas.above(c, directory).keySet();
  }

  /** Whether a directory has all the quotas of another one. */
  public boolean hasQuotasOf(long directory, long other) {
    return !apply() || quotas(directory).containsAll(quotas(other));
  }

  /** Whether a name in a directory should replace a first name that is in another. */
  public boolean takesCharge(long directory, long first) {
    return !hasQuotasOf(first, directory) && hasQuotasOf(directory, first);
  }

  /** The key in LINKS of the further name with the most quotas. The file must have one. */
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

  /** Checks a further name of a file. */
  void requireLink(InodeRow file, long directory) {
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
   * Checks the removal of a name, by which the file may come to count under another. That one has
   * further quotas only if they were set later, or if it was moved there.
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
