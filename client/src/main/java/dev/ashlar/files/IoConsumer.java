package dev.ashlar.files;

import java.io.IOException;

/**
 * A consumer that may throw an {@link IOException}, which ends the operation that called it.
 *
 * @param <T> the type of the value
 */
@FunctionalInterface
public interface IoConsumer<T> {
  /** Handles a value, on the thread that started the operation. */
  void accept(T value) throws IOException;
}
