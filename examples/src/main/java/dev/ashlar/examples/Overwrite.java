package dev.ashlar.examples;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.ClientConfig;
import dev.ashlar.client.FileHandle;
import dev.ashlar.client.OpenMode;
import java.io.IOException;
import java.nio.charset.StandardCharsets;

/** Changes part of a file atomically through the FUSE-like API. */
public final class Overwrite {
  private Overwrite() {}

  public static void main(String[] args) throws IOException {
    if (args.length != 4) {
      System.err.println("Usage: Overwrite HOST:PORT FILE OFFSET TEXT");
      System.exit(2);
    }
    try (AshlarFileSystem fs = AshlarFileSystem.connect(ClientConfig.of(args[0]));
        FileHandle file = fs.open(fs.resolve(args[1]).attr().inode(), OpenMode.WRITE)) {
      fs.write(file, Long.parseLong(args[2]), StandardCharsets.UTF_8.encode(args[3]));
      fs.fsync(file); // durable and visible from here on
    }
  }
}
