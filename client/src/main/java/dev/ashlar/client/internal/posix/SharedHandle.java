package dev.ashlar.client.internal.posix;

import dev.ashlar.client.internal.session.Failures;
import dev.ashlar.protocol.AshlarException;
import java.util.concurrent.atomic.AtomicReference;
import org.jspecify.annotations.Nullable;

/** One open handle of a {@link SharedFile}, with the write errors it must report. Thread-safe. */
public final class SharedHandle {
  private final SharedFile file;
  private final boolean writable;
  private volatile @Nullable AshlarException failure;

  /** A loss of writes that leaves the handle usable. */
  private final AtomicReference<@Nullable AshlarException> loss = new AtomicReference<>();

  SharedHandle(SharedFile file, boolean writable) {
    this.file = file;
    this.writable = writable;
  }

  public SharedFile file() {
    return file;
  }

  public boolean writable() {
    return writable;
  }

  /** Makes all later calls fail. */
  void fail(AshlarException cause) {
    failure = cause;
  }

  boolean hasFailed() {
    return failure != null;
  }

  void check() throws AshlarException {
    Failures.rethrow(failure);
  }

  void noteLoss(AshlarException cause) {
    loss.set(cause);
  }

  /** Throws a noted loss. With {@code once}, it is then forgotten. */
  void reportLoss(boolean once) throws AshlarException {
    Failures.rethrow(once ? loss.getAndSet(null) : loss.get());
  }
}
