package dev.ashlar.master.state;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.master.healing.HealingPlanner;
import dev.ashlar.master.healing.LossPatrol;
import dev.ashlar.master.healing.UnreadableData;
import dev.ashlar.master.health.LossAnalysis;
import dev.ashlar.master.placement.Health;
import dev.ashlar.master.placement.PlacementSettings;
import dev.ashlar.master.placement.Topology;
import dev.ashlar.master.state.log.ContentLogCommand;
import dev.ashlar.master.state.log.LogCommand;
import dev.ashlar.master.state.table.Keys.Table;
import dev.ashlar.master.state.table.LossRow;
import dev.ashlar.master.state.table.LossRow.Remains;
import dev.ashlar.master.state.table.OldLevel;
import dev.ashlar.master.state.table.Rows.ChunkRow;
import dev.ashlar.master.store.MemoryStore;
import dev.ashlar.protocol.BlockKey;
import dev.ashlar.protocol.FeatureLevel;
import dev.ashlar.protocol.codec.DecodeException;
import dev.ashlar.protocol.codec.RecordCodec;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.Command;
import dev.ashlar.protocol.message.LossRequest;
import dev.ashlar.protocol.message.LossRequest.SalvageResult;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.HexFormat;
import java.util.List;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** How salvages and acceptances change a chunk of rs-2-1. */
final class LossRowTest {
  private static final long SPARE = 900;
  private static final SalvageResult REPAIRED = new SalvageResult(1, true, false, false);

  private final TestView view = new TestView();
  private final StateFixture world =
      new StateFixture(new MemoryStore(), "rs-2-1", OldLevel.INITIAL).withGroup();
  private final ChunkRow chunk = world.chunk(world.file(Attr.ROOT, "file", 1, 1), 0);

  @BeforeEach
  void raiseLevel() {
    world.raiseLevel(FeatureLevel.PREVIOUS);
    world.settle();
  }

  @AfterEach
  void close() {
    world.close();
  }

  @Test
  void storedRowsAndEntriesKeepTheirMeaning() throws DecodeException {
    assertStored(
        "ec360d0c02030406080a040c0100010e",
        new ContentLogCommand.BlockSalvaged(
            new LossRequest.Salvaged(
                1, new BlockKey(2, 3, 4), 5, new SalvageResult(6, true, false, true), 7)));
    assertStored(
        "ed360601040204060a",
        new ContentLogCommand.AcceptLosses(List.of(new ContentLogCommand.LostBlocks(1, 2, 3, 5))));
    String row = "13060304040a0100040000000004010000000108";
    var blocks = List.of(new Remains(2, 5, true, false), Remains.COMPLETE, Remains.NOT_SALVAGED);
    assertEquals(
        row, HexFormat.of().formatHex(RecordCodec.encode(new LossRow(3, blocks, true, 4))));
    LossRow decoded = RecordCodec.decode(LossRow.class, HexFormat.of().parseHex(row));
    assertEquals(0b101, decoded.incomplete());
  }

  private static void assertStored(String hex, Record command) throws DecodeException {
    assertEquals(hex, HexFormat.of().formatHex(RecordCodec.encodeTagged(command)));
    assertEquals(command, RecordCodec.decodeTagged(LogCommand.class, HexFormat.of().parseHex(hex)));
  }

  @Test
  void anAcceptanceEndsOnlyWhenMoreDataIsLost() {
    accept(0b101);
    salvaged(0, 2);
    salvaged(2, 2);
    salvaged(2, 3); // parity
    assertEquals(0, openLosses());

    salvaged(1, 1);
    assertEquals(1, openLosses());
  }

  @Test
  void lostParityEndsAnAcceptanceWhileADataBlockIsNotSalvaged() {
    accept(0b101);
    salvaged(2, 1);
    assertEquals(0, openLosses());
    salvaged(2, 11);
    assertEquals(1, openLosses());
  }

  @Test
  void aGainHasTheOtherIncompleteBlocksSalvagedAgain() {
    salvaged(0, 2);
    salvaged(2, 2);
    assertEquals(List.of(0L, 1), List.of(row().missing(), openLosses()));

    salvaged(0, 0);
    assertEquals(List.of(0b100L, 0), List.of(row().missing(), openLosses()));
    StateFixture.done(
        world.apply(
            new LogCommand.BlocksRebuilt(List.of(new LogCommand.DiskBlock(1, key(2), disk(2))))));
    assertEquals(List.of(0L, 0), List.of(row().missing(), world.rows(Table.LOSSES.key())));
  }

