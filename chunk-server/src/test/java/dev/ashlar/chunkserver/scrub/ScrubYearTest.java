package dev.ashlar.chunkserver.scrub;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.chunkserver.config.ChunkServerConfig.Timing;
import dev.ashlar.chunkserver.rebuild.Peers;
import dev.ashlar.chunkserver.store.BlockStore;
import dev.ashlar.erasure.ErasureCode;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.BlockKey;
import dev.ashlar.protocol.BlockToken;
import dev.ashlar.protocol.Checksums;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.Policy;
import dev.ashlar.protocol.RealWorld;
import dev.ashlar.protocol.message.BlockPlace;
import dev.ashlar.protocol.message.ChunkPlace;
import dev.ashlar.protocol.message.ChunkReply.BlockInfo;
import dev.ashlar.protocol.message.ChunkReply.Blocks;
import dev.ashlar.protocol.message.ChunkRequest;
import dev.ashlar.protocol.message.MasterRequest.BadBlock;
import dev.ashlar.protocol.message.MasterRequest.BlockEntry;
import dev.ashlar.protocol.message.MasterRequest.DiskReport;
import dev.ashlar.protocol.message.MasterRequest.DiskState;
import dev.ashlar.protocol.message.ScrubReply;
import dev.ashlar.protocol.message.ScrubReport;
import dev.ashlar.protocol.message.ScrubRequest;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import java.lang.reflect.Proxy;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Counts what the default scrubs read in a year from one disk of the reference cluster: 16 TB at 70
 * %, with rs-4-2. One byte here stands for a MB. All disks are alike, so the others read as much
 * from this one for their parity scrubs as it reads from them.
 */
class ScrubYearTest implements Peers {
  private static final long TB = 1_000_000;
  private static final long YEAR_MS = Duration.ofDays(365).toMillis();
  private static final long DAY_MS = Duration.ofDays(1).toMillis();
  private static final Policy POLICY = Policy.parse("rs-4-2-16k");
  private static final int BLOCKS = 18;
  private static final byte[] BLOCK = new byte[38 << 14];
  private static final long USED = (long) BLOCKS * BLOCK.length;
  private static final int[] CRCS = Checksums.slices(ByteBuffer.wrap(BLOCK));
  private static final int ROOT = Checksums.root(CRCS, CRCS.length, BLOCK.length);
  private static final BlockToken TOKEN = new BlockToken(1, 1, 1, 0, 1, 0, 1, new byte[32]);

  /** The disk is responsible for the parity of every sixth block. */
  private final List<BlockEntry> blocks =
      IntStream.rangeClosed(1, BLOCKS)
          .mapToObj(
              c -> new BlockKey(c, 1, c % 6 == 0 ? ParityScrub.responsibleIndex(POLICY, c) : 1))
          .map(key -> new BlockEntry(key, 1, BLOCK.length, ROOT, 1, true))
          .toList();

  @TempDir private Path dir;
  private long nowMs = YEAR_MS;
  private long readBytes;
  private long busyMs;
  private boolean troubled;

  @Test
  void healthyDiskIsReadOnceInEachPeriodAndRestsInBetween() throws AshlarException {
    runYear();
    assertEquals(11.2, (double) USED / TB, 0.01);
    assertEquals(13 * USED + USED * 4 / 6, readBytes, "13 passes, and the parity once");
    assertTrue(busyMs < YEAR_MS / 10, "busy for " + busyMs / DAY_MS + " days");
  }

  /**
   * Every parity pass compares everything, readers meet new damage each day, and the server
   * restarts each month.
   */
  @Test
  void worstYearStaysUnder300Tb() throws AshlarException {
    troubled = true;
    runYear();
    System.out.println("The scrubs have read " + readBytes / TB + " TB");
    assertTrue(readBytes > 14 * USED + 12 * USED * 4 / 6, readBytes / TB + " TB");
    assertTrue(readBytes < 300 * TB, readBytes / TB + " TB");
  }

