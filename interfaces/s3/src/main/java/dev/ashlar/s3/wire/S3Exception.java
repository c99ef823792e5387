package dev.ashlar.s3.wire;

import dev.ashlar.client.DirectoryQuotas;
import dev.ashlar.protocol.AshlarException;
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

  /** Translates the errors of the cluster that mean the same for every operation. */
  public static S3Exception of(AshlarException e) {
    S3Error error =
        switch (e.code()) {
          case NOT_DIRECTORY, IS_DIRECTORY -> S3Error.KEY_CONFLICT;
          case NOT_FOUND -> S3Error.NO_SUCH_BUCKET;
          case NAME_TOO_LONG -> S3Error.KEY_TOO_LONG;
          case TOO_LARGE -> S3Error.ENTITY_TOO_LARGE;
          case INVALID -> S3Error.INVALID_REQUEST;
          case UNSUPPORTED_VERSION -> S3Error.NOT_IMPLEMENTED;
          case PERMISSION -> S3Error.ACCESS_DENIED;
          case NO_SPACE ->
              DirectoryQuotas.isExceeded(e) ? S3Error.QUOTA_EXCEEDED : S3Error.INSUFFICIENT_STORAGE;
          case INTERNAL, CORRUPT -> S3Error.INTERNAL_ERROR;
          case DATA_LOST -> S3Error.DATA_LOST; // clients would retry a 5xx
          default -> S3Error.SERVICE_UNAVAILABLE;
        };
    return error.because(String.valueOf(e.getMessage()), e);
  }
}
