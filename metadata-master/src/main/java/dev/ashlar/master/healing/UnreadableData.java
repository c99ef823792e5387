package dev.ashlar.master.healing;

import dev.ashlar.master.health.Problem;
import dev.ashlar.master.state.catalog.VolumePaths;
import dev.ashlar.master.state.table.Tables;
import dev.ashlar.protocol.Plural;
import dev.ashlar.protocol.internal.health.HealthCode;
import java.util.List;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Counts the chunks that have too few readable blocks, and reports them to health as DATA_LOST or
 * DATA_UNAVAILABLE.
 *
 * @param files the inodes of some files that use them
 */
public record UnreadableData(Kind kind, long chunks, List<Long> files) {
  static final int EXAMPLE_FILES = 3;

  /**
   * Each kind is a problem of its own, so that an accepted loss hides no other.
   *
   * @param lost whether the return of all absent disks would not help
   * @param acknowledged whether an admin has accepted that they have one copy
   */
  record Kind(boolean lost, boolean acknowledged) {}

  UnreadableData plus(UnreadableData other) {
    return new UnreadableData(
        kind,
        chunks + other.chunks,
        Stream.concat(files.stream(), other.files.stream())
            .distinct()
            .limit(EXAMPLE_FILES)
            .toList());
  }

  public Problem problem(Tables t) {
    String count =
        Plural.of(chunks, "chunk")
            + (kind.acknowledged ? " whose single copy was acknowledged" : "");
    String examples =
        files.stream()
            .flatMap(new VolumePaths(t)::of)
            .distinct()
            .limit(EXAMPLE_FILES)
            .collect(Collectors.joining(", "));
    Problem problem =
        kind.lost
            ? Problem.of(
                HealthCode.DATA_LOST,
                "Too few blocks are left to decode " + count + ", so some bytes cannot be read",
                "Reattach failed or missing disks if you can, and delete nothing. Run 'ashlar fsck' for the exact list of damaged files and volumes. Heal them from good copies with 'ashlar repair', and give up the rest with 'ashlar repair --accept-loss'. Run 'ashlar volume salvage' for a volume that cannot be repaired (add --yes in a script)")
            : Problem.of(
                HealthCode.DATA_UNAVAILABLE,
                count
                    + " cannot be read until servers or disks return"
                    + (examples.isEmpty() ? "" : ", for example in " + examples),
                "Bring the missing servers or disks back, and do not erase any disk");
    return problem.about(kind.acknowledged ? "acknowledged" : "").counting(chunks);
  }
}
