package dev.ashlar.master.state.migration;

import dev.ashlar.master.state.protection.ReplicaRoles;
import dev.ashlar.master.state.table.Changes;
import dev.ashlar.master.state.table.Keys.Table;
import dev.ashlar.master.state.table.OldLevel;
import dev.ashlar.master.state.table.ProtectionRow;
import dev.ashlar.master.state.table.ProtectionRow.Target;
import dev.ashlar.master.state.table.ReplicaRow;
import dev.ashlar.master.state.table.ReplicaRow.Subject;
import dev.ashlar.master.state.table.Tables;
import dev.ashlar.protocol.internal.names.CopyHolds;
import dev.ashlar.protocol.message.ReplicaState.Role;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/** Raises the feature level, with the conversions that fit into that one log entry. */
public final class LevelRaise {
  private LevelRaise() {}

  /**
   * Level 7 gives the copies their roles. That reads each lock and hold of a snapshot once, and
   * their number is limited.
   */
  public static void apply(Changes c, int level) {
    boolean hadRoles = c.has(OldLevel.REPLICA_ROLES);
    c.raiseLevel(level);
    if (!hadRoles && c.has(OldLevel.REPLICA_ROLES)) {
      fromHolds(c).forEach((subject, row) -> row.store(c, subject));
    }
  }

  /** A side is a copy if it has received a round since its last promotion. */
  private static Map<Subject, ReplicaRow> fromHolds(Tables t) {
    Map<Subject, ReplicaRow> rows = new LinkedHashMap<>();
    Map<Subject, Long> newest = new HashMap<>();
    for (Tables.Found<ProtectionRow> found :
        t.all(ProtectionRow.class, Table.SNAPSHOT_PROTECTIONS.key())) {
      List<String> holders = found.row().holds().stream().map(ProtectionRow.Hold::holder).toList();
      boolean promoted = holders.contains(CopyHolds.PROMOTED);
      if (!promoted && !holders.contains(CopyHolds.COPY)) {
        continue;
      }
      Target round = Target.of(found.key());
      Subject subject = Subject.of(round);
      long order = ReplicaRoles.order(t, round);
      if (order > newest.getOrDefault(subject, -1L)) {
        newest.put(subject, order);
        rows.put(
            subject,
            promoted
                ? ReplicaRow.NONE.withRole(
                    Role.PROMOTED, round.name(), CopyHolds.PROMOTED, order + 1)
                : ReplicaRow.NONE.withRole(Role.COPY, round.name(), CopyHolds.COPY, 0));
      }
    }
    return rows;
  }
}
