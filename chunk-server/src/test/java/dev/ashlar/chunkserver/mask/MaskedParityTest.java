package dev.ashlar.chunkserver.mask;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;

import dev.ashlar.erasure.ErasureCode;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.BlockLayout;
import dev.ashlar.protocol.BlockToken;
import dev.ashlar.protocol.Checksums;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.Policy;
import dev.ashlar.protocol.RealWorld;
import dev.ashlar.protocol.access.RangeGrant;
import dev.ashlar.protocol.message.BlockPlace;
import dev.ashlar.protocol.message.ChunkReply;
import dev.ashlar.protocol.message.ChunkRequest;
import dev.ashlar.protocol.message.ExtentReply.Range;
import dev.ashlar.protocol.message.Message;
import dev.ashlar.protocol.rpc.RpcReply;
import dev.ashlar.protocol.rpc.RpcSender;
import io.netty.buffer.Unpooled;
import java.lang.foreign.MemorySegment;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** Compares masked blocks with the encoding of a chunk whose hidden bytes are zero. */
class MaskedParityTest {
  private static final Policy POLICY = Policy.parse("rs-6-3-32k");
  private static final ErasureCode CODE = ErasureCode.reedSolomon(6, 3);
  private static final BlockToken TOKEN =
      new BlockToken(1, 1, BlockToken.READ, 0, 1, 0, 1, new byte[0]);

  @Test
  void toleratesThreeCorruptOrSilentBlocks() throws AshlarException {
    Random random = new Random(22);
    for (int round = 0; round < 25; round++) {
      byte[] content = new byte[1 + random.nextInt(1_200_000 >> round % 5)];
      random.nextBytes(content);
      byte[] visible = new byte[content.length];
      List<Range> ranges = new ArrayList<>();
      for (int i = 0; i < 4; i++) {
        int from = random.nextInt(content.length);
        int length = 1 + random.nextInt(1 + (content.length - from) / 2);
        ranges.add(new Range(from, length));
        System.arraycopy(content, from, visible, from, length);
      }
      byte[][] stored = encode(content);
      byte[][] expected = encode(visible);
      MaskedChunk chunk = chunk(content.length, ranges, stored);
      RpcSender servers =
          servers(stored, List.of(random.nextInt(9), random.nextInt(9)), random.nextInt(9));
      for (int block = 0; block < 9; block++) {
        byte[] actual = stored[block].clone();
        for (int at = 0; at < actual.length; at += BlockLayout.SLICE_BYTES) {
          int end = Math.min(actual.length, at + BlockLayout.SLICE_BYTES);
          assertEquals(
              !Arrays.equals(actual, at, end, expected[block], at, end),
              chunk.reveals(block, at, end));
        }
        if (chunk.isData(block)) {
          chunk.mask(block, 0, MemorySegment.ofArray(actual));
        } else {
          new MaskedParity(chunk, CODE, TOKEN, servers, RealWorld.INSTANCE)
              .compute(block, 0, actual.length, Unpooled.wrappedBuffer(actual).clear());
        }
        assertArrayEquals(expected[block], actual, "round " + round + ", block " + block);
      }
    }
  }

  @Test
  void neverUsesUnverifiedBytes() {
    byte[][] stored = encode(new byte[POLICY.stripeBytes()]);
    MaskedChunk chunk = chunk(POLICY.stripeBytes(), List.of(new Range(0, 1)), stored);
    stored[3][0]++; // matches its own CRCs, but not the committed root
    MaskedParity parity =
        new MaskedParity(
            chunk, CODE, TOKEN, servers(stored, List.of(0, 1, 2), -1), RealWorld.INSTANCE);
    assertEquals(
        ErrorCode.DATA_LOST,
        assertThrows(
                AshlarException.class,
                () -> parity.compute(6, 0, POLICY.cellBytes(), Unpooled.buffer()))
            .code());
  }

  private static MaskedChunk chunk(int length, List<Range> ranges, byte[][] stored) {
    int[] roots =
        Stream.of(stored)
            .mapToInt(b ->
                Checksums.root(
                    Checksums.slices(ByteBuffer.wrap(b)), BlockLayout.slices(b.length), b.length))
            .toArray();
    return new MaskedChunk(
        new RangeGrant(
            POLICY.toString(),
            length,
            RangeGrant.merge(ranges),
            Collections.nCopies(9, new BlockPlace("server", 1, false)),
            roots),
        (_, root) -> root);
  }

  private static RpcSender servers(byte[][] stored, List<Integer> corrupt, int silent) {
    return (_, message, _, _) -> {
      ChunkRequest.ReadBlock read = (ChunkRequest.ReadBlock) message;
      int block = read.block().index();
      byte[] bytes =
          Arrays.copyOfRange(
              stored[block], (int) read.offset(), (int) read.offset() + read.length());
      Message data =
          new ChunkReply.BlockData(
              read.offset(), Checksums.slices(ByteBuffer.wrap(bytes)), stored[block].length);
      if (corrupt.contains(block)) {
        bytes[bytes.length / 2]++;
      }
      return block == silent
          ? new CompletableFuture<>()
          : CompletableFuture.completedFuture(new RpcReply(data, Unpooled.wrappedBuffer(bytes)));
    };
  }

  private static byte[][] encode(byte[] content) {
    int cell = POLICY.cellBytes();
    byte[][] blocks = new byte[9][(int) BlockLayout.blockLength(POLICY, content.length, 0)];
    for (int at = 0; at < content.length; at += cell) {
      System.arraycopy(
          content,
          at,
          blocks[at / cell % 6],
          at / cell / 6 * cell,
          Math.min(cell, content.length - at));
    }
    MemorySegment[] shards =
        Stream.of(blocks).map(MemorySegment::ofArray).toArray(MemorySegment[]::new);
    CODE.encode(Arrays.copyOf(shards, 6), Arrays.copyOfRange(shards, 6, 9), blocks[0].length);
    Arrays.setAll(
        blocks,
        i -> Arrays.copyOf(blocks[i], (int) BlockLayout.blockLength(POLICY, content.length, i)));
    return blocks;
  }
}
