package dev.ashlar.cli.admin;

import dev.ashlar.cli.Terminal;
import dev.ashlar.protocol.DiskName;
import dev.ashlar.protocol.message.ScrubReply;
import dev.ashlar.protocol.message.ScrubReport;
import java.io.PrintStream;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/**
 * The output of {@code scrub}; the components are its JSON fields.
 *
 * @param running whether an available disk has a full-speed pass to finish
 */
record ScrubView(
    boolean running,
    long damagedBlocks,
    long skippedChunks,
    List<String> mismatchedChunks,
    List<Disk> disks) {
  record Disk(
      String id, String server, String path, Pass checksums, Pass parity, long damagedBlocks) {}

  /**
   * @param state unavailable, pending, running, background or idle
   * @param completed when the last full pass ended, null if none has
   */
  record Pass(String state, int percent, @Nullable String completed, boolean overdue) {
    static final Pass UNAVAILABLE = new Pass("unavailable", 0, null, false);

    static Pass of(ScrubReport.Pass pass, long request, long usedBytes) {
      String completed =
          pass.completedMs() == 0
              ? null
              : Instant.ofEpochSecond(pass.completedMs() / 1000).toString();
      if (pass.request() < request) {
        return new Pass("pending", 0, completed, pass.overdue());
      }
      int percent = Math.clamp(100 * pass.doneBytes() / Math.max(1, usedBytes), 0, 99);
      return switch (pass.activity()) {
        case IDLE -> new Pass("idle", 100, completed, pass.overdue());
        case BACKGROUND -> new Pass("background", percent, completed, pass.overdue());
        case FULL_SPEED -> new Pass("running", percent, completed, pass.overdue());
      };
    }

    boolean unfinished() {
      return state.equals("pending") || state.equals("running");
    }

    String text() {
      String progress =
          state.equals("running") || state.equals("background")
              ? state + " " + percent + "%"
              : state;
      return overdue ? progress + ", overdue" : progress;
    }
  }

  static ScrubView of(ScrubReply.Status status) {
    List<Disk> disks = new ArrayList<>();
    Set<String> mismatched = new TreeSet<>();
    long skipped = 0;
    for (ScrubReply.Disk d : status.disks()) {
      ScrubReport r = d.report();
      String id = DiskName.id(d.disk());
      if (r == null) {
        disks.add(new Disk(id, d.server(), d.path(), Pass.UNAVAILABLE, Pass.UNAVAILABLE, 0));
        continue;
      }
      disks.add(
          new Disk(
              id,
              d.server(),
              d.path(),
              Pass.of(r.checksums(), status.request(), d.usedBytes()),
              Pass.of(r.parity(), status.request(), d.usedBytes()),
              r.damagedBlocks()));
      skipped += r.skippedChunks();
      Arrays.stream(r.mismatchedChunks()).mapToObj(Long::toHexString).forEach(mismatched::add);
    }
    return new ScrubView(
        disks.stream().anyMatch(d -> d.checksums.unfinished() || d.parity.unfinished()),
        disks.stream().mapToLong(Disk::damagedBlocks).sum(),
        skipped,
        List.copyOf(mismatched),
        disks);
  }

  void print(PrintStream out) {
    String row = "%-16s  %-23s  %-20s  %-23s  %-20s  %7s  %s%n";
    out.printf(
        row,
        "disk",
        "checksums",
        "last complete",
        "parity",
        "last complete",
        "damaged",
        "location");
    for (Disk d : disks) {
      out.printf(
          row,
          d.id,
          d.checksums.text(),
          Objects.requireNonNullElse(d.checksums.completed, "-"),
          d.parity.text(),
          Objects.requireNonNullElse(d.parity.completed, "-"),
          d.damagedBlocks,
          Terminal.harmless(d.server + ":" + d.path));
    }
    out.println(
        "Damaged blocks: "
            + damagedBlocks
            + ". Parity mismatches: "
            + mismatchedChunks.size()
            + ".");
    if (skippedChunks > 0) {
      out.println("Chunks not compared because a block was unreadable: " + skippedChunks + ".");
    }
    if (!mismatchedChunks.isEmpty()) {
      out.println("Mismatched chunks: " + String.join(", ", mismatchedChunks));
      out.println(ScrubReport.MISMATCH_REMEDY + ".");
    }
  }
}
