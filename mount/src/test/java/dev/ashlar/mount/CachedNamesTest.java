package dev.ashlar.mount;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.protocol.message.NodeRequest;
import java.util.List;
import org.junit.jupiter.api.Test;

final class CachedNamesTest {
  private static final NodeRequest.Link TOP = new NodeRequest.Link(1, "top", 2);
  private static final NodeRequest.Link FILE = new NodeRequest.Link(2, "file", 3);

  private long nowNs;
  private final CachedNames names = new CachedNames(() -> nowNs);

  @Test
  void aStaleNameRefusesEachThreadOnceAndItsRetryCachesNothing() {
    names.add(TOP, 7, true);
    names.add(FILE, 7, true);
    assertEquals(List.of(FILE, TOP), names.leadingTo(3));
    assertTrue(names.refuse(List.of(TOP), 7));
    assertFalse(names.refuse(List.of(TOP), 7));
    NodeRequest.Link replacement = new NodeRequest.Link(1, "top", 4);
    assertFalse(names.add(replacement, 7, true));
    assertTrue(names.add(replacement, 8, true));
    assertTrue(names.refuse(List.of(TOP), 9));
  }

  @Test
  void namesFollowRenamesAndExpire() {
    names.add(TOP, 7, true);
    names.rename(1, "top", 5, "moved", false);
    assertEquals(List.of(new NodeRequest.Link(5, "moved", 2)), names.leadingTo(2));
    nowNs += 2_000_000_000L;
    assertEquals(List.of(), names.all());
  }
}
