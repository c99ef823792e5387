package dev.ashlar.master.disks;

import dev.ashlar.master.health.Problem;
import dev.ashlar.master.placement.ClusterView;
import dev.ashlar.master.placement.Health;
import dev.ashlar.master.placement.Topology;
import dev.ashlar.master.query.ChunkLocator;
import dev.ashlar.master.state.cluster.Tokens;
import dev.ashlar.master.state.table.LossRow;
import dev.ashlar.master.state.table.Rows.ChunkRow;
import dev.ashlar.master.state.table.Rows.DiskRow;
import dev.ashlar.master.state.table.Rows.GroupRow;
import dev.ashlar.master.state.table.Tables;
import dev.ashlar.protocol.BlockToken;
import dev.ashlar.protocol.DiskName;
import dev.ashlar.protocol.Plural;
import dev.ashlar.protocol.internal.health.HealthCode;
import dev.ashlar.protocol.message.JobStatus;
import dev.ashlar.protocol.message.MasterReply.Task;
import dev.ashlar.protocol.message.MasterRequest.DiskReport;
import dev.ashlar.protocol.message.MasterRequest.Heartbeat;
import dev.ashlar.protocol.message.ScrubReply;
import dev.ashlar.protocol.message.ScrubReport;
import dev.ashlar.protocol.message.ScrubRequest;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.LongFunction;
import java.util.function.LongSupplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Starts scrubs and collects their state. A request is a growing number that goes out with every
 * heartbeat answer. Disks store and report it, so a new leader learns it from them, and a server
 * that was away catches up. Thread-safe.
 */
public final class ScrubCoordinator {
  /** Longer than the pauses between the tasks of a rebuild. */
  private static final long YIELD_MS = 10_000;

  private final ClusterView view;
  private final LongFunction<@Nullable DiskReport> reports;
  private final LongSupplier wallMs;
  private final AtomicLong request = new AtomicLong();
  private volatile long rebuildOrderedMs;

  public ScrubCoordinator(
      ClusterView view, LongFunction<@Nullable DiskReport> reports, LongSupplier wallMs) {
    this.view = view;
    this.reports = reports;
    this.wallMs = wallMs;
  }

  /** Returns the request number for the answer to this heartbeat. */
  public long requestFor(Heartbeat h) {
    for (DiskReport disk : h.disks()) {
      ScrubReport scrub = disk.scrub();
      if (scrub != null) {
        request.accumulateAndGet(scrub.checksums().request(), Math::max);
      }
    }
    return request.get();
  }

  /** Notes the tasks that a server is given, and returns whether any was given a rebuild lately. */
  public boolean mustYield(List<Task> tasks) {
    long now = wallMs.getAsLong();
    if (tasks.stream().anyMatch(Task.Rebuild.class::isInstance)) {
      rebuildOrderedMs = now;
    }
    return rebuildOrderedMs != 0 && Math.abs(now - rebuildOrderedMs) < YIELD_MS;
  }

  /** To be called after a read barrier. */
  public ScrubReply answer(ScrubRequest query, Tables t, Tokens tokens) {
    return switch (query) {
      case ScrubRequest.Start _ -> {
        request.updateAndGet(last -> Math.max(last + 1, wallMs.getAsLong()));
        yield status(Topology.load(t));
      }
      case ScrubRequest.GetProgress _ -> status(Topology.load(t));
      case ScrubRequest.Locate locate -> locate(locate, t, tokens);
      case ScrubRequest.CorrectParity _ ->
          throw new IllegalArgumentException("Not a query: " + query);
    };
  }

  private ScrubReply locate(ScrubRequest.Locate query, Tables tables, Tokens tokens) {
    GroupRow group = tables.group(query.group());
    ChunkRow row = tables.chunkById(query.group(), query.chunk());
    // Chunk servers recognize background reads by a token for any chunk.
    Tokens background =
        (_, _, rights, _, _) -> tokens.issue(BlockToken.ANY_CHUNK, Long.MAX_VALUE, rights, 0, 0);
    return group == null || row == null
        ? new ScrubReply.Located("", null)
        : new ScrubReply.Located(
            group.policy(),
            ChunkLocator.forReading(
                0, row, LossRow.of(tables, row), group, view, background, false));
  }

  /** The scrub's status as a job, built from the heartbeats of the chunk servers that run it. */
  public JobStatus job(Topology topology) {
    List<ScrubReport> disks =
        status(topology).disks().stream()
            .map(ScrubReply.Disk::report)
            .filter(Objects::nonNull)
            .toList();
    List<ScrubReport.Pass> passes =
        disks.stream().flatMap(disk -> Stream.of(disk.checksums(), disk.parity())).toList();
    long mismatches = disks.stream().mapToLong(disk -> disk.mismatchedChunks().length).sum();
    long passesLeft =
        passes.stream().filter(pass -> pass.activity() != ScrubReport.Activity.IDLE).count();
    return new JobStatus(
        "scrub",
        "chunk servers",
        passesLeft > 0,
        mismatches > 0,
        0,
        List.of(new JobStatus.Count("passes_left", passesLeft)),
        passes.stream().mapToLong(ScrubReport.Pass::completedMs).min().orElse(0),
        mismatches > 0 ? wallMs.getAsLong() : 0,
        mismatches > 0
            ? "Parity does not match the data in " + Plural.of(mismatches, "chunk")
            : "");
  }

  private ScrubReply.Status status(Topology topology) {
    List<ScrubReply.Disk> disks = new ArrayList<>();
    for (DiskRow row : topology.disks().values()) {
      Health health = view.disk(row.id()).health();
      DiskReport report = health.readable() ? reports.apply(row.id()) : null;
      if (health != Health.LOST) {
        disks.add(
            new ScrubReply.Disk(
                row.id(),
                row.server(),
                row.path(),
                report == null ? 0 : report.usedBytes(),
                report == null ? null : report.scrub()));
      }
    }
    disks.sort(Comparator.comparing(ScrubReply.Disk::server).thenComparing(ScrubReply.Disk::path));
    return new ScrubReply.Status(request.get(), disks);
  }

  /** Parity mismatches and overdue scrubs. */
  public List<Problem> healthReasons(Topology topology) {
    List<Problem> reasons = new ArrayList<>();
    for (ScrubReply.Disk disk : status(topology).disks()) {
      ScrubReport scrub = disk.report();
      if (scrub == null) {
        continue;
      }
      String subject = "The scrub of disk " + DiskName.of(disk.disk(), disk.server(), disk.path());
      if (scrub.mismatchedChunks().length > 0) {
        reasons.add(
            Problem.of(
                    HealthCode.PARITY_MISMATCH,
                    subject
                        + " found "
                        + scrub.mismatchedChunks().length
                        + " chunks whose parity does not match their data",
                    ScrubReport.MISMATCH_REMEDY)
                .about(DiskName.id(disk.disk())));
      }
      if (scrub.checksums().overdue() || scrub.parity().overdue()) {
        reasons.add(
            Problem.of(
                    HealthCode.SCRUB_OVERDUE,
                    subject + " is overdue",
                    "Raise --scrub-rate or --scrub-period on that server, or widen its --scrub-hours")
                .about(DiskName.id(disk.disk())));
      }
    }
    return reasons;
  }
}
