package dev.ashlar.master.health;

import dev.ashlar.master.state.cluster.AlertTables;
import dev.ashlar.master.state.protection.ReplicaStates;
import dev.ashlar.master.state.protection.SiteJobTable;
import dev.ashlar.master.state.table.Keys;
import dev.ashlar.master.state.table.Keys.Table;
import dev.ashlar.master.state.table.Rows.EntryRow;
import dev.ashlar.master.state.table.Tables;
import dev.ashlar.protocol.SafeText;
import dev.ashlar.protocol.SnapshotNames;
import dev.ashlar.protocol.internal.health.Acknowledgement;
import dev.ashlar.protocol.internal.health.HealthCode;
import dev.ashlar.protocol.internal.volume.VolumeFiles;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.FileType;
import dev.ashlar.protocol.message.ReplicaState;
import dev.ashlar.protocol.message.ReplicaState.Role;
import dev.ashlar.protocol.message.SiteJob;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;

/** Names the directories and volumes that no job copies, in a cluster that has a second site. */
public final class UncoveredData {
  private static final int MAX_EXAMINED = 10_000;
  private static final int MAX_NAMED = 10;

  private final Tables t;
  private final List<SiteJob> jobs;
  private final Set<String> covered = new HashSet<>();
  private final List<String> found = new ArrayList<>();
  private int examined;

  private UncoveredData(Tables t, List<SiteJob> jobs, List<ReplicaState> sides) {
    this.t = t;
    this.jobs = jobs;
    sides.forEach(side -> covered.add(side.path()));
    jobs.forEach(job -> covered.addAll(job.scope().directories()));
    new AlertTables(t)
        .acknowledgements().stream()
            .filter(each -> each.code().equals(Acknowledgement.DATA_NOT_COPIED))
            .forEach(each -> covered.add(each.path()));
  }

  /** Only a job with an interval counts as a second site. */
  static List<Problem> problems(Tables t, List<SiteJob> jobs, List<ReplicaState> sides) {
    List<String> found = find(t, jobs, sides);
    return found.isEmpty() ? List.of() : List.of(problem(found));
  }

  /** The paths that health names. */
  public static List<String> find(Tables t) {
    return find(t, SiteJobTable.all(t), ReplicaStates.all(t));
  }

  private static List<String> find(Tables t, List<SiteJob> jobs, List<ReplicaState> sides) {
    if ((jobs.stream().noneMatch(job -> job.isInUse() && job.everyMs() > 0)
        && sides.stream().noneMatch(side -> side.role() == Role.SOURCE && side.everyMs() > 0))) {
      return List.of();
    }
    UncoveredData search = new UncoveredData(t, jobs, sides);
    if (!search.covered.contains("/")) {
      search.examine(Attr.ROOT, "");
    }
    return search.found;
  }

  private static Problem problem(List<String> found) {
    return Problem.of(
        HealthCode.DATA_NOT_COPIED,
        "No job copies "
            + SafeText.of(String.join(", ", found.stream().limit(MAX_NAMED).toList()))
            + (found.size() > MAX_NAMED ? " and " + (found.size() - MAX_NAMED) + " more" : "")
            + " to the second site",
        "Add them to a job with 'ashlar replication add'. If they need no copy, run 'ashlar acknowledge DATA_NOT_COPIED', or add a path to that command to acknowledge only one");
  }

  private void examine(long directory, String path) {
    boolean volumes = path.equals(VolumeFiles.DIRECTORY);
    byte[] prefix = Table.ENTRIES.key(directory);
    for (byte[] from = prefix; examined++ < MAX_EXAMINED; ) {
      List<Tables.Found<EntryRow>> next = t.page(EntryRow.class, prefix, from, 1);
      if (next.isEmpty()) {
        return;
      }
      String name = Keys.name(next.getFirst().key(), 1);
      if (volumes && !VolumeFiles.isLive(name)) { // skips all snapshots of that volume
        from = Keys.after(Table.ENTRIES.key(directory, name.substring(0, name.indexOf('@') + 1)));
        continue;
      }
      from = Keys.next(next.getFirst().key());
      if (covered.contains(path + "/" + name) || (volumes && !SnapshotNames.isValid(name))) {
        continue;
      }
      if (!volumes) {
        examine(next.getFirst().row(), path + "/" + name);
      } else if (jobs.stream().noneMatch(job -> job.scope().covers(name))) {
        found.add(path + "/" + name);
      }
    }
  }

  private void examine(EntryRow entry, String path) {
    if (entry.type() != FileType.DIRECTORY) {
      found.add(path);
    } else if (path.equals(VolumeFiles.DIRECTORY)
        || covered.stream().anyMatch(other -> other.startsWith(path + "/"))) {
      examine(entry.inode(), path);
    } else if (!t.keys(Table.ENTRIES.key(entry.inode()), 1).isEmpty()) {
      found.add(path);
    }
  }
}
