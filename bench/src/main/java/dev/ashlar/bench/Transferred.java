package dev.ashlar.bench;

import org.jspecify.annotations.NullMarked;
import org.openjdk.jmh.annotations.AuxCounters;
import org.openjdk.jmh.annotations.Scope;
import org.openjdk.jmh.annotations.State;

/** The secondary JMH result {@code megabytes}: 10^6 bytes of user data per second. */
@NullMarked
@State(Scope.Thread)
@AuxCounters(AuxCounters.Type.OPERATIONS)
public class Transferred {
  public double megabytes;

  void add(long bytes) {
    megabytes += bytes / 1e6;
  }
}
