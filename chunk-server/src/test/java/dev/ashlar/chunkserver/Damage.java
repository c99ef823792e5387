package dev.ashlar.chunkserver;

import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.stream.Stream;

/** Simulates bit rot in the files of a disk. */
public final class Damage {
  private Damage() {}

  /** Finds these bytes in the disk's log files, and flips a bit at offset {@code at} in them. */
  public static void flipBit(Path disk, byte[] bytes, int at) throws IOException {
    try (Stream<Path> files = Files.walk(disk.resolve("log"))) {
      for (Path file : files.filter(Files::isRegularFile).toList()) {
        int found = indexOf(Files.readAllBytes(file), bytes);
        if (found >= 0) {
          try (RandomAccessFile raw = new RandomAccessFile(file.toFile(), "rw")) {
            raw.seek(found + (long) at);
            raw.write(bytes[at] ^ 4);
          }
          return;
        }
      }
    }
    throw new AssertionError("The bytes are in no file of " + disk);
  }

  private static int indexOf(byte[] where, byte[] what) {
    for (int i = 0; i + what.length <= where.length; i++) {
      if (Arrays.equals(where, i, i + what.length, what, 0, what.length)) {
        return i;
      }
    }
    return -1;
  }
}
