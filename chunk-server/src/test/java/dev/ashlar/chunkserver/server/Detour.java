package dev.ashlar.chunkserver.server;

import dev.ashlar.chunkserver.store.BlockStore;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Proxy;
import org.jspecify.annotations.Nullable;

/** Proxies of a store that run a hook before each call, or answer in the store's place. */
public final class Detour {
  public interface Stop {
    void at(String method, Object[] arguments) throws Exception;
  }

  interface Answer {
    /** Returns the call's result, or null to pass the call on to the store. */
    @Nullable Object to(String method, Object[] arguments) throws Exception;
  }

  private Detour() {}

  public static BlockStore of(BlockStore store, Stop first) {
    return answering(
        store,
        (method, arguments) -> {
          first.at(method, arguments);
          return null;
        });
  }

  static BlockStore answering(BlockStore store, Answer other) {
    return (BlockStore)
        Proxy.newProxyInstance(
            BlockStore.class.getClassLoader(),
            new Class<?>[] {BlockStore.class},
            (_, method, arguments) -> {
              Object answer =
                  other.to(method.getName(), arguments == null ? new Object[0] : arguments);
              if (answer != null) {
                return answer;
              }
              try {
                return method.invoke(store, arguments);
              } catch (InvocationTargetException e) {
                throw e.getCause();
              }
            });
  }
}
