package dev.ashlar.master.health;

import dev.ashlar.master.placement.Topology;
import dev.ashlar.master.state.AlertTables;
import dev.ashlar.master.state.table.Inodes;
import dev.ashlar.master.state.table.Policies;
import dev.ashlar.master.state.table.Rows.ChunkRow;
import dev.ashlar.master.state.table.Rows.GroupRow;
import dev.ashlar.master.state.table.Rows.InodeRow;
import dev.ashlar.master.state.table.Tables;
import dev.ashlar.master.state.tree.Retention;
import dev.ashlar.protocol.SnapshotIds;
import dev.ashlar.protocol.internal.Acknowledgement;
import dev.ashlar.protocol.internal.JobRunner;
import java.util.ArrayList;
import java.util.List;
import java.util.function.LongPredicate;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * Looks for files without redundancy outside the acknowledged trees. Each check reads a bounded
 * number of chunks, and the next one goes on from there. Thread-safe.
 */
public final class SingleCopies {
  private static final int CHUNKS_PER_CHECK = 5_000;
  private static final Pattern SNAPSHOT =
      Pattern.compile("/" + Pattern.quote(SnapshotIds.DIRECTORY) + "/[^/]+");

  private final int budget;
  private long group;
  private long chunk;

  /**
   * What counts for the failure tolerance.
   *
   * @param found whether any chunk with one copy does
   * @param exposed whether a file does, by its inode
   */
  public record Verdict(List<Problem> reasons, boolean found, LongPredicate exposed) {}

  public SingleCopies() {
    this(CHUNKS_PER_CHECK);
  }

  public SingleCopies(int budget) {
    this.budget = budget;
  }

  /** The verdict is valid during the transaction. */
  public synchronized Verdict check(Tables t, Topology topology) {
    List<String> trees =
        new AlertTables(t)
            .acknowledgements().stream()
                .map(Acknowledgement::path)
                .filter(path -> !path.isEmpty())
                .toList();
    Long file = trees.contains("/") ? null : find(t, topology, trees);
    String policy = topology.cluster().policy();
    boolean unsafeDefault = !policy.isEmpty() && Policies.of(policy).m() == 0;
    List<Problem> reasons = new ArrayList<>();
    boolean avoidable = topology.ofClass(false).disks().size() > 1;
    if (avoidable && unsafeDefault && !trees.contains("/")) {
      reasons.add(
          warn(
              "The default policy, " + policy + ", keeps one copy of new files",
              "Run 'ashlar policy default mirror-2'",
              "/"));
    } else if (avoidable && file != null) {
      reasons.add(describe(t, file, policy));
    }
    return new Verdict(reasons, file != null, inode -> isExposed(Inodes.path(t, inode), trees));
  }

  private static Problem describe(Tables t, long file, String defaultPolicy) {
    String path = Inodes.path(t, file);
    String message =
        "One failed disk would destroy data that has one copy, such as "
            + JobRunner.printable(path);
    Matcher snapshot = SNAPSHOT.matcher(path);
    if (snapshot.find()) {
      return warn(
          message,
          "A snapshot cannot be re-encoded: remove it once you have a newer one",
          path.substring(0, snapshot.end()));
    }
    String tree = path.replaceFirst("(?s)^((/\\.[^/]+)?/[^/]+).*", "$1"); // or one volume
    String policy = defaultPolicy;
    // The remedy stays within the nearest directory that has a policy of its own.
    InodeRow row = t.inode(file);
    while (row != null && (!row.attr().isDirectory() || row.attr().policy().isEmpty())) {
      row = row.parent() == 0 ? null : t.inode(row.parent());
    }
    if (row != null) {
      String directory = Inodes.path(t, row.attr().inode());
      tree = directory.length() > tree.length() ? directory : tree;
      policy = Policies.of(row.attr().policy()).m() > 0 ? row.attr().policy() : policy;
    }
    return warn(message, "Run 'ashlar policy set -r " + quoted(tree) + " " + policy + "'", tree);
  }

  private static Problem warn(String message, String remedy, String tree) {
    return Problem.warn(
        Acknowledgement.NO_REDUNDANCY,
        message,
        remedy
            + ". If one copy is enough, run 'ashlar acknowledge NO_REDUNDANCY "
            + quoted(tree)
            + "'");
  }

  /** A name that a shell would interpret is left for the operator to type. */
  private static String quoted(String path) {
    return path.matches("[\\w/.@+-]+") ? path : "PATH";
  }

  /** Stays at the file that it finds, so that a warning lasts until its cause is gone. */
  private @Nullable Long find(Tables t, Topology topology, List<String> trees) {
    Retention retention = new Retention(t);
    int left = budget;
    for (int pass = group == 0 ? 1 : 0; pass < 2; pass++) {
      for (GroupRow row : topology.groups().tailMap(group).values()) {
        if (Policies.of(row.policy()).m() > 0) {
          continue;
        }
        for (ChunkRow each : t.chunksOfGroup(row.id(), row.id() == group ? chunk : 0)) {
          group = row.id();
          chunk = each.chunk();
          if (left <= 0) {
            return null;
          }
          left--;
          for (long inode : retention.users(group, chunk, Integer.MAX_VALUE)) {
            left--;
            if (isExposed(Inodes.path(t, inode), trees)) {
              return inode;
            }
          }
        }
      }
      group = 0;
      chunk = 0;
    }
    return null;
  }

  /** A file without a path is being written or deleted. A tree includes its states in snapshots. */
  private static boolean isExposed(String path, List<String> trees) {
    String live = SNAPSHOT.matcher(path).replaceFirst("");
    return (path.startsWith("/") || path.startsWith("..."))
        && trees.stream()
            .map(tree -> tree.equals("/") ? "" : tree + "/")
            .noneMatch(
                prefix -> (path + "/").startsWith(prefix) || (live + "/").startsWith(prefix));
  }
}
