package dev.ashlar.s3.wire;

import java.io.IOException;
import org.jspecify.annotations.Nullable;

/** A failure that the client is told about. */
public final class S3Exception extends IOException {
  private static final long serialVersionUID = 1;

  private final S3Error error;

  S3Exception(S3Error error, String message, @Nullable Throwable cause) {
    super(message, cause);
    this.error = error;
  }

  public S3Error error() {
    return error;
  }
}
