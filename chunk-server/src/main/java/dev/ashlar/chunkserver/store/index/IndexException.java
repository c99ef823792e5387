package dev.ashlar.chunkserver.store.index;

import java.io.IOException;
import org.jspecify.annotations.Nullable;

/** The index is unusable. No data is lost: reopening the disk rebuilds the index from the log. */
public sealed class IndexException extends IOException {
  private static final long serialVersionUID = 1L;

  public IndexException(String message, @Nullable Throwable cause) {
    super(message, cause);
  }

  /** Damage that was found after the disk had opened, in an index that was not verified before. */
  public static final class Late extends IndexException {
    private static final long serialVersionUID = 1L;

    Late(String message, Throwable cause) {
      super(message, cause);
    }
  }
}
