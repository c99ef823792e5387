package dev.ashlar.master.state;

import static dev.ashlar.master.state.StateFixture.done;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.master.disks.DamageReports;
import dev.ashlar.master.disks.DiskLedger;
import dev.ashlar.master.disks.DiskRecordKeeper;
import dev.ashlar.master.health.ErrorChecks;
import dev.ashlar.master.health.Problem;
import dev.ashlar.master.health.RecentErrors;
import dev.ashlar.master.health.SmartChecks;
import dev.ashlar.master.placement.Ailment;
import dev.ashlar.master.placement.ClusterView;
import dev.ashlar.master.placement.Health;
import dev.ashlar.master.placement.Topology;
import dev.ashlar.master.state.log.DiskRecordCommand;
import dev.ashlar.master.state.log.HistoryCommand;
import dev.ashlar.master.state.log.LogCommand;
import dev.ashlar.master.state.log.LogCommand.DiskBlock;
import dev.ashlar.master.state.table.DiskErrorRow;
import dev.ashlar.master.state.table.DiskLedgerRow;
import dev.ashlar.master.state.table.Keys.Table;
import dev.ashlar.master.state.table.Rows.ChunkRow;
import dev.ashlar.master.state.table.SmartAcceptanceRow;
import dev.ashlar.master.state.table.SmartAcceptanceRow.Accepted;
import dev.ashlar.master.store.MemoryStore;
import dev.ashlar.master.store.WriteTxn;
import dev.ashlar.protocol.BlockKey;
import dev.ashlar.protocol.FeatureLevel;
import dev.ashlar.protocol.internal.disk.DiskCondition;
import dev.ashlar.protocol.internal.disk.Drive;
import dev.ashlar.protocol.internal.disk.Drive.Smart;
import dev.ashlar.protocol.internal.health.Acknowledgement;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.MasterRequest.DiskReport;
import dev.ashlar.protocol.message.MasterRequest.DiskState;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** The errors and SMART warnings of disks 100, 101 and 102, each on its own server at first. */
final class DiskErrorsTest {
  private static final Drive DRIVE = new Drive("/dev/sdb", "ACME 4000", "A-17", null);

  private final StateFixture w =
      new StateFixture(new MemoryStore(), "rs-2-1", FeatureLevel.LATEST).withGroup();
  private final DamageReports reports = new DamageReports();
  private DiskRecordKeeper keeper;
  private long journalErrors;

  @BeforeEach
  void failOver() {
    keeper = w.tables(t -> new DiskRecordKeeper(t, Topology.load(t), w.nowNs));
  }

  @AfterEach
  void close() {
    w.close();
  }

  private void report(long process, long readErrors, long writeErrors, Drive... drives) {
    var condition =
        new DiskCondition(
            0,
            false,
            false,
            0,
            0,
            0,
            0,
            DiskCondition.Medium.UNKNOWN,
            0,
            readErrors,
            writeErrors,
            journalErrors,
            false);
    keeper.record(
        process,
        new DiskReport(
            100,
            "/d0",
            DiskState.UP,
            1,
            0,
            1,
            0,
            "",
            null,
            null,
            null,
            false,
            condition,
            List.of(drives)));
  }

  private List<LogCommand> changes() {
    return w.tables(t -> keeper.changes(t, Topology.load(t), w.nowNs));
  }

  /** Lets the interval pass, and returns whether the leader has written an entry. */
  private boolean flush() {
    w.nowNs += DiskLedger.WRITE_INTERVAL.toNanos();
    List<LogCommand> commands = changes();
    commands.forEach(command -> done(w.apply(command)));
    return !commands.isEmpty();
  }

  private DiskErrorRow row() {
    return w.tables(t -> DiskErrorRow.of(t, 100));
  }

  /** The read, write and checksum errors, and the repairs. */
  private List<Long> counts() {
    Long repairs = w.tables(t -> DiskLedgerRow.repairs(t, 100));
    return List.of(
        row().read().errors(), row().write().errors(), row().checksum().errors(), repairs);
  }

  private List<DiskBlock> blocks(int index, int count) {
    List<DiskBlock> blocks = new ArrayList<>();
    for (int i = 0; i < count; i++) {
      var chunk = w.chunk(w.file(Attr.ROOT, "f" + w.log.size(), 1, 1), 0);
      blocks.add(
          new DiskBlock(1, new BlockKey(chunk.chunk(), chunk.version(), index), 100 + index));
    }
    return blocks;
  }

  private LogCommand damaged(List<DiskBlock> wrong, List<DiskBlock> unreadable) {
    return reports.command(wrong, unreadable, w.nowNs);
  }

