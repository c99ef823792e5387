package dev.ashlar.client.internal.read;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertSame;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.client.StillWorld;
import dev.ashlar.client.internal.buffer.CacheBudget;
import dev.ashlar.client.internal.session.Interner;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.BlockToken;
import dev.ashlar.protocol.Policy;
import dev.ashlar.protocol.message.BlockPlace;
import dev.ashlar.protocol.message.ChunkPlace;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Test;

class ExtentCacheTest {
  private static final StoredChunk CHUNK =
      new StoredChunk(
          Policy.parse("mirror-2"),
          new ChunkPlace(
              0,
              1,
              1,
              0,
              10,
              10,
              1,
              1,
              List.of(),
              new int[0],
              new BlockToken(1, 1, 1, 1, 1, 0, 0, new byte[0])),
          false);

  private static final long ENTRY_BYTES = ExtentCache.heapBytes(new Extent(0, 1, CHUNK, 0));

  private long nowNs;
  private final CacheBudget budget = new CacheBudget(0, () -> nowNs);
  private final Interner interner = new Interner();
  private int fetches;
  private int prefetches;
  private int lastLimit;

  /** Sets the budget of all caches, and opens another one. */
  private ExtentCache cache(int budgetEntries) {
    budget.setLimit(budgetEntries * ENTRY_BYTES);
    return new ExtentCache(worldThatPrefetchesAtOnce(), budget, interner, this::versionOne);
  }

  /** Looks up the first extents in order, and returns how many pages that has fetched. */
  private int scan(ExtentCache cache, int count) throws AshlarException {
    int before = fetches;
    for (int offset = 0; offset < count; offset++) {
      assertEquals(offset, cache.at(offset).offset());
    }
    return fetches - before;
  }

  private ExtentPage versionOne(long offset, int limit) {
    fetches++;
    lastLimit = limit;
    return new ExtentPage(
        null,
        1,
        LongStream.range(offset, offset + limit)
            .mapToObj(at -> new Extent(at, at + 1, CHUNK, 0))
            .toList());
  }

  @Test
  void evictedExtentIsFetchedAgainAndNeverReadsAsAHole() throws Exception {
    ExtentCache cache = cache(0);
    assertFalse(cache.at(5).isHole());
    assertFalse(cache.at(5).isHole());
    assertEquals(2, fetches);
  }

  private StillWorld worldThatPrefetchesAtOnce() {
    return new StillWorld() {
      @Override
      public void startLight(String name, Runnable task) {
        prefetches++;
        task.run();
      }
    };
  }

  @Test
  void scanFetchesItsPagesAhead() throws Exception {
    ExtentCache cache = cache(32_768);
    for (int offset = 0; offset < 10_000; offset++) {
      assertEquals(offset, cache.at(offset).offset());
    }
    assertEquals(2, fetches - prefetches);
    assertEquals(12, prefetches);
  }

  @Test
  void scatteredLookupsFetchNothingAhead() throws Exception {
    ExtentCache cache = cache(32_768);
    for (int offset = 0; offset < 10_000; offset += 100) {
      assertEquals(offset, cache.at(offset).offset());
      assertEquals(offset + 10, cache.at(offset + 10).offset());
    }
    assertEquals(0, prefetches);
  }

  @Test
  void manyScatteredLookupsFetchLargerPages() throws Exception {
    ExtentCache cache = cache(32_768);
    Random random = new Random(1);
    for (int i = 0; i < 10_000; i++) {
      int offset = random.nextInt(10_000);
      assertEquals(offset, cache.at(offset).offset());
    }
    assertTrue(fetches < 300, fetches + " fetches");
  }

  @Test
  void scatteredLookupsInMoreThanTheCacheHoldsFetchSmallPages() throws Exception {
    ExtentCache cache = cache(32_768);
    for (long i = 0; i < 1_000; i++) {
      var _ = cache.at(i << 20);
    }
    assertEquals(ExtentPage.SMALL, lastLimit);
  }

