package dev.ashlar.cli.fsck;

import dev.ashlar.cli.FailedException;
import dev.ashlar.cli.Progress;
import dev.ashlar.cli.Terminal;
import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.RecoveryReply;
import dev.ashlar.protocol.message.RecoveryRequest;
import java.io.IOException;
import java.io.PrintStream;
import java.time.Instant;
import java.util.List;
import java.util.SortedSet;
import java.util.TreeSet;

/** Reports the files changed or lost since metadata that was rolled back, as by a restore. */
public final class RollbackFindings {
  /** Longer lists of paths are sorted in parts, to bound memory. */
  private static final int SORTED_PATHS = 20_000;

  private RollbackFindings() {}

  /** Prints the changes since the time of the metadata; nothing if the metadata is current. */
  public static void print(AshlarFileSystem fs, FsckReport report, PrintStream out)
      throws AshlarException {
    RecoveryReply.State state =
        fs.admin().recovery(new RecoveryRequest.GetState(), RecoveryReply.State.class);
    if (!state.retaining()) {
      return;
    }
    out.println(
        state.backupTimeMs() == 0
            ? "Changes since this copy of the metadata was made:"
            : "Changes since the backup of "
                + Instant.ofEpochSecond(state.backupTimeMs() / 1000)
                + ":");
    Changed changed = changed(fs);
    changed.paths.forEach(path ->
        out.println("  changed or removed, and back as in the backup: " + Terminal.harmless(path)));
    if (changed.incomplete) {
      out.println(
          "  and perhaps more: the list ends after 100,000 files, or if the archive is unreadable");
    }
    printLostPaths(report, out);
    out.println(
        "  written since, and kept: "
            + report.counts().getOrDefault(Problem.Kind.UNEXPECTED, 0L)
            + " blocks (disks do not record file names)");
    out.println(advice(state));
  }

  /** The paths that changed after the restored backup was taken. Directories end with a slash. */
  public record Changed(List<String> paths, boolean incomplete) {}

  /** Empty unless a backup was restored and is not accepted yet. */
  public static Changed changed(AshlarFileSystem fs) throws AshlarException {
    RecoveryReply.Changes changes =
        fs.admin().recovery(new RecoveryRequest.ListChanges(), RecoveryReply.Changes.class);
    return new Changed(
        fs.snapshots().locate(Attr.ROOT, changes.inodes()).values().stream()
            .map(file ->
                file.path() + (file.attr().isDirectory() && !file.path().endsWith("/") ? "/" : ""))
            .sorted()
            .toList(),
        changes.incomplete());
  }

  private static void printLostPaths(FsckReport report, PrintStream out) {
    SortedSet<String> paths = new TreeSet<>();
    for (Problem problem : report.problems()) { // those of one file are adjacent
      if (problem.kind() == Problem.Kind.LOST && !paths.contains(problem.path())) {
        if (paths.size() == SORTED_PATHS) {
          drain(paths, out);
        }
        paths.add(problem.path());
      }
    }
    drain(paths, out);
  }

  private static void drain(SortedSet<String> paths, PrintStream out) {
    paths.forEach(
        path -> out.println("  deleted, rewritten or relocated: " + Terminal.harmless(path)));
    paths.clear();
  }

  /**
   * Fails unless every file has all its blocks where the metadata expects them. A block that moved
   * after a backup looks unknown, and the masters notice that only once they have compared its
   * former disk. Purging earlier would delete the only copy.
   */
  public static void requireCompleteFiles(AshlarFileSystem fs, Terminal terminal)
      throws IOException {
    try (ClusterFsck cluster = new ClusterFsck(fs);
        Progress progress = Progress.start("fsck", terminal);
        Fsck fsck = new Fsck(cluster, progress, _ -> {})) {
      FsckReport report = fsck.run("/", null, false);
      if (report.counts().keySet().stream().anyMatch(kind -> kind != Problem.Kind.UNEXPECTED)) {
        throw new FailedException(
            "Some blocks are missing or unreachable, and their rebuild may need the kept blocks. Wait for the rebuild, then salvage the volumes and remove the files outside /.volumes that 'ashlar fsck' still reports as lost, or use --force");
      }
    }
  }

  /** The state of the metadata and the operator's next step. */
  public static String advice(RecoveryReply.State state) {
    if (!state.holdReason().isEmpty()) {
      return Terminal.harmless(state.holdReason());
    }
    return state.retaining()
        ? "Older metadata was accepted. Blocks that it does not know are kept until 'ashlar metadata purge'"
        : "The metadata is current: no disk has reported a later state";
  }
}
