package dev.ashlar.client.transfer;

import java.io.IOException;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * A {@link ChangeSink} that passes each change to another sink, and also shows it to an observer.
 */
public record ObservedSink(ChangeSink target, Consumer<Change> observer) implements ChangeSink {
  @Override
  public void accept(Change change) throws IOException {
    target.accept(change);
    observer.accept(change);
  }

  @Override
  public long delivered() {
    return target.delivered();
  }

  @Override
  public boolean acceptsClones() {
    return target.acceptsClones();
  }

  @Override
  public @Nullable Destination destination() {
    return target.destination();
  }
}
