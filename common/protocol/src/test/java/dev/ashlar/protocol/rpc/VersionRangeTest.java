package dev.ashlar.protocol.rpc;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.util.OptionalInt;
import org.junit.jupiter.api.Test;

final class VersionRangeTest {
  @Test
  void previousReleaseFindsItsVersionInTheOffer() {
    VersionRange offered = VersionRange.decode(VersionRange.SUPPORTED.encode());
    assertEquals(OptionalInt.of(1), new VersionRange(1, 1).negotiate(offered));
  }

  @Test
  void newestCommonVersionIsChosen() {
    VersionRange range = VersionRange.decode(0x0302);
    assertEquals(new VersionRange(2, 5), range);
    assertEquals(OptionalInt.of(3), range.negotiate(new VersionRange(1, 3)));
    assertEquals(OptionalInt.of(5), range.negotiate(new VersionRange(5, 9)));
    assertEquals(OptionalInt.empty(), range.negotiate(new VersionRange(1, 1)));
    assertEquals(OptionalInt.empty(), range.negotiate(new VersionRange(6, 7)));
  }
}
