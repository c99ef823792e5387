package dev.ashlar.master.health;

import dev.ashlar.master.state.table.Inodes;
import dev.ashlar.master.state.table.Keys;
import dev.ashlar.master.state.table.Keys.Table;
import dev.ashlar.master.state.table.ProtectionRow;
import dev.ashlar.master.state.table.Tables;
import dev.ashlar.protocol.internal.CopyHolds;
import dev.ashlar.protocol.internal.JobRunner;
import dev.ashlar.protocol.message.TreeReply;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.stream.Stream;

/** The replications that this cluster takes part in, as their holds describe them. */
public final class ReplicationJobs {
  private static final Duration MAX_DELAY = Duration.ofHours(6);
  private static final Duration MARGIN = Duration.ofSeconds(30);
  private static final int MAX_REPORTED = 100;

  private record Side(String path, boolean isCopy, String note) {}

  private final Tables t;
  private final List<Side> sides = new ArrayList<>();

  public ReplicationJobs(Tables t) {
    this.t = t;
    Set<String> promoted = new HashSet<>();
    for (Tables.Found<ProtectionRow> found :
        t.all(ProtectionRow.class, Table.SNAPSHOT_PROTECTIONS.key())) {
      for (ProtectionRow.Hold hold : found.row().holds()) {
        boolean isCopy = hold.holder().equals(CopyHolds.COPY);
        if (hold.holder().equals(CopyHolds.PROMOTED)) {
          promoted.add(path(found.key()));
        } else if (isCopy || hold.holder().startsWith(CopyHolds.SOURCE)) {
          sides.add(new Side(path(found.key()), isCopy, hold.note()));
        }
      }
    }
    sides.removeIf(side -> side.isCopy && promoted.contains(side.path));
  }

  private String path(byte[] key) {
    ProtectionRow.Target snapshot = ProtectionRow.Target.of(key);
    String directory = Inodes.path(t, snapshot.directory());
    return snapshot.isOfVolume() ? directory + "/" + snapshot.name().split("@", 2)[0] : directory;
  }

  public TreeReply.Copies copies() {
    return new TreeReply.Copies(
        Stream.concat(
                sides.stream().filter(Side::isCopy).map(Side::path),
                t.keys(Table.RECEIVES.key(), Integer.MAX_VALUE).stream()
                    .map(key -> Inodes.path(t, Keys.number(key, 0))))
            .toList());
  }

  /** A copy is overdue once two rounds have been missed, or one by six hours. */
  public List<Problem> overdue(long wallMs) {
    List<Problem> reasons = new ArrayList<>();
    for (Side side : sides) {
      Matcher note = CopyHolds.NOTE.matcher(side.note);
      Duration every = note.matches() ? CopyHolds.interval(note.group(1)) : Duration.ZERO;
      Duration delay = Collections.min(List.of(every.multipliedBy(2), MAX_DELAY)).plus(MARGIN);
      if (every.isPositive()
          && wallMs - Long.parseLong(note.group(3)) > every.plus(delay).toMillis()
          && reasons.size() < MAX_REPORTED) {
        String path = JobRunner.printable(side.path);
        String peer = JobRunner.printable(note.group(4));
        reasons.add(
            Problem.warn(
                    "COPY_OVERDUE",
                    "The copy of %s in %s is overdue: it has the state of %s"
                        .formatted(
                            side.isCopy ? peer : path,
                            side.isCopy ? path : peer,
                            Instant.ofEpochSecond(Long.parseLong(note.group(3)) / 1_000)),
                    side.isCopy
                        ? "Check the source and its 'ashlar replicate'. If this site is to take over, run 'ashlar promote'. If the job is not needed, end it with 'ashlar replicate --end'"
                        : "See 'ashlar jobs', and the log of 'ashlar replicate'. If the copy has taken over, fail back. If the job is not needed, end it with 'ashlar replicate --end'")
                .about(side.path + " " + note.group(1).split("/", 2)[0]));
      }
    }
    return reasons;
  }
}
