package dev.ashlar.examples;

import dev.ashlar.files.AshlarFiles;
import dev.ashlar.files.Watch;
import java.io.IOException;
import java.time.Duration;

/**
 * Waits for any client to create a file. Gives up after a minute without a change in its directory.
 */
public final class AwaitFile {
  private AwaitFile() {}

  public static void main(String[] args) throws IOException {
    if (args.length != 3) {
      System.err.println("Usage: AwaitFile HOST:PORT /DIRECTORY NAME");
      System.exit(2);
    }
    // Watch before looking, so that a file created in between is not missed.
    try (AshlarFiles files = AshlarFiles.connect(args[0]);
        Watch watch = files.watch(args[1])) {
      String path = files.path(args[1]).resolve(args[2]).toString();
      while (!files.exists(path)) {
        if (watch.poll(Duration.ofMinutes(1)).isEmpty()) {
          throw new IOException(path + " did not appear");
        }
      }
      System.out.println(path + " exists");
    }
  }
}