  @Test
  void alignedLengthEndsWithTheLastExtentThatFits() throws Exception {
    ExtentSource tens = offset -> Extent.hole(offset / 10 * 10, offset / 10 * 10 + 10);
    assertEquals(27, tens.alignedLength(3, 29));
    assertEquals(20, tens.alignedLength(10, 20));
    assertEquals(5, tens.alignedLength(3, 5));
  }

  @Test
  void scanOfMoreThanTheCacheHoldsFetchesEachPageOnce() throws Exception {
    ExtentCache cache = cache(2_500);
    for (int offset = 0; offset < 10_000; offset++) {
      assertEquals(offset, cache.at(offset).offset());
    }
    assertEquals(13, fetches);
  }

  @Test
  void pageOvertakenByACommitDoesNotUndoIt() throws Exception {
    ExtentCache cache = cache(32_768);
    cache.apply(2, List.of(Extent.hole(3, 4)));
    assertFalse(cache.at(0).isHole());
    assertTrue(cache.at(3).isHole());
  }

  @Test
  void manyFilesStayWithinOneBudgetAndReturnItWhenClosed() throws Exception {
    List<ExtentCache> files = new ArrayList<>();
    for (int i = 0; i < 64; i++) {
      files.add(cache(3_000));
      scan(files.getLast(), 300);
      assertTrue(budget.usedBytes() <= 3_000 * ENTRY_BYTES);
    }
    assertTrue(budget.usedBytes() > 2_900 * ENTRY_BYTES);
    assertTrue(scan(files.getFirst(), 300) > 0);

    files.forEach(ExtentCache::close);
    scan(files.getFirst(), 1);
    files.getFirst().apply(2, List.of(Extent.hole(0, 1)));
    assertEquals(0, budget.usedBytes());
  }

  @Test
  void idleFileGivesItsShareToABusyOne() throws Exception {
    scan(cache(10_000), 10_000);
    nowNs += Duration.ofMinutes(1).toNanos();
    ExtentCache busy = cache(10_000);
    prefetches = 0;
    assertEquals(2, scan(busy, 7_000) - prefetches);
    assertEquals(0, scan(busy, 7_000));
  }

  @Test
  void scanDoesNotDisplaceASmallerBusyFile() throws Exception {
    ExtentCache small = cache(5_000);
    scan(small, 300);
    scan(cache(5_000), 20_000);
    assertEquals(0, scan(small, 300));
  }

  @Test
  void overlappingCommitsAreChargedForTheEntriesThatRemain() throws Exception {
    ExtentCache cache = cache(10_000);
    cache.apply(1, List.of(Extent.hole(0, Long.MAX_VALUE)));
    Random random = new Random(1);
    for (int version = 2; version < 500; version++) {
      long from = random.nextInt(1_000);
      long to = from + 1 + random.nextInt(20);
      cache.apply(version, List.of(new Extent(from, to, random.nextBoolean() ? CHUNK : null, 0)));
    }
    long bytes = 0;
    for (long offset = 0; offset < Long.MAX_VALUE; offset = cache.at(offset).end()) {
      bytes += ExtentCache.heapBytes(cache.at(offset));
    }
    assertEquals(bytes, budget.usedBytes());
    budget.setLimit(0);
    assertEquals(0, budget.usedBytes());
  }

  @Test
  void cachedExtentsShareTheirDiskAddressesAndPolicy() throws Exception {
    ExtentCache cache = cache(10);
    cache.apply(
        1, List.of(new Extent(0, 1, decodedChunk(), 0), new Extent(1, 2, decodedChunk(), 0)));
    StoredChunk first = cache.at(0).chunk();
    StoredChunk second = cache.at(1).chunk();
    assertEquals(decodedChunk(), first);
    assertSame(first.policy(), second.policy());
    assertSame(first.place().blocks().getFirst(), second.place().blocks().getFirst());
  }

  private static StoredChunk decodedChunk() {
    List<BlockPlace> blocks = List.of(new BlockPlace("a:1", 1, false));
    ChunkPlace other = CHUNK.place();
    return new StoredChunk(
        Policy.parse("mirror-1"),
        new ChunkPlace(1, 2, 3, 4, 5, 6, 7, 8, blocks, other.roots(), other.token()),
        true);
  }
}
