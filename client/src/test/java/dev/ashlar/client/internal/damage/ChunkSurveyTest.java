package dev.ashlar.client.internal.damage;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.BlockLayout;
import dev.ashlar.protocol.BlockToken;
import dev.ashlar.protocol.Checksums;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.Policy;
import dev.ashlar.protocol.message.BlockPlace;
import dev.ashlar.protocol.message.ChunkPlace;
import dev.ashlar.protocol.message.ChunkReply;
import dev.ashlar.protocol.message.ChunkRequest;
import dev.ashlar.protocol.message.ExtentReply.Range;
import dev.ashlar.protocol.rpc.RpcReply;
import io.netty.buffer.Unpooled;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import org.junit.jupiter.api.Test;

final class ChunkSurveyTest {
  private static final int KIB = 1 << 10;
  private static final int SLICE = BlockLayout.SLICE_BYTES;

  /** A chunk whose block i is on the server with the name i. */
  private static final class Chunk {
    final Policy policy;
    final long length;
    final byte[][] bytes;
    final int[][] crcs;
    final int[] roots;
    final List<BlockPlace> places = new ArrayList<>();
    final Map<Integer, ErrorCode> failures = new HashMap<>();

    /** By block, a slice that its disk cannot read. */
    final Map<Integer, Integer> badSectors = new HashMap<>();

    final int[] reads;

    Chunk(String policyText, long length) {
      policy = Policy.parse(policyText);
      this.length = length;
      bytes = new byte[policy.width()][];
      crcs = new int[policy.width()][];
      roots = new int[policy.width()];
      reads = new int[policy.width()];
      for (int i = 0; i < policy.width(); i++) {
        bytes[i] = new byte[(int) BlockLayout.blockLength(policy, length, i)];
        new Random(i).nextBytes(bytes[i]);
        crcs[i] = Checksums.slices(ByteBuffer.wrap(bytes[i]));
        roots[i] = Checksums.root(crcs[i], crcs[i].length, bytes[i].length);
        places.add(new BlockPlace(Integer.toString(i), i + 1, false));
      }
    }

    ChunkSurvey survey(long suspects) throws AshlarException {
      BlockToken token = new BlockToken(1, 1, BlockToken.READ, 0, 1, 0, 1, new byte[0]);
      return ChunkSurvey.read(
          this::call,
          policy,
          new ChunkPlace(0, 1, 1, 0, length, length, 1, 1, places, roots, token),
          suspects);
    }

    private RpcReply call(String server, ChunkRequest request) throws AshlarException {
      int i = Integer.parseInt(server);
      reads[i] += request instanceof ChunkRequest.ReadBlock ? 1 : 0;
      ErrorCode failure = failures.get(i);
      if (failure != null) {
        throw new AshlarException(failure, "refused by the test");
      }
      if (!(request instanceof ChunkRequest.ReadBlock read)) {
        return new RpcReply(
            new ChunkReply.BlockInfo(bytes[i].length, roots[i], crcs[i], true, 0),
            Unpooled.buffer());
      }
      long bad = (long) badSectors.getOrDefault(i, -1) * SLICE;
      if (read.offset() <= bad && bad < read.offset() + read.length()) {
        throw new AshlarException(ErrorCode.CORRUPT, "Input/output error");
      }
      return new RpcReply(
          new ChunkReply.BlockData(read.offset(), new int[0], bytes[i].length),
          Unpooled.copiedBuffer(bytes[i], (int) read.offset(), read.length()));
    }
  }

  @Test
  void onlySlicesThatAreBadInEveryCopyAreLost() throws AshlarException {
    Chunk chunk = new Chunk("mirror-2", 100 * SLICE + 7);
    chunk.bytes[0][3 * SLICE]++;
    chunk.bytes[0][70 * SLICE]++;
    chunk.bytes[0][100 * SLICE]++;
    chunk.badSectors.put(1, 70);
    chunk.bytes[1][100 * SLICE + 6]++;
    ChunkSurvey survey = chunk.survey(-1);
    assertEquals(List.of(new Range(70 * SLICE, SLICE), new Range(100 * SLICE, 7)), survey.lost());
    assertEquals(List.of(), survey.away());
    assertArrayEquals(chunk.crcs[0], survey.block(0).checksums());
    assertArrayEquals(
        Arrays.copyOfRange(chunk.bytes[0], 3 * SLICE, 4 * SLICE), survey.block(0).rawBytes(3));
    assertNull(survey.block(0).intactBytes(3));
    assertArrayEquals(
        Arrays.copyOfRange(chunk.bytes[1], 3 * SLICE, 4 * SLICE), survey.block(1).intactBytes(3));
    assertNull(survey.block(1).rawBytes(70));
  }

  @Test
  void absentAndTrustedBlocksCostNoReads() throws AshlarException {
    Chunk chunk = new Chunk("rs-3-1", 148 * KIB);
    chunk.places.set(1, BlockPlace.NOWHERE);
    chunk.failures.put(2, ErrorCode.VERSION_GONE);
    ChunkSurvey survey = chunk.survey(0b110);
    assertEquals(
        List.of(new Range(64 * KIB, 32 * KIB), new Range(128 * KIB, 20 * KIB)), survey.lost());
    assertArrayEquals(new int[4], chunk.reads);
    assertTrue(survey.missedBlock());
  }

  @Test
  void emptyBlockDoesNotCountAsLost() throws AshlarException {
    Chunk chunk = new Chunk("rs-3-1", 128 * KIB);
    chunk.places.set(1, BlockPlace.NOWHERE);
    chunk.places.set(2, BlockPlace.NOWHERE);
    assertEquals(List.of(), chunk.survey(-1).lost());
  }

  @Test
  void bytesThatASilentServerMayHaveAreAway() throws AshlarException {
    Chunk chunk = new Chunk("rs-2-1-16k", 4 * SLICE);
    chunk.bytes[0][0]++;
    chunk.bytes[0][SLICE]++;
    chunk.failures.put(1, ErrorCode.TIMEOUT);
    chunk.bytes[2][0]++;
    ChunkSurvey survey = chunk.survey(-1);
    assertEquals(List.of(new Range(0, SLICE)), survey.lost());
    assertEquals(List.of(new Range(SLICE, 3 * SLICE)), survey.away());
  }

  @Test
  void checksumsWithAnotherRootAreNotBelieved() throws AshlarException {
    Chunk chunk = new Chunk("mirror-1", SLICE);
    chunk.bytes[0][0]++;
    chunk.crcs[0] = Checksums.slices(ByteBuffer.wrap(chunk.bytes[0]));
    ChunkSurvey survey = chunk.survey(-1);
    assertNull(survey.block(0).checksums());
    assertNull(survey.block(0).intactBytes(0));
    assertEquals(List.of(new Range(0, SLICE)), survey.lost());
  }

  @Test
  void refusedTokenIsNoLoss() {
    Chunk chunk = new Chunk("mirror-1", SLICE);
    chunk.failures.put(0, ErrorCode.BAD_TOKEN);
    assertEquals(
        ErrorCode.BAD_TOKEN, assertThrows(AshlarException.class, () -> chunk.survey(-1)).code());
  }
}
