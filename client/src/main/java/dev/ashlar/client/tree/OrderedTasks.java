package dev.ashlar.client.tree;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.World;
import java.io.IOException;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeoutException;

/**
 * Runs tasks in the background, and their follow-up steps in order on the calling thread. A step
 * runs only after all earlier tasks have ended. For one thread.
 */
public final class OrderedTasks implements AutoCloseable {
  /** Enough for small files to share their commits, and to hide the latency of the masters. */
  private static final int WINDOW = 64;

  /** Work for the calling thread. */
  @FunctionalInterface
  public interface Step {
    /** Does nothing. */
    Step NONE = () -> {};

    /** Does the work. */
    void run() throws IOException;
  }

  /** Work for a background thread. */
  @FunctionalInterface
  public interface Task {
    /** Does the work, and returns its follow-up step. */
    Step run() throws IOException;
  }

  private final World world;
  private final Deque<CompletableFuture<Step>> pending = new ArrayDeque<>();

  /** Creates a queue whose tasks run on the threads of a world. */
  public OrderedTasks(World world) {
    this.world = world;
  }

  /** Starts a task, and waits if too many are pending. */
  public void start(Task task) throws IOException {
    makeRoom(WINDOW - 1);
    CompletableFuture<Step> result = new CompletableFuture<>();
    world.startLight(
        "ashlar-replication",
        () -> {
          try {
            result.complete(task.run());
          } catch (IOException | RuntimeException | VirtualMachineError e) {
            result.completeExceptionally(e);
          }
        });
    pending.add(result);
  }

  /** Starts a task without a follow-up step. */
  public void run(Step work) throws IOException {
    start(() -> {
      work.run();
      return Step.NONE;
    });
  }

  /** Queues a step behind the pending tasks. */
  public void then(Step step) throws IOException {
    makeRoom(WINDOW - 1);
    pending.add(CompletableFuture.completedFuture(step));
  }

  /** Waits for all tasks and runs their steps. */
  public void drain() throws IOException {
    makeRoom(0);
  }

  private void makeRoom(int kept) throws IOException {
    while (pending.size() > kept) {
      await(pending.remove()).run();
    }
  }

  /** Waits without a timeout, because each request of a task has its own deadline. */
  private Step await(CompletableFuture<Step> task) throws IOException {
    try {
      return world.await(task, Long.MAX_VALUE);
    } catch (ExecutionException | TimeoutException e) {
      throw e.getCause() instanceof IOException known
          ? known
          : new IOException("A transfer failed unexpectedly: " + e.getCause(), e);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new AshlarException(ErrorCode.TIMEOUT, "The transfer was interrupted", e);
    }
  }

  /** Waits for the running tasks, so that none changes anything later, and drops their steps. */
  @Override
  public void close() {
    while (!pending.isEmpty()) {
      try {
        var _ = await(pending.remove());
      } catch (IOException e) {
        // The caller is already reporting the first failure.
      }
    }
  }
}
