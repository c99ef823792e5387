package dev.ashlar.monitor.console;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class PageTest {
  @Test
  void pagesCoverTheListAndTheLastHasNoSuccessor() {
    List<Integer> all = IntStream.range(0, 2 * Page.SIZE).boxed().toList();
    assertEquals(new Page<>(200, all.subList(0, 100), 100), Page.of(all, 0));
    assertEquals(new Page<>(200, all.subList(100, 200), null), Page.of(all, 100));
    assertEquals(new Page<>(200, List.of(), null), Page.of(all, Long.MAX_VALUE));
  }
}
