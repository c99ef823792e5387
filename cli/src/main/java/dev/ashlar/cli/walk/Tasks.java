package dev.ashlar.cli.walk;

import dev.ashlar.cli.Program;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.RealWorld;
import dev.ashlar.protocol.internal.concurrent.Retry;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.nio.file.FileSystemException;
import java.util.concurrent.Semaphore;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Runs the tasks of a command with bounded concurrency. A failed task is reported and the others
 * continue, but no more are started once the cluster is unusable or a local disk is full. Only the
 * owning thread may call {@link #start} and {@link #join}.
 */
public final class Tasks {
  private final int parallel;
  private final Semaphore free;
  private final Consumer<String> errors;
  private final AtomicLong failures = new AtomicLong();
  private final AtomicBoolean stopped = new AtomicBoolean();
  private final AtomicBoolean pathLimitReported = new AtomicBoolean();
  private volatile boolean lackedSpace;

  /** One unit of work, such as copying a file. */
  @FunctionalInterface
  public interface Task {
    void run() throws IOException;
  }

  /**
   * @param errors receives one message per failed task, on any thread
   */
  public Tasks(int parallel, Consumer<String> errors) {
    this.parallel = parallel;
    this.errors = errors;
    free = new Semaphore(parallel);
  }

  /**
   * Starts a task once a slot is free, or drops it if the command has stopped. {@code label}
   * prefixes its error message.
   */
  public void start(String label, Task task) throws IOException {
    acquire(1);
    boolean started = false;
    try {
      if (!stopped()) {
        RealWorld.INSTANCE.startLight(
            "transfer",
            () -> {
              try {
                guard(label, task);
              } finally {
                free.release();
              }
            });
        started = true;
      }
    } finally {
      if (!started) {
        free.release(); // or join would never return
      }
    }
  }

  /**
   * Runs a task on the calling thread, with the same error handling.
   *
   * @return whether it succeeded
   */
  public boolean guard(String label, Task task) {
    try {
      task.run();
      return true;
    } catch (Throwable e) { // an Error must also fail the command
      failed(label, e);
    }
    return false;
  }

  /** Like {@link #guard}, but a failure stops the command. Runs nothing once it has stopped. */
  public boolean require(Task condition) {
    if (!stopped() && !guard("", condition)) {
      stopped.set(true);
    }
    return !stopped();
  }

  /** Whether a write has found no space in the cluster. */
  public boolean lackedSpace() {
    return lackedSpace;
  }

  /** Records and reports a failure. */
  public void failed(String label, Throwable failure) {
    Throwable e = Program.unwrap(failure);
    failures.incrementAndGet();
    if (e instanceof AshlarException known && known.code() == ErrorCode.NO_SPACE) {
      lackedSpace = true;
    }
    if (e instanceof PathTooLongException) {
      if (!pathLimitReported.getAndSet(true)) {
        errors.accept(Program.explain(e));
      }
      return;
    }
    if (isFatal(e) && stopped.getAndSet(true)) {
      return; // already reported
    }
    String sentence = Program.explain(e);
    errors.accept(
        label.isEmpty() || sentence.startsWith(label) ? sentence : label + ": " + sentence);
  }

  private static boolean isFatal(Throwable e) {
    return switch (e) {
      case AshlarException a ->
          switch (a.code()) {
            case NO_SPACE, UNSUPPORTED_VERSION, SESSION_EXPIRED -> true;
            default -> Retry.isOutage(a);
          };
      case FileSystemException f -> isFull(f.getReason());
      case IOException i -> isFull(i.getMessage());
      default -> false;
    };
  }

  /**
   * Whether a local disk is full. Java exposes only the system's message, so in another locale the
   * remaining tasks are still attempted.
   */
  private static boolean isFull(@Nullable String reason) {
    return reason != null
        && (reason.contains("No space left") || reason.contains("quota exceeded"));
  }

  /** Waits until all tasks have finished. */
  public void join() throws IOException {
    acquire(parallel);
    free.release(parallel);
  }

  private void acquire(int permits) throws IOException {
    try {
      free.acquire(permits); // bounded, because each task's calls have deadlines
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      InterruptedIOException interrupted = new InterruptedIOException("Interrupted");
      interrupted.initCause(e);
      throw interrupted;
    }
  }

  /** Whether a fatal error has stopped the command. */
  public boolean stopped() {
    return stopped.get();
  }

  public long failures() {
    return failures.get();
  }
}
