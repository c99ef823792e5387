package dev.ashlar.hadoop;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.internal.concurrent.Retry;
import dev.ashlar.protocol.internal.errors.Calls;
import java.io.FileNotFoundException;
import java.io.IOException;
import java.time.Duration;
import org.apache.hadoop.fs.ClusterStorageCapacityExceededException;
import org.apache.hadoop.fs.FileAlreadyExistsException;
import org.apache.hadoop.fs.ParentNotDirectoryException;
import org.apache.hadoop.fs.Path;
import org.apache.hadoop.fs.PathIsNotEmptyDirectoryException;
import org.apache.hadoop.security.AccessControlException;

/** Turns the errors of a cluster into the exceptions that Hadoop's callers expect. */
final class Errors {
  private static final Retry WHILE_SERVERS_ARE_AWAY =
      Retry.whileServersAreAway(Duration.ofMinutes(1));

  private Errors() {}

  /** Runs a read or write, which must be repeatable, and waits for chunk servers that are away. */
  static <T> T transfer(Path path, Calls.Call<T, AshlarException> call) throws IOException {
    return get(path, () -> WHILE_SERVERS_ARE_AWAY.call(call));
  }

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

  private static IOException translate(Path path, AshlarException e) {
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
