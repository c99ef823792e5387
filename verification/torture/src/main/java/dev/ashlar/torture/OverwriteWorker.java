package dev.ashlar.torture;

import dev.ashlar.client.FileHandle;
import dev.ashlar.client.OpenMode;
import dev.ashlar.client.StageOptions;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.Checksums;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.message.Attr;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;

/**
 * Overwrites, punches, truncates and clones a file at random and checks it against byte arrays.
 *
 * <ul>
 *   <li>The writer reads its own unsynced changes; other readers see exactly the last fsync.
 *   <li>A clone never changes, whatever happens to its source.
 *   <li>A commit with an unknown outcome took effect completely or not at all.
 * </ul>
 *
 * After a failure the file is never written again, but it is verified at the end. For one thread.
 */
public final class OverwriteWorker extends CheckedClient {
  private static final int MAX_SIZE = 2 << 20;
  private static final int MAX_RANGE_BITS = 19;
  private static final int MAX_CLONES = 4;
  private static final int MAX_FORCED_BYTES = 16 << 10;
  private static final int STEPS_PER_FILE = 300;
  private static final String ABSENT = "absent";

  private record Clone(String name, long inode, byte[] content) {}

  /** For every file ever created, the fingerprints that it may have. */
  private final Map<String, Set<String>> allowed = new LinkedHashMap<>();

  private final List<Clone> clones = new ArrayList<>();
  private int names;
  private int steps;
  private String name = "";
  private long inode; // 0 if there is no current file
  private byte[] committed = {};
  private byte[] written = {};
  private @Nullable FileHandle handle;

  /** Connects; see {@link CheckedClient}. */
  public OverwriteWorker(String masters, String path, long seed, AtomicLong answered)
      throws AshlarException {
    super(masters, path, seed, answered, Duration.ofSeconds(30), true);
  }

  @Override
  void act() throws IOException {
    FileHandle open = handle;
    if (inode == 0) {
      create();
    } else if (++steps > STEPS_PER_FILE) {
      release();
      compare(name, 0, committed, readAll(files, inode));
      inode = 0;
      if (random.nextInt(8) > 0) {
        delete(name); // every file that the final stage destroys takes seconds to fail
      }
    } else if (open == null) {
      handle = files.open(inode, OpenMode.WRITE);
    } else {
      switch (random.nextInt(20)) {
        case 0, 1 -> punch(open);
        case 2, 3, 4 -> fsync(open);
        case 5 -> truncate(open);
        case 13, 14 -> forceRepeatedly(open);
        case 6 -> cloneFile();
        case 7 -> cloneRange(open);
        case 8, 9 -> checkOwnWrites(open);
        case 10 -> compare(name, 0, committed, readAll(files, inode));
        case 11 -> checkClone();
        case 12 -> {
          if (random.nextInt(10) > 0) {
            release();
          } else {
            abort();
          }
        }
        default -> write(open, MAX_SIZE);
      }
    }
  }

  private void delete(String victim) throws AshlarException {
    allow(victim, ABSENT);
    files.unlink(directory(), victim);
    allowed.remove(victim);
  }

  /** Half of the files start as a clone, so that both sides of shared data get overwritten. */
  private void create() throws AshlarException {
    long directory = directory();
    Clone base = random.nextBoolean() ? anyClone() : null;
    name = "file-" + names++;
    steps = 0;
    committed = base == null ? new byte[0] : base.content;
    written = committed.clone();
    inode =
        commit(
                name,
                fingerprint(committed),
                () ->
                    base == null
                        ? files.mknod(directory, name, 0644, "")
                        : files.cloneFile(base.inode, directory, name, StageOptions.DEFAULT))
            .inode();
  }

  /** Small synced writes, which go through the journal. */
  private void forceRepeatedly(FileHandle open) throws AshlarException {
    for (int left = 1 + random.nextInt(16); left > 0; left--) {
      write(open, MAX_FORCED_BYTES);
      String state = fingerprint(written);
      allow(name, state);
      files.force(open);
      allowed.put(name, new HashSet<>(Set.of(state)));
    }
    committed = written.clone();
  }

  private void write(FileHandle open, int maxLength) throws AshlarException {
    int offset = offset(MAX_SIZE);
    byte[] data = new byte[length(Math.min(maxLength, MAX_SIZE - offset))];
    random.nextBytes(data);
    var _ = files.write(open, offset, ByteBuffer.wrap(data));
    overlay(data, 0, offset, data.length);
  }

  private void overlay(byte[] source, int from, int to, int length) {
    if (to + length > written.length) {
      written = Arrays.copyOf(written, to + length);
    }
    System.arraycopy(source, from, written, to, length);
  }

  private void punch(FileHandle open) throws AshlarException {
    int offset = offset(MAX_SIZE);
    int end = offset + length(MAX_SIZE - offset);
    files.punchHole(open, offset, end - offset);
    Arrays.fill(written, Math.min(offset, written.length), Math.min(end, written.length), (byte) 0);
  }

