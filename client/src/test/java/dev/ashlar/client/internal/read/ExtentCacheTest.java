package dev.ashlar.client.internal.read;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.client.StillWorld;
import dev.ashlar.protocol.BlockToken;
import dev.ashlar.protocol.Policy;
import dev.ashlar.protocol.RealWorld;
import dev.ashlar.protocol.message.ChunkPlace;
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

  private int fetches;
  private int prefetches;
  private int lastLimit;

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
    ExtentCache cache = new ExtentCache(RealWorld.INSTANCE, this::versionOne, 0);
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
    ExtentCache cache = new ExtentCache(worldThatPrefetchesAtOnce(), this::versionOne);
    for (int offset = 0; offset < 10_000; offset++) {
      assertEquals(offset, cache.at(offset).offset());
    }
    assertEquals(2, fetches - prefetches);
    assertEquals(12, prefetches);
  }

  @Test
  void scatteredLookupsFetchNothingAhead() throws Exception {
    ExtentCache cache = new ExtentCache(worldThatPrefetchesAtOnce(), this::versionOne);
    for (int offset = 0; offset < 10_000; offset += 100) {
      assertEquals(offset, cache.at(offset).offset());
      assertEquals(offset + 10, cache.at(offset + 10).offset());
    }
    assertEquals(0, prefetches);
  }

  @Test
  void manyScatteredLookupsFetchLargerPages() throws Exception {
    ExtentCache cache = new ExtentCache(worldThatPrefetchesAtOnce(), this::versionOne);
    Random random = new Random(1);
    for (int i = 0; i < 10_000; i++) {
      int offset = random.nextInt(10_000);
      assertEquals(offset, cache.at(offset).offset());
    }
    assertTrue(fetches < 300, fetches + " fetches");
  }

  @Test
  void scatteredLookupsInMoreThanTheCacheHoldsFetchSmallPages() throws Exception {
    ExtentCache cache = new ExtentCache(worldThatPrefetchesAtOnce(), this::versionOne);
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
    ExtentCache cache = new ExtentCache(worldThatPrefetchesAtOnce(), this::versionOne, 2_500);
    for (int offset = 0; offset < 10_000; offset++) {
      assertEquals(offset, cache.at(offset).offset());
    }
    assertEquals(13, fetches);
  }

  @Test
  void pageOvertakenByACommitDoesNotUndoIt() throws Exception {
    ExtentCache cache = new ExtentCache(RealWorld.INSTANCE, this::versionOne);
    cache.apply(2, List.of(Extent.hole(3, 4)));
    assertFalse(cache.at(0).isHole());
    assertTrue(cache.at(3).isHole());
  }
}
