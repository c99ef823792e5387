package dev.ashlar.client.internal.session;

import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.message.Precondition;
import java.io.IOException;
import java.util.List;
import java.util.stream.Stream;

/** The conditions under which each thread of a client changes metadata. Thread-safe. */
public final class GuardScope {
  private final ScopedValue<List<Precondition>> active = ScopedValue.newInstance();

  GuardScope() {}

  /** Adds conditions to those of the calling thread for the duration of a call. */
  public <T, E extends IOException> T call(List<Precondition> added, Calls.Call<T, E> call)
      throws E {
    List<Precondition> all =
        Stream.concat(conditions().stream(), added.stream()).distinct().toList();
    return ScopedValue.where(active, all).call(call::run);
  }

  /** The conditions of the calling thread. */
  List<Precondition> conditions() {
    return active.orElse(List.of());
  }
}
