package dev.ashlar.client;

import dev.ashlar.protocol.AshlarException;
import java.time.Duration;
import java.util.function.BooleanSupplier;

/**
 * The former name of the compactor.
 *
 * @deprecated use {@link Compactor}
 */
@Deprecated
public final class Repacker {
  /** See {@link Compactor#MEMORY_BYTES}. */
  public static final long MEMORY_BYTES = Compactor.MEMORY_BYTES;

  private final Compactor compactor;

  public Repacker(AshlarFileSystem files, Duration settled) {
    this.compactor = new Compactor(files, settled);
  }

  /** See {@link Compactor#round}. */
  public int round(BooleanSupplier goOn) throws AshlarException {
    return compactor.round(goOn);
  }
}
