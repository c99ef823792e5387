package dev.ashlar.host.setup;

import static org.junit.jupiter.api.Assertions.assertEquals;

import dev.ashlar.protocol.message.Inventory;
import java.util.List;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** When a host that is shutting down may stop its servers. */
class ShutdownGateTest {
  private static Inventory.Server server(String name, String condition) {
    return new Inventory.Server(
        name,
        name + ":1",
        name,
        condition.equals("down") ? "down" : "up",
        "active",
        1,
        0,
        0,
        condition.equals("stopping") ? 1 : 0,
        null);
  }

  @ParameterizedTest
  @CsvSource({
    "running, running, true",
    "stopping, running, false",
    "down, running, false",
    "down, stopping, true"
  })
  void hostWaitsOnlyWhileOneIsAwayAndAnotherStillRuns(
      String second, String third, boolean mayStop) {
    assertEquals(
        mayStop,
        ShutdownGate.mayStop(
            "a", List.of(server("a", "stopping"), server("b", second), server("c", third))));
  }
}
