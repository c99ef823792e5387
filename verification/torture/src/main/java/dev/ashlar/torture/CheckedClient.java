package dev.ashlar.torture;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.ClientConfig;
import dev.ashlar.client.FileReader;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.Arrays;
import java.util.EnumSet;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.atomic.AtomicLong;

/**
 * Base class of the torture workers. A worker runs operations sequentially in its own directory,
 * records the results in a model, and throws an AssertionError if a read contradicts it. Not
 * thread-safe.
 */
public abstract class CheckedClient implements AutoCloseable {
  /**
   * The errors allowed while processes are killed. More servers than the policy tolerates may be
   * down before healing completes.
   */
  static final Set<ErrorCode> CRASH_ERRORS =
      Set.of(
          ErrorCode.TIMEOUT,
          ErrorCode.UNAVAILABLE,
          ErrorCode.RETRY,
          ErrorCode.NOT_LEADER,
          ErrorCode.LEASE_LOST,
          ErrorCode.SESSION_EXPIRED,
          ErrorCode.DATA_AWAY);

  /** The errors allowed without faults, on an overloaded machine. */
  private static final Set<ErrorCode> OVERLOAD_ERRORS =
      Set.of(ErrorCode.TIMEOUT, ErrorCode.UNAVAILABLE, ErrorCode.RETRY, ErrorCode.NOT_LEADER);

  /**
   * The further errors allowed under arbitrary faults: disks are full, the servers of a write have
   * left its placement group, or more servers are down than the policy tolerates.
   */
  static final Set<ErrorCode> DISK_FAULT_ERRORS =
      Set.of(ErrorCode.NO_SPACE, ErrorCode.CONFLICT, ErrorCode.DATA_LOST);

  final AshlarFileSystem files;
  final String path;
  final Random random;
  private final AtomicLong answered;
  private volatile Set<ErrorCode> allowedErrors;
  private long unknown;
  private volatile boolean faultFree;
  private boolean wasFaultFree;

  /**
   * Connects and creates the directory.
   *
   * @param answered counts the completed operations of all clients
   * @param masterDeadline the master deadline
   * @param diskFaults whether {@link #DISK_FAULT_ERRORS} is allowed in addition to {@link
   *     #CRASH_ERRORS}
   */
  CheckedClient(
      String masters,
      String path,
      long seed,
      AtomicLong answered,
      Duration masterDeadline,
      boolean diskFaults)
      throws AshlarException {
    this.files =
        AshlarFileSystem.connect(ClientConfig.of(masters).withMasterDeadline(masterDeadline));
    this.path = path;
    this.random = new Random(seed);
    this.answered = answered;
    this.allowedErrors = EnumSet.copyOf(CRASH_ERRORS);
    if (diskFaults) {
      allowedErrors.addAll(DISK_FAULT_ERRORS);
    }
    files.mkdirs(path, 0755);
  }

  /** Makes all other errors violations. Thread-safe. */
  final void allowOnly(Set<ErrorCode> errors) {
    allowedErrors = errors;
  }

  /** While set, only {@link #OVERLOAD_ERRORS} is allowed. Thread-safe. */
  final void faultFree(boolean now) {
    faultFree = now;
  }

  /**
   * Runs one operation. An allowed error counts as an unknown outcome; any other is a violation.
   */
  public final void step() throws IOException {
    boolean now = faultFree;
    boolean becameFaultFree = now && !wasFaultFree; // a handle opened during faults may still fail
    wasFaultFree = now;
    Set<ErrorCode> allowed = now && !becameFaultFree ? OVERLOAD_ERRORS : allowedErrors;
    try {
      if (becameFaultFree) {
        release();
      } else {
        act();
      }
      answered.incrementAndGet();
    } catch (AshlarException e) {
      if (!allowed.contains(e.code())) {
        throw new AssertionError(path + ": " + e.code() + ": " + e.getMessage(), e);
      }
      unknown++;
      outcomeUnknown();
    }
  }

  /** Releases the handles that are kept between operations. */
  void release() throws AshlarException {}

  /** One operation, with its checks. */
  abstract void act() throws IOException;

  /**
   * Called when the last operation may still take effect at any time. The worker must not use its
   * files again, so that no later check depends on the timing.
   */
  abstract void outcomeUnknown();

  /** Checks that exactly the acknowledged data exists. */
  public final void verifyAll() throws IOException {
    verifyAll((_, e) -> {
      throw e;
    });
  }

  /** Handles a file that cannot be read. */
  interface Unreadable {
    /** May rethrow the exception to end the check. */
    void file(String path, AshlarException e) throws AshlarException;
  }

  /** Like {@link #verifyAll()}, but passes unreadable files to a handler. */
  abstract void verifyAll(Unreadable unreadable) throws IOException;

  interface Check {
    void run() throws IOException;
  }

  final void verify(String name, Unreadable unreadable, Check check) throws IOException {
    try {
      check.run();
    } catch (AshlarException e) {
      unreadable.file(path + "/" + name, e);
    }
  }

  /** Reads a whole file, which must be as long as it says. */
  static byte[] readAll(AshlarFileSystem files, long inode) throws AshlarException {
    try (FileReader reader = files.reader(inode)) {
      byte[] bytes = new byte[Math.toIntExact(reader.size())];
      Arrays.fill(bytes, (byte) -1); // holes must be filled with zeros, not skipped
      ByteBuffer content = ByteBuffer.wrap(bytes);
      while (content.hasRemaining()) {
        if (reader.read(content.position(), content) < 0) {
          throw new AssertionError("Inode " + inode + " ends early, at " + content.position());
        }
      }
      return bytes;
    }
  }

  final long directory() throws AshlarException {
    return files.resolve(path).attr().inode();
  }

  /** Returns the number of operations with an unknown outcome. */
  public final long unknown() {
    return unknown;
  }

  @Override
  public void close() {
    files.close();
  }
}
