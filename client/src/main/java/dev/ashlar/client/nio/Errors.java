package dev.ashlar.client.nio;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import java.io.IOException;
import java.nio.file.AccessDeniedException;
import java.nio.file.DirectoryNotEmptyException;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.FileSystemException;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;

/** Translates the library's errors into the JDK's exceptions, with the original as the cause. */
final class Errors {
  private Errors() {}

  static IOException translate(Path path, AshlarException cause) {
    String file = path.toString();
    IOException translated =
        switch (cause.code()) {
          case NOT_FOUND -> new NoSuchFileException(file);
          case PERMISSION -> new AccessDeniedException(file, null, cause.getMessage());
          case EXISTS -> new FileAlreadyExistsException(file);
          case NOT_EMPTY -> new DirectoryNotEmptyException(file);
          default -> new FileSystemException(file, null, cause.getMessage());
        };
    translated.initCause(cause);
    return translated;
  }

  static IOException failure(Path path, ErrorCode code, String reason) {
    return translate(path, new AshlarException(code, reason));
  }

  static UnsupportedOperationException unsupported(Object feature) {
    return new UnsupportedOperationException("Ashlar does not support " + feature);
  }
}
