package dev.ashlar.volume.attachment;

import static org.junit.jupiter.api.Assertions.assertEquals;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.World;
import java.lang.reflect.Proxy;
import org.junit.jupiter.api.Test;

final class WriteThrottleTest {
  private long nowNs;

  private final World world =
      (World)
          Proxy.newProxyInstance(
              World.class.getClassLoader(),
              new Class<?>[] {World.class},
              (_, method, arguments) -> {
                nowNs += method.getName().equals("sleep") ? (long) arguments[0] : 0;
                return method.getName().equals("sleep") ? null : (Object) nowNs;
              });

  private final WriteThrottle throttle = new WriteThrottle(world);

  /** The MiB that a guest writes in five seconds, if it could write four a second. */
  private double period(boolean active) throws AshlarException {
    throttle.setActive(active);
    int writes = 0;
    for (long endNs = nowNs + 5_000_000_000L; nowNs < endNs; writes++) {
      throttle.admit(64 << 10);
      nowNs += 1_000_000_000 / 64;
    }
    return writes / 16.0;
  }

  @Test
  void evenASlowGuestIsHalvedDownToAFloorAndThenReleased() throws AshlarException {
    assertEquals(20, period(false), 0.2);
    for (double expected : new double[] {10, 5, 2.5, 2, 2}) {
      assertEquals(expected, period(true), 0.2);
    }
    assertEquals(20, period(false), 0.2);
  }
}
