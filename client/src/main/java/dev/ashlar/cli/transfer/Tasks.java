package dev.ashlar.cli.transfer;

import dev.ashlar.cli.Program;
import dev.ashlar.protocol.AshlarException;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.nio.file.FileSystemException;
import java.util.concurrent.Semaphore;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Runs pieces of a larger job on virtual threads, a bounded number at a time. A piece that fails is
 * reported and the others go on; but when the cluster cannot be used at all, or a disk here is
 * full, nothing further is started. {@link #start} and {@link #join} are for one thread, the
 * owner's.
 */
public final class Tasks {
  private final int parallel;
  private final Semaphore free;
  private final Consumer<String> complaints;
  private final AtomicLong failures = new AtomicLong();
  private final AtomicBoolean stopped = new AtomicBoolean();
  private final AtomicBoolean pathLimitReported = new AtomicBoolean();

  /** One piece. */
  @FunctionalInterface
  public interface Task {
    void run() throws IOException;
  }

  /**
   * @param complaints told one sentence for each piece that failed, on any thread
   */
  public Tasks(int parallel, Consumer<String> complaints) {
    this.parallel = parallel;
    this.complaints = complaints;
    free = new Semaphore(parallel);
  }

  /**
   * Starts a piece as soon as there is room for it; drops it if the job has stopped. If it fails,
   * {@code label} stands before the sentence.
   */
  public void start(String label, Task task) throws IOException {
    acquire(1);
    boolean started = false;
    try {
      if (!stopped()) {
        Thread.ofVirtual()
            .name("transfer")
            .start(() -> {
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
        free.release(); // else join would wait for ever
      }
    }
  }

  /**
   * Does a piece on this thread, in the same manner.
   *
   * @return whether it succeeded
   */
  public boolean guard(String label, Task task) {
    try {
      task.run();
      return true;
    } catch (Throwable e) { // an Error too leaves undone what was asked for
      failed(label, e);
    }
    return false;
  }

  /** A piece failed. */
  public void failed(String label, Throwable failure) {
    Throwable e = Program.unwrap(failure);
    failures.incrementAndGet();
    if (e instanceof PathTooLongException) {
      if (!pathLimitReported.getAndSet(true)) {
        complaints.accept(Program.explain(e));
      }
      return;
    }
    if (hopeless(e) && stopped.getAndSet(true)) {
      return; // already reported
    }
    String sentence = Program.explain(e);
    complaints.accept(
        label.isEmpty() || sentence.startsWith(label) ? sentence : label + ": " + sentence);
  }

  private static boolean hopeless(Throwable e) {
    return switch (e) {
      case AshlarException a ->
          switch (a.code()) {
            case UNAVAILABLE, TIMEOUT, NO_SPACE, UNSUPPORTED_VERSION, SESSION_EXPIRED -> true;
            default -> false;
          };
      case FileSystemException f -> isFull(f.getReason());
      case IOException i -> isFull(i.getMessage());
      default -> false;
    };
  }

  /**
   * Whether a local disk is full. Java has no code for it, only the system's text; in another
   * language the other pieces are tried, too.
   */
  private static boolean isFull(@Nullable String reason) {
    return reason != null
        && (reason.contains("No space left") || reason.contains("quota exceeded"));
  }

  /** Waits until all pieces ended. */
  public void join() throws IOException {
    acquire(parallel);
    free.release(parallel);
  }

  private void acquire(int permits) throws IOException {
    try {
      free.acquire(permits); // each piece's own calls have deadlines
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      InterruptedIOException interrupted = new InterruptedIOException("Interrupted");
      interrupted.initCause(e);
      throw interrupted;
    }
  }

  /** Whether the job was given up. */
  public boolean stopped() {
    return stopped.get();
  }

  public long failures() {
    return failures.get();
  }
}
