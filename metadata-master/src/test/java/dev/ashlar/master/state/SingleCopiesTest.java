package dev.ashlar.master.state;

import static dev.ashlar.master.state.StateFixture.done;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.master.health.FailureTolerance;
import dev.ashlar.master.health.Problem;
import dev.ashlar.master.health.SingleCopies;
import dev.ashlar.master.leader.content.ReclaimPlanner;
import dev.ashlar.master.leader.lease.ReadPins;
import dev.ashlar.master.placement.Topology;
import dev.ashlar.master.state.log.AlertCommand;
import dev.ashlar.master.state.log.BackupLogCommand;
import dev.ashlar.master.state.log.LogCommand;
import dev.ashlar.master.state.table.Keys.Table;
import dev.ashlar.master.store.MemoryStore;
import dev.ashlar.protocol.internal.health.Acknowledgement;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.Command;
import dev.ashlar.protocol.message.TreeCommand;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** A cluster that began with mirror-1, and has three hosts now. */
final class SingleCopiesTest {
  private final StateFixture w = new StateFixture(new MemoryStore(), "mirror-1");
  private SingleCopies scan = new SingleCopies();
  private long group;
  private long scratch;

  @BeforeEach
  void start() {
    w.servers(1, 1);
    w.open(StateFixture.CLIENT);
    group = w.group(w.firstDisks());
    scratch = w.mkdir(Attr.ROOT, "scratch");
    w.file(scratch, "a", 3, group);
  }

  @AfterEach
  void close() {
    w.close();
  }

  /** Returns the remedy of the warning, or an empty string. */
  private String remedy() {
    return w.tables(t -> scan.check(t, Topology.load(t)).reasons()).stream()
        .map(Problem::remedy)
        .collect(Collectors.joining());
  }

  private int disksMayFail() {
    return w.tables(t -> {
      Topology topology = Topology.load(t);
      return new FailureTolerance(
              t, topology, new TestView(), Map.of(), 100, scan.check(t, topology))
          .figures(0)
          .disks();
    });
  }

  private void grow() {
    w.servers(3, 1);
    assertTrue(remedy().contains("policy default"), remedy());
    done(w.apply(new LogCommand.SetPolicy("mirror-3")));
    done(w.apply(new LogCommand.CreateGroup("mirror-3", new long[] {100, 101, 102})));
  }

  private void acknowledge(String path) {
    done(w.apply(new AlertCommand.Acknowledge(new Acknowledgement("NO_REDUNDANCY", path), false)));
  }

  @Test
  void oneDiskAllowsNoMore() {
    assertEquals("", remedy());
    assertEquals(0, disksMayFail());
  }

  @Test
  void acknowledgedTreeHidesNeitherTheFigureNorOtherFiles() {
    long other = w.mkdir(Attr.ROOT, "scratch2");
    w.file(other, "b", 1, group);
    grow();
    assertTrue(remedy().contains("policy set -r /scratch mirror-3"), remedy());
    acknowledge("/scratch");
    assertTrue(remedy().contains("/scratch2"), remedy());
    assertEquals(0, disksMayFail());
    done(w.ask(new Command.Unlink(other, "b")));
    assertEquals("", remedy());
    assertEquals(2, disksMayFail());
  }

  @Test
  void remedyLeavesTheOtherDirectoriesOfATreeAlone() {
    done(w.ask(new Command.Unlink(scratch, "a")));
    long own = w.mkdir(scratch, "own");
    w.file(w.mkdir(own, "deep"), "b", 1, group);
    setPolicy(own, "mirror-1");
    grow();
    assertTrue(remedy().contains("policy set -r /scratch/own mirror-3"), remedy());
    assertTrue(remedy().contains("NO_REDUNDANCY /scratch/own'"), remedy());
    setPolicy(own, "mirror-2");
    assertTrue(remedy().contains("policy set -r /scratch/own mirror-2"), remedy());
  }

  @Test
  void hardLinkTakesAFileOutOfItsTree() {
    setPolicy(scratch, "mirror-1");
    long file = w.file(scratch, "b", 1, group);
    grow();
    acknowledge("/scratch");
    w.ask(new Command.HardLink(file, scratch, "inside"));
    assertEquals("", remedy());
    w.ask(new Command.HardLink(file, w.mkdir(Attr.ROOT, "imp"), "outside"));
    assertTrue(remedy().contains("policy set -r /imp mirror-3"), remedy());
    assertEquals(0, disksMayFail());
  }

  @Test
  void figureCountsSingleCopiesUntilAllAreKnownToBeAcknowledged() {
    w.file(w.mkdir(Attr.ROOT, "last"), "b", 1, group);
    grow();
    acknowledge("/scratch");
    acknowledge("/last");
    scan = new SingleCopies(4);
    assertEquals(List.of(0, 2), List.of(disksMayFail(), disksMayFail()));
    done(
        w.apply(new AlertCommand.Acknowledge(new Acknowledgement("NO_REDUNDANCY", "/last"), true)));
    assertEquals(List.of(0, 0, 0), List.of(disksMayFail(), disksMayFail(), disksMayFail()));
  }

  private void setPolicy(long directory, String policy) {
    done(
        w.ask(
            new Command.SetXattr(
                directory, "ashlar.policy", policy.getBytes(UTF_8), false, false)));
  }

  @Test
  void snapshotWithTheOnlyCopyIsNamed() {
    w.ask(new TreeCommand.CreateSnapshot(Attr.ROOT, "monday", 7, false, 0));
    done(w.ask(new Command.Unlink(scratch, "a")));
    grow();
    assertTrue(remedy().contains("NO_REDUNDANCY /.snapshots/monday'"), remedy());
    acknowledge("/scratch");
    assertEquals("", remedy());
  }

  @Test
  void chunksThatOnlyABackupKeepsAreNoFiles() {
    done(w.apply(new BackupLogCommand.BeginPin(1, Long.MAX_VALUE)));
    done(w.ask(new Command.Unlink(scratch, "a")));
    ReclaimPlanner planner = new ReclaimPlanner(new ReadPins(0, () -> w.nowNs));
    for (List<LogCommand> plan = w.tables(planner::plan);
        !plan.isEmpty();
        plan = w.tables(planner::plan)) {
      plan.forEach(w::apply);
    }
    assertEquals(3, w.rows(Table.PINNED_CHUNKS.key()));
    grow();
    assertEquals("", remedy());
    assertEquals(2, disksMayFail());
  }

  @Test
  void scanGoesOnWhereItStoppedAndKeepsItsFinding() {
    w.file(Attr.ROOT, "$(last)", 1, group);
    grow();
    acknowledge("/scratch");
    scan = new SingleCopies(4);
    assertEquals("", remedy());
    for (int i = 0; i < 3; i++) {
      assertTrue(remedy().contains("policy set -r '/$(last)' mirror-3"), remedy());
    }
  }
}
