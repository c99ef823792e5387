package dev.ashlar.master.state.protection;

import dev.ashlar.master.state.table.Changes;
import dev.ashlar.master.state.table.Inodes;
import dev.ashlar.master.state.table.Keys.Table;
import dev.ashlar.master.state.table.OldLevel;
import dev.ashlar.master.state.table.ProtectionRow;
import dev.ashlar.master.state.table.ProtectionRow.Target;
import dev.ashlar.master.state.table.Refusal;
import dev.ashlar.master.state.table.ReplicaRow;
import dev.ashlar.master.state.table.ReplicaRow.Subject;
import dev.ashlar.master.state.table.Tables;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.internal.names.CopyHolds;
import dev.ashlar.protocol.message.ReplicaState.Role;
import dev.ashlar.protocol.message.TreeCommand;
import java.util.LinkedHashMap;
import java.util.Map;

/**
 * Changes the roles of replicated directories and volumes, which {@link ReplicaGuard} enforces.
 *
 * <p>A job holds its last complete round on both sides, and a promotion holds the round that it
 * takes over. The role changes in the same log entry as that hold. Jobs of every release therefore
 * keep it current.
 */
public record ReplicaRoles(Changes c) {

  public void held(Target snapshot, ProtectionRow.Hold hold) {
    String holder = hold.holder();
    if (!c.has(OldLevel.REPLICA_ROLES) || hold.isReservation()) {
      return;
    }
    Subject subject = Subject.of(snapshot);
    ReplicaRow row = ReplicaRow.of(c, subject);
    if (holder.equals(CopyHolds.PROMOTED)) {
      long since = subject.isVolume() ? c.cluster().nextInode() : c.counters().nextEpoch();
      row.withRole(Role.PROMOTED, snapshot.name(), holder, since).store(c, subject);
    } else if (row.role() == Role.DEMOTED && holder.equals(row.holder())) {
      // The last round of a handover leaves its source read-only.
      row.withRole(Role.DEMOTED, snapshot.name(), holder, 0).store(c, subject);
    } else if (holder.equals(CopyHolds.COPY)
        && (row.role() != Role.PROMOTED || order(c, snapshot) >= row.since())) {
      // A round that arrived just before a promotion may be held just after it.
      row.withRole(Role.COPY, snapshot.name(), holder, 0).store(c, subject);
    }
  }

  public void released(Target snapshot, String holder) {
    Subject subject = Subject.of(snapshot);
    ReplicaRow row = ReplicaRow.of(c, subject);
    if (row.round().equals(snapshot.name()) && row.holder().equals(holder)) {
      row.withoutRole().store(c, subject);
    }
  }

  public void setReceiving(long directory, boolean unfinished) {
    Subject subject = new Subject(directory, "");
    ReplicaRow.of(c, subject).withReceiving(unfinished).store(c, subject);
  }

  /** A source that is a copy itself stays one. */
  public void demote(TreeCommand.Demote m) {
    Target round = new Target(m.directory(), m.round());
    String holder = CopyHolds.SOURCE + m.job();
    if (ProtectionRow.of(c, round).holds().stream().noneMatch(h -> h.holder().equals(holder))) {
      throw new Refusal(
          ErrorCode.NOT_FOUND, round.operand(c) + " is not the last round of job " + m.job());
    }
    Subject subject = Subject.of(round);
    ReplicaRow row = ReplicaRow.of(c, subject);
    if (row.role() != Role.COPY) {
      row.withRole(Role.DEMOTED, m.round(), holder, 0).store(c, subject);
    }
  }

  public void reinstate(TreeCommand.Reinstate m) {
    Subject subject = Subject.of(new Target(m.directory(), m.round()));
    ReplicaRow row = ReplicaRow.of(c, subject);
    if (row.role() == Role.DEMOTED) {
      row.withoutRole().store(c, subject);
    }
  }

  /** All roles but those of ordinary sources, at any feature level. */
  public static Map<Subject, ReplicaRow> all(Tables t) {
    Map<Subject, ReplicaRow> rows = new LinkedHashMap<>();
    t.all(ReplicaRow.class, Table.REPLICAS.key())
        .forEach(found -> rows.put(Subject.of(found.key()), found.row()));
    return rows;
  }

  /** A number that is higher for a later snapshot of the same directory or volume. */
  public static long order(Tables t, Target snapshot) {
    return snapshot.isOfVolume()
        ? Inodes.entry(t, snapshot.directory(), snapshot.name()).inode()
        : Inodes.snapshot(t, snapshot.directory(), snapshot.name()).id();
  }
}