  @Test
  void aSalvageThatARepairHasOvertakenIsRepeated() {
    salvaged(0, disk(0), REPAIRED, 0);
    salvaged(2, disk(2), SalvageResult.of(2), 0);
    assertEquals(0b100, row().missing());
    salvaged(2, 1);
    salvaged(0, 1);
    assertEquals(0, row().missing());
  }

  @Test
  void aMirrorsCopyThatCatchesUpLeavesTheRepairedOneInPlace() {
    try (StateFixture mirror =
        new StateFixture(new MemoryStore(), "mirror-2", OldLevel.INITIAL).withGroup()) {
      long file = mirror.file(Attr.ROOT, "file", 1, 1);
      mirror.raiseLevel(FeatureLevel.PREVIOUS);
      mirror.settle();
      ChunkRow row = mirror.chunk(file, 0);
      salvaged(mirror, row, 0, 2);
      salvaged(mirror, row, 1, 2);
      salvaged(mirror, row, 0, 1);
      salvaged(mirror, row, 1, 1);
      assertEquals(0, mirror.chunk(file, 0).missing());
    }
  }

  @Test
  void aRepairOutdatesBothCopiesOfAMovingBlock() {
    salvaged(2, 2);
    startMove(2);
    salvaged(2, SPARE, SalvageResult.of(2), 0);
    salvaged(0, disk(0), REPAIRED, 0);
    assertEquals(List.of(0b100L, 0L), List.of(row().missing(), row().onReplacement()));
    assertTrue(loss().isBestOnReplacement(row(), world.group(1), 2));
  }

  @Test
  void anAcceptedLossIsDegradedUntilItsRemainsAreSaved() {
    accept(0b101);
    salvaged(0, 2);
    salvaged(2, 2);
    startMove(2);
    assertEquals(List.of(0L, 0L), List.of(totals().degraded(), totals().missingBlocks()));
    salvaged(0, 1);
    assertEquals(List.of(1L, 1L), List.of(totals().degraded(), totals().missingBlocks()));
    salvaged(2, SPARE, SalvageResult.of(2), loss().gains());
    assertEquals(0, totals().degraded());
    view.set(Health.LOST, disk(1));
    assertEquals(1, totals().degraded());
  }

  @Test
  void aChunkThatIsSalvagedBetweenTwoScansCountsOnce() {
    var planner = new HealingPlanner(HealingPlanner.Limits.DEFAULT, PlacementSettings.DEFAULT);
    List<LogCommand.DiskBlock> blocks =
        IntStream.range(0, 3).mapToObj(i -> new LogCommand.DiskBlock(1, key(i), disk(i))).toList();
    StateFixture.done(world.apply(new LogCommand.BlocksMissing(blocks)));
    assertOneLostChunk(totals(planner, 0));

    salvaged(0, 2);
    salvaged(2, 2);
    assertEquals(1, openLosses());
    assertOneLostChunk(totals(planner, 1));
    assertOneLostChunk(totals(planner, TimeUnit.MINUTES.toNanos(1)));
  }

  private static void assertOneLostChunk(HealingPlanner.Totals totals) {
    assertEquals(1, totals.lost());
    assertEquals(List.of(1L), totals.unreadable().stream().map(UnreadableData::chunks).toList());
    assertEquals(1, totals.lostInodes().size());
  }

  @Test
  void parityIsNeededWhileADataBlockLacksSlicesThatItSupplies() {
    salvaged(0, 2);
    salvaged(2, 1);
    assertTrue(impactOfFailing(2).safe());
    salvaged(0, disk(0), new SalvageResult(2, false, false, true), 0);
    assertEquals("1 damaged chunk may lose more bytes, in /file", impactOfFailing(2).describe());
  }

  @Test
  void aMoveReadsUnreadableSectorsOnceMore() {
    var unread = new SalvageResult(2, false, true, false);
    startMove(0);
    salvaged(0, SPARE, unread, 0);
    assertEquals(0, row().onReplacement());
    assertTrue(loss().block(0).postponed());
    salvaged(0, SPARE, unread, 0);
    assertEquals(1, row().onReplacement());
  }

