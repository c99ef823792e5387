package dev.ashlar.examples;

import java.io.IOException;
import java.net.URI;
import java.nio.file.FileSystem;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardWatchEventKinds;
import java.nio.file.WatchKey;
import java.nio.file.WatchService;
import java.util.concurrent.TimeUnit;

/**
 * Waits for any client to create a file. Gives up after a minute without a new file in its
 * directory.
 */
public final class AwaitFile {
  private AwaitFile() {}

  public static void main(String[] args) throws IOException, InterruptedException {
    if (args.length != 1) {
      System.err.println("Usage: AwaitFile ashlar://HOST:PORT/FILE");
      System.exit(2);
    }
    Path path = Path.of(URI.create(args[0]));
    try (FileSystem cluster = path.getFileSystem();
        WatchService watcher = cluster.newWatchService()) {
      // Register before looking, so that a file created in between is not missed.
      path.resolveSibling(".").register(watcher, StandardWatchEventKinds.ENTRY_CREATE);
      while (!Files.exists(path)) {
        WatchKey key = watcher.poll(1, TimeUnit.MINUTES);
        if (key == null) {
          throw new IOException(path + " did not appear");
        }
        key.pollEvents();
        key.reset();
      }
      System.out.println(path + " exists");
    }
  }
}
