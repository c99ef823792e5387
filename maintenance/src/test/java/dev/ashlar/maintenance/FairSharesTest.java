package dev.ashlar.maintenance;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNull;

import java.util.LinkedHashSet;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** The entries of a directory get equal shares of background work. */
final class FairSharesTest {
  private final FairShares<String> shares = new FairShares<>(path -> path);

  private List<String> turns(int count) {
    return Stream.generate(() -> shares.next(_ -> true)).limit(count).toList();
  }

  @Test
  void entriesOfADirectoryGetEqualSharesAcrossUpdates() {
    shares.update(new LinkedHashSet<>(List.of("/a/1", "/a/2", "/a/3", "/a/4", "/b")));
    assertEquals(List.of("/a/1", "/b", "/a/2"), turns(3));
    assertEquals(0.125, shares.share("/a/1"));
    assertEquals(0.5, shares.share("/b"));

    shares.update(new LinkedHashSet<>(List.of("/a/0", "/a/1", "/a/4", "/b")));
    assertEquals(List.of("/b", "/a/4", "/b", "/a/1", "/b", "/a/0"), turns(6));
    assertNull(shares.next(_ -> false));
  }
}