  private void runYear() throws AshlarException {
    BlockStore store =
        (BlockStore)
            Proxy.newProxyInstance(
                getClass().getClassLoader(),
                new Class<?>[] {BlockStore.class},
                (_, method, arguments) -> answer(method.getName(), arguments));
    ScrubSettings settings =
        new ScrubSettings(
            Timing.DEFAULT.scrubPeriod(),
            Timing.DEFAULT.scrubBytesPerSecond() / 1_000_000,
            Timing.DEFAULT.scrubHours(),
            () -> nowMs,
            () -> nowMs,
            () -> false);
    ParityRepair repair =
        new ParityRepair(
            new ParityVerifier(this, _ -> ErasureCode.reedSolomon(4, 2), RealWorld.INSTANCE),
            request -> locate(((ScrubRequest.Locate) request).chunk()),
            () -> "s:1");
    DiskScrub checksums = new DiskScrub(dir, store, settings, _ -> true);
    ParityScrub parity = new ParityScrub(dir, store, settings, repair);
    for (int day = 0; day < 365; day++) {
      if (troubled && day % 31 == 30) {
        checksums.save();
        parity.save();
        checksums = new DiskScrub(dir, store, settings, _ -> true);
        checksums.resume();
        parity = new ParityScrub(dir, store, settings, repair);
      }
      for (int i = 0; troubled && day > 2 && i < 3; i++) {
        checksums.damaged(new BlockKey(1_000 + 3L * day + i, 1, 0)); // and then rebuilt elsewhere
      }
      long endMs = nowMs + DAY_MS;
      for (long next; (next = Math.min(checksums.nextMs(), parity.nextMs())) < endMs; ) {
        boolean running = checksums.progress().activity() != ScrubReport.Activity.IDLE;
        busyMs += running ? Math.max(0, next - nowMs) : 0;
        nowMs = Math.max(nowMs, next);
        if (checksums.nextMs() <= nowMs) {
          checksums.step();
        } else {
          parity.step();
        }
      }
      nowMs = endMs;
      assertFalse(checksums.progress().overdue() || parity.report().parity().overdue());
    }
  }

  private Object answer(String method, Object[] arguments) throws AshlarException {
    return switch (method) {
      case "list" ->
          new Blocks(
              blocks.stream()
                  .filter(
                      b -> arguments[0] == null || b.block().compareTo((BlockKey) arguments[0]) > 0)
                  .toList(),
              false);
      case "verify" -> {
        readBytes += BLOCK.length;
        yield List.<BadBlock>of();
      }
      case "stat" -> throw new AshlarException(ErrorCode.VERSION_GONE, "deleted");
      case "report" -> new DiskReport(1, "/d", DiskState.UP, 16 * TB, USED, 0, BLOCKS, "");
      case "sealSegment" -> troubled ? 2 : 1;
      case "currentSegment" -> 2;
      case "check" -> null;
      default -> throw new UnsupportedOperationException(method);
    };
  }

  private static ScrubReply.Located locate(long chunk) {
    int[] roots = new int[POLICY.width()];
    Arrays.fill(roots, ROOT); // the parity of zeros is zeros
    int length = POLICY.k() * BLOCK.length;
    List<BlockPlace> places = Collections.nCopies(POLICY.width(), new BlockPlace("s:1", 1, false));
    return new ScrubReply.Located(
        POLICY.toString(),
        new ChunkPlace(0, chunk, 1, 0, length, length, 1, 1, places, roots, TOKEN));
  }

  @Override
  public CompletableFuture<BlockInfo> stat(BlockPlace place, BlockKey block, BlockToken token) {
    return CompletableFuture.completedFuture(new BlockInfo(BLOCK.length, ROOT, CRCS, true, 1));
  }

  @Override
  public CompletableFuture<ByteBuf> read(
      BlockPlace place, BlockKey block, BlockToken token, long offset, int length) {
    readBytes += length;
    return CompletableFuture.completedFuture(Unpooled.wrappedBuffer(BLOCK, 0, length));
  }

  @Override
  public CompletableFuture<ByteBuf> sum(BlockPlace place, ChunkRequest.SumBlocks request) {
    throw new UnsupportedOperationException();
  }
}
