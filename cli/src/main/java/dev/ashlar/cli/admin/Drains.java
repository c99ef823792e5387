package dev.ashlar.cli.admin;

import dev.ashlar.cli.Durations;
import dev.ashlar.cli.FailedException;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.message.Inventory;
import java.io.IOException;
import java.time.Duration;
import java.util.Optional;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** Describes and awaits the drain of a server or a disk. */
public final class Drains {
  private static final Duration POLL_INTERVAL = Duration.ofSeconds(1);

  private Drains() {}

  /** Prints the progress of a drain until it has finished. */
  public static void await(
      String target,
      Calls.Call<Optional<Inventory.Drain>, IOException> state,
      Duration timeout,
      Consumer<String> out)
      throws IOException, InterruptedException {
    long startNs = System.nanoTime();
    String shown = "";
    while (true) {
      Inventory.Drain drain =
          state
              .run()
              .orElseThrow(() -> new FailedException("The drain of " + target + " was cancelled"));
      String progress = progress(drain);
      if (!progress.equals(shown)) {
        out.accept(target + ": " + progress);
        shown = progress;
      }
      if (drain.finished()) {
        return;
      }
      if (Duration.ofNanos(System.nanoTime() - startNs).compareTo(timeout) >= 0) {
        throw new FailedException(
            "The drain of "
                + target
                + " has not finished after "
                + Durations.human(timeout)
                + " and continues in the background");
      }
      Thread.sleep(POLL_INTERVAL);
    }
  }

  static String progress(Inventory.@Nullable Drain drain) {
    if (drain == null) {
      return "";
    }
    if (drain.finished()) {
      return "empty, safe to remove";
    }
    long percent =
        drain.totalBlocks() == 0
            ? 100
            : 100 * (drain.totalBlocks() - drain.remainingBlocks()) / drain.totalBlocks();
    String moved = percent + "% of " + drain.totalBlocks() + " blocks moved";
    if (!drain.blockedBy().isEmpty()) {
      return moved + ", blocked: " + drain.blockedBy();
    }
    return drain.remainingBlocks() == 0 ? moved + ", waiting for any writes in progress" : moved;
  }
}
