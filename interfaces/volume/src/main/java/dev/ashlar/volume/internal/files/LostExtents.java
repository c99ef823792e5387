package dev.ashlar.volume.internal.files;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.FileReader;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.BlockLayout;
import dev.ashlar.protocol.Policy;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.ChunkPlace;
import dev.ashlar.protocol.message.ExtentReply;
import dev.ashlar.protocol.message.ExtentRequest;
import dev.ashlar.volume.log.RangeSet;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.function.LongPredicate;
import java.util.stream.IntStream;

/**
 * The lost chunks of a file.
 *
 * @param bytes the ranges of the file that lie in these chunks
 */
public record LostExtents(Set<Long> chunks, RangeSet bytes) {
  /** Finds chunks that a check has reported as lost in a version that the caller has pinned. */
  public static LostExtents in(AshlarFileSystem fs, Attr file, LongPredicate isLost)
      throws AshlarException {
    LostExtents found = new LostExtents(new HashSet<>(), new RangeSet());
    LogExtents.forEach(
        fs,
        file,
        0,
        file.size(),
        (extent, chunk) -> {
          if (isLost.test(chunk.place().chunk())) {
            found.chunks.add(chunk.place().chunk());
            found.bytes.add(extent.offset(), extent.end());
          }
        });
    return found;
  }

  /** The same in the present version of a file. */
  public static LostExtents in(AshlarFileSystem fs, long inode, LongPredicate isLost)
      throws AshlarException {
    try (FileReader file = fs.reader(inode)) {
      return in(fs, file.attr(), isLost);
    }
  }

  /** The bytes of a live file in chunks that the masters know to be lost. Reads no data. */
  public static RangeSet known(AshlarFileSystem fs, long inode) throws AshlarException {
    Set<Long> lost = new HashSet<>();
    ExtentRequest.ScanContent request = new ExtentRequest.ScanContent(inode, 0, 1);
    while (request != null && request.inode() == inode) {
      ExtentReply.ContentPage page = fs.admin().scanContent(request);
      page.files().stream()
          .flatMap(file -> file.chunks().stream())
          .filter(LostExtents::isLost)
          .forEach(chunk -> lost.add(chunk.place().chunk()));
      request = page.next();
    }
    return lost.isEmpty() ? new RangeSet() : in(fs, inode, lost::contains).bytes;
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

  /** Whether all of these copies of an index have lost the same bytes. */
  public static boolean overlap(List<LostExtents> copies) {
    RangeSet last = copies.getLast().bytes;
    return copies.getFirst().bytes.ranges().stream()
        .anyMatch(range -> last.overlaps(range.start(), range.end()));
  }
}
