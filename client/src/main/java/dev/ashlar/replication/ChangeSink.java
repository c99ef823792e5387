package dev.ashlar.replication;

import java.io.IOException;
import java.util.function.Consumer;

/** Receives the records of a transfer, in order. */
public interface ChangeSink {
  /** Handles the next record. */
  void accept(Change change) throws IOException;

  /** The offset below which the open file or the volume needs no data. */
  default long delivered() {
    return 0;
  }

  /** Whether shared data may come as {@link Change.Clone} instead of {@link Change.Data}. */
  default boolean acceptsClones() {
    return false;
  }

  /** A view that also shows each record to an observer. */
  default ChangeSink observed(Consumer<Change> observer) {
    return new ObservedSink(this, observer);
  }
}
