package dev.ashlar.examples;

import dev.ashlar.files.AshlarFiles;
import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.StandardOpenOption;

/** Changes part of a file through a channel of java.nio. */
public final class Overwrite {
  private Overwrite() {}

  public static void main(String[] args) throws IOException {
    if (args.length != 4) {
      System.err.println("Usage: Overwrite HOST:PORT /FILE OFFSET TEXT");
      System.exit(2);
    }
    try (AshlarFiles files = AshlarFiles.connect(args[0]);
        FileChannel file = FileChannel.open(files.path(args[1]), StandardOpenOption.WRITE)) {
      file.write(StandardCharsets.UTF_8.encode(args[3]), Long.parseLong(args[2]));
      file.force(false); // durable and visible from here on
    }
  }
}
