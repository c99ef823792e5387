package dev.ashlar.volume.files;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.FileReader;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.BlockLayout;
import dev.ashlar.protocol.Policy;
import dev.ashlar.protocol.internal.damage.LostPiece;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.ChunkPlace;
import dev.ashlar.protocol.message.ExtentReply;
import dev.ashlar.protocol.message.ExtentRequest;
import dev.ashlar.volume.log.RangeSet;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.SequencedMap;
import java.util.Set;
import java.util.function.LongFunction;
import java.util.function.LongPredicate;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/**
 * Finds lost bytes of chunks in files. It remembers the last files, because all snapshots of a
 * volume share them. Not thread-safe.
 */
public final class LossFinder {
  private static final int REMEMBERED_FILES = 16;
  private static final List<ExtentReply.Range> WHOLE_CHUNK =
      List.of(new ExtentReply.Range(0, Long.MAX_VALUE));

  private final AshlarFileSystem fs;
  private final LongFunction<List<ExtentReply.Range>> lostRanges;
  private final SequencedMap<ExtentRequest.Pin, LostExtents> recent = new LinkedHashMap<>();
  private @Nullable StoreDamage lastStore;

  /**
   * @param lostRanges gives the lost ranges of a chunk, as offsets in it
   */
  public LossFinder(AshlarFileSystem fs, LongFunction<List<ExtentReply.Range>> lostRanges) {
    this.fs = fs;
    this.lostRanges = lostRanges;
  }

  /** A finder for chunks of which nothing is left. */
  public static LossFinder ofWholeChunks(AshlarFileSystem fs, LongPredicate isLost) {
    return new LossFinder(fs, chunk -> isLost.test(chunk) ? WHOLE_CHUNK : List.of());
  }

  /** Searches a version that the caller has pinned. */
  public LostExtents in(Attr file) throws AshlarException {
    ExtentRequest.Pin version = new ExtentRequest.Pin(file.inode(), file.version());
    LostExtents found = recent.get(version);
    if (found == null) {
      found = search(file);
    }
    recent.putLast(version, found);
    if (recent.size() > REMEMBERED_FILES) {
      recent.pollFirstEntry();
    }
    return found;
  }

  /** Searches the present version of a file. */
  public LostExtents in(long inode) throws AshlarException {
    try (FileReader file = fs.reader(inode)) {
      return in(file.attr());
    }
  }

  /** Searches a version of a store that the caller has pinned. */
  StoreDamage in(PinnedStore store) throws AshlarException {
    StoreDamage found = lastStore;
    if (found == null || !found.describes(store)) {
      Map<Integer, LostExtents> lanes = new HashMap<>();
      for (int lane : store.laneNumbers()) {
        lanes.put(lane, in(store.lane(lane).reader().attr()));
      }
      found = StoreDamage.find(store, lanes);
      lastStore = found;
    }
    return found;
  }

  private LostExtents search(Attr file) throws AshlarException {
    LostExtents found = new LostExtents(lostRanges);
    LogExtents.forEach(
        fs,
        file,
        0,
        file.size(),
        (extent, chunk) -> {
          if (!lostRanges.apply(chunk.place().chunk()).isEmpty()) {
            found.add(LostPiece.of(extent, chunk.place().chunk()));
          }
        });
    return found;
  }

  /** The bytes of a live file in chunks that the masters know to be lost. Reads no data. */
  public static RangeSet known(AshlarFileSystem fs, long inode) throws AshlarException {
    Set<Long> lost = new HashSet<>();
    ExtentRequest.ScanContent request = new ExtentRequest.ScanContent(inode, 0, 1);
    while (request != null && request.inode() == inode) {
      ExtentReply.ContentPage page = fs.admin().scanContent(request);
      page.files().stream()
          .flatMap(file -> file.chunks().stream())
          .filter(LossFinder::isLost)
          .forEach(chunk -> lost.add(chunk.place().chunk()));
      request = page.next();
    }
    RangeSet bytes = new RangeSet();
    if (!lost.isEmpty()) {
      ofWholeChunks(fs, lost::contains)
          .in(inode)
          .within(0, Long.MAX_VALUE)
          .forEach(piece -> bytes.add(piece.offset(), piece.end()));
    }
    return bytes;
  }

  private static boolean isLost(ExtentReply.Chunk chunk) {
    Policy policy = Policy.parse(chunk.policy());
    ChunkPlace place = chunk.place();
    long stored = BlockLayout.storedMask(policy, place.storedLength());
    return IntStream.range(0, policy.width())
            .filter(i -> (stored >>> i & 1) != 0 && !place.blocks().get(i).exists())
            .count()
        > policy.m();
  }
}
