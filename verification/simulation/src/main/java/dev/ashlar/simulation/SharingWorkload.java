package dev.ashlar.simulation;

import dev.ashlar.client.FileLocks;
import dev.ashlar.client.LockOwner;
import dev.ashlar.client.OpenFile;
import dev.ashlar.client.Owner;
import dev.ashlar.client.PosixFileSystem;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.message.Attr;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.Arrays;
import java.util.Map;
import java.util.OptionalLong;
import java.util.TreeMap;

/**
 * All clients write the same two files through {@link PosixFileSystem}: a ledger of fencing tokens
 * under a lock, and a log by appending without one. No acknowledged record may be lost, moved or
 * repeated, and the ledger's tokens must increase.
 */
final class SharingWorkload {
  private static final Owner ROOT = new Owner(0, 0);
  private static final Duration LOCK_WAIT = Duration.ofSeconds(5);

  /** The acknowledged records by offset. */
  private final Map<Long, Long> ledger = new TreeMap<>();

  private final Map<Long, Long> log = new TreeMap<>();
  private long lastRecord;

  void step(PosixFileSystem posix, SimWorld world) throws AshlarException {
    switch (world.random().nextInt(5)) {
      case 0, 1 -> writeLedger(posix, world);
      case 2, 3 -> appendToLog(posix, world);
      default -> useUnlinkedFile(posix);
    }
  }

  private void writeLedger(PosixFileSystem posix, SimWorld world) throws AshlarException {
    try (OpenFile file = posix.create(Attr.ROOT, "ledger", 0644, ROOT, false)) {
      LockOwner owner = new LockOwner(file.inode(), LockOwner.Kind.RANGE, 1, 0);
      OptionalLong token = posix.locks().tryLock(owner, 0, FileLocks.END, true, LOCK_WAIT);
      if (token.isEmpty()) {
        return;
      }
      try {
        long[] tokens = readAndCheck(file, new TreeMap<>(ledger));
        if (!Arrays.equals(tokens, Arrays.stream(tokens).sorted().toArray())) {
          throw new Violation(
              "The fencing tokens in the ledger do not increase: " + Arrays.toString(tokens));
        }
        hesitate(world);
        long offset = (long) tokens.length * Long.BYTES;
        var _ = file.write(offset, bytes(token.getAsLong()));
        acknowledge(file, ledger, offset, token.getAsLong(), world);
      } finally {
        posix.locks().unlock(owner, 0, FileLocks.END);
      }
    }
  }

  private void appendToLog(PosixFileSystem posix, SimWorld world) throws AshlarException {
    Map<Long, Long> beforeOpen = new TreeMap<>(log);
    try (OpenFile file = posix.create(Attr.ROOT, "log", 0644, ROOT, false)) {
      var _ = readAndCheck(file, beforeOpen);
      do {
        long record = ++lastRecord;
        long end = file.append(bytes(record));
        if (world.random().nextInt(4) == 0) {
          hesitate(world);
        }
        acknowledge(file, log, end - Long.BYTES, record, world);
      } while (world.random().nextInt(7) > 0);
    }
  }

  private void useUnlinkedFile(PosixFileSystem posix) throws AshlarException {
    long record = ++lastRecord;
    String name = "unlinked-" + record;
    long directory = posix.mkdir(Attr.ROOT, name, 0755, ROOT).inode();
    try (OpenFile file = posix.create(directory, name, 0644, ROOT, true)) {
      posix.unlink(directory, name);
      posix.rmdir(Attr.ROOT, name);
      var _ = file.write(0, bytes(record));
      var _ = file.sync();
      var _ = readAndCheck(file, Map.of(0L, record));
    }
  }

  private static void hesitate(SimWorld world) {
    world.pause(world.random().nextLong(1_000_000_000));
  }

  private static void acknowledge(
      OpenFile file, Map<Long, Long> records, long offset, long record, SimWorld world)
      throws AshlarException {
    file.force();
    String place = "offset " + offset + " of shared file " + file.inode();
    world.note("record " + record + " is at " + place);
    if (records.put(offset, record) != null) {
      throw new Violation("Two writes were acknowledged at " + place);
    }
  }

  private static ByteBuffer bytes(long record) {
    return ByteBuffer.allocate(Long.BYTES).putLong(0, record);
  }

  private static long[] readAndCheck(OpenFile file, Map<Long, Long> acknowledged)
      throws AshlarException {
    ByteBuffer content = ByteBuffer.allocate(Math.toIntExact(file.size()));
    var _ = file.read(0, content);
    content.flip();
    acknowledged.forEach((offset, record) -> {
      if (offset >= content.limit() || content.getLong(offset.intValue()) != record) {
        throw new Violation(
            "Shared file " + file.inode() + " lacks record " + record + " at offset " + offset);
      }
    });
    long[] records = new long[content.limit() / Long.BYTES];
    content.asLongBuffer().get(records);
    if (Arrays.stream(records).filter(record -> record != 0).distinct().count() != records.length) {
      throw new Violation("Shared file " + file.inode() + " has a hole or a repeated record");
    }
    return records;
  }
}
