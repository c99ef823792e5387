package dev.ashlar.client.transfer;

import dev.ashlar.protocol.AshlarException;
import java.io.IOException;
import org.jspecify.annotations.Nullable;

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

  /** The directory to which the records are applied as they are sent; null for a stream. */
  default @Nullable Destination destination() {
    return null;
  }

  /** A live directory that receives records, and that may refuse to move some of its objects. */
  interface Destination {
    /** Whether {@link #refusesMove} may be true for any object. */
    boolean mayRefuseMoves();

    /**
     * Whether object lock or its bucket's history keeps an object of the base from moving, also
     * when a transfer resumes.
     */
    boolean refusesMove(String basePath, String newPath) throws AshlarException;
  }
}
