package dev.ashlar.cli;

import dev.ashlar.protocol.internal.concurrent.WorkerThread;
import dev.ashlar.protocol.internal.errors.Calls;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.atomic.AtomicLong;

/**
 * Counts the files and bytes of a long-running command. If standard error is a terminal, a
 * background thread shows them in a progress line, which {@link #close} erases. Thread-safe.
 */
public final class Progress implements AutoCloseable {
  private static final Duration REPAINT = Duration.ofMillis(200);
  private static final Duration LOG_INTERVAL = Duration.ofSeconds(5);
  private static final long FIRST_PAINT_NS = 500_000_000;
  private static final long MAX_BURST_NS = 100_000_000;
  private static final int BAR = 24;
  private static final int MIN_BAR = 8;

  private final String verb;
  private final Terminal terminal;
  private final long startNs = System.nanoTime();
  private final AtomicLong doneBytes = new AtomicLong();
  private final AtomicLong totalBytes = new AtomicLong();
  private final AtomicLong doneFiles = new AtomicLong();
  private final AtomicLong totalFiles = new AtomicLong();

  private final WorkerThread painter = new WorkerThread("progress");
  private final AtomicLong transferredBytes = new AtomicLong();
  private final AtomicLong paidUntilNs = new AtomicLong();
  private volatile long maxRate;
  private volatile String stage = "";
  private int width;

  private Progress(String verb, Terminal terminal, boolean logged) {
    this.verb = verb;
    this.terminal = terminal;
    if (terminal.errIsTerminal()) {
      painter.every(REPAINT, this::paintIfDue);
    } else if (logged) {
      painter.every(LOG_INTERVAL, this::log);
    }
  }

  /**
   * @param verb names the operation, such as "put" or "verify"
   */
  public static Progress start(String verb, Terminal terminal) {
    return start(verb, terminal, false);
  }

  /**
   * @param logged whether to print the progress every few seconds if there is no terminal
   */
  public static Progress start(String verb, Terminal terminal, boolean logged) {
    return new Progress(verb, terminal, logged);
  }

  /** Shows a step that moves no bytes, in place of the figures. An empty text ends it. */
  public void stage(String text) {
    stage = Terminal.harmless(text);
  }

  /** Adds to the expected totals. */
  public void expect(long files, long bytes) {
    totalFiles.addAndGet(files);
    totalBytes.addAndGet(bytes);
  }

  public void bytes(long more) {
    doneBytes.addAndGet(more);
  }

  /** Limits the rate of {@link #transferred}. */
  public void limit(long bytesPerSecond) {
    maxRate = bytesPerSecond;
  }

  /** Like {@link #bytes}, for bytes that have really moved. Waits as long as the limit demands. */
  public void transferred(long more) throws InterruptedIOException {
    bytes(more);
    transferredBytes.addAndGet(more);
    if (maxRate > 0) {
      long nowNs = System.nanoTime() - startNs;
      long costNs = (long) (1e9 * more / maxRate);
      try {
        Thread.sleep(
            Duration.ofNanos(
                paidUntilNs.updateAndGet(ns -> Math.max(ns, nowNs - MAX_BURST_NS) + costNs)
                    - nowNs));
      } catch (InterruptedException e) {
        Thread.currentThread().interrupt();
        throw new InterruptedIOException("Interrupted");
      }
    }
  }

  public long transferredBytes() {
    return transferredBytes.get();
  }

  public void file() {
    doneFiles.incrementAndGet();
  }

  public long doneBytes() {
    return doneBytes.get();
  }

  public long doneFiles() {
    return doneFiles.get();
  }

  /** Writes a line of text to standard error without mixing it with the bar. */
  public synchronized void say(String line) {
    erase();
    terminal.err().println(Terminal.harmless(line));
  }

  /** Reports a problem that does not fail the command. */
  public void warn(String message) {
    say("ashlar " + verb + ": warning: " + message);
  }

  /** Shows no progress while a person is being asked. */
  public synchronized <T> T whilePaused(Calls.Call<T, IOException> dialog) throws IOException {
    erase();
    return dialog.run();
  }

  private synchronized void paintIfDue() {
    if (!painter.isStopped() && System.nanoTime() - startNs >= FIRST_PAINT_NS) {
      paint();
    }
  }

  private synchronized void log() {
    if (!painter.isStopped() && System.nanoTime() - startNs >= FIRST_PAINT_NS) {
      terminal.err().println(text(Integer.MAX_VALUE));
    }
  }

  private String text(int maxWidth) {
    long elapsedNs = System.nanoTime() - startNs;
    String step = stage;
    if (step.isEmpty()) {
      return line(
          verb,
          doneFiles.get(),
          totalFiles.get(),
          doneBytes.get(),
          totalBytes.get(),
          elapsedNs,
          maxWidth);
    }
    String text = verb + ": " + step + ", " + Durations.human(Duration.ofNanos(elapsedNs));
    return text.substring(0, Math.min(text.length(), maxWidth));
  }

  private void paint() {
    int maxWidth = maxWidth();
    String text = text(maxWidth);
    int blank = Math.max(0, Math.min(width, maxWidth) - text.length());
    terminal.err().print("\r" + text + " ".repeat(blank));
    terminal.err().flush();
    width = text.length();
  }

  /** Leaves the last column free: some terminals wrap as soon as it is written. */
  private int maxWidth() {
    return terminal.columns() - 1;
  }

  /**
   * The progress line. To fit {@code maxWidth}, the bar shrinks and disappears first; then fields
   * are dropped from the right.
   */
  static String line(
      String verb,
      long files,
      long allFiles,
      long bytes,
      long allBytes,
      long elapsedNs,
      int maxWidth) {
    double share = allBytes > 0 ? Math.clamp((double) bytes / allBytes, 0, 1) : 0;
    List<String> fields = new ArrayList<>();
    if (allBytes > 0) {
      fields.add((int) (share * 100) + "%");
    }
    if (allFiles > 1) {
      fields.add(files + " of " + allFiles + " files");
    }
    if (bytes == 0 && allBytes == 0) {
      if (fields.isEmpty()) {
        fields.add("in progress");
      }
    } else {
      fields.add(Sizes.human(bytes) + (allBytes > 0 ? " of " + Sizes.human(allBytes) : ""));
      fields.add(Sizes.rate(bytes, elapsedNs));
    }
    if (bytes > 0 && allBytes > bytes) {
      long remainingNs = (long) ((double) elapsedNs / bytes * (allBytes - bytes));
      fields.add(Durations.human(Duration.ofNanos(remainingNs)) + " left");
    }
    String prefix = verb + " ";
    String text = String.join("  ", fields);
    int bar = Math.min(BAR, maxWidth - prefix.length() - "[] ".length() - text.length());
    if (allBytes > 0 && bar >= MIN_BAR) {
      int full = (int) (share * bar);
      prefix += "[" + "#".repeat(full) + ".".repeat(bar - full) + "] ";
    }
    while (fields.size() > 1 && prefix.length() + text.length() > maxWidth) {
      fields.removeLast();
      text = String.join("  ", fields);
    }
    return (prefix + text).substring(0, Math.min(prefix.length() + text.length(), maxWidth));
  }

  private void erase() {
    if (width > 0) {
      terminal.err().print("\r" + " ".repeat(Math.min(width, maxWidth())) + "\r");
      width = 0;
    }
  }

  @Override
  public synchronized void close() {
    stop();
  }

  /** Removes the progress line for good. */
  public synchronized void stop() {
    painter.stop();
    erase();
    terminal.err().flush();
  }
}
