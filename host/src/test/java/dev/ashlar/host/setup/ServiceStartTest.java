package dev.ashlar.host.setup;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.host.setup.membership.Cluster;
import dev.ashlar.protocol.World;
import java.lang.reflect.Proxy;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

/** How long the set-up commands wait for a service. */
class ServiceStartTest {
  private long nowNs;

  /** Has only a clock, which advances with each sleep. */
  private final World world =
      (World)
          Proxy.newProxyInstance(
              World.class.getClassLoader(),
              new Class<?>[] {World.class},
              (_, method, arguments) ->
                  method.getName().equals("sleep") ? nowNs += (long) arguments[0] : nowNs);

  private long minutes() {
    return nowNs / 60_000_000_000L;
  }

  @Test
  void waitsWhileAMasterRestoresItsStore() throws Exception {
    List<String> shown = new ArrayList<>();
    assertTrue(
        Cluster.awaitStart(world, () -> minutes() == 10, () -> minutes() + " GiB", shown::add));
    assertEquals(10, shown.size());
  }

  @Test
  void givesUpThreeMinutesAfterTheLastProgress() throws Exception {
    assertFalse(
        Cluster.awaitStart(world, () -> false, () -> Math.min(minutes(), 5) + " GiB", _ -> {}));
    assertEquals(8, minutes());
  }
}
