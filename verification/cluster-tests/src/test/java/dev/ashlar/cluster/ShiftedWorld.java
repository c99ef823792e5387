package dev.ashlar.cluster;

import dev.ashlar.protocol.RealWorld;
import dev.ashlar.protocol.World;
import java.lang.reflect.Proxy;
import java.util.function.LongSupplier;

/** The real world with another monotonic clock. */
final class ShiftedWorld {
  private ShiftedWorld() {}

  static World of(LongSupplier nanoTime) {
    return (World)
        Proxy.newProxyInstance(
            World.class.getClassLoader(),
            new Class<?>[] {World.class},
            (_, method, arguments) ->
                method.getName().equals("nanoTime")
                    ? (Object) nanoTime.getAsLong()
                    : method.invoke(RealWorld.INSTANCE, arguments));
  }
}
