package dev.ashlar.master.raft.replication;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;
import static org.junit.jupiter.api.Assertions.assertNotNull;
import static org.junit.jupiter.api.Assertions.assertSame;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.fail;

import dev.ashlar.master.raft.ReplicationException;
import dev.ashlar.master.raft.log.Entry;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;

/** Which commands share a log entry. The fake log completes entries when the test says so. */
final class ProposalBatcherTest {
  private static final Duration LONG = Duration.ofSeconds(60);
  private static final int IN_FLIGHT = 2;

  private record Appended(Entry entry, CompletableFuture<List<byte[]>> done) {
    int size() {
      return entry.commands().size();
    }

    /** Answers each command with itself. */
    void succeed() {
      done.complete(entry.commands());
    }
  }

  private final BlockingQueue<Appended> log = new LinkedBlockingQueue<>();
  private final BlockingQueue<Throwable> fatal = new LinkedBlockingQueue<>();
  private int number;

  private ProposalBatcher newBatcher(Duration gather) {
    return new ProposalBatcher(
        "test",
        entry -> {
          Appended a = new Appended(entry, new CompletableFuture<>());
          log.add(a);
          return a.done;
        },
        () -> 7,
        gather,
        (why, cause) -> fatal.add(cause));
  }

  private Appended next() throws InterruptedException {
    Appended a = log.poll(LONG.toSeconds(), TimeUnit.SECONDS);
    assertNotNull(a, "an entry");
    return a;
  }

  private List<CompletableFuture<byte[]>> propose(ProposalBatcher batcher, int count) {
    List<CompletableFuture<byte[]>> replies = new ArrayList<>();
    for (int i = 0; i < count; i++) {
      replies.add(batcher.propose(new byte[] {(byte) number++}));
    }
    return replies;
  }

  @Test
  void commandsAreBatchedWhileEntriesAreInFlight() throws Exception {
    try (ProposalBatcher batcher = newBatcher(Duration.ZERO)) {
      List<CompletableFuture<byte[]>> replies = new ArrayList<>();
      List<Appended> underWay = new ArrayList<>();
      for (int i = 0; i < IN_FLIGHT; i++) {
        replies.addAll(propose(batcher, 1));
        underWay.add(next());
      }
      replies.addAll(propose(batcher, 5));
      underWay.getFirst().succeed();
      Appended five = next();
      assertEquals(5, five.size());
      five.succeed();
      underWay.getLast().succeed();
      for (int i = 0; i < replies.size(); i++) {
        assertArrayEquals(new byte[] {(byte) i}, outcome(replies.get(i)));
      }
    }
  }

  /** Clients often send again right after a reply, so the batcher waits for them. */
  @Test
  void anEntryWaitsForAsManyCommandsAsWereAnswered() throws Exception {
    try (ProposalBatcher batcher = newBatcher(LONG)) {
      fill(batcher, 3);
      var _ = propose(batcher, 1);
      var _ = propose(batcher, 1);
      var _ = propose(batcher, 1);
      assertEquals(3, next().size());
    }
  }

  @Test
  void callersOfTwoEntriesThatAreAnsweredTogetherShareTheNext() throws Exception {
    try (ProposalBatcher batcher = newBatcher(LONG)) {
      fill(batcher, 3);
      var _ = propose(batcher, 3);
      Appended three = next();
      var _ = propose(batcher, 1);
      Appended one = next();
      three.succeed();
      one.succeed();
      for (int i = 0; i < 4; i++) {
        var _ = propose(batcher, 1);
      }
      assertEquals(4, next().size());
    }
  }

  @Test
  void batchingDelayIsBounded() throws Exception {
    try (ProposalBatcher batcher = newBatcher(Duration.ofMillis(1))) {
      fill(batcher, 3);
      var _ = propose(batcher, 1);
      assertEquals(1, next().size());
    }
  }

  @Test
  void singleClientIsNotDelayed() throws Exception {
    try (ProposalBatcher batcher = newBatcher(LONG)) {
      for (int i = 0; i < 3; i++) {
        var _ = propose(batcher, 1);
        Appended one = next();
        assertEquals(1, one.size());
        one.succeed();
      }
    }
  }

  @Test
  void closingCompletesAllWaitingProposals() throws Exception {
    CompletableFuture<byte[]> reply;
    try (ProposalBatcher batcher = newBatcher(LONG)) {
      fill(batcher, 3);
      reply = propose(batcher, 1).getFirst();
      awaitGathering();
    }
    next().succeed();
    assertArrayEquals(new byte[] {(byte) (number - 1)}, outcome(reply));
  }

  /** Waits until the batcher's thread has taken a command and is waiting for more. */
  private static void awaitGathering() {
    long deadline = System.nanoTime() + LONG.toNanos();
    while (Thread.getAllStackTraces().entrySet().stream()
        .noneMatch(e ->
            e.getKey().getName().equals("test-submit")
                && Arrays.stream(e.getValue())
                    .anyMatch(frame -> frame.getMethodName().equals("awaitBatch")))) {
      if (System.nanoTime() - deadline > 0) {
        fail("The grouper does not wait for more commands");
      }
      Thread.onSpinWait();
    }
  }

  @Test
  void failedEntryFailsAllItsCommands() throws Exception {
    try (ProposalBatcher batcher = newBatcher(LONG)) {
      fill(batcher, 3);
      List<CompletableFuture<byte[]>> replies = propose(batcher, 3);
      next()
          .done
          .completeExceptionally(
              new ReplicationException(ReplicationException.Kind.NOT_LEADER, "not any more"));
      for (CompletableFuture<byte[]> reply : replies) {
        ExecutionException e = assertThrows(ExecutionException.class, () -> outcome(reply));
        assertInstanceOf(ReplicationException.class, e.getCause());
      }
    }
  }

  /** A leader that can no longer submit entries would block every client. */
  @Test
  void errorDuringSubmissionStopsTheMaster() throws Exception {
    OutOfMemoryError error = new OutOfMemoryError("a test");
    try (ProposalBatcher batcher =
        new ProposalBatcher(
            "test",
            entry -> {
              throw error;
            },
            () -> 7,
            LONG,
            (why, cause) -> fatal.add(cause))) {
      var _ = propose(batcher, 1);
      assertSame(error, fatal.poll(LONG.toSeconds(), TimeUnit.SECONDS));
      ExecutionException e =
          assertThrows(ExecutionException.class, () -> outcome(propose(batcher, 1).getFirst()));
      assertInstanceOf(ReplicationException.class, e.getCause());
    }
  }

  private static byte[] outcome(CompletableFuture<byte[]> reply) throws Exception {
    return reply.get(LONG.toSeconds(), TimeUnit.SECONDS);
  }

  /** Leaves the batcher idle, just after it has answered {@code count} commands. */
  private void fill(ProposalBatcher batcher, int count) throws InterruptedException {
    List<Appended> underWay = new ArrayList<>();
    for (int i = 0; i < IN_FLIGHT; i++) {
      var _ = propose(batcher, 1);
      underWay.add(next());
    }
    var _ = propose(batcher, count - 1);
    underWay.getFirst().succeed();
    Appended filled = next();
    assertEquals(count - 1, filled.size());
    underWay.getLast().succeed(); // late, so that it counts for the next entry
    filled.succeed();
  }
}
