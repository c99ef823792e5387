package dev.ashlar.master.journal;

import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.ArrayDeque;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class JournalDeletionsTest {
  private final Queue<CompletableFuture<Boolean>> requests = new ArrayDeque<>();
  private long nowNs;

  private CompletableFuture<Boolean> send(long disk, long journal) {
    CompletableFuture<Boolean> reply = new CompletableFuture<>();
    requests.add(reply);
    return reply;
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void diskIsLateUntilItAnswersOrLeavesService(boolean inService) {
    JournalDeletions deletions = new JournalDeletions(this::send, () -> nowNs);
    var _ = deletions.delete(1, 7);
    assertFalse(deletions.isLate(1));
    nowNs += 2_000_000_000L;
    assertTrue(deletions.isLate(1));
    assertFalse(deletions.isLate(2));

    requests.remove().complete(false);
    assertTrue(deletions.isLate(1));
    deletions.retry(_ -> inService);
    if (inService) {
      assertTrue(deletions.isLate(1));
      requests.remove().complete(true);
    }
    deletions.retry(_ -> inService);
    assertFalse(deletions.isLate(1));
    assertTrue(requests.isEmpty());
  }
}
