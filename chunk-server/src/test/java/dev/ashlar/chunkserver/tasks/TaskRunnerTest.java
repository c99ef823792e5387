package dev.ashlar.chunkserver.tasks;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTimeoutPreemptively;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.chunkserver.heartbeat.HeartbeatOutbox;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.BlockKey;
import dev.ashlar.protocol.BlockToken;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.RealWorld;
import dev.ashlar.protocol.World;
import dev.ashlar.protocol.message.MasterReply.Task;
import dev.ashlar.protocol.message.MasterRequest.TaskResult;
import java.lang.reflect.Proxy;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.Semaphore;
import java.util.concurrent.ThreadFactory;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

class TaskRunnerTest {
  private static final long HUNG = 13;
  private static final long OTHER = 14;
  private static final BlockToken TOKEN = new BlockToken(1, 1, 1, 0, 1, 0, 1, new byte[32]);

  private final LinkedBlockingQueue<Boolean> news = new LinkedBlockingQueue<>();
  private final HeartbeatOutbox outbox = new HeartbeatOutbox(() -> news.add(true));
  private final Semaphore gate = new Semaphore(0);
  private final AtomicInteger rebuilds = new AtomicInteger();
  private final TaskRunner tasks =
      new TaskRunner("test", 2, 1, new GatedWork(), outbox, RealWorld.INSTANCE);

  private class GatedWork implements TaskRunner.TaskExecutor {
    @Override
    public long rebuild(Task.Rebuild task) throws AshlarException {
      rebuilds.incrementAndGet();
      if (task.disk() != OTHER) {
        gate.acquireUninterruptibly();
      }
      if (task.storedLength() == 12) {
        throw new OutOfMemoryError("Cannot reserve direct buffer memory");
      }
      if (task.storedLength() == 13) {
        throw new AshlarException(ErrorCode.UNAVAILABLE, "no luck");
      }
      return 5;
    }

    @Override
    public long delete(Task.Delete task) {
      throw new IllegalStateException("a bug");
    }

    @Override
    public boolean isHung(long disk) {
      return disk == HUNG;
    }

    @Override
    public long verify(Task.Verify task) {
      if (task.disk() == HUNG) {
        gate.acquireUninterruptibly();
      }
      return 7;
    }
  }

  @AfterEach
  void stop() {
    gate.release(1_000);
    assertTrue(tasks.stop());
  }

  private static Task.Rebuild rebuild(long id, long chunk, long length) {
    return rebuild(id, chunk, length, 1);
  }

  private static Task.Rebuild rebuild(long id, long chunk, long length, long disk) {
    return new Task.Rebuild(
        id, new BlockKey(chunk, 1, 0), 1, disk, "mirror-2", length, List.of(), new int[0], TOKEN);
  }

  private List<TaskResult> results(int count) throws InterruptedException {
    while (outbox.next().results().size() < count) {
      assertEquals(true, news.poll(30, TimeUnit.SECONDS));
    }
    List<TaskResult> results = outbox.next().results();
    assertEquals(count, results.size());
    return results;
  }

  @Test
  void aFullQueueAsksForHeartbeatsOnlyWhenLowAndWhenEmpty() throws Exception {
    AtomicInteger heartbeats = new AtomicInteger();
    HeartbeatOutbox counted =
        new HeartbeatOutbox(() -> {
          heartbeats.incrementAndGet();
          news.add(true);
        });
    TaskRunner runner =
        new TaskRunner("counted", 2, 1, new GatedWork(), counted, RealWorld.INSTANCE);
    for (int i = 1; i <= 8; i++) {
      runner.accept(rebuild(i, i, 1));
    }
    gate.release(6);
    assertEquals(true, news.poll(30, TimeUnit.SECONDS));
    assertEquals(6, counted.next().results().size());
    gate.release(2);
    assertEquals(true, news.poll(30, TimeUnit.SECONDS));
    assertEquals(8, counted.next().results().size());
    assertTrue(runner.stop());
    assertEquals(2, heartbeats.get());
  }

  @Test
  void severalSmallBlocksAreRebuiltInEachSlot() {
    Semaphore started = new Semaphore(0);
    GatedWork small =
        new GatedWork() {
          @Override
          public long rebuild(Task.Rebuild task) throws AshlarException {
            started.release();
            return super.rebuild(task);
          }

          @Override
          public long blockBytes(Task.Rebuild task) {
            return 1 << 20;
          }
        };
    TaskRunner runner = new TaskRunner("small", 2, 1, small, outbox, RealWorld.INSTANCE);
    for (int i = 1; runner.freeSlots() > 0; i++) {
      runner.accept(rebuild(i, i, 1));
    }
    assertTimeoutPreemptively(Duration.ofMinutes(1), () -> started.acquire(8));
    assertTrue(runner.openTasks().length > 8, "Further ones are queued");
    gate.release(1_000);
    assertTrue(runner.stop());
  }

  @Test
  void runsATaskOnceHoweverOftenItIsOrdered() throws Exception {
    int free = tasks.freeSlots();
    tasks.accept(rebuild(1, 1, 1));
    tasks.accept(rebuild(1, 1, 1));
    assertEquals(free - 1, tasks.freeSlots());
    gate.release(2);
    assertEquals(List.of(new TaskResult(1, "", 5)), results(1));
    tasks.accept(rebuild(1, 1, 1));
    assertEquals(1, rebuilds.get());
    assertEquals(free, tasks.freeSlots());
  }

