package dev.ashlar.master.state;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;

import dev.ashlar.master.state.table.Keys.Table;
import dev.ashlar.master.state.table.LossRow;
import dev.ashlar.master.state.table.Rows.ChunkRow;
import dev.ashlar.master.store.MemoryStore;
import dev.ashlar.protocol.BlockKey;
import dev.ashlar.protocol.FeatureLevel;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.Command;
import dev.ashlar.protocol.message.DecodeException;
import dev.ashlar.protocol.message.LossRequest;
import dev.ashlar.protocol.message.RecordCodec;
import java.util.HexFormat;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** How salvages and acceptances change a chunk of rs-2-1. */
final class LossRowTest {
  private final StateFixture world =
      new StateFixture(new MemoryStore(), "rs-2-1", FeatureLevel.INITIAL).withGroup();
  private final ChunkRow chunk = world.chunk(world.file(Attr.ROOT, "file", 1, 1), 0);

  @BeforeEach
  void raiseLevel() {
    world.raiseLevel(FeatureLevel.SALVAGE);
    world.settle();
  }

  @AfterEach
  void close() {
    world.close();
  }

  @Test
  void storedRowsAndEntriesKeepTheirMeaning() throws DecodeException {
    assertStored(
        "ec36080702030406080a0c",
        new ContentLogCommand.BlockSalvaged(
            new LossRequest.Salvaged(1, new BlockKey(2, 3, 4), 5, 6)));
    assertStored(
        "ed360601040204060a",
        new ContentLogCommand.AcceptLosses(List.of(new ContentLogCommand.LostBlocks(1, 2, 3, 5))));
    byte[] row = HexFormat.of().parseHex("0f06030000000200000000ffffffff01");
    LossRow decoded = RecordCodec.decode(LossRow.class, row);
    assertArrayEquals(
        row, RecordCodec.encode(new LossRow(3, new int[] {2, 0, LossRow.UNKNOWN}, true)));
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
    var result = new LossRequest.Salvaged(1, key(index), disk(index), lostSlices);
    StateFixture.done(world.apply(new ContentLogCommand.BlockSalvaged(result)));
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