  private void damage(int index, int count) {
    done(w.apply(damaged(blocks(index, count), List.of())));
  }

  private void clear() {
    done(w.apply(new DiskRecordCommand.ClearErrors(keeper.totals(100), 0)));
  }

  private void moveTo(String server, long disk) {
    done(w.apply(new LogCommand.RegisterDisk(disk, server, "/moved" + disk, "", 1L << 40, false)));
  }

  private List<String> problems() {
    ClusterView view = _ -> new ClusterView.DiskView(Health.UP, "s:1", 1, 1, 0, 0, 1, Ailment.NONE);
    List<Problem> all =
        w.tables(t -> new ErrorChecks(t, Topology.load(t), view, w.nowNs / 1_000_000).reasons());
    return all.stream().map(problem -> problem.code() + " " + problem.subject()).toList();
  }

  private List<String> news() {
    return w.tables(t -> keeper.news(t, Topology.load(t)));
  }

  @Test
  void errorsCountOnceAcrossRestartsFailoversAndMoves() {
    report(1, 3, 0);
    assertTrue(flush());
    long firstMs = row().read().lastMs();
    report(1, 3, 1);
    assertEquals(List.of(), changes(), "too early");
    failOver();
    report(1, 3, 1);
    report(2, 0, 0); // a restart before the entry is due
    flush();
    assertEquals(List.of(3L, 1L, 0L, 0L), counts());
    assertEquals(firstMs, row().read().lastMs());
    assertTrue(row().write().lastMs() > firstMs);
    moveTo("s1", 100);
    report(3, 1, 0);
    flush();
    moveTo("s0", 100);
    report(1, 3, 1);
    assertFalse(flush());
    assertEquals(List.of(4L, 1L, 0L, 0L), counts());
  }

  @Test
  void damagedJournalRecordsAreChecksumErrors() {
    journalErrors = 10;
    for (boolean first : List.of(true, false)) {
      report(1, 0, 0);
      assertEquals(first, flush());
    }
    assertEquals(List.of(0L, 0L, 10L, 0L), counts());
    assertEquals(List.of("DISK_ERRORS_RECUR 64"), problems());
  }

  @Test
  void onlyABlockThatWasBelievedIntactCounts() {
    List<DiskBlock> wrong = blocks(0, 2);
    List<DiskBlock> unreadable = blocks(0, 1);
    done(w.apply(damaged(wrong, unreadable)));
    DiskErrorRow first = row();
    w.nowNs += Duration.ofDays(1).toNanos();
    done(w.apply(damaged(unreadable, wrong)));
    assertEquals(first, row());
    assertEquals(List.of(0L, 0L, 2L, 3L), counts());
  }

  @Test
  void reportThatItsRepairHasOvertakenDoesNotCountAgain() {
    List<DiskBlock> block = blocks(0, 1);
    done(w.apply(damaged(block, List.of())));
    done(w.apply(new LogCommand.BlocksRebuilt(block)));
    done(w.apply(damaged(block, List.of())));
    assertEquals(List.of(0L, 0L, 1L, 1L), counts());
    ChunkRow chunk = w.tables(t -> t.chunkById(1, block.getFirst().block().chunk()));
    assertEquals(1, chunk.missing(), "the damage may be new");
    done(w.apply(new LogCommand.BlocksRebuilt(block)));
    w.nowNs += Duration.ofHours(1).toNanos();
    done(w.apply(damaged(block, List.of())));
    assertEquals(List.of(0L, 0L, 2L, 2L), counts());
  }

  @Test
  void blocksThatRestoredMetadataMissesAreNotTheDisksFault() {
    List<DiskBlock> deletedSince = blocks(0, 12);
    done(w.apply(new HistoryCommand.Accept(0)));
    done(w.apply(damaged(deletedSince, List.of())));
    damage(0, 1);
    assertEquals(1, row().checksum().errors());
  }

  @Test
  void oneRepairIsAnEventAndAFewADayAreAWarning() {
    damage(0, 1);
    assertEquals(1, news().size());
    report(1, 500, 0); // a loose cable
    flush();
    assertEquals(List.of(), news());
    for (int month = 0; month < 6; month++) {
      w.nowNs += Duration.ofDays(31).toNanos();
      damage(0, 1);
      assertEquals(List.of(), problems());
    }
    for (int i = 0; i < 2; i++) {
      w.nowNs += Duration.ofHours(8).toNanos();
      damage(0, 1);
    }
    assertEquals(List.of("DISK_ERRORS_RECUR 64"), problems());
    failOver();
    assertEquals(List.of(), news());
    w.nowNs += RecentErrors.WINDOW.toNanos();
    assertEquals(List.of(), problems());
  }

