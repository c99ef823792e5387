package dev.ashlar.torture;

import dev.ashlar.client.FileHandle;
import dev.ashlar.client.OpenMode;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;

/**
 * Appends pieces to a file with an fsync after each, and periodically checks that the file consists
 * of all acknowledged pieces. A last piece with an unknown outcome may or may not be present. Not
 * thread-safe.
 */
final class AppendWorker extends CheckedClient {
  private static final int MAX_PIECES = 40;
  private static final int MAX_PIECE_BYTES = 300_000;

  /**
   * The expected content of one file.
   *
   * @param acknowledged the acknowledged pieces
   * @param uncertain the following bytes, whose outcome is unknown
   */
  private record Appended(String name, List<byte[]> acknowledged, byte[] uncertain) {}

  private final List<Appended> finished = new ArrayList<>();
  private List<byte[]> acknowledged = new ArrayList<>();
  private byte[] uncertain = new byte[0];
  private boolean created;
  private int number;
  private @Nullable FileHandle handle;

  /** Connects; see {@link CheckedClient}. */
  AppendWorker(String masters, String path, long seed, AtomicLong answered) throws AshlarException {
    super(masters, path, seed, answered, Duration.ofSeconds(30), true);
  }

  private String name() {
    return "log-" + number;
  }

  @Override
  void act() throws IOException {
    int choice = random.nextInt(10);
    if (!created) {
      handle = files.create(directory(), name(), 0644, true, "");
      created = true;
    } else if (acknowledged.size() >= MAX_PIECES) {
      release();
      next();
    } else if (choice < 2) {
      release();
    } else if (choice < 7) {
      append();
    } else {
      check(new Appended(name(), acknowledged, uncertain));
    }
  }

  private void append() throws AshlarException {
    FileHandle h = handle;
    if (h == null) {
      h = files.open(files.lookup(directory(), name()).inode(), OpenMode.APPEND);
      handle = h;
    }
    byte[] piece = new byte[1 + random.nextInt(MAX_PIECE_BYTES)];
    new Random(random.nextLong()).nextBytes(piece);
    uncertain = piece;
    var _ = files.append(h, ByteBuffer.wrap(piece));
    var _ = files.fsync(h);
    acknowledged.add(piece);
    uncertain = new byte[0];
  }

  @Override
  void release() throws AshlarException {
    FileHandle h = handle;
    handle = null;
    if (h != null) {
      files.release(h);
    }
  }

  /** Switches to a new file. */
  private void next() {
    if (created) {
      finished.add(new Appended(name(), acknowledged, uncertain));
    }
    number++;
    acknowledged = new ArrayList<>();
    uncertain = new byte[0];
    created = false;
    handle = null;
  }

  @Override
  void outcomeUnknown() {
    try {
      release(); // or the lease would last as long as this client
    } catch (AshlarException e) {
      // harmless: the file is not written again
    }
    next();
  }

  private void check(Appended file) throws IOException {
    byte[] content = readAll(files, files.lookup(directory(), file.name).inode());
    int at = 0;
    for (byte[] piece : file.acknowledged) {
      if (!startsAt(content, at, piece)) {
        throw new AssertionError(
            path
                + "/"
                + file.name
                + ", "
                + content.length
                + " bytes, is missing acknowledged data at offset "
                + at);
      }
      at += piece.length;
    }
    boolean whole = content.length == at;
    if (!whole
        && !(content.length == at + file.uncertain.length
            && startsAt(content, at, file.uncertain))) {
      throw new AssertionError(
          path + "/" + file.name + " has " + content.length + " bytes, expected " + at);
    }
  }

  private static boolean startsAt(byte[] content, int at, byte[] piece) {
    return content.length >= at + piece.length
        && ByteBuffer.wrap(content, at, piece.length).equals(ByteBuffer.wrap(piece));
  }

  @Override
  void verifyAll(Unreadable unreadable) throws IOException {
    if (created) {
      release();
      verify(name(), unreadable, () -> check(new Appended(name(), acknowledged, uncertain)));
    }
    for (Appended file : finished) {
      verify(file.name, unreadable, () -> checkIfExists(file));
    }
  }

  private void checkIfExists(Appended file) throws IOException {
    try {
      check(file);
    } catch (AshlarException e) {
      if (e.code() != ErrorCode.NOT_FOUND || !file.acknowledged.isEmpty()) {
        throw e;
      } // the file may never have been created
    }
  }
}
