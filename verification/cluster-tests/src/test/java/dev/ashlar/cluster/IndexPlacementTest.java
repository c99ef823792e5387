package dev.ashlar.cluster;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.client.ProgressListener;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.message.RiskPage;
import dev.ashlar.protocol.message.StoreFileRow;
import dev.ashlar.protocol.message.VolumeReply;
import dev.ashlar.volume.files.LogExtents;
import java.io.IOException;
import java.util.Collections;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** The two copies of a store's index avoid each other's disks. */
@Tag("extended")
class IndexPlacementTest extends StoreFixture {
  @Override
  void configure() {
    cluster.empty().layout(2, "mirror-2");
  }

  @Test
  void noDiskHasAPartOfBothCopies() throws IOException {
    int[] tags = createFilled("apart", 64);
    for (int number = 2; number < 10; number++) {
      overwrite("apart", tags, number, 1, number);
      volumes.snapshot(name("apart@s" + number));
      absorbAll();
    }

    List<VolumeReply.StoreFile> copies = storeFiles("apart", StoreFileRow.Kind.INDEX);
    Set<Long> first = disksOf(copies.getFirst());
    Set<Long> second = disksOf(copies.getLast());
    assertFalse(first.isEmpty() || second.isEmpty());
    assertTrue(Collections.disjoint(first, second), first + " and " + second);
  }

  private Set<Long> disksOf(VolumeReply.StoreFile file) throws AshlarException {
    Set<Long> disks = new HashSet<>();
    LogExtents.forEach(
        fs,
        file.file(),
        0,
        file.file().size(),
        (_, chunk) -> chunk.place().blocks().forEach(block -> disks.add(block.disk())));
    return disks;
  }

  @Test
  void riskIgnoresTheLossOfOneCopy() throws IOException {
    volumes.create(name("wide"), 1 << 20, "");
    overwrite("wide", new int[1], 0, 1, 1);
    volumes.snapshot(name("wide@s"));
    absorbAll();
    // The lanes survive any two disks, so only the index is at risk.
    for (VolumeReply.StoreFile lane : storeFiles("wide", StoreFileRow.Kind.LANE)) {
      var _ = fs.reencode(lane.file().inode(), "mirror-3", ProgressListener.NONE);
    }
    List<VolumeReply.StoreFile> copies = storeFiles("wide", StoreFileRow.Kind.INDEX);
    Set<Long> disks = disksOf(copies.getFirst());
    assertEquals(2, disks.size());
    assertFalse(isAtRisk("/.volumes/wide@s", disks));
    disks.addAll(disksOf(copies.getLast()));
    assertTrue(isAtRisk("/.volumes/wide@s", disks));
  }

  private boolean isAtRisk(String path, Set<Long> disks) throws AshlarException {
    long[] ids = disks.stream().mapToLong(Long::longValue).toArray();
    return fs.admin().risk(ids, RiskPage.Cursor.START).files().stream()
        .anyMatch(file -> file.path().equals(path));
  }
}
