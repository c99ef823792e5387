package dev.ashlar.hadoop;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.internal.Calls;
import java.io.FileNotFoundException;
import java.io.IOException;
import org.apache.hadoop.fs.ClusterStorageCapacityExceededException;
import org.apache.hadoop.fs.FileAlreadyExistsException;
import org.apache.hadoop.fs.ParentNotDirectoryException;
import org.apache.hadoop.fs.Path;
import org.apache.hadoop.fs.PathIsNotEmptyDirectoryException;
import org.apache.hadoop.security.AccessControlException;

/** Turns the errors of a cluster into the exceptions that Hadoop's callers expect. */
final class Errors {
  private Errors() {}

  static <T> T get(Path path, Calls.Call<T, IOException> query) throws IOException {
    try {
      return query.run();
    } catch (AshlarException e) {
      throw translate(path, e);
    }
  }

  static void run(Path path, Calls.Action<IOException> action) throws IOException {
    get(path, Calls.asCall(action));
  }

  static IOException translate(Path path, AshlarException e) {
    String message = path + ": " + e.getMessage();
    IOException translated =
        switch (e.code()) {
          case NOT_FOUND, IS_DIRECTORY -> new FileNotFoundException(message);
          case EXISTS -> new FileAlreadyExistsException(message);
          case NOT_DIRECTORY -> new ParentNotDirectoryException(message);
          case NOT_EMPTY -> new PathIsNotEmptyDirectoryException(path.toString());
          case PERMISSION -> new AccessControlException(message);
          case NO_SPACE -> new ClusterStorageCapacityExceededException(message);
          case LEASE_LOST ->
              new IOException(
                  message
                      + ". The file has another writer, or was deleted or replaced, or this process was cut off");
          default -> new IOException(message);
        };
    translated.addSuppressed(e); // some of them cannot be given a cause
    return translated;
  }
}