  @Test
  void listsATaskUntilItsResultIsDelivered() throws Exception {
    assertArrayEquals(new long[0], tasks.openTasks());
    tasks.accept(rebuild(3, 1, 1));
    tasks.accept(rebuild(2, 1, 1));
    tasks.accept(rebuild(4, 2, 1));
    assertArrayEquals(new long[] {2, 3, 4}, tasks.openTasks());
    gate.release(2);
    results(3);
    assertArrayEquals(new long[] {2, 3, 4}, tasks.openTasks());
    outbox.acknowledge(outbox.next());
    assertTrue(tasks.stop());
    assertArrayEquals(new long[0], tasks.openTasks());
  }

  @Test
  void twoOrdersForOneBlockShareOneRebuildAndBothAreAnswered() throws Exception {
    tasks.accept(rebuild(1, 1, 1));
    tasks.accept(rebuild(2, 1, 1));
    gate.release(2);
    assertEquals(List.of(1L, 2L), results(2).stream().map(TaskResult::task).sorted().toList());
    assertEquals(1, rebuilds.get());
  }

  @Test
  void failuresAndBugsAreReportedAsResults() throws Exception {
    gate.release(5);
    tasks.accept(rebuild(1, 1, 13));
    assertEquals("UNAVAILABLE: no luck", results(1).getFirst().outcome());
    outbox.acknowledge(outbox.next());
    tasks.accept(new Task.Delete(2, 1, List.of()));
    assertTrue(results(1).getFirst().outcome().startsWith("INTERNAL"));
    outbox.acknowledge(outbox.next());
    tasks.accept(new Task.Verify(3, 1, List.of()));
    assertEquals(new TaskResult(3, "", 7), results(1).getFirst());
  }

  @Test
  void hungDiskDoesNotBlockTasksOfOtherDisks() throws Exception {
    tasks.accept(new Task.Verify(1, HUNG, List.of()));
    tasks.accept(new Task.Verify(2, 1, List.of()));
    assertEquals(List.of(new TaskResult(2, "", 7)), results(1));
  }

  @Test
  void hungDiskDoesNotBlockRebuildsOfOtherDisks() throws Exception {
    int free = tasks.freeSlots();
    for (int i = 1; i <= free; i++) {
      tasks.accept(rebuild(i, i, 1, HUNG));
    }
    assertEquals(free, tasks.freeSlots());
    tasks.accept(rebuild(100, 100, 1, OTHER));
    assertEquals(List.of(new TaskResult(100, "", 5)), results(1));
  }

  @Test
  void noMoreRebuildsRunThanThereAreSlots() throws Exception {
    AtomicInteger running = new AtomicInteger();
    AtomicInteger most = new AtomicInteger();
    TaskRunner.TaskExecutor counted =
        new GatedWork() {
          @Override
          public long rebuild(Task.Rebuild task) {
            most.accumulateAndGet(running.incrementAndGet(), Math::max);
            for (int i = 0; i < 10_000; i++) {
              Thread.onSpinWait();
            }
            running.decrementAndGet();
            return 5;
          }
        };
    TaskRunner one = new TaskRunner("one", 1, 4, counted, outbox, RealWorld.INSTANCE);
    for (int i = 0; i < 40; i++) {
      one.accept(rebuild(i, i, 1, 20 + i % 4));
    }
    results(40);
    assertEquals(1, most.get());
    assertTrue(one.stop());
  }

  @Test
  void errorIsReportedAndFreesItsSlotAndBlock() throws Exception {
    int free = tasks.freeSlots();
    gate.release(2);
    tasks.accept(rebuild(1, 1, 12));
    assertTrue(results(1).getFirst().outcome().startsWith("INTERNAL: java.lang.OutOfMemoryError"));
    outbox.acknowledge(outbox.next());
    assertEquals(free, tasks.freeSlots());
    tasks.accept(rebuild(2, 1, 1));
    assertEquals(List.of(new TaskResult(2, "", 5)), results(1));
  }

  @Test
  void aTaskForWhichNoThreadCanBeStartedIsRefused() throws Exception {
    ThreadFactory none =
        _ -> {
          throw new OutOfMemoryError("unable to create native thread");
        };
    World full =
        (World)
            Proxy.newProxyInstance(
                World.class.getClassLoader(),
                new Class<?>[] {World.class},
                (_, method, arguments) ->
                    method.getName().equals("pool")
                        ? new ThreadPoolExecutor(
                            1, 1, 1, TimeUnit.SECONDS, new LinkedBlockingQueue<>(), none)
                        : method.invoke(RealWorld.INSTANCE, arguments));
    TaskRunner threadless = new TaskRunner("full", 2, 1, new GatedWork(), outbox, full);
    int free = threadless.freeSlots();
    threadless.accept(rebuild(1, 1, 1));
    threadless.accept(new Task.Verify(2, 1, List.of()));
    assertTrue(results(2).stream().allMatch(r -> r.outcome().contains("too many")));
    assertEquals(free, threadless.freeSlots());
    assertFalse(threadless.submitMaintenance(1, () -> {}));
  }

  @Test
  void tasksBeyondTheQueueLimitAreReportedAsRefused() throws Exception {
    int free = tasks.freeSlots();
    for (int i = 1; i <= free + 200; i++) {
      tasks.accept(rebuild(i, i, 1));
    }
    assertEquals(0, tasks.freeSlots());
    assertTrue(outbox.next().results().stream().allMatch(r -> r.outcome().contains("too many")));
    assertTrue(outbox.next().results().size() > 100);
  }
}