  @Test
  void clearingEndsTheWarningAndOnlyLaterErrorsCount() {
    damage(0, 10);
    assertEquals(List.of("DISK_ERRORS_RECUR 64"), problems());
    report(1, 3, 1);
    clear();
    assertEquals(List.of(), problems());
    assertFalse(flush());
    report(1, 4, 1);
    flush();
    assertEquals(List.of(1L, 0L, 0L, 0L), counts());
  }

  @Test
  void hostIsNamedWhenAllItsDisksDamageData() {
    moveTo("s0", 101);
    moveTo("s0", 102);
    damage(0, 1);
    damage(1, 1);
    assertEquals(List.of(), problems());
    damage(2, 1);
    assertEquals(List.of("HOST_DISKS_FAILING s0"), problems());
  }

  /** Reports this data, and returns the warnings that are not acknowledged. */
  private List<SmartChecks.Warning> warnings(Drive drive) {
    report(1, 0, 0, drive);
    flush();
    List<Accepted> accepted = w.tables(t -> SmartAcceptanceRow.of(t, 100));
    return SmartChecks.warnings(drive).stream()
        .filter(warning -> accepted.stream().noneMatch(warning::isCoveredBy))
        .toList();
  }

  private List<String> codes(Drive drive) {
    return warnings(drive).stream().map(warning -> warning.code().name()).toList();
  }

  private void accept(Drive drive) {
    List<Accepted> all = warnings(drive).stream().map(SmartChecks.Warning::acceptance).toList();
    done(w.apply(new DiskRecordCommand.AcceptSmart(100, all, false)));
  }

  private static Drive drive(long pending, long reallocated, long worn, long celsius) {
    return DRIVE.withSmart(
        new Smart(false, pending, reallocated, worn, 0, 0, 0, celsius, celsius >= 60), "");
  }

  @Test
  void everyFaultOfAUsedDriveWarnsAtOnceAndCanBeAcknowledged() {
    assertEquals(List.of(), codes(drive(0, 0, 89, 59)));
    Drive bad = DRIVE.withSmart(new Smart(true, 1, 2, 90, 3, 4, 5, 70, true), "why");
    assertEquals(Set.copyOf(Acknowledgement.SMART_CODES), Set.copyOf(codes(bad)));
    accept(bad);
    assertEquals(List.of(), codes(bad));
    assertFalse(flush());
    assertEquals(7, codes(new Drive("/dev/sdb", "ACME 4000", "B-2", bad.smart(), "why")).size());
    while (flush()) {
      // drops one acknowledgement of the former drive
    }
    assertEquals(0, w.rows(Table.SMART_ACCEPTANCES.key()));
  }

  @Test
  void acknowledgementHidesNothingWorse() {
    accept(drive(8, 2, 90, 61));
    assertEquals(List.of(), codes(DRIVE), "asleep");
    assertEquals(List.of(), codes(drive(8, 2, 94, 30)));
    assertEquals(List.of(), codes(drive(8, 2, 94, 65)));
    assertEquals(
        List.of("SMART_BAD_SECTORS", "SMART_WORN_OUT", "SMART_HOT"), codes(drive(8, 3, 95, 66)));
    assertEquals(List.of(), codes(drive(0, 2, 90, 30)));
    assertEquals(List.of("SMART_BAD_SECTORS"), codes(drive(1, 2, 90, 30)));
  }

  /** With -Dashlar.record=FILE, this also records the log for {@link #recordedLogReplays}. */
  @Test
  void rowsOfARemovedDiskGoAway() throws Exception {
    journalErrors = 2;
    report(1, 3, 1);
    flush();
    clear();
    done(w.apply(damaged(blocks(0, 2), blocks(0, 1))));
    accept(drive(8, 2, 90, 61));
    done(w.apply(new LogCommand.UpdateLedger(List.of(), new long[] {100})));
    assertEquals(0, w.rows(Table.DISK_ERRORS.key()) + w.rows(Table.SMART_ACCEPTANCES.key()));
    String file = System.getProperty("ashlar.record");
    if (file != null) {
      RecordedLog.write(Path.of(file), new MetadataState(), w.log);
    }
  }

  @Test
  void recordedLogReplays() throws Exception {
    try (MemoryStore store = new MemoryStore();
        WriteTxn txn = store.write()) {
      RecordedLog.replay("7-disk-errors", new MetadataState(), txn);
    }
  }
}
