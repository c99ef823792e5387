package dev.ashlar.volume.engine;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;
import java.util.concurrent.Semaphore;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;
import java.util.function.IntToLongFunction;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

@Timeout(120)
final class GroupCommitTest {
  private final AtomicInteger flushes = new AtomicInteger();
  private final Semaphore gate = new Semaphore(0);
  private volatile boolean failing;
  private long nowNs;
  private final GroupCommit commits =
      new GroupCommit(() -> {
        flushes.incrementAndGet();
        gate.acquireUninterruptibly();
        if (failing) {
          throw new AshlarException(ErrorCode.NO_SPACE, "full");
        }
      });

  private static void await(BooleanSupplier condition) {
    while (!condition.getAsBoolean()) {
      assertFalse(Thread.interrupted(), "The test timed out");
      LockSupport.parkNanos(1_000_000);
    }
  }

  /** Starts writers one after the other, and returns when all of them wait. */
  private List<FutureTask<?>> start(int count) {
    List<FutureTask<?>> writers = new ArrayList<>();
    for (int i = 0; i < count; i++) {
      FutureTask<?> writer =
          new FutureTask<>(() -> {
            commits.flush();
            return true;
          });
      Thread thread = Thread.ofPlatform().daemon().start(writer);
      await(() -> thread.getState().name().endsWith("WAITING"));
      writers.add(writer);
    }
    return writers;
  }

  @Test
  void writersThatArriveDuringAFlushShareTheNextOne() throws Exception {
    List<FutureTask<?>> writers = start(8);
    gate.release();
    writers.removeFirst().get();
    await(() -> flushes.get() == 2);
    assertFalse(writers.stream().anyMatch(FutureTask::isDone));

    gate.release();
    for (FutureTask<?> writer : writers) {
      writer.get();
    }
    assertEquals(2, flushes.get());
  }

  @Test
  void failedFlushFailsEveryWriterOfItsGroup() {
    List<FutureTask<?>> writers = start(4);
    failing = true;
    gate.release(100);
    for (FutureTask<?> writer : writers) {
      assertEquals(
          "full", assertThrows(ExecutionException.class, writer::get).getCause().getMessage());
    }
  }

  /** Returns how many of 1,000 commits of eight writers' stream had all of them. */
  private int wholeGroups(GroupSize size, IntToLongFunction timePerWrite) {
    return wholeGroups(size, timePerWrite, 1_000);
  }

  private int wholeGroups(GroupSize size, IntToLongFunction timePerWrite, int commits) {
    int whole = 0;
    for (int i = 0; i < commits; i++) {
      size.observe(8);
      int writers = size.wanted();
      size.closed();
      whole += writers == 8 ? 1 : 0;
      long stall = i % 50 == 7 ? 1_000 : 0;
      nowNs += writers * (timePerWrite.applyAsLong(writers) + stall);
      size.committed(writers, nowNs);
    }
    return whole;
  }

  @Test
  void groupSizeFollowsTheHigherThroughputDespiteStalls() {
    GroupSize size = new GroupSize();
    assertEquals(905, wholeGroups(size, writers -> writers == 8 ? 50 : 70), "after 4 periods");
    assertEquals(960, wholeGroups(size, writers -> writers == 8 ? 50 : 53), 30);
    assertEquals(
        25, wholeGroups(new GroupSize(), _ -> 100, 400), "the first commit and two trials");
    var _ = wholeGroups(size, writers -> writers == 8 ? 120 : 100);
    assertEquals(40, wholeGroups(size, writers -> writers == 8 ? 120 : 100), 30);
  }

  @Test
  void trialThatWonByChanceIsSoonReversed() {
    GroupSize size = new GroupSize();
    IntToLongFunction usual = writers -> writers == 8 ? 120 : 100;
    assertEquals(13, wholeGroups(size, usual, 60), "the first trial of one group loses");
    while (size.wanted() < 8) {
      var _ = wholeGroups(size, usual, 12);
      size.observe(8);
    }
    var _ = wholeGroups(size, _ -> 10, 12); // this one falls into a quiet moment
    assertEquals(36, wholeGroups(size, usual, 120), 12);
  }

  @Test
  void streamStartsWithTwoGroupsAfterItsFirstCommit() {
    assertEquals(1, wholeGroups(new GroupSize(), _ -> 100, 48));
  }

  @Test
  void singleWriterWaitsForNoOther() {
    GroupSize size = new GroupSize();
    size.observe(8);
    size.closed();
    size.observe(1);
    size.closed();
    size.observe(1);
    assertEquals(1, size.wanted());
  }

  @Test
  void groupsThatEndTogetherKeepTheirSize() {
    GroupSize size = new GroupSize();
    size.observe(4);
    size.closed();
    size.observe(8);
    size.closed();
    size.committed(4, 4);
    size.committed(4, 4);
    size.observe(1);
    assertEquals(4, size.wanted());
  }
}
