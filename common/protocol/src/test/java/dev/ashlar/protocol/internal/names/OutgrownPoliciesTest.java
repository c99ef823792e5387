package dev.ashlar.protocol.internal.names;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertEquals;

import org.junit.jupiter.api.Test;

class OutgrownPoliciesTest {
  @Test
  void storedFormKeepsTheEarlierDefaultsAcrossAFurtherChange() {
    OutgrownPolicies stored = OutgrownPolicies.parse("mirror-3 mirror-1 mirror-2".getBytes(UTF_8));
    assertEquals("mirror-3", stored.target());
    assertEquals(
        "mirror-2 mirror-1 mirror-3", new String(stored.followedBy("mirror-2").toBytes(), UTF_8));
  }
}
