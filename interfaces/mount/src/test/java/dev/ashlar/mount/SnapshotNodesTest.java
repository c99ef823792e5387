package dev.ashlar.mount;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;

import dev.ashlar.linux.Errno;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.SnapshotIds;
import org.junit.jupiter.api.Test;

class SnapshotNodesTest {
  private static final long LIST = SnapshotIds.of(SnapshotIds.LIST_SLOT, 5);
  private static final long TOP = SnapshotIds.of(3, 5);

  private long owner = 10;
  private final SnapshotNodes nodes = new SnapshotNodes(_ -> owner);

  @Test
  void nodeOfARemovedSnapshotNeverShowsALaterOne() throws AshlarException {
    nodes.found(LIST, TOP);
    long held = nodes.node(TOP);
    owner = 0;
    nodes.confirm(held);
    owner = 20;
    assertEquals(Errno.ESTALE, assertThrows(Errno.class, () -> nodes.confirm(held)).number());

    nodes.found(LIST, TOP);
    long later = nodes.node(TOP);
    assertNotEquals(held, later);
    nodes.confirm(later);
    assertEquals(TOP, nodes.inode(later));
    assertThrows(Errno.class, () -> nodes.inode(held));

    owner = 30;
    nodes.found(LIST, TOP);
    assertThrows(Errno.class, () -> nodes.inode(later));
  }

  @Test
  void otherNodesCostNoQuery() throws AshlarException {
    SnapshotNodes offline =
        new SnapshotNodes(_ -> {
          throw new AssertionError();
        });
    for (long id : new long[] {5, -5, LIST}) {
      offline.confirm(id);
      assertEquals(id, offline.inode(offline.node(id)));
    }
  }
}
