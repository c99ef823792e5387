package dev.ashlar.examples;

import java.io.IOException;
import java.net.URI;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.channels.FileLock;
import java.nio.file.FileSystem;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;

/** Prints the next value of a durable counter. A file lock lets many hosts share it. */
public final class Counter {
  private Counter() {}

  public static void main(String[] args) throws IOException {
    if (args.length != 1) {
      System.err.println("Usage: Counter ashlar://HOST:PORT/FILE");
      System.exit(2);
    }
    Path path = Path.of(URI.create(args[0]));
    try (FileSystem _ = path.getFileSystem();
        FileChannel file =
            FileChannel.open(
                path,
                StandardOpenOption.CREATE,
                StandardOpenOption.READ,
                StandardOpenOption.WRITE);
        FileLock _ = file.lock()) {
      ByteBuffer value = ByteBuffer.allocate(Long.BYTES);
      long next = file.read(value, 0) < 0 ? 1 : value.getLong(0) + 1;
      file.write(value.clear().putLong(0, next), 0);
      file.force(false);
      System.out.println(next);
    }
  }
}
