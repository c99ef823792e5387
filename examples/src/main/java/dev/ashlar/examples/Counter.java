package dev.ashlar.examples;

import static dev.ashlar.files.FileOption.REPLACE;
import static java.nio.charset.StandardCharsets.UTF_8;

import dev.ashlar.files.AshlarFiles;
import dev.ashlar.files.PathLock;
import java.io.IOException;
import java.nio.file.Files;

/** Prints the next value of a durable counter. A lock lets many hosts share it. */
public final class Counter {
  private Counter() {}

  public static void main(String[] args) throws IOException {
    if (args.length != 2) {
      System.err.println("Usage: Counter HOST:PORT /FILE");
      System.exit(2);
    }
    String path = args[1];
    // A lock stays with its file, so the counter, which is replaced, cannot carry the lock itself.
    try (AshlarFiles files = AshlarFiles.connect(args[0]);
        PathLock _ = files.lock(path + ".lock")) {
      long next = files.exists(path) ? Long.parseLong(Files.readString(files.path(path))) + 1 : 1;
      files.create(path, Long.toString(next).getBytes(UTF_8), REPLACE);
      System.out.println(next);
    }
  }
}
