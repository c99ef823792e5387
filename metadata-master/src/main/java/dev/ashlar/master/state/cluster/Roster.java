package dev.ashlar.master.state.cluster;

import dev.ashlar.master.state.log.LogCommand;
import dev.ashlar.master.state.table.Changes;
import dev.ashlar.master.state.table.Keys.Table;
import dev.ashlar.master.state.table.Refusal;
import dev.ashlar.master.state.table.Tables;
import dev.ashlar.protocol.ErrorCode;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The table of current and former masters, with their addresses and the incarnation of their
 * directory. A name is permanently bound to one incarnation: a master that lost its directory has
 * lost its vote and acknowledged entries, and can return only under a new name.
 */
public final class Roster {
  private static final int MAX_NAME = 100;

  /**
   * @param retired true once the master was permanently removed
   */
  public record MasterRow(
      String name, long incarnation, String raftAddress, String clientAddress, boolean retired) {}

  private Roster() {}

  public static List<MasterRow> all(Tables t) {
    return t.rows(MasterRow.class, Table.MASTERS.key());
  }

  public static @Nullable MasterRow find(Tables t, String name) {
    return isValidName(name) ? t.get(MasterRow.class, Table.MASTERS.key(name)) : null;
  }

  /** Whether a master's name is short enough to fit into a key. */
  private static boolean isValidName(String name) {
    return !name.isEmpty() && name.length() <= MAX_NAME;
  }

  public static void register(Changes c, LogCommand.RegisterMaster m) {
    if (!isValidName(m.name()) || m.incarnation() == 0) {
      throw new Refusal(
          ErrorCode.INVALID,
          "A master needs a name of at most " + MAX_NAME + " characters and an incarnation");
    }
    MasterRow old = find(c, m.name());
    if (old != null && (old.incarnation() != m.incarnation() || old.retired())) {
      throw new Refusal(
          ErrorCode.EXISTS,
          "The name " + m.name() + " was used by another master of this cluster: choose a new one");
    }
    c.put(
        Table.MASTERS.key(m.name()),
        new MasterRow(m.name(), m.incarnation(), m.raftAddress(), m.clientAddress(), false));
  }

  public static void retire(Changes c, LogCommand.RetireMaster m) {
    MasterRow old = find(c, m.name());
    if (old == null) {
      throw new Refusal(ErrorCode.NOT_FOUND, "No master is called " + m.name());
    }
    c.put(
        Table.MASTERS.key(m.name()),
        new MasterRow(old.name(), old.incarnation(), old.raftAddress(), old.clientAddress(), true));
  }
}
