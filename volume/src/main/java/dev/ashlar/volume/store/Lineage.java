package dev.ashlar.volume.store;

import dev.ashlar.protocol.internal.errors.Invariant;
import dev.ashlar.volume.log.Epoch;
import dev.ashlar.volume.log.NumberList;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;

/**
 * The ancestry of the {@link Epoch}s of a store. It lists their lines, so only clones and rollbacks
 * add to it. Not thread-safe.
 */
public final class Lineage {

  /** The start of 2026. A wrong clock uses up at most half of the numbers. */
  private static final long FIRST_SECOND = 1_767_225_600;

  private static final int MAX_SECONDS = 1 << 30;

  /**
   * @param parent the epoch from which the line branches
   * @param last the number of its newest epoch
   */
  record Line(Epoch parent, int last) {}

  /** An epoch and its ancestors, as the highest number on each of their lines. */
  public record Ancestry(Map<Integer, Integer> lastByLine) {
    public boolean contains(Epoch epoch) {
      return epoch.number() <= lastByLine.getOrDefault(epoch.line(), 0);
    }

    /** The number of the newest common ancestor. */
    int forkFrom(Ancestry other) {
      return lastByLine.entrySet().stream()
          .mapToInt(own -> Math.min(own.getValue(), other.lastByLine.getOrDefault(own.getKey(), 0)))
          .max()
          .orElse(0);
    }
  }

  private final NavigableMap<Integer, Line> lines = new TreeMap<>();
  private int lastNumber;

  NavigableMap<Integer, Line> lines() {
    return lines;
  }

  /**
   * Creates a child of an epoch. Numbers follow the clock, so that a store that is restored to an
   * earlier state does not give the numbers of its lost epochs to other content.
   */
  Epoch extend(Epoch parent, long unixSeconds) {
    lastNumber =
        Math.max(
            Math.incrementExact(lastNumber),
            Math.clamp(unixSeconds - FIRST_SECOND, 0, MAX_SECONDS));
    Line line = lines.get(parent.line());
    if (line != null && line.last == parent.number()) {
      lines.put(parent.line(), new Line(line.parent, lastNumber));
      return Epoch.of(parent.line(), lastNumber);
    }
    lines.put(lastNumber, new Line(parent, lastNumber));
    return Epoch.of(lastNumber, lastNumber);
  }

  public Ancestry ancestry(Epoch epoch) {
    Map<Integer, Integer> lastByLine = new HashMap<>();
    for (Epoch at = epoch;
        !at.isEmpty();
        at = Objects.requireNonNull(lines.get(at.line())).parent) {
      lastByLine.put(at.line(), at.number());
    }
    return new Ancestry(lastByLine);
  }

  /** Removes the lines from which none of these epochs descends. */
  void retain(Collection<Epoch> epochs) {
    Set<Integer> needed = new HashSet<>();
    for (Epoch epoch : epochs) {
      Epoch at = epoch;
      while (!at.isEmpty() && needed.add(at.line())) {
        at = Objects.requireNonNull(lines.get(at.line())).parent;
      }
    }
    lines.keySet().retainAll(needed);
  }

  /**
   * Checks that every epoch is younger than its ancestors, and that the kept epochs lie on their
   * lines. A sweep relies on both when it decides that no epoch sees a version.
   */
  void requireOrdered(Collection<Epoch> kept) {
    lines.forEach((first, line) ->
        Invariant.check(
            has(line.parent)
                && line.parent.number() < first
                && first <= line.last
                && line.last <= lastNumber,
            () ->
                "The epochs %d to %d of a volume's store do not lie between their parent %s and the newest epoch %d"
                    .formatted(first, line.last, line.parent, lastNumber)));
    for (Epoch epoch : kept) {
      Invariant.check(
          has(epoch), () -> "A volume's store keeps the epoch " + epoch + " without its ancestry");
    }
  }

  private boolean has(Epoch epoch) {
    Line line = lines.get(epoch.line());
    return epoch.isEmpty()
        || (line != null && epoch.line() <= epoch.number() && epoch.number() <= line.last);
  }

  void encode(NumberList out) {
    out.add(lastNumber);
    out.add(lines.size());
    lines.forEach((first, line) -> {
      out.add(first);
      out.add(line.parent.id());
      out.add(line.last);
    });
  }

  void restore(NumberList in) {
    lastNumber = in.nextInt();
    for (int remaining = in.nextInt(); remaining > 0; remaining--) {
      lines.put(in.nextInt(), new Line(new Epoch(in.next()), in.nextInt()));
    }
  }
}
