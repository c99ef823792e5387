package dev.ashlar.master.history;

import static dev.ashlar.master.history.Points.START_MS;
import static dev.ashlar.master.history.Points.STEP_MS;
import static dev.ashlar.master.history.Points.point;
import static org.junit.jupiter.api.Assertions.assertEquals;

import dev.ashlar.master.state.log.LogCommand.AppendTimeSeries;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;

class HistoryWriterTest {
  private static final long BUSY = 1 << 30;

  private final List<AppendTimeSeries> commands = new ArrayList<>();
  private CompletableFuture<Boolean> outcome = CompletableFuture.completedFuture(true);
  private final HistoryWriter writer =
      new HistoryWriter(command -> {
        commands.add(command);
        return outcome;
      });
  private long nowMs;

  /** Adds a point every five minutes, and flushes every ten seconds. */
  private void run(int points, long written) {
    for (int i = 0; i < points; i++) {
      writer.add(point(START_MS + nowMs, 50, written));
      for (long end = nowMs + STEP_MS; nowMs < end; nowMs += 10_000) {
        writer.flush(nowMs * 1_000_000);
      }
    }
  }

  private List<Integer> sizes() {
    return commands.stream().map(command -> command.points().size()).toList();
  }

  @Test
  void idleDayTakesOneCommandAnHour() {
    run(288, 4096);
    assertEquals(24, commands.size());
    assertEquals(List.of(), writer.unstored());
  }

  @Test
  void trafficIsStoredAtOnceWithTheIdlePointsBeforeIt() {
    run(3, 0);
    run(2, BUSY);
    assertEquals(List.of(4, 1), sizes());
  }

  @Test
  void oneCommandIsInFlightAtATime() {
    outcome = new CompletableFuture<>();
    run(3, BUSY);
    assertEquals(List.of(1), sizes());
    outcome.complete(true);
    run(1, BUSY);
    assertEquals(List.of(1, 3), sizes());
  }

  @Test
  void lastDayIsStoredWhenTheStoreAcceptsItAgain() {
    outcome = CompletableFuture.completedFuture(false);
    run(1000, BUSY);
    assertEquals(1000 * 10, commands.size()); // one attempt in 30 s
    assertEquals(288, writer.unstored().size());
    commands.clear();
    outcome = CompletableFuture.completedFuture(true);
    run(1, BUSY);
    assertEquals(24, commands.size());
    assertEquals(START_MS + 713 * STEP_MS, commands.getFirst().points().getFirst().timeMs());
    assertEquals(List.of(), writer.unstored());
  }
}
