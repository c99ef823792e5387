package dev.ashlar.protocol.rpc;

import static org.junit.jupiter.api.Assertions.assertTrue;

import org.junit.jupiter.api.Test;

class EventLoopsTest {
  @Test
  void lastReleaseWaitsForTheThreads() {
    EventLoops loops = EventLoops.create("test", 1);
    loops.next().execute(() -> {});
    loops.close();
    assertTrue(loops.group().isTerminated());
  }
}
