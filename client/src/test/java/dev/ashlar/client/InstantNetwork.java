package dev.ashlar.client;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.RealWorld;
import dev.ashlar.protocol.World;
import dev.ashlar.protocol.rpc.Role;
import dev.ashlar.protocol.rpc.RpcClient;
import dev.ashlar.protocol.rpc.RpcSender;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Proxy;

/**
 * Connects a client whose clock stops during requests and skips machine stalls, so that no server
 * ever appears slow.
 */
final class InstantNetwork implements AutoCloseable {
  private static final long MAX_STEP_NS = 5_000_000;

  private final RpcClient toMasters = new RpcClient("test-to-master", Role.MASTER);
  private final RpcClient toServers = new RpcClient("test-to-server", Role.CHUNK_SERVER);
  private int requests;
  private long realNs = System.nanoTime();
  private long clockNs;

  AshlarFileSystem connect(ClientConfig config) throws AshlarException {
    World world =
        (World)
            Proxy.newProxyInstance(
                World.class.getClassLoader(),
                new Class<?>[] {World.class},
                (_, method, arguments) -> {
                  try {
                    return method.getName().equals("nanoTime")
                        ? advance(0)
                        : method.invoke(RealWorld.INSTANCE, arguments);
                  } catch (InvocationTargetException e) {
                    throw e.getCause();
                  }
                });
    RpcSender counted =
        (address, message, payload, timeout) -> {
          advance(1);
          return toServers
              .send(address, message, payload, timeout)
              .whenComplete((_, _) -> advance(-1));
        };
    return AshlarFileSystem.connect(config, world, toMasters, counted);
  }

  private synchronized long advance(int moreRequests) {
    long now = System.nanoTime();
    clockNs += requests == 0 ? Math.min(now - realNs, MAX_STEP_NS) : 0;
    realNs = now;
    requests += moreRequests;
    return clockNs;
  }

  @Override
  public void close() {
    toMasters.close();
    toServers.close();
  }
}
