package dev.ashlar.simulation;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;

class FiberTest {
  /** Threads outside the simulation hold monitors too, such as that of the error stream. */
  @Test
  void simulatedTimeStandsStillWhileARealThreadHoldsAMonitor() {
    Scheduler scheduler = new Scheduler(new Trace(null));
    List<String> events = new ArrayList<>();
    Object monitor = new Object();
    Fiber fiber =
        new SimProcess(scheduler, "process")
            .start(
                "main",
                () -> {
                  synchronized (monitor) {
                    events.add("entered");
                  }
                });
    CompletableFuture<Boolean> held = new CompletableFuture<>();
    Thread.ofPlatform()
        .daemon()
        .start(() -> {
          synchronized (monitor) {
            held.complete(true);
            while (fiber.thread().getState() != Thread.State.BLOCKED) {
              Thread.onSpinWait();
            }
          }
        });
    var _ = held.join();
    scheduler.after(1, () -> events.add("later"));
    scheduler.runUntil(2);
    assertEquals(List.of("entered", "later"), events);
  }
}
