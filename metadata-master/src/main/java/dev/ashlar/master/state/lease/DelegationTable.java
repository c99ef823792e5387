package dev.ashlar.master.state.lease;

import dev.ashlar.master.state.table.Keys.Table;
import dev.ashlar.master.state.table.Tables;
import dev.ashlar.protocol.message.PosixCommand.Hold;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/** Reads the ranges of inode numbers that are delegated to clients. */
public final class DelegationTable {
  /**
   * @param end also reserved, so that no inode has the number that names the range
   * @param sequence the number of the last operation that was applied
   * @param ancestors the directories above the delegated trees. Their names and policies are cached
   *     too
   */
  public record Row(
      Hold hold, long client, long first, long next, long end, long sequence, long[] ancestors) {
    public Row advanced(long newNext, long newSequence, long[] newAncestors) {
      return new Row(hold, client, first, newNext, end, newSequence, newAncestors);
    }

    public boolean covers(long inode) {
      return inode >= first && inode < next;
    }
  }

  private DelegationTable() {}

  public static boolean any(Tables t) {
    return !t.keys(Table.DELEGATIONS.key(), 1).isEmpty();
  }

  /** The delegation that includes an inode. */
  public static Optional<Row> covering(Tables t, long inode) {
    return firstEndingAfter(t, inode).filter(row -> row.covers(inode));
  }

  /** Whether a delegation may yet create an inode with this number. */
  public static boolean isUnused(Tables t, long inode) {
    return firstEndingAfter(t, inode).filter(row -> inode >= row.next).isPresent();
  }

  private static Optional<Row> firstEndingAfter(Tables t, long inode) {
    return t.rows(Row.class, Table.DELEGATIONS.key(), Table.DELEGATIONS.key(inode), 1).stream()
        .findFirst();
  }

  /** The delegations that another client waits for. */
  public static List<Row> recalled(Tables t) {
    return t.rows(Row.class, Table.DELEGATIONS.key()).stream()
        .filter(row -> Holds.isRecalled(t, row.hold))
        .toList();
  }

  /** The delegations that have inodes below a directory. */
  public static Stream<Row> below(Tables t, List<Long> directories) {
    return directories.isEmpty()
        ? Stream.empty()
        : t.rows(Row.class, Table.DELEGATIONS.key()).stream()
            .filter(row -> Arrays.stream(row.ancestors).anyMatch(directories::contains));
  }

  /** Whether a recall would revoke the delegation. */
  public static boolean isLapsed(Tables t, Row row) {
    return GraceTable.isLapsed(t, row.hold.clientLease());
  }

  /** Whether a recall would change anything. */
  public static boolean needsRecall(Tables t, Row row) {
    return !Holds.isRecalled(t, row.hold) || isLapsed(t, row);
  }
}
