package dev.ashlar.master.healing;

import dev.ashlar.master.health.Problem;
import dev.ashlar.master.state.NamespaceQueries;
import dev.ashlar.master.state.table.Tables;
import dev.ashlar.protocol.Plural;
import java.util.List;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Chunks that cannot be decoded.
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
            .flatMap(inode -> new NamespaceQueries(t).paths(inode, EXAMPLE_FILES).stream())
            .limit(EXAMPLE_FILES)
            .collect(Collectors.joining(", ", ", for example in ", ""));
    Problem problem =
        kind.lost
            ? Problem.error(
                "DATA_LOST",
                "Too few blocks are left to decode " + count + examples,
                "Reattach failed or missing disks if possible, and let running rebuilds finish, which may repair damaged blocks. Otherwise restore or delete the files that 'ashlar fsck' lists. Never delete a file in /.volumes: run 'ashlar volume salvage' for the volumes that fsck names, and 'ashlar volume rm' for the snapshots")
            : Problem.error(
                "DATA_UNAVAILABLE",
                count + " cannot be read until servers or disks return" + examples,
                "Bring the missing servers or disks back, and do not erase any disk");
    return problem.about(kind.acknowledged ? "acknowledged" : "").counting(chunks);
  }
}
