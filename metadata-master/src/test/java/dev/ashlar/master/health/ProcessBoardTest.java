package dev.ashlar.master.health;

import static org.junit.jupiter.api.Assertions.assertEquals;

import dev.ashlar.protocol.internal.process.ClientProcess;
import java.time.Duration;
import java.util.List;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Test;

final class ProcessBoardTest {
  private long nowNs;
  private final ProcessBoard board = new ProcessBoard(() -> nowNs);

  private void report(long pid, String tenant) {
    board.recordClient(new ClientProcess("mount", "host", pid, "0.6.0", "/ on /mnt"), tenant);
  }

  @Test
  void silentClientDisappears() {
    report(1, "");
    report(2, "");
    nowNs += Duration.ofSeconds(10).toNanos();
    report(2, "");
    nowNs += Duration.ofSeconds(10).toNanos();
    assertEquals(List.of(2L), board.list().clients().stream().map(ClientProcess::pid).toList());
  }

  @Test
  void tenantCannotDisplaceOthers() {
    LongStream.range(0, 2_000).forEach(pid -> report(pid, "tenant"));
    report(9_999, "");
    assertEquals(51, board.list().clients().size());
    assertEquals(9_999, board.list().clients().getLast().pid());
  }
}
