package dev.ashlar.chunkserver.rebuild;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;

import dev.ashlar.chunkserver.store.DiskOptions;
import dev.ashlar.chunkserver.store.engine.Bytes;
import dev.ashlar.chunkserver.store.engine.DiskStore;
import dev.ashlar.erasure.ErasureCode;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.BlockKey;
import dev.ashlar.protocol.BlockLayout;
import dev.ashlar.protocol.BlockToken;
import dev.ashlar.protocol.Checksums;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.Policy;
import dev.ashlar.protocol.RealWorld;
import dev.ashlar.protocol.message.BlockPlace;
import dev.ashlar.protocol.message.ChunkReply.BlockInfo;
import dev.ashlar.protocol.message.ChunkRequest;
import dev.ashlar.protocol.message.LossReply;
import dev.ashlar.protocol.message.LossRequest.SalvageResult;
import dev.ashlar.protocol.message.MasterReply.Task;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Salvages block 0 of a chunk of xor-2-1 onto the disk that has it. One disk has all blocks. */
class BlockSalvageTest implements Peers {
  private static final int SLICE = BlockLayout.SLICE_BYTES;
  private static final int LENGTH = 4 * SLICE;
  private static final Policy POLICY = Policy.parse("xor-2-1");

  private record Slice(int block, int number) {}

  private final byte[][] blocks = {
    Bytes.random(0, LENGTH), Bytes.random(1, LENGTH), new byte[LENGTH]
  };
  private final Set<Slice> unreadable = new HashSet<>();
  private final Set<Slice> flipped = new HashSet<>();
  private DiskStore store;
  private boolean stored;

  /** Whether the copies count as those of another disk. */
  private boolean moving;

  @BeforeEach
  void open(@TempDir Path dir) throws IOException {
    store = DiskStore.open(dir, DiskOptions.DEFAULTS);
    for (int i = 0; i < LENGTH; i++) {
      blocks[2][i] = (byte) (blocks[0][i] ^ blocks[1][i]);
    }
  }

  @AfterEach
  void close() {
    store.close();
  }

  @Test
  void keepsACopyWhoseSectorsMayBeReadableLater() throws IOException {
    unreadable.addAll(Set.of(new Slice(0, 1), new Slice(0, 2), new Slice(2, 1)));
    assertEquals(new SalvageResult(2, false, false, true), salvage());
    assertArrayEquals(blocks[0], Bytes.read(store, key(0)));
  }

  @Test
  void aMoveReportsTheSectorsThatTheOldDiskFailedToRead() throws IOException {
    moving = true;
    flipped.addAll(Set.of(new Slice(0, 1), new Slice(2, 1), new Slice(2, 2)));
    assertEquals(SalvageResult.of(1), salvage());
    unreadable.add(new Slice(0, 2));
    assertEquals(new SalvageResult(2, false, true, false), salvage());
  }

  @Test
  void reportsARepairOnlyIfItTookOfferedBytes() throws IOException {
    flipped.addAll(Set.of(new Slice(0, 1), new Slice(2, 1), new Slice(0, 2), new Slice(2, 2)));
    assertEquals(SalvageResult.of(2), salvage(offer(ByteBuffer.allocate(SLICE))));
    assertEquals(
        new SalvageResult(1, true, false, false),
        salvage(offer(ByteBuffer.wrap(blocks[0], SLICE, SLICE))));
  }

  private static BlockSalvage.Offer offer(ByteBuffer secondSlice) {
    return new BlockSalvage.Offer(Map.of(1, secondSlice), new int[0]);
  }

  @Test
  void takesNoSliceThatWrongParityGives() throws IOException {
    blocks[2][3 * SLICE]++;
    flipped.addAll(Set.of(new Slice(0, 1), new Slice(2, 1), new Slice(0, 2), new Slice(0, 3)));
    assertEquals(SalvageResult.of(2), salvage());
    assertArrayEquals(Checksums.slices(ByteBuffer.wrap(blocks[0])), store.stat(key(0)).crcs());
  }

  private SalvageResult salvage() throws IOException {
    return salvage(BlockSalvage.Offer.NONE);
  }

  private SalvageResult salvage(BlockSalvage.Offer offer) throws IOException {
    int[] roots = new int[blocks.length];
    BlockPlace place = new BlockPlace("here:1", store.diskId() + (moving ? 1 : 0), false);
    List<LossReply.Copy> copies = new ArrayList<>();
    for (int i = 0; i < blocks.length; i++) {
      if (!stored) {
        Bytes.put(store, key(i), blocks[i]);
      }
      roots[i] = store.stat(key(i)).root();
      copies.add(new LossReply.Copy(i, place));
    }
    stored = true;
    var token = new BlockToken(0, 0, 0, 0, 0, 0, 0, new byte[0]);
    var task =
        new Task.Rebuild(
            1,
            key(0),
            1,
            store.diskId(),
            POLICY.toString(),
            2L * LENGTH,
            List.of(place, place, place),
            roots,
            token);
    var server =
        new Rebuild.Server(
            "here:1",
            this,
            1 << 20,
            new BatchSize(Duration.ofSeconds(1)),
            _ -> {},
            _ -> {},
            RealWorld.INSTANCE);
    return new BlockSalvage(RebuildPlan.of(task), store, ErasureCode.xor(2), server)
        .run(copies, offer);
  }

  private static BlockKey key(int index) {
    return new BlockKey(1, 1, index);
  }

  @Override
  public CompletableFuture<BlockInfo> stat(BlockPlace place, BlockKey block, BlockToken token) {
    try {
      return CompletableFuture.completedFuture(store.stat(block));
    } catch (AshlarException e) {
      return CompletableFuture.failedFuture(e);
    }
  }

  @Override
  public CompletableFuture<ByteBuf> read(
      BlockPlace place, BlockKey block, BlockToken token, long offset, int length) {
    byte[] bytes = Arrays.copyOfRange(blocks[block.index()], (int) offset, (int) offset + length);
    for (int at = 0; at < length; at += SLICE) {
      Slice slice = new Slice(block.index(), (int) (offset + at) / SLICE);
      if (unreadable.contains(slice)) {
        return CompletableFuture.failedFuture(new AshlarException(ErrorCode.CORRUPT, "bad sector"));
      }
      bytes[at] ^= (byte) (flipped.contains(slice) ? 1 : 0);
    }
    return CompletableFuture.completedFuture(Unpooled.wrappedBuffer(bytes));
  }

  @Override
  public CompletableFuture<ByteBuf> sum(BlockPlace place, ChunkRequest.SumBlocks request) {
    throw new AssertionError("A salvage verifies each source");
  }
}