  private void fsync(FileHandle open) throws AshlarException {
    publish(() -> files.fsync(open));
  }

  private void truncate(FileHandle open) throws AshlarException {
    fsync(open);
    written = Arrays.copyOf(written, offset(MAX_SIZE));
    publish(() -> files.truncate(open, written.length));
  }

  private void cloneRange(FileHandle open) throws AshlarException {
    Clone source = anyClone();
    if (source == null || source.content.length == 0) {
      return;
    }
    int from = offset(source.content.length);
    int to = offset(MAX_SIZE);
    int length = length(Math.min(source.content.length - from, MAX_SIZE - to));
    fsync(open);
    overlay(source.content, from, to, length);
    publish(() -> files.cloneRange(source.inode, from, open, to, length));
  }

  private void cloneFile() throws AshlarException {
    long directory = directory();
    if (clones.size() == MAX_CLONES) {
      delete(clones.remove(random.nextInt(MAX_CLONES)).name);
    }
    String copy = "clone-" + names++;
    Attr attr =
        commit(
            copy,
            fingerprint(committed),
            () -> files.cloneFile(inode, directory, copy, StageOptions.DEFAULT));
    clones.add(new Clone(copy, attr.inode(), committed));
  }

  private interface Change {
    Attr run() throws AshlarException;
  }

  /** Runs an operation that makes {@link #written} the committed content. */
  private void publish(Change change) throws AshlarException {
    var _ = commit(name, fingerprint(written), change);
    committed = written.clone();
  }

  /** If the change fails, both the old and the new state remain allowed. */
  private Attr commit(String file, String state, Change change) throws AshlarException {
    allow(file, state);
    Attr attr = change.run();
    allowed.put(file, new HashSet<>(Set.of(state)));
    return attr;
  }

  private void allow(String file, String state) {
    allowed.computeIfAbsent(file, _ -> new HashSet<>(Set.of(ABSENT))).add(state);
  }

  @Override
  void release() throws AshlarException {
    FileHandle open = handle;
    if (open != null) {
      fsync(open);
      handle = null;
      files.release(open);
    }
  }

  private void abort() {
    if (handle != null) {
      files.abort(handle);
      handle = null;
    }
    inode = 0; // the lease may not be free yet
  }

  @Override
  void outcomeUnknown() {
    abort();
  }

  private void checkOwnWrites(FileHandle open) throws AshlarException {
    int offset = offset(written.length + 1);
    ByteBuffer seen = ByteBuffer.allocate(MAX_SIZE + 1 - offset);
    var _ = files.read(open, offset, seen);
    compare(
        name + " (through its handle)",
        offset,
        Arrays.copyOfRange(written, offset, written.length),
        Arrays.copyOf(seen.array(), seen.position()));
  }

  private void checkClone() throws AshlarException {
    Clone clone = anyClone();
    if (clone != null) {
      compare(clone.name, 0, clone.content, readAll(files, clone.inode));
    }
  }

  private void compare(String file, int offset, byte[] expected, byte[] seen) {
    int at = Arrays.mismatch(expected, seen);
    if (at >= 0) {
      throw new AssertionError(
          "%s/%s differs from the model at offset %d (size %d, expected %d)"
              .formatted(path, file, offset + at, offset + seen.length, offset + expected.length));
    }
  }

  @Override
  void verifyAll(Unreadable unreadable) throws IOException {
    abort();
    for (Map.Entry<String, Set<String>> file : allowed.entrySet()) {
      verify(
          file.getKey(),
          unreadable,
          () -> {
            String seen = storedState(file.getKey());
            if (!file.getValue().contains(seen)) {
              throw new AssertionError(
                  path
                      + "/"
                      + file.getKey()
                      + " is "
                      + seen
                      + ", expected one of "
                      + file.getValue());
            }
          });
    }
  }

  private String storedState(String file) throws AshlarException {
    try {
      return fingerprint(readAll(files, files.lookup(directory(), file).inode()));
    } catch (AshlarException e) {
      if (e.code() != ErrorCode.NOT_FOUND) {
        throw e;
      }
      return ABSENT;
    }
  }

  private static String fingerprint(byte[] content) {
    return "%d bytes with CRC %08x"
        .formatted(content.length, Checksums.crc(ByteBuffer.wrap(content)));
  }

  private @Nullable Clone anyClone() {
    return clones.isEmpty() ? null : clones.get(random.nextInt(clones.size()));
  }

  /** Aligned to a random power of two, to hit cell and chunk boundaries. */
  private int offset(int bound) {
    return random.nextInt(bound) & -(1 << random.nextInt(MAX_RANGE_BITS));
  }

  /** From 1 to {@code max}, spread over all orders of magnitude. */
  private int length(int max) {
    int scale = 2 << random.nextInt(MAX_RANGE_BITS);
    return Math.min(max, random.nextBoolean() ? scale : 1 + random.nextInt(scale));
  }
}
