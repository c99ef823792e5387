package org.apache.ratis.util;

import java.io.File;
import java.io.FilterOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.channels.Channels;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.StandardOpenOption;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.jspecify.annotations.NullMarked;
import org.jspecify.annotations.Nullable;

/**
 * Replaces the Ratis class of this name, which writes the term and vote file among others. The
 * original syncs and renames the new file but does not sync the directory. A power cut after a vote
 * could therefore restore the old file, and the master could vote twice in one term.
 *
 * <p>Here {@link #close} returns only once the rename is durable. For a checksum file it also syncs
 * the checksummed file, because Ratis never syncs a snapshot that it receives, yet deletes the data
 * that the snapshot replaces and acknowledges it.
 *
 * <p>This class must precede the Ratis jar on the class path, which a master checks at startup. Not
 * thread-safe.
 */
@NullMarked
public final class AtomicFileOutputStream extends FilterOutputStream {
  /** The suffix of a file that is still being written. */
  public static final String TMP_EXTENSION = ".tmp";

  /** The suffix of the backup copy of the membership file. */
  public static final String TWIN_EXTENSION = ".twin";

  private static final String CHECKSUM = ".md5";

  /**
   * The membership file has no checksum, and the master may die before it has recorded one. A copy
   * is therefore written first: a file that matches its copy is intact.
   */
  private static final String BACKED_UP = "raft-meta.conf";

  private static final Map<Path, Consumer<IOException>> FAILURE_LISTENERS =
      new ConcurrentHashMap<>();

  /**
   * One lock per temporary file. Ratis writes the membership file both while it receives a snapshot
   * and while it applies entries, on different threads and through the same temporary file.
   */
  private static final Map<Path, Semaphore> LOCKS = new ConcurrentHashMap<>();

  private final Path target;
  private final Path work;
  private final FileChannel channel;
  private boolean closed;

  /** Replaces {@code outFile} when closed. */
  public AtomicFileOutputStream(File outFile) throws IOException {
    this(outFile, getTemporaryFile(outFile));
  }

  /**
   * Replaces {@code outFile} when closed.
   *
   * @param tmpFile in the same directory
   */
  public AtomicFileOutputStream(File outFile, File tmpFile) throws IOException {
    this(
        outFile.getAbsoluteFile().toPath(),
        tmpFile.getAbsoluteFile().toPath(),
        open(tmpFile.getAbsoluteFile().toPath()));
  }

  private static void acquireLock(Path work) throws IOException {
    try {
      if (work.endsWith(BACKED_UP + TMP_EXTENSION)
          && !LOCKS.computeIfAbsent(work, _ -> new Semaphore(1)).tryAcquire(1, TimeUnit.MINUTES)) {
        throw new IOException("Another thread has been writing " + work + " for a minute");
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new IOException("Interrupted while waiting to write " + work, e);
    }
  }

  private static void releaseLock(Path work) {
    Semaphore lock = LOCKS.get(work);
    if (lock != null) {
      lock.release();
    }
  }

  private static FileChannel open(Path work) throws IOException {
    try {
      acquireLock(work);
    } catch (IOException e) {
      reportFailure(work, e);
      throw e;
    }
    try {
      return FileChannel.open(
          work,
          StandardOpenOption.CREATE,
          StandardOpenOption.TRUNCATE_EXISTING,
          StandardOpenOption.WRITE);
    } catch (IOException e) {
      releaseLock(work);
      reportFailure(work, e);
      throw e;
    }
  }

  /**
   * Sets the listener for write failures in a directory, because Ratis may ignore them.
   *
   * @param listener null to remove the listener
   */
  public static void onFailure(Path directory, @Nullable Consumer<IOException> listener) {
    Path key = directory.toAbsolutePath().normalize();
    if (listener == null) {
      FAILURE_LISTENERS.remove(key);
    } else {
      FAILURE_LISTENERS.put(key, listener);
    }
  }

  private static void reportFailure(Path file, IOException e) {
    Consumer<IOException> listener = FAILURE_LISTENERS.get(file.resolveSibling(".").normalize());
    if (listener != null) {
      listener.accept(e);
    }
  }

  private AtomicFileOutputStream(Path target, Path work, FileChannel channel) {
    super(Channels.newOutputStream(channel));
    this.target = target;
    this.work = work;
    this.channel = channel;
  }

  /** Returns the temporary file that is written before the rename. */
  public static File getTemporaryFile(File outFile) {
    return new File(outFile.getParentFile(), outFile.getName() + TMP_EXTENSION);
  }

  @Override
  public void write(byte[] bytes, int offset, int length) throws IOException {
    try {
      out.write(bytes, offset, length);
    } catch (IOException e) {
      reportFailure(work, e);
      abort(); // otherwise close() would publish the partial file
      throw e;
    }
  }

  /** Whether this stream was closed or aborted. */
  public boolean isClosed() {
    return closed;
  }

  @Override
  public void close() throws IOException {
    if (closed) {
      return;
    }
    closed = true;
    try {
      try (OutputStream o = out) {
        o.flush();
        syncChecksummedFile();
        channel.force(true);
        writeBackup();
      }
      Files.move(work, target, StandardCopyOption.ATOMIC_MOVE, StandardCopyOption.REPLACE_EXISTING);
      try (FileChannel directory = FileChannel.open(target.getParent(), StandardOpenOption.READ)) {
        directory.force(true);
      }
    } catch (IOException e) {
      reportFailure(work, e);
      Files.deleteIfExists(work);
      throw e;
    } finally {
      releaseLock(work);
    }
  }

  private void writeBackup() throws IOException {
    if (target.endsWith(BACKED_UP)) {
      try (AtomicFileOutputStream backup =
          new AtomicFileOutputStream(new File(target + TWIN_EXTENSION))) {
        Files.copy(work, backup);
      }
    }
  }

  /** If the target is a checksum file, syncs the file that it describes, if that exists. */
  private void syncChecksummedFile() throws IOException {
    String name = String.valueOf(target.getFileName());
    if (name.endsWith(CHECKSUM)) {
      Path summed = target.resolveSibling(name.substring(0, name.length() - CHECKSUM.length()));
      if (Files.exists(summed)) {
        try (FileChannel file = FileChannel.open(summed, StandardOpenOption.READ)) {
          file.force(true);
        }
      }
    }
  }

  /** Discards the written bytes and leaves the target unchanged. */
  public void abort() {
    if (closed) {
      return;
    }
    closed = true;
    try (OutputStream o = out) {
      o.flush();
      Files.deleteIfExists(work);
    } catch (IOException e) {
      // The next write of this file overwrites or removes the leftover.
    } finally {
      releaseLock(work);
    }
  }
}