  @Test
  void everyOpenLossIsRetriedInItsTurn() {
    try (StateFixture many =
        new StateFixture(new MemoryStore(), "mirror-2", OldLevel.INITIAL).withGroup()) {
      long file = many.file(Attr.ROOT, "file", 120, 1);
      List<ChunkRow> rows = IntStream.range(0, 120).mapToObj(i -> many.chunk(file, i)).toList();
      many.raiseLevel(FeatureLevel.PREVIOUS);
      many.settle();
      for (ChunkRow row : rows) {
        salvaged(many, row, 0, 1);
        salvaged(many, row, 1, 1);
      }
      LossPatrol patrol = new LossPatrol();
      Set<LogCommand.DiskBlock> retried = new HashSet<>();
      List<Integer> counts = new ArrayList<>();
      for (int halfHours = 0; halfHours <= 8; halfHours++) {
        long nowNs = TimeUnit.MINUTES.toNanos(30L * halfHours);
        List<LogCommand.DiskBlock> blocks = many.tables(t -> patrol.retries(t, view, nowNs));
        retried.addAll(blocks);
        counts.add(blocks.size());
      }
      assertEquals(240, retried.size());
      assertEquals(List.of(0, 0, 100, 0, 100, 0, 40, 0, 100), counts);
    }
  }

  @Test
  void theLossGoesWithItsChunk() {
    salvaged(0, 2);
    salvaged(2, 2);
    StateFixture.done(world.ask(new Command.Unlink(Attr.ROOT, "file")));
    world.reclaim();
    assertEquals(0, world.rows(Table.LOSSES.key()) + openLosses());
  }

  private void accept(long blocks) {
    var lost = new ContentLogCommand.LostBlocks(1, chunk.chunk(), chunk.version(), blocks);
    StateFixture.done(world.apply(new ContentLogCommand.AcceptLosses(List.of(lost))));
  }

  private void salvaged(int index, int lostSlices) {
    salvaged(world, chunk, index, lostSlices);
  }

  private static void salvaged(StateFixture state, ChunkRow row, int index, int lostSlices) {
    var report =
        new LossRequest.Salvaged(
            1,
            new BlockKey(row.chunk(), row.version(), index),
            state.group(1).members()[index],
            SalvageResult.of(lostSlices),
            state.tables(t -> LossRow.of(t, row).gains()));
    StateFixture.done(state.apply(new ContentLogCommand.BlockSalvaged(report)));
  }

  private void salvaged(int index, long disk, SalvageResult result, long gains) {
    var report = new LossRequest.Salvaged(1, key(index), disk, result, gains);
    StateFixture.done(world.apply(new ContentLogCommand.BlockSalvaged(report)));
  }

  private LossRow loss() {
    return world.tables(t -> LossRow.of(t, chunk));
  }

  private void startMove(int index) {
    world.apply(new LogCommand.RegisterServer("spare", "spare:1", "", 0));
    world.apply(new LogCommand.RegisterDisk(SPARE, "spare", "/", "", 1L << 40, false));
    StateFixture.done(
        world.apply(
            new LogCommand.StartReplacement(1, world.group(1).epoch(), index, SPARE, true)));
  }

  private LossAnalysis.Impact impactOfFailing(int index) {
    Set<Long> disks = Set.of(disk(index));
    return world.tables(t -> new LossAnalysis(t, Topology.load(t), view).impact(disks, disks));
  }

  private HealingPlanner.Totals totals() {
    return totals(new HealingPlanner(HealingPlanner.Limits.DEFAULT, PlacementSettings.DEFAULT), 0);
  }

  private HealingPlanner.Totals totals(HealingPlanner planner, long nowNs) {
    return world
        .tables(
            t -> planner.plan(t, Topology.load(t), view, List.of(), _ -> false, _ -> false, nowNs))
        .totals();
  }

  private BlockKey key(int index) {
    return new BlockKey(chunk.chunk(), chunk.version(), index);
  }

  private long disk(int index) {
    return world.tables(t -> t.groupOf(chunk).members()[index]);
  }

  private ChunkRow row() {
    return world.tables(t -> t.chunkById(1, chunk.chunk()));
  }

  private int openLosses() {
    return world.rows(Table.OPEN_LOSSES.key());
  }
}
