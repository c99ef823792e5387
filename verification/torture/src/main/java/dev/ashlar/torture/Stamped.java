package dev.ashlar.torture;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.FileWriter;
import dev.ashlar.client.StageOptions;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.Random;

/**
 * Self-verifying file content: every byte derives from a stamp and a size, so a read can be checked
 * on its own.
 */
public record Stamped(int stamp, int size) {
  private static final int MAX_ATTEMPTS = 3;

  /**
   * Picks a size from the relevant classes: minimal, within a slice, a cell, a stripe, or several.
   */
  public static Stamped random(Random random, int stamp) {
    int size =
        switch (random.nextInt(5)) {
          case 0 -> 8;
          case 1 -> 8 + random.nextInt(16 << 10);
          case 2 -> 8 + random.nextInt(200_000);
          case 3 -> 8 + random.nextInt(1_500_000);
          default -> 64 << 10;
        };
    return new Stamped(stamp, size);
  }

  public byte[] bytes() {
    byte[] bytes = new byte[size];
    new Random(stamp).nextBytes(bytes);
    ByteBuffer.wrap(bytes).putInt(stamp).putInt(size);
    return bytes;
  }

  public void put(AshlarFileSystem files, long parent, String name) throws IOException {
    put(files, parent, name, StageOptions.DEFAULT);
  }

  /**
   * Like {@link #put(AshlarFileSystem, long, String)}. As the library requires of streaming
   * writers, it retries a put that was rejected because its disks failed during the write.
   */
  public void put(AshlarFileSystem files, long parent, String name, StageOptions options)
      throws IOException {
    for (int attempt = 1; ; attempt++) {
      try {
        write(files, parent, name, options);
        return;
      } catch (AshlarException e) {
        if (e.code() != ErrorCode.CONFLICT || attempt == MAX_ATTEMPTS) {
          throw e;
        }
      }
    }
  }

  private void write(AshlarFileSystem files, long parent, String name, StageOptions options)
      throws IOException {
    try (FileWriter writer = files.stage(parent, name, options)) {
      writer.write(ByteBuffer.wrap(bytes()));
      writer.commit();
    }
  }

  /** Reads a file and returns the write that it matches, or throws an AssertionError. */
  public static Stamped read(AshlarFileSystem files, long inode) throws IOException {
    ByteBuffer content = ByteBuffer.wrap(CheckedClient.readAll(files, inode));
    Stamped seen = new Stamped(content.getInt(0), content.getInt(4));
    if (seen.size != content.limit() || !ByteBuffer.wrap(seen.bytes()).equals(content)) {
      throw new AssertionError(
          "The content does not match any single write: stamp "
              + seen
              + ", "
              + content.limit()
              + " bytes");
    }
    return seen;
  }
}
