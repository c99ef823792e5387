package dev.ashlar.http;

import java.io.IOException;
import java.nio.ByteBuffer;
import org.jspecify.annotations.Nullable;

/** A stream of bytes that is read without copying. */
@FunctionalInterface
public interface Body {
  /** The next bytes, or null at the end. They may be empty, and are valid until the next call. */
  @Nullable ByteBuffer next() throws IOException;
}
