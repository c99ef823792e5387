package dev.ashlar.chunkserver.scrub;

import static org.junit.jupiter.api.Assertions.assertEquals;

import dev.ashlar.chunkserver.rebuild.Peers;
import dev.ashlar.chunkserver.store.BlockWrite;
import dev.ashlar.chunkserver.store.DiskOptions;
import dev.ashlar.chunkserver.store.engine.DiskStore;
import dev.ashlar.erasure.ErasureCode;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.BlockKey;
import dev.ashlar.protocol.BlockToken;
import dev.ashlar.protocol.Checksums;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.RealWorld;
import dev.ashlar.protocol.message.BlockPlace;
import dev.ashlar.protocol.message.ChunkPlace;
import dev.ashlar.protocol.message.ChunkReply.BlockInfo;
import dev.ashlar.protocol.message.ChunkRequest;
import dev.ashlar.protocol.message.ScrubReply;
import dev.ashlar.protocol.message.ScrubReport.Activity;
import dev.ashlar.protocol.message.ScrubRequest;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.HexFormat;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Which chunks a pass of the parity scrub compares. Each block fills a segment. */
class ParityPassTest implements Peers {
  private static final byte[] BYTES = new byte[60_000];
  private static final int[] CRCS = Checksums.slices(ByteBuffer.wrap(BYTES));
  private static final int ROOT = Checksums.root(CRCS, CRCS.length, BYTES.length);

  private static final BlockToken TOKEN = new BlockToken(1, 1, 1, 0, 1, 0, 1, new byte[32]);

  @TempDir private Path dir;
  private DiskStore store;
  private final Set<Long> uncommitted = new HashSet<>();
  private final Set<Long> unavailable = new HashSet<>();
  private final List<Long> compared = new ArrayList<>();
  private int timeouts;

  @BeforeEach
  void open() throws Exception {
    store = DiskStore.open(dir, DiskOptions.DEFAULTS.withSegment(64 << 10));
    put(1, 2, 3);
  }

  @AfterEach
  void close() {
    store.close();
  }

  @Test
  void comparesAChunkOnceUnlessAScrubIsRequested() throws Exception {
    assertEquals(List.of(1L, 2L, 3L), pass(0));
    assertEquals(List.of(), pass(0));
    assertEquals(List.of(1L, 2L, 3L), pass(1));
    assertEquals(List.of(), pass(1));
  }

  @Test
  void comparesABlockThatArrivesBehindARunningPass() throws Exception {
    ParityScrub scrub = scrub();
    while (!compared.contains(2L)) {
      scrub.step();
    }
    scrub.save();
    store.delete(List.of(new BlockKey(1, 1, 0), new BlockKey(1, 1, 1))).get(30, TimeUnit.SECONDS);
    put(1);
    assertEquals(List.of(3L), pass(0));
    assertEquals(List.of(1L), pass(0));
    assertEquals(List.of(), pass(0));
  }

  @Test
  void returnsToChunksThatItCouldNotCompare() throws Exception {
    uncommitted.add(2L);
    unavailable.add(3L);
    assertEquals(List.of(1L), pass(0));
    uncommitted.clear();
    assertEquals(List.of(2L), pass(0));
    unavailable.clear();
    assertEquals(List.of(3L), pass(0));
    assertEquals(List.of(), pass(0));
  }

  /** A chunk that is skipped would have the next pass repeat all later ones. */
  @Test
  void waitsForDisksThatSpinUp() throws Exception {
    timeouts = 5;
    assertEquals(List.of(1L, 2L, 3L), pass(0));
    assertEquals(List.of(), pass(0));
  }

  @Test
  void readsTheProgressOfEveryRelease() throws IOException {
    assertEquals(progress(0, 0), load("5c72c2490c0201040601030802000a0c00"));
    assertEquals(progress(7, 9), load("68d53f480e0201040601030802000a0c000e12"));
  }

  private static ParityProgress progress(int comparedBelow, int next) {
    return new ParityProgress(
        1, Activity.BACKGROUND, 2, 3, new BlockKey(4, 1, 0), 5, 6, List.of(), comparedBelow, next);
  }

  private ParityProgress load(String hex) throws IOException {
    Files.write(dir.resolve(ParityProgress.FILE), HexFormat.of().parseHex(hex));
    return ParityProgress.load(dir, 100);
  }

  /** Stores both blocks of each chunk, and then a block that is not responsible for its chunk. */
  private void put(long... chunks) throws Exception {
    for (long chunk : chunks) {
      put(new BlockKey(chunk, 1, 0));
      put(new BlockKey(chunk, 1, 1));
    }
    put(new BlockKey(100 + store.currentSegment(), 1, 2));
  }

  private void put(BlockKey key) throws Exception {
    ByteBuffer bytes = ByteBuffer.allocateDirect(BYTES.length);
    store.writeAndSeal(new BlockWrite(key, 1, 1, 0, 0, 0, CRCS), bytes).get(30, TimeUnit.SECONDS);
  }

  /** Restarts the scrub, and returns the chunks that it compares until a pass ends. */
  private List<Long> pass(long request) throws AshlarException {
    compared.clear();
    ParityScrub scrub = scrub();
    scrub.request(request);
    do {
      scrub.step();
    } while (scrub.report().parity().activity() != Activity.IDLE);
    return compared;
  }

  private ParityScrub scrub() {
    ParityVerifier verifier =
        new ParityVerifier(this, _ -> ErasureCode.mirror(2), RealWorld.INSTANCE);
    ParityRepair repair =
        new ParityRepair(verifier, r -> locate(((ScrubRequest.Locate) r).chunk()), () -> "s:1");
    ScrubSettings settings =
        new ScrubSettings(
            Duration.ofDays(14),
            1L << 40,
            ScrubHours.ALWAYS,
            () -> 1_000,
            () -> 1_000,
            () -> false);
    return new ParityScrub(dir, store, settings, repair);
  }

  private ScrubReply.Located locate(long chunk) {
    if (uncommitted.contains(chunk)) {
      return new ScrubReply.Located("", null);
    }
    BlockPlace at = new BlockPlace(unavailable.contains(chunk) ? "" : "s:1", 1, false);
    return new ScrubReply.Located(
        "mirror-2",
        new ChunkPlace(
            0,
            chunk,
            1,
            0,
            BYTES.length,
            BYTES.length,
            1,
            1,
            List.of(at, at),
            new int[] {ROOT, ROOT},
            TOKEN));
  }

  @Override
  public CompletableFuture<BlockInfo> stat(BlockPlace place, BlockKey block, BlockToken token) {
    if (timeouts-- > 0) {
      return CompletableFuture.failedFuture(new AshlarException(ErrorCode.TIMEOUT, "simulated"));
    }
    compared.add(block.chunk());
    return CompletableFuture.completedFuture(new BlockInfo(BYTES.length, ROOT, CRCS, true, 1));
  }

  @Override
  public CompletableFuture<ByteBuf> read(
      BlockPlace place, BlockKey block, BlockToken token, long offset, int length) {
    return CompletableFuture.completedFuture(Unpooled.wrappedBuffer(BYTES, 0, length));
  }

  @Override
  public CompletableFuture<ByteBuf> sum(BlockPlace place, ChunkRequest.SumBlocks request) {
    throw new UnsupportedOperationException();
  }
}
