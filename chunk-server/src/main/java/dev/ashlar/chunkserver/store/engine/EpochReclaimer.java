package dev.ashlar.chunkserver.store.engine;

import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;

/**
 * Epoch-based reclamation: defers freeing log space until no reader can still be using it. A reader
 * pins the current generation. Retiring an item adds it to that generation, and starts a new one if
 * there are readers. An item may be destroyed once its generation and all earlier ones have no
 * readers. Thread-safe; the lock is held only briefly.
 *
 * <p>A reader must pin before it looks up a location. An item must be unreachable for new lookups
 * before it is retired.
 */
final class EpochReclaimer<T> {
  /** A reader's pin on a generation. Closing it releases the pin, and is idempotent. */
  final class Pin implements AutoCloseable {
    private final Generation<T> generation;
    private boolean held = true;

    private Pin(Generation<T> generation) {
      this.generation = generation;
    }

    @Override
    public void close() {
      synchronized (EpochReclaimer.this) {
        if (held) {
          held = false;
          generation.readers--;
        }
      }
    }
  }

  private static final class Generation<T> {
    private final List<T> retired = new ArrayList<>();
    private int readers;
  }

  private final Deque<Generation<T>> generations = new ArrayDeque<>(List.of(new Generation<T>()));

  private long pins;

  /** The number of readers so far, without the scrub. */
  synchronized long pins() {
    return pins;
  }

  synchronized Pin pin() {
    pins++;
    return pinForScrub();
  }

  /** The scrub of a large disk never pauses for long, so it must not make the disk look busy. */
  synchronized Pin pinForScrub() {
    Generation<T> last = generations.getLast();
    last.readers++;
    return new Pin(last);
  }

  synchronized void retire(T item) {
    Generation<T> last = generations.getLast();
    last.retired.add(item);
    if (last.readers > 0) {
      generations.add(new Generation<>());
    }
  }

  /** Removes and returns the retired items that no reader can be using. */
  synchronized List<T> takeReclaimable() {
    List<T> free = new ArrayList<>();
    while (generations.getFirst().readers == 0) {
      free.addAll(generations.getFirst().retired);
      if (generations.size() == 1) {
        generations.getFirst().retired.clear();
        break;
      }
      generations.removeFirst();
    }
    return free;
  }

  /** Whether any retired item is still waiting for {@link #takeReclaimable}. */
  synchronized boolean hasRetired() {
    return generations.size() > 1 || !generations.getFirst().retired.isEmpty();
  }
}
