package dev.ashlar.chunkserver.store.index;

import dev.ashlar.chunkserver.store.io.LinuxFiles;
import dev.ashlar.chunkserver.store.io.NoSpaceException;
import dev.ashlar.lmdb.LmdbFile;
import dev.ashlar.lmdb.LmdbTable;
import dev.ashlar.lmdb.LmdbUpdate;
import dev.ashlar.protocol.EnvironmentException;
import dev.ashlar.protocol.internal.errors.Calls;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Objects;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** An {@link OrderedStore} in an LMDB file that syncs every commit. */
public final class LmdbStore implements OrderedStore {
  private static final Logger LOG = LoggerFactory.getLogger(LmdbStore.class);
  static final String TABLE = "index";

  private final Path directory;
  private final LmdbTable table;
  private final boolean writable;
  private @Nullable LmdbUpdate changes;

  /** The space that a temporary store leaves to others, such as a master. */
  private long keepFreeBytes;

  private LmdbStore(Path directory, LmdbTable table, boolean writable) {
    this.writable = writable;
    this.directory = directory;
    this.table = table;
  }

  /** Opens or creates the store in a directory. */
  public static LmdbStore open(Path directory) throws IOException {
    Files.createDirectories(directory);
    return open(directory.resolve("data.mdb"), true);
  }

  /** Creates a store in a file without a name, whose space returns when it is closed. */
  public static LmdbStore temporary(Path directory, long keepFreeBytes) throws IOException {
    Path file = Files.createTempFile(directory, "ashlar-index-", "");
    try {
      LmdbStore store = open(file, true);
      store.keepFreeBytes = keepFreeBytes;
      return store;
    } finally {
      Files.delete(file);
    }
  }

  public static LmdbStore open(Path file, boolean writable) throws IOException {
    Path directory = Objects.requireNonNull(file.getParent());
    try {
      return new LmdbStore(directory, LmdbTable.open(file, TABLE, writable), writable);
    } catch (LmdbFile.Damaged e) {
      throw new IndexException(String.valueOf(e.getMessage()), e);
    } catch (IOException e) {
      if (LinuxFiles.isOutOfSpace(directory, e)) {
        throw new EnvironmentException(
            "Cannot open the index in " + directory + ": " + e.getMessage(),
            "free some space on the file system",
            e);
      }
      throw LinuxFiles.cannotOpen(file, e);
    }
  }

  LmdbTable table() {
    return table;
  }

  /** The highest committed key below this one, null if there is none. */
  byte @Nullable [] lowerKey(byte[] key) throws IOException {
    try (LmdbTable.Snapshot snapshot = table.snapshot()) {
      return this.<byte @Nullable []>checked(() -> snapshot.lowerKey(key));
    }
  }

  @Override
  public View committed() {
    return new TreeView(false);
  }

  @Override
  public View pending() {
    return new TreeView(true);
  }

  @Override
  public boolean isReadOnly() {
    return !writable;
  }

  @Override
  public void put(byte[] key, byte[] value) throws IOException {
    write(() -> changes().put(key, value));
  }

  @Override
  public void delete(byte[] key) throws IOException {
    write(() -> changes().put(key, null));
  }

  @Override
  public void commit() throws IOException {
    LmdbUpdate update = changes;
    changes = null;
    if (keepFreeBytes > 0 && Files.getFileStore(directory).getUsableSpace() < keepFreeBytes) {
      throw new EnvironmentException(
          "There is no room in " + directory + " for the index of a read-only disk",
          "free some space there, or make the disk writable",
          null);
    }
    if (update != null) {
      write(update::commit);
    }
  }

  @Override
  public void rollback() {
    changes = null;
  }

  @Override
  public long bytes() {
    return table.bytes();
  }

  @Override
  public void close() {
    try {
      table.close();
    } catch (IOException e) {
      LOG.debug("Closing the index in {} failed", directory, e); // every commit was synced
    }
  }

  private LmdbUpdate changes() {
    if (changes == null) {
      changes = table.update();
    }
    return changes;
  }

  /** A write that fails is a fault of the disk, and says nothing against the last commit. */
  private void write(Calls.Action<IOException> action) throws IOException {
    try {
      var _ = checked(Calls.asCall(action));
    } catch (IndexException e) {
      throw e;
    } catch (IOException e) {
      throw !(e instanceof LmdbUpdate.InDoubt) && LinuxFiles.isOutOfSpace(directory, e)
          ? new NoSpaceException("The file system of " + directory + " is full", e)
          : new IOException("Cannot write the index in " + directory + ": " + e.getMessage(), e);
    }
  }

  private <T extends @Nullable Object> T checked(Calls.Call<T, IOException> call)
      throws IOException {
    try {
      return call.run();
    } catch (LmdbFile.Damaged | RuntimeException e) {
      throw new IndexException("Cannot read the index in " + directory + ": " + e.getMessage(), e);
    }
  }

  private final class TreeView implements View {
    private final boolean pending;

    TreeView(boolean pending) {
      this.pending = pending;
    }

    @Override
    public byte @Nullable [] get(byte[] key) throws IOException {
      try (LmdbTable.Snapshot snapshot = table.snapshot()) {
        return LmdbStore.this.<byte @Nullable []>checked(() -> tree(snapshot).get(key));
      }
    }

    @Override
    public void scan(byte[] from, Visitor visitor) throws IOException {
      try (LmdbTable.Snapshot snapshot = table.snapshot()) {
        var _ = checked(Calls.asCall(() -> tree(snapshot).scan(from, visitor::visit)));
      }
    }

    private LmdbTable.TreeReader tree(LmdbTable.Snapshot committed) {
      return pending && changes != null ? changes : committed;
    }
  }
}
