package dev.ashlar.cluster;

import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.protocol.AshlarException;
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
}
