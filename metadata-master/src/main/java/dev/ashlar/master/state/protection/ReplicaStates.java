package dev.ashlar.master.state.protection;

import dev.ashlar.master.state.table.Inodes;
import dev.ashlar.master.state.table.Keys;
import dev.ashlar.master.state.table.Keys.Table;
import dev.ashlar.master.state.table.ProtectionRow;
import dev.ashlar.master.state.table.ProtectionRow.Target;
import dev.ashlar.master.state.table.ReplicaRow;
import dev.ashlar.master.state.table.ReplicaRow.Subject;
import dev.ashlar.master.state.table.Tables;
import dev.ashlar.master.state.table.UsageLedger;
import dev.ashlar.protocol.internal.names.CopyHolds;
import dev.ashlar.protocol.message.JobNote;
import dev.ashlar.protocol.message.ReplicaState;
import dev.ashlar.protocol.message.ReplicaState.Role;
import dev.ashlar.protocol.message.SiteJob;
import dev.ashlar.protocol.message.TreeReply;
import dev.ashlar.protocol.migration.TextNotes;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Stream;

/** Describes the parts that directories and volumes have in replication jobs. */
public final class ReplicaStates {
  private ReplicaStates() {}

  /** Every side of every job. A source has one state for each of its jobs. */
  public static List<ReplicaState> all(Tables t) {
    Map<Subject, ReplicaRow> rows = ReplicaRoles.all(t);
    return describe(t, rows, t.all(ProtectionRow.class, Table.SNAPSHOT_PROTECTIONS.key()));
  }

  /**
   * The roles of a directory or volume, and of the directories that contain it. Only a volume is
   * also listed as the source of its jobs.
   */
  public static List<ReplicaState> around(Tables t, Subject subject) {
    Map<Subject, ReplicaRow> rows = new LinkedHashMap<>(Map.of(subject, ReplicaRow.of(t, subject)));
    int levels = 0;
    for (long at = subject.directory(); at != 0; at = UsageLedger.parent(t, at)) {
      Inodes.requireDepth(t, levels++);
      Subject above = new Subject(at, "");
      rows.put(above, ReplicaRow.of(t, above));
    }
    rows.values().removeIf(ReplicaRow.NONE::equals);
    return describe(
        t,
        rows,
        subject.isVolume()
            ? t.all(
                ProtectionRow.class, new Target(subject.directory(), subject.volume() + "@").key())
            : List.of());
  }

  private static List<ReplicaState> describe(
      Tables t, Map<Subject, ReplicaRow> rows, List<Tables.Found<ProtectionRow>> protections) {
    List<SiteJob> jobs = rows.isEmpty() && protections.isEmpty() ? List.of() : SiteJobTable.all(t);
    List<ReplicaState> states = new ArrayList<>();
    rows.forEach((subject, row) -> states.add(describe(t, subject, row, jobs)));
    for (Tables.Found<ProtectionRow> found : protections) {
      Target round = Target.of(found.key());
      Subject subject = Subject.of(round);
      for (ProtectionRow.Hold hold : found.row().holds()) {
        if (hold.holder().startsWith(CopyHolds.SOURCE)
            && !hold.isReservation()
            && !hold.holder().equals(rows.getOrDefault(subject, ReplicaRow.NONE).holder())) {
          states.add(
              describe(
                  t,
                  subject,
                  ReplicaRow.NONE.withRole(Role.SOURCE, round.name(), hold.holder(), 0),
                  jobs));
        }
      }
    }
    return states;
  }

  /** Adds to a role what the job has noted in its hold. */
  static ReplicaState describe(Tables t, Subject subject, ReplicaRow row, List<SiteJob> jobs) {
    String name = subject.isVolume() ? subject.volume() : subject.path(t);
    Optional<JobNote> note =
        ProtectionRow.of(t, new Target(subject.directory(), row.round())).holds().stream()
            .filter(hold -> hold.holder().equals(row.holder()))
            .findFirst()
            .flatMap(hold -> TextNotes.read(hold.job(), hold.note()));
    return new ReplicaState(
        subject.isVolume() ? "" : name,
        subject.volume(),
        row.role(),
        note.map(each -> each.job().id()).orElse(""),
        note.map(JobNote::peer).orElse(""),
        row.round().substring(row.round().indexOf('@') + 1),
        note.map(JobNote::takenMs).orElse(0L),
        note.map(each -> each.job().everyMs()).orElse(0L),
        row.receiving(),
        jobs.stream().filter(job -> job.has(name)).map(SiteJob::name).findFirst().orElse(""));
  }

  /** The paths whose schedules and lifecycle rules pause. */
  public static TreeReply.Copies copies(Tables t) {
    return new TreeReply.Copies(
        Stream.concat(
                ReplicaRoles.all(t).entrySet().stream()
                    .filter(each -> each.getValue().role().isReadOnly())
                    .map(each -> each.getKey().path(t)),
                t.keys(Table.RECEIVES.key(), Integer.MAX_VALUE).stream()
                    .map(key -> Inodes.path(t, Keys.number(key, 0))))
            .toList());
  }
}
