package dev.ashlar.chunkserver.store.index;

import static java.util.Objects.requireNonNull;

import dev.ashlar.chunkserver.store.io.NoSpaceException;
import dev.ashlar.linux.Errno;
import dev.ashlar.lmdb.LmdbLibrary;
import dev.ashlar.protocol.EnvironmentException;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.concurrent.ArrayBlockingQueue;
import java.util.concurrent.locks.ReentrantReadWriteLock;
import org.jspecify.annotations.Nullable;
import org.lmdbjava.Cursor;
import org.lmdbjava.Dbi;
import org.lmdbjava.DbiFlags;
import org.lmdbjava.Env;
import org.lmdbjava.EnvFlags;
import org.lmdbjava.GetOp;
import org.lmdbjava.LmdbNativeException;
import org.lmdbjava.SeekOp;
import org.lmdbjava.Txn;

/**
 * An {@link OrderedStore} in LMDB that syncs every commit. Reading an environment that another
 * thread closes would crash the JVM, hence the lock around each use.
 */
public final class LmdbStore implements OrderedStore {
  static final String TABLE = "index";

  /** The least address space that is mapped beyond the index: room for one transaction. */
  private static final long MIN_HEADROOM_BYTES = 128L << 20;

  private static final long MAX_HEADROOM_BYTES = 16L << 30;

  /** A disk full of large blocks has an index of about 1/2000 of its size. */
  private static final int DISK_BYTES_PER_MAP_BYTE = 1024;

  private static final int MAX_READERS = 4096;
  private static final int MAX_KEY = 64;
  private static final int EIO = 5;
  private static final long NEARLY_FULL_BYTES = 1 << 20;

  private final Path directory;
  private final Env<ByteBuffer> env;
  private final Dbi<ByteBuffer> table;
  private final ReentrantReadWriteLock use = new ReentrantReadWriteLock();
  private final ArrayBlockingQueue<ByteBuffer> keyBuffers = new ArrayBlockingQueue<>(64);
  private final ByteBuffer keyBuffer = ByteBuffer.allocateDirect(MAX_KEY);
  private ByteBuffer valueBuffer = ByteBuffer.allocateDirect(16 << 10);
  private @Nullable Txn<ByteBuffer> changes;
  private boolean closed;
  private final long headroomBytes;
  private long mapBytes;

  private LmdbStore(
      Path directory, Env<ByteBuffer> env, Dbi<ByteBuffer> table, long headroomBytes) {
    this.headroomBytes = headroomBytes;
    this.mapBytes = env.info().mapSize;
    this.directory = directory;
    this.env = env;
    this.table = table;
  }

  public static LmdbStore open(Path directory) throws IOException {
    Files.createDirectories(directory);
    long diskBytes = Files.getFileStore(directory).getTotalSpace();
    return open(
        directory,
        Math.clamp(diskBytes / DISK_BYTES_PER_MAP_BYTE, MIN_HEADROOM_BYTES, MAX_HEADROOM_BYTES));
  }

  /** The map starts {@code headroomBytes} above twice the index, and grows with it. */
  public static LmdbStore open(Path directory, long headroomBytes) throws IOException {
    long mapBytes = mapSize(directory, headroomBytes);
    LmdbLibrary.load();
    try {
      Env<ByteBuffer> env =
          Env.create()
              .setMapSize(mapBytes)
              .setMaxDbs(1)
              .setMaxReaders(MAX_READERS)
              .open(directory.toFile(), EnvFlags.MDB_NOTLS, EnvFlags.MDB_NORDAHEAD);
      return new LmdbStore(directory, env, env.openDbi(TABLE, DbiFlags.MDB_CREATE), headroomBytes);
    } catch (RuntimeException e) {
      throw mapFailure(directory, mapBytes, e);
    }
  }

  private static long mapSize(Path directory, long headroomBytes) {
    return Math.ceilDiv(2 * fileBytes(directory) + headroomBytes, 1 << 20) << 20;
  }

  private static long fileBytes(Path directory) {
    return directory.resolve("data.mdb").toFile().length();
  }

  private static IOException mapFailure(Path directory, long mapBytes, RuntimeException e) {
    String problem = "Cannot open the index in " + directory + ": " + e.getMessage();
    String remedy =
        switch (e instanceof LmdbNativeException n ? n.getResultCode() : 0) {
          case Errno.ENOMEM, Errno.EAGAIN ->
              "raise the address space limit (ulimit -v, LimitAS); the index maps "
                  + (mapBytes >> 20)
                  + " MiB";
          case Errno.EMFILE, Errno.ENFILE -> "raise the open file limit (ulimit -n)";
          case Errno.EPERM, Errno.EACCES -> "give the server's user access to the directory";
          case Errno.ENOSPC, Errno.EDQUOT -> "free some space on the file system";
          case Errno.ENODEV, Errno.ENOLCK -> "use a file system with mmap and file locks";
          default -> null;
        };
    return remedy == null
        ? new IndexException(problem, e)
        : new EnvironmentException(problem, remedy, e);
  }

  /** Remaps between transactions, well before the map is full. */
  private void growMap() throws IOException {
    long used = bytes();
    if (mapBytes - used >= (used + headroomBytes) / 2 || use.getReadHoldCount() > 0) {
      return;
    }
    use.writeLock().lock();
    try {
      mapBytes = mapSize(directory, headroomBytes);
      env.setMapSize(mapBytes);
    } catch (RuntimeException e) {
      close(); // LMDB has already dropped the old map
      throw mapFailure(directory, mapBytes, e);
    } finally {
      use.writeLock().unlock();
    }
  }

  /** Keeps the pages of the present version from being reused. Run the result before closing. */
  Runnable pin() {
    return env.txnRead()::close;
  }

