package dev.ashlar.master.state;

import static dev.ashlar.master.state.StateFixture.done;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.master.disks.DiskLedger;
import dev.ashlar.master.health.DriveRemedy;
import dev.ashlar.master.placement.Topology;
import dev.ashlar.master.state.log.LogCommand;
import dev.ashlar.master.state.table.DiskLedgerRow;
import dev.ashlar.master.state.table.Keys.Table;
import dev.ashlar.master.state.table.Lifecycle;
import dev.ashlar.master.store.MemoryStore;
import dev.ashlar.master.store.WriteTxn;
import dev.ashlar.protocol.BlockKey;
import dev.ashlar.protocol.FeatureLevel;
import dev.ashlar.protocol.internal.disk.DiskCondition;
import dev.ashlar.protocol.internal.disk.Drive;
import dev.ashlar.protocol.internal.disk.Drive.Smart;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.MasterRequest.DiskReport;
import dev.ashlar.protocol.message.MasterRequest.DiskState;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** The drives and counts of disks 100, 101 and so on, across restarts and failovers. */
final class DiskLedgerTest {
  private static final Drive DRIVE = new Drive("/dev/sdb", "ACME 4000", "A-17", null);

  private StateFixture w;
  private DiskLedger ledger;
  private final long nowMs = 1_700_000_000_000L;

  private void start(int level) {
    w = new StateFixture(new MemoryStore(), "rs-2-1", level).withGroup();
    failOver();
  }

  @AfterEach
  void close() {
    w.close();
  }

  private void failOver() {
    ledger = w.tables(t -> new DiskLedger(t, w.nowNs));
  }

  private void report(long process, long disk, long errors, Drive... drives) {
    var condition =
        new DiskCondition(0, false, false, 0, 0, errors, 0, DiskCondition.Medium.UNKNOWN, 0);
    ledger.record(
        process,
        new DiskReport(
            disk,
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
            List.of(drives)),
        nowMs);
  }

  private Optional<LogCommand> changes() {
    return w.tables(t -> ledger.changes(t, Topology.load(t), w.nowNs));
  }

  /** Lets the interval pass, and returns whether the leader has written an entry. */
  private boolean flush() {
    w.nowNs += DiskLedger.WRITE_INTERVAL.toNanos();
    Optional<LogCommand> command = changes();
    command.ifPresent(entry -> done(w.apply(entry)));
    return command.isPresent();
  }

  private long repairs(long disk) {
    Long repairs = w.tables(t -> DiskLedgerRow.repairs(t, disk));
    return repairs;
  }

  @Test
  void errorsCountOnceAcrossRestartsAndFailovers() {
    start(FeatureLevel.LATEST);
    report(1, 100, 3);
    flush();
    report(1, 100, 5);
    failOver();
    report(1, 100, 5);
    report(1, 100, 0); // while the disk is being opened again
    report(1, 100, 6);
    assertEquals(6, ledger.row(100).errors());

    report(2, 100, 0);
    report(2, 100, 2);
    flush();
    failOver();
    assertEquals(8, ledger.row(100).errors());
    report(2, 100, 2);
    assertEquals(8, ledger.row(100).errors());
  }

  @Test
  void remedyNamesADriveThatIsGone() {
    start(FeatureLevel.LATEST);
    report(1, 100, 0, DRIVE);
    flush();
    report(2, 100, 0);
    assertFalse(flush(), "a restart changes nothing");
    failOver();
    assertEquals(DRIVE, ledger.row(100).drives().getFirst().drive());
    String remedy = w.tables(t -> DriveRemedy.replace(t, 100));
    for (String part : List.of("/dev/sdb", "ACME 4000", "A-17", "s0", "ashlar disk replace 64 ")) {
      assertTrue(remedy.contains(part), remedy);
    }
  }

  @Test
  void entriesAreRareAndBoundedAndStarveNoDisk() {
    start(FeatureLevel.LATEST);
    int disks = DiskLedger.MAX_BATCH + 1;
    w.servers(1, disks);
    for (int round = 1; round <= 2; round++) {
      for (int disk = 100; disk < 100 + disks; disk++) {
        report(1, disk, round);
      }
      assertTrue(flush());
      assertEquals(Optional.empty(), changes());
      assertEquals(round == 1 ? DiskLedger.MAX_BATCH : disks, w.rows(Table.DISK_LEDGER.key()));
    }
  }

