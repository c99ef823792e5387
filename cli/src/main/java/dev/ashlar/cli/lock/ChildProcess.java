package dev.ashlar.cli.lock;

import dev.ashlar.cli.FailedException;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** A user's command with this process's standard streams. Closing terminates it. Thread-safe. */
final class ChildProcess implements AutoCloseable {
  private static final long GRACE_SECONDS = 10;

  /** The start script overrides LC_ALL, and passes the user's value in this property. */
  private static final String USER_LOCALE = "ashlar.user.locale";

  private @Nullable Process process;
  private boolean closed;

  synchronized Process start(List<String> command, Map<String, String> variables)
      throws IOException {
    if (closed) {
      throw new FailedException("Stopped before the command was started");
    }
    ProcessBuilder builder = new ProcessBuilder(command).inheritIO();
    builder.environment().putAll(variables);
    String locale = System.getProperty(USER_LOCALE);
    if (locale != null) {
      builder.environment().compute("LC_ALL", (_, _) -> locale.isEmpty() ? null : locale);
    }
    process = builder.start();
    return process;
  }

  synchronized boolean isClosed() {
    return closed;
  }

  /** Sends SIGTERM to a running command and its descendants, and SIGKILL after a grace period. */
  @Override
  public synchronized void close() {
    closed = true;
    if (process == null || !process.isAlive()) {
      return;
    }
    List<ProcessHandle> tree =
        Stream.concat(Stream.of(process.toHandle()), process.descendants()).toList();
    tree.forEach(ProcessHandle::destroy);
    CompletableFuture.allOf(
            tree.stream().map(ProcessHandle::onExit).toArray(CompletableFuture<?>[]::new))
        .completeOnTimeout(null, GRACE_SECONDS, TimeUnit.SECONDS)
        .join();
    Stream.concat(
            tree.stream(),
            tree.stream().filter(ProcessHandle::isAlive).flatMap(ProcessHandle::descendants))
        .toList()
        .forEach(ProcessHandle::destroyForcibly);
  }
}
