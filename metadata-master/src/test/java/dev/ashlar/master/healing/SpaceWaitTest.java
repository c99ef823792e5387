package dev.ashlar.master.healing;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.util.List;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;

class SpaceWaitTest {
  private static final Stall SPACE = new Stall(Stall.Reason.NO_SPACE, 1, "");
  private static final Stall SOURCES = new Stall(Stall.Reason.TOO_FEW_SOURCES, 1, "");
  private static final List<Stall> BOTH = List.of(SPACE, SOURCES);

  private final SpaceWait spaceWait = new SpaceWait();

  private List<Stall> at(int second, boolean advancing) {
    return spaceWait.filter(BOTH, advancing, TimeUnit.SECONDS.toNanos(second));
  }

  @Test
  void aWaitIsAStallOnceTheRebuildRests() {
    assertEquals(List.of(SOURCES), at(0, true));
    assertEquals(List.of(SOURCES), at(3, false));
    assertEquals(BOTH, at(4, false));
  }

  @Test
  void aLongWaitIsAStallWhileOtherBlocksAreRebuilt() {
    for (int second = 0; second < 60; second++) {
      assertEquals(List.of(SOURCES), at(second, true));
    }
    assertEquals(BOTH, at(60, true));
    assertEquals(List.of(SOURCES), at(100, true), "a new wait");
  }
}
