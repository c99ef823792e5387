package dev.ashlar.simulation;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.FileHandle;
import dev.ashlar.client.FileReader;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.Objects;
import java.util.Random;

/**
 * Changes one file through a handle and checks it against the model. The writer must see each
 * change at once. A version enters the file's history only when its fsync starts, so any other
 * client that sees a change early, or sees part of an fsync, is a violation.
 */
final class FileEditor {
  private static final int MAX_OFFSET = 200_000;

  private final AshlarFileSystem fs;
  private final SimWorld world;
  private final Model model;
  private final Random random;
  private final NameHistory history;
  private final FileHandle handle;
  private byte[] expected;

  FileEditor(
      AshlarFileSystem fs,
      SimWorld world,
      Model model,
      Random random,
      NameHistory history,
      FileHandle handle) {
    this.fs = fs;
    this.world = world;
    this.model = model;
    this.random = random;
    this.history = history;
    this.handle = handle;
    this.expected = Objects.requireNonNull(history.acknowledged()).clone();
  }

  /** Makes one version, then at times changes that are never published. */
  void edit() throws AshlarException {
    if (random.nextBoolean()) {
      forceRepeatedly();
      return;
    }
    // Many small changes fragment the file enough for the compactor.
    int changes = random.nextInt(5) == 0 ? 12 : 1 + random.nextInt(3);
    for (int i = 0; i < changes; i++) {
      change(changes > 3 ? 500 : 40_000);
    }
    verify();
    if (random.nextInt(16) == 0) {
      world.pause(random.nextInt(20) * 1_000_000_000L);
    }
    switch (random.nextInt(6)) {
      case 0 -> {
        expected = Arrays.copyOf(expected, offset());
        publish(() -> fs.truncate(handle, expected.length));
      }
      case 1 -> {
        publish(() -> fs.fsync(handle));
        cloneRange();
      }
      case 2 -> {
        publish(() -> fs.fsync(handle));
        if (random.nextInt(3) == 0) {
          multiplyExtents();
        }
      }
      default -> publish(() -> fs.fsync(handle));
    }
    if (random.nextBoolean()) {
      change(20_000);
      verify();
    }
  }

  /** Small synced writes that use the journal, while readers make the leader fold it. */
  private void forceRepeatedly() throws AshlarException {
    for (int left = 4 + random.nextInt(14); left > 0; left--) {
      do {
        write(offset(), 1 + random.nextInt(3_000));
      } while (random.nextInt(3) == 0);
      if (random.nextInt(20) == 0) {
        change(3_000);
      }
      publish(() -> fs.force(handle));
      switch (random.nextInt(16)) {
        case 0 -> world.startLight("reader", this::readAsAnotherClient);
        case 1 -> {
          readAsAnotherClient();
          world.pause(random.nextLong(1_500_000_000L));
        }
        case 2 -> verify();
        case 3 -> world.pause(random.nextLong(3_000_000_000L));
        case 4 -> punchNow();
        default -> {}
      }
    }
    if (random.nextBoolean()) {
      change(3_000);
    }
  }

  private void punchNow() throws AshlarException {
    int from = random.nextInt(expected.length);
    int to = Math.min(expected.length, from + 500);
    Arrays.fill(expected, from, to, (byte) 0);
    publish(() -> fs.internal().punchHoleNow(handle, from, to - from));
  }

  private void readAsAnotherClient() {
    long startNs = world.nowNs();
    try (FileReader reader = fs.reader(history.path())) {
      ByteBuffer content = ByteBuffer.allocate(Math.toIntExact(reader.size()));
      var _ = reader.read(0, content);
      history.read(content.array(), startNs, world.nowNs(), "a reader beside the writer");
    } catch (AshlarException e) {
      world.note("reading " + history.path() + ": " + e.getMessage());
    }
  }

  private int offset() {
    return random.nextInt(Math.min(MAX_OFFSET, expected.length + 10_000));
  }

  private void change(int maxLength) throws AshlarException {
    int offset = offset();
    int length = 1 + random.nextInt(maxLength);
    if (random.nextInt(5) == 0) {
      fs.punchHole(handle, offset, length);
      Arrays.fill(
          expected,
          Math.min(offset, expected.length),
          Math.min(offset + length, expected.length),
          (byte) 0);
    } else {
      write(offset, length);
    }
  }

  private void write(int offset, int length) throws AshlarException {
    byte[] bytes = Content.of(model.stamp(), length);
    fs.write(handle, offset, ByteBuffer.wrap(bytes));
    expect(offset, bytes);
  }

  private void expect(int offset, byte[] bytes) {
    expected = Arrays.copyOf(expected, Math.max(expected.length, offset + bytes.length));
    System.arraycopy(bytes, 0, expected, offset, bytes.length);
  }

  private void cloneRange() throws AshlarException {
    cloneRange(random.nextInt(expected.length + 1), offset(), 1 + random.nextInt(40_000));
  }

  /** Doubles a short range until hundreds of extents refer to the same bytes. */
  private void multiplyExtents() throws AshlarException {
    int from = random.nextInt(expected.length + 1);
    int length = 1 + random.nextInt(32);
    for (int doublings = 7 + random.nextInt(3); doublings > 0; doublings--, length *= 2) {
      cloneRange(from, from + length, length);
    }
  }

  private void cloneRange(int from, int to, int length) throws AshlarException {
    expect(to, Arrays.copyOfRange(expected, from, from + length));
    int version = history.begin(expected.clone(), world.nowNs());
    fs.cloneRange(handle.inode(), from, handle, to, length);
    history.done(version, world.nowNs());
  }

  /** After a failure the changes must still be there for a second fsync. */
  private void publish(Workload.Change commit) throws AshlarException {
    int version = history.begin(expected.clone(), world.nowNs());
    try {
      commit.make();
    } catch (AshlarException e) {
      if (e.code() == ErrorCode.INTERNAL || e.code() == ErrorCode.INVALID) {
        throw new Violation("Publishing " + history.path() + " met a bug: " + e.getMessage(), e);
      }
      fs.fsync(handle);
    }
    history.done(version, world.nowNs());
  }

  private void verify() throws AshlarException {
    ByteBuffer read = ByteBuffer.allocate(expected.length + 1);
    fs.read(handle, 0, read);
    int mismatch = read.flip().mismatch(ByteBuffer.wrap(expected));
    if (mismatch >= 0) {
      throw new Violation(
          "The writer of " + history.path() + " reads a wrong byte at offset " + mismatch);
    }
  }
}