  /** The highest committed key below this one, null if there is none. */
  byte @Nullable [] lowerKey(byte[] key) throws IOException {
    return new Committed()
        .reading(
            key,
            (txn, at) -> {
              try (Cursor<ByteBuffer> cursor = table.openCursor(txn)) {
                boolean found =
                    cursor.seek(
                        cursor.get(at, GetOp.MDB_SET_RANGE) ? SeekOp.MDB_PREV : SeekOp.MDB_LAST);
                return found ? bytes(requireNonNull(cursor.key())) : null;
              }
            });
  }

  @Override
  public View committed() {
    return new Committed();
  }

  @Override
  public View pending() {
    return new Pending();
  }

  @Override
  public void put(byte[] key, byte[] value) throws IOException {
    if (valueBuffer.capacity() < value.length) {
      valueBuffer = ByteBuffer.allocateDirect(value.length * 2);
    }
    valueBuffer.clear().put(value).flip();
    try {
      table.put(changes(), key(key), valueBuffer);
    } catch (RuntimeException e) {
      throw failure("write", e);
    }
  }

  @Override
  public void delete(byte[] key) throws IOException {
    try {
      table.delete(changes(), key(key));
    } catch (RuntimeException e) {
      throw failure("delete from", e);
    }
  }

  @Override
  public void commit() throws IOException {
    Txn<ByteBuffer> txn = changes;
    changes = null;
    if (txn == null) {
      return;
    }
    try (txn) {
      txn.commit();
    } catch (RuntimeException e) {
      if (outOfSpace(e)) {
        throw new NoSpaceException("The file system of " + directory + " is full", e);
      }
      throw failure("commit to", e);
    }
  }

  /** Whether the disk is full. LMDB reports a short write as EIO, so free space is checked too. */
  private boolean outOfSpace(RuntimeException e) {
    return switch (e instanceof LmdbNativeException n ? n.getResultCode() : 0) {
      case Errno.ENOSPC, Errno.EDQUOT -> true;
      case EIO -> directory.toFile().getUsableSpace() < NEARLY_FULL_BYTES;
      default -> false;
    };
  }

  @Override
  public void rollback() {
    Txn<ByteBuffer> txn = changes;
    changes = null;
    if (txn != null) {
      txn.close();
    }
  }

  @Override
  public long bytes() {
    return fileBytes(directory);
  }

  @Override
  public void close() {
    use.writeLock().lock();
    try {
      if (!closed) {
        closed = true;
        rollback();
        env.close();
      }
    } finally {
      use.writeLock().unlock();
    }
  }

  private Txn<ByteBuffer> changes() throws IOException {
    Txn<ByteBuffer> txn = changes;
    if (txn == null) {
      if (closed) {
        throw new IndexException("The index in " + directory + " is closed", null);
      }
      growMap();
      txn = env.txnWrite();
      changes = txn;
    }
    return txn;
  }

  private ByteBuffer key(byte[] key) {
    return keyBuffer.clear().put(key).flip();
  }

  private IndexException failure(String operation, RuntimeException e) {
    return new IndexException(
        "Cannot " + operation + " the index in " + directory + ": " + e.getMessage(), e);
  }

  private static byte[] bytes(ByteBuffer buffer) {
    byte[] bytes = new byte[buffer.remaining()];
    buffer.get(bytes);
    return bytes;
  }

  private byte @Nullable [] get(Txn<ByteBuffer> txn, ByteBuffer key) {
    ByteBuffer value = table.get(txn, key);
    return value == null ? null : bytes(value);
  }

  private void scan(Txn<ByteBuffer> txn, ByteBuffer from, Visitor visitor) throws IOException {
    try (Cursor<ByteBuffer> cursor = table.openCursor(txn)) {
      boolean found = cursor.get(from, GetOp.MDB_SET_RANGE);
      while (found
          && visitor.visit(
              bytes(requireNonNull(cursor.key())), bytes(requireNonNull(cursor.val())))) {
        found = cursor.seek(SeekOp.MDB_NEXT);
      }
    }
  }

  private final class Pending implements View {
    @Override
    public byte @Nullable [] get(byte[] key) throws IOException {
      try {
        return LmdbStore.this.get(changes(), key(key));
      } catch (RuntimeException e) {
        throw failure("read", e);
      }
    }

    @Override
    public void scan(byte[] from, Visitor visitor) throws IOException {
      try {
        LmdbStore.this.scan(changes(), key(from), visitor);
      } catch (RuntimeException e) {
        throw failure("scan", e);
      }
    }
  }

  private final class Committed implements View {
    @Override
    public byte @Nullable [] get(byte[] key) throws IOException {
      return reading(key, (txn, at) -> LmdbStore.this.get(txn, at));
    }

    @Override
    public void scan(byte[] from, Visitor visitor) throws IOException {
      reading(
          from,
          (txn, at) -> {
            LmdbStore.this.scan(txn, at, visitor);
            return null;
          });
    }

    private byte @Nullable [] reading(byte[] key, Reader reader) throws IOException {
      ByteBuffer pooled = keyBuffers.poll();
      ByteBuffer buffer = pooled == null ? ByteBuffer.allocateDirect(MAX_KEY) : pooled;
      use.readLock().lock();
      try {
        if (closed) {
          throw new IndexException("The index in " + directory + " is closed", null);
        }
        try (Txn<ByteBuffer> txn = env.txnRead()) {
          return reader.read(txn, buffer.clear().put(key).flip());
        }
      } catch (RuntimeException e) {
        throw failure("read", e);
      } finally {
        use.readLock().unlock();
        keyBuffers.offer(buffer);
      }
    }
  }

  @FunctionalInterface
  private interface Reader {
    byte @Nullable [] read(Txn<ByteBuffer> txn, ByteBuffer key) throws IOException;
  }
}
