package dev.ashlar.cli.fsck;

import dev.ashlar.cli.Terminal;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;

/**
 * Prints the problems of fsck as they are found. A failed disk degrades thousands of blocks, which
 * need no action, so only the first of those are named. Thread-safe.
 */
final class ProblemPrinter {
  private static final int PRINTED_DEGRADED = 20;

  private final AtomicLong degraded = new AtomicLong();

  void print(Problem p, Consumer<String> out) {
    if (p.kind() == Problem.Kind.LOST // losses are listed with their ranges
        || (p.kind() == Problem.Kind.DEGRADED && degraded.incrementAndGet() > PRINTED_DEGRADED)) {
      return;
    }
    StringBuilder line = new StringBuilder(p.kind().name().toLowerCase(Locale.ROOT)).append(": ");
    if (!p.path().isEmpty()) {
      line.append(p.path())
          .append(p.index() < 0 ? "" : ", chunk " + p.index() + " (" + p.chunk() + ")")
          .append(p.block() < 0 ? "" : ", block " + p.block())
          .append(": ");
    }
    line.append(p.detail());
    if (!p.server().isEmpty()) {
      line.append(" (")
          .append(p.server())
          .append(p.disk().isEmpty() ? "" : ", disk " + p.disk())
          .append(')');
    }
    out.accept(Terminal.harmless(line.toString()));
  }

  /** Prints how many degraded blocks were not named. */
  void printOmitted(Map<Problem.Kind, Long> counts, Consumer<String> out) {
    long omitted =
        counts.getOrDefault(Problem.Kind.DEGRADED, 0L) - Math.min(degraded.get(), PRINTED_DEGRADED);
    if (omitted > 0) {
      out.accept("degraded: " + omitted + " more; --json lists up to 1,000");
    }
  }
}
