package dev.ashlar.files;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.PosixFileSystem;
import dev.ashlar.client.nio.access.ProviderAccess;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.internal.errors.Calls;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.nio.file.FileSystem;
import java.nio.file.FileSystemException;
import java.nio.file.InvalidPathException;
import java.nio.file.Path;

/** Runs operations on a file system of the java.nio provider, and translates their errors. */
record Session(FileSystem fileSystem) {
  ProviderAccess provider() {
    return (ProviderAccess) fileSystem;
  }

  AshlarFileSystem client() {
    return provider().client();
  }

  PosixFileSystem posix() {
    return provider().posix();
  }

  Path path(String text) {
    if (!text.startsWith("/")) {
      throw new InvalidPathException(text, "A path must start with '/'");
    }
    return fileSystem.getPath(text);
  }

  /** For a few requests, which an interrupt does not end. */
  <T> T call(Path path, Calls.Call<T, IOException> call) throws IOException {
    return provider().call(path, call);
  }

  void run(Path path, Calls.Action<IOException> action) throws IOException {
    var _ = call(path, Calls.asCall(action));
  }

  /** For waits, whole trees and the application's callbacks. Runs on the calling thread. */
  <T> T callInterruptibly(Path path, Calls.Call<T, IOException> call) throws IOException {
    try {
      return call.run();
    } catch (AshlarException e) {
      throw translate(path, e);
    }
  }

  IOException translate(Path path, AshlarException cause) {
    IOException failure;
    if (Thread.currentThread().isInterrupted()) {
      failure = new InterruptedIOException(path + ": the operation was interrupted");
    } else if (cause.code() == ErrorCode.NOT_EMPTY) { // the JDK's exception would hide the obstacle
      failure = new FileSystemException(path.toString(), null, cause.getMessage());
    } else {
      return provider().translate(path, cause);
    }
    failure.initCause(cause);
    return failure;
  }

  void runInterruptibly(Path path, Calls.Action<IOException> action) throws IOException {
    var _ = callInterruptibly(path, Calls.asCall(action));
  }

  IOException failure(Path path, ErrorCode code, String reason) {
    return provider().translate(path, new AshlarException(code, reason));
  }
}
