package dev.ashlar.mount.fuse;

import dev.ashlar.linux.ProcFs;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;

/**
 * Decides when a signal interrupts a request. The kernel reports every signal, even a timer's, and
 * programs do not expect EINTR from a disk. So only lock waits end at once. Other requests end if
 * the caller is being killed or, except for syncs, after a grace period that outlasts a failover.
 */
final class RunningRequests {
  private static final long CHECK_MS = 200;
  private static final long GRACE_MS = 10_000;

  private record Running(Thread thread, Opcode opcode, int pid) {}

  private final Map<Long, Running> running = new ConcurrentHashMap<>();

  void begin(FuseRequest request) {
    running.put(
        request.unique(), new Running(Thread.currentThread(), request.opcode(), request.pid()));
  }

  /** Returns and clears the thread's interrupt status. No interrupt arrives afterwards. */
  boolean end(FuseRequest request) {
    running.remove(request.unique());
    return Thread.interrupted();
  }

  /** Returns false if the request has ended or has not begun yet. */
  boolean signal(long unique) {
    return check(unique, 0);
  }

  private boolean check(long unique, long waitedMs) {
    Running request = running.get(unique);
    if (request == null) {
      return false;
    }
    boolean sync = request.opcode == Opcode.FSYNC || request.opcode == Opcode.FLUSH;
    if (request.opcode == Opcode.SETLKW
        || (waitedMs >= GRACE_MS && !sync)
        || (waitedMs > 0 && ProcFs.isBeingKilled(request.pid))) {
      interrupt(unique);
    } else {
      CompletableFuture.delayedExecutor(CHECK_MS, TimeUnit.MILLISECONDS)
          .execute(() -> check(unique, waitedMs + CHECK_MS));
    }
    return true;
  }

  private void interrupt(long unique) {
    running.computeIfPresent(
        unique,
        (_, request) -> {
          request.thread.interrupt();
          return request;
        });
  }

  void interruptAll() {
    running.keySet().forEach(this::interrupt);
  }
}