  private LogCommand.DiskBlock block(long disk, int index) {
    long inode = w.file(Attr.ROOT, "f" + w.log.size(), 1, 1);
    var chunk = w.chunk(inode, 0);
    return new LogCommand.DiskBlock(1, new BlockKey(chunk.chunk(), chunk.version(), index), disk);
  }

  @Test
  void eachDamageIsOneRepair() {
    start(FeatureLevel.LATEST);
    List<LogCommand.DiskBlock> blocks = List.of(block(100, 0), block(100, 0), block(101, 0));
    done(w.apply(new LogCommand.BlocksMissing(blocks)));
    done(w.apply(new LogCommand.BlocksMissing(blocks)));
    assertEquals(List.of(2L, 0L), List.of(repairs(100), repairs(101)));
    done(w.apply(new LogCommand.BlocksRebuilt(blocks)));
    done(w.apply(new LogCommand.BlocksMissing(blocks.subList(0, 1))));
    assertEquals(3, repairs(100));
  }

  @Test
  void sleepingDriveKeepsItsLastData() {
    start(FeatureLevel.LATEST);
    Drive awake = DRIVE.withSmart(new Smart(false, 1, 40, 0, 2, 3, 4, 35, false), "");
    report(1, 100, 0, awake);
    report(1, 100, 0, DRIVE);
    assertEquals(List.of(awake), ledger.drives(100));
    flush();
    failOver();
    report(1, 100, 0, DRIVE);
    assertEquals(new Smart(false, 1, 40, 0), ledger.drives(100).getFirst().smart());
    assertFalse(flush());
  }

  @Test
  void temperatureIsNotLogged() {
    start(FeatureLevel.LATEST);
    for (int celsius = 30; celsius < 33; celsius++) {
      report(1, 100, 0, DRIVE.withSmart(new Smart(false, 0, 0, 0, 0, 0, 0, celsius, false), ""));
      assertEquals(celsius == 30, flush());
    }
  }

  /** With -Dashlar.record=FILE, this also records the log for {@link #recordedLogReplays}. */
  @Test
  void rowsOfARemovedDiskGoAway() throws Exception {
    start(FeatureLevel.LATEST);
    report(1, 100, 3, DRIVE, new Drive("/dev/sdc", "", "B", new Smart(true, 1, 2, 3)));
    report(1, 101, 1);
    LogCommand.DiskBlock damaged = block(100, 0);
    done(w.apply(new LogCommand.BlocksMissing(List.of(damaged))));
    var evacuating = new Lifecycle.DiskModeRow(101, Lifecycle.DiskMode.EVACUATING, 0);
    var removed = new Lifecycle.DiskModeRow(100, Lifecycle.DiskMode.REMOVED, 0);
    done(w.apply(new LogCommand.SetModes(List.of(), List.of(removed, evacuating))));
    flush();
    assertEquals(2, w.rows(Table.DISK_LEDGER.key()), "it is listed until its blocks are rebuilt");

    w.servers(4, 1);
    done(w.apply(new LogCommand.StartReplacement(1, w.group(1L).epoch(), 0, 103, true)));
    var rebuilt = new LogCommand.DiskBlock(1, damaged.block(), 103);
    done(w.apply(new LogCommand.BlocksRebuilt(List.of(rebuilt))));
    done(w.apply(new LogCommand.FinishReplacement(1, w.group(1L).epoch(), 0)));
    flush();
    assertEquals(1, w.rows(Table.DISK_LEDGER.key()));
    assertEquals(0, w.rows(Table.DISK_REPAIRS.key()));
    assertFalse(flush());

    String file = System.getProperty("ashlar.record");
    if (file != null) {
      RecordedLog.write(Path.of(file), new MetadataState(), w.log);
    }
  }

  @Test
  void recordedLogReplays() throws Exception {
    start(FeatureLevel.LATEST);
    try (MemoryStore store = new MemoryStore();
        WriteTxn txn = store.write()) {
      RecordedLog.replay("6-ledger", new MetadataState(), txn);
    }
  }
}
