package dev.ashlar.master.state;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;

import dev.ashlar.master.state.log.ContentLogCommand;
import dev.ashlar.master.state.log.LogCommand;
import dev.ashlar.master.state.table.OldLevel;
import dev.ashlar.master.state.table.Rows;
import dev.ashlar.master.store.MemoryStore;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.FeatureLevel;
import dev.ashlar.protocol.codec.DecodeException;
import dev.ashlar.protocol.codec.RecordCodec;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.ScrubRequest;
import java.util.HexFormat;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

final class ParityCorrectionTest {
  private final StateFixture world =
      new StateFixture(new MemoryStore(), "rs-2-2", OldLevel.INITIAL).withGroup();

  @AfterEach
  void close() {
    world.close();
  }

  @Test
  void storedEntryKeepsItsMeaning() throws DecodeException {
    byte[] stored = HexFormat.of().parseHex("b9170d0c020406020000000400000005");
    assertArrayEquals(stored, RecordCodec.encodeTagged(correction(1, 2, 3, 4, 5)));
    LogCommand decoded = RecordCodec.decodeTagged(LogCommand.class, stored);
    assertArrayEquals(stored, RecordCodec.encodeTagged((Record) decoded));
  }

  @Test
  void onlyChangedParityOfTheCheckedVersionIsMarkedMissing() {
    Rows.ChunkRow before = world.chunk(world.file(Attr.ROOT, "file", 1, 1), 0);
    int[] roots = before.roots();
    StateFixture.done(world.apply(new ContentLogCommand.RaiseLevel(FeatureLevel.PREVIOUS)));
    world.settle();

    StateFixture.done(world.apply(correction(1, before.chunk(), before.version() + 1, 7, 8)));
    StateFixture.refused(
        ErrorCode.INVALID, world.apply(correction(1, before.chunk(), before.version(), 7)));
    assertArrayEquals(roots, row(before).roots());
    assertEquals(0, row(before).missing());

    StateFixture.done(world.apply(correction(1, before.chunk(), before.version(), roots[2], 8)));
    assertArrayEquals(new int[] {roots[0], roots[1], roots[2], 8}, row(before).roots());
    assertEquals(0b1000, row(before).missing());
  }

  private Rows.ChunkRow row(Rows.ChunkRow of) {
    return world.tables(t -> t.chunkById(of.group(), of.chunk()));
  }

  private static ContentLogCommand.CorrectParity correction(
      long group, long chunk, long version, int... roots) {
    return new ContentLogCommand.CorrectParity(
        new ScrubRequest.CorrectParity(group, chunk, version, roots));
  }
}
