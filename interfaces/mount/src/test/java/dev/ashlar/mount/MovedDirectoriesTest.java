package dev.ashlar.mount;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNotEquals;

import dev.ashlar.linux.FileStat;
import dev.ashlar.mount.MovedDirectories.Entry;
import dev.ashlar.mount.fuse.NodeInfo;
import java.time.Duration;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** Each test starts after a call has been retried, and has entered a temporary node. */
class MovedDirectoriesTest {
  private static final int THREAD = 7;
  private static final long INODE = 10;
  private static final Entry MOVED = new Entry(3, "job");
  private static final Entry RENAMED = new Entry(4, "job");

  private final TemporaryNodes temporary = new TemporaryNodes(1);
  private final MovedDirectories moved = new MovedDirectories(temporary);
  private long entered;

  private long lookup(Entry entry) {
    FileStat.Time time = FileStat.Time.ofNanos(0);
    FileStat stat = new FileStat(INODE, 0, 0, 040755, 2, 0, 0, 0, time, time, time);
    NodeInfo found = new NodeInfo(INODE, stat, Duration.ZERO, KernelCaching.TTL);
    return moved.lookedUp(THREAD, entry, found, System.nanoTime()).node();
  }

  @BeforeEach
  void enter() {
    lookup(new Entry(2, "job"));
    assertEquals(INODE, lookup(MOVED));
    entered = lookup(MOVED);
    assertNotEquals(INODE, entered);
    moved.attributesRead(THREAD, entered);
  }

  @Test
  void enteredNodeStaysThroughLookupsAndRenames() {
    assertEquals(entered, lookup(MOVED));
    moved.renamed(MOVED, RENAMED, false);
    assertEquals(entered, lookup(RENAMED));
  }

  @Test
  void nodeStaysUntilEveryReplyIsForgotten() {
    lookup(MOVED);
    moved.forget(entered, 1);
    assertEquals(INODE, temporary.inode(entered));
    moved.forget(entered, 1);
    assertEquals(INODE, lookup(MOVED));
  }

  @Test
  void originalNodeReturnsIfItIsInUse() {
    moved.attributesRead(THREAD + 1, INODE);
    assertEquals(INODE, lookup(MOVED));
  }

  @Test
  void nodeThatOnlyARenameHasUsedIsReplaced() {
    moved.renamed(MOVED, RENAMED, false);
    assertEquals(INODE, lookup(RENAMED));
  }
}
