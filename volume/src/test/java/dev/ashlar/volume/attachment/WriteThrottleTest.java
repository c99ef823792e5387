package dev.ashlar.volume.attachment;

import static org.junit.jupiter.api.Assertions.assertEquals;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.World;
import dev.ashlar.volume.engine.FreeSpace;
import java.lang.reflect.Proxy;
import org.junit.jupiter.api.Test;

final class WriteThrottleTest {
  private long nowNs;
  private boolean overwrites = true;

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
  private double period(boolean overloaded) throws AshlarException {
    return period(1L << 40, 1L << 39, overloaded);
  }

  private double period(long capacity, long free, boolean overloaded) throws AshlarException {
    throttle.update(new FreeSpace(capacity, free, free), overloaded);
    int writes = 0;
    for (long endNs = nowNs + 5_000_000_000L; nowNs < endNs; writes++) {
      throttle.admit(64 << 10, () -> overwrites);
      nowNs += 1_000_000_000 / 64;
    }
    return writes / 16.0;
  }

  @Test
  void evenASlowGuestIsHalvedDownToAFloorAndThenReleased() throws AshlarException {
    assertEquals(20, period(false), 0.2);
    for (double expected : new double[] {10, 5, 2.5, 2, 2}) {
      assertEquals(expected, period(true), 0.4);
    }
    assertEquals(20, period(false), 0.2);
  }

  @Test
  void overwritesLeaveTheHeadroomOfASmallClusterUntilDataHasTakenIt() throws AshlarException {
    long capacity = 400 << 20;
    assertEquals(20, period(capacity, 100 << 20, false), 0.2);
    assertEquals(5, period(capacity, 33 << 20, false), 0.3);
    assertEquals(0.25, period(capacity, 10 << 20, false), 0.2);

    overwrites = false;
    assertEquals(20, period(capacity, 10 << 20, false), 0.2);

    overwrites = true;
    nowNs += 90_000_000_000L;
    assertEquals(20, period(capacity, 10 << 20, false), 0.2);
    assertEquals(20, period(capacity, 28 << 20, false), 0.2);
  }

  @Test
  void nearlyFullLargeClusterSlowsNobody() throws AshlarException {
    assertEquals(20, period(100L << 40, 1 << 20, false), 0.2);
  }
}
