package dev.ashlar.master.health;

import dev.ashlar.master.placement.Topology;
import dev.ashlar.master.state.cluster.AcknowledgedTrees;
import dev.ashlar.master.state.snapshot.Retention;
import dev.ashlar.master.state.table.Inodes;
import dev.ashlar.master.state.table.Policies;
import dev.ashlar.master.state.table.Rows.ChunkRow;
import dev.ashlar.master.state.table.Rows.GroupRow;
import dev.ashlar.master.state.table.Rows.InodeRow;
import dev.ashlar.master.state.table.Tables;
import dev.ashlar.protocol.SafeText;
import dev.ashlar.protocol.internal.health.HealthCode;
import dev.ashlar.protocol.internal.text.ShellWords;
import dev.ashlar.protocol.internal.volume.VolumeFiles;
import java.util.ArrayList;
import java.util.List;
import java.util.function.LongPredicate;
import java.util.regex.Matcher;
import org.jspecify.annotations.Nullable;

/**
 * Looks for files without redundancy outside the acknowledged trees. Each check reads a bounded
 * number of chunks, and the next one goes on from there. Thread-safe.
 */
public final class SingleCopies {
  private static final int CHUNKS_PER_CHECK = 5_000;

  private final int budget;
  private long group;
  private long chunk;
  private List<String> knownTrees = List.of();

  /** Whether the present pass has found nothing since it began at the first chunk. */
  private boolean cleanPass;

  /** Whether a whole pass has found nothing, since the last finding or withdrawn tree. */
  private boolean verified;

  private volatile boolean searching = true;

  /**
   * What counts for the failure tolerance.
   *
   * @param found whether any chunk with one copy does, or may do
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
    AcknowledgedTrees acknowledged = AcknowledgedTrees.of(t);
    List<String> trees = acknowledged.paths();
    if (!trees.containsAll(knownTrees)) {
      cleanPass = verified = false;
    }
    knownTrees = trees;
    verified |= trees.contains("/");
    Long file = trees.contains("/") ? null : find(t, topology, acknowledged);
    searching = file == null && !verified;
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
      reasons.add(describe(t, file, acknowledged.exposedPath(file).orElseThrow(), policy));
    }
    return new Verdict(reasons, !verified, inode -> acknowledged.exposedPath(inode).isPresent());
  }

  /** Whether the last check has left the answer open, so that the next should follow soon. */
  public boolean isSearching() {
    return searching;
  }

  private static Problem describe(Tables t, long file, String path, String defaultPolicy) {
    String message =
        "One failed disk would destroy data that has one copy, such as " + SafeText.of(path);
    Matcher snapshot = AcknowledgedTrees.SNAPSHOT.matcher(path);
    if (snapshot.find()) {
      return warn(
          message,
          "A snapshot cannot be re-encoded: remove it once you have a newer one",
          path.substring(0, snapshot.end()));
    }
    String tree =
        path.startsWith(VolumeFiles.DIRECTORY + "/")
            ? VolumeFiles.volumeOf(path)
            : path.replaceFirst("(?s)^((/\\.[^/]+)?/[^/]+).*", "$1");
    String policy = defaultPolicy;
    // The remedy stays within the nearest directory that has a policy of its own.
    InodeRow row = t.inode(file);
    while (row != null && (!row.attr().isDirectory() || row.attr().policy().isEmpty())) {
      row = row.parent() == 0 ? null : t.inode(row.parent());
    }
    if (row != null) {
      String directory = Inodes.path(t, row.attr().inode());
      tree =
          directory.length() > tree.length() && path.startsWith(directory + "/") ? directory : tree;
      policy = Policies.of(row.attr().policy()).m() > 0 ? row.attr().policy() : policy;
    }
    return warn(
        message, "Run " + ShellWords.command("ashlar policy set -r %s %s", tree, policy), tree);
  }

  private static Problem warn(String message, String remedy, String tree) {
    return Problem.of(
            HealthCode.NO_REDUNDANCY,
            message,
            remedy
                + ". If one copy is enough, run "
                + ShellWords.command("ashlar acknowledge NO_REDUNDANCY %s", tree))
        .about(tree);
  }

  /** Stays at the file that it finds, so that a warning lasts until its cause is gone. */
  private @Nullable Long find(Tables t, Topology topology, AcknowledgedTrees trees) {
    Retention retention = new Retention(t);
    int left = budget;
    for (int pass = group == 0 ? 1 : 0; pass < 2; pass++) {
      cleanPass |= group == 0;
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
            if (trees.exposedPath(inode).isPresent()) {
              cleanPass = verified = false;
              return inode;
            }
          }
        }
      }
      verified |= cleanPass;
      group = 0;
      chunk = 0;
    }
    return null;
  }
}
