package dev.ashlar.mount;

import static org.junit.jupiter.api.Assertions.assertEquals;

import dev.ashlar.mount.MovedDirectories.Entry;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Test;

class RecentLookupsTest {
  private final RecentLookups recent = new RecentLookups();
  private long nowNs;

  private List<String> found(int thread, String name, long inode) {
    return recent.found(thread, new Entry(1, name), inode, nowNs, nowNs).stream()
        .map(Entry::name)
        .toList();
  }

  @Test
  void sourceOutlastsAPauseAndRepeatedLookupsOfTheTarget() {
    found(7, "source", 10);
    nowNs += Duration.ofHours(1).toNanos();
    assertEquals(List.of(), found(7, "target", 11));
    assertEquals(List.of("source"), found(7, "target", 10));
    assertEquals(List.of("source"), found(7, "target", 10));
  }

  @Test
  void otherThreadsAndLaterWalksAreNoRename() {
    found(7, "source", 10);
    assertEquals(List.of(), found(8, "target", 10));
    found(7, "parent", 2);
    assertEquals(List.of(), found(7, "target", 10));
  }

  @Test
  void usedInodesAndRemovedNamesAreForgotten() {
    found(7, "first", 10);
    recent.used(7, 10);
    assertEquals(List.of(), found(7, "second", 10));
    recent.removed(new Entry(1, "second"), nowNs++);
    assertEquals(List.of(), found(7, "third", 10));
    found(7, "second", 11);
    assertEquals(List.of("second"), found(7, "third", 11));
  }

  @Test
  void threadsWithoutAnIdMayInterleaveForAWhile() {
    found(0, "source", 10);
    found(0, "parent", 2);
    found(0, "other", 3);
    assertEquals(List.of("source"), found(0, "target", 10));
    nowNs += Duration.ofMinutes(1).toNanos();
    assertEquals(List.of(), found(0, "target", 10));
  }
}
