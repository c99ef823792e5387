package dev.ashlar.cli.transfer;

import dev.ashlar.cli.LocalPaths;
import dev.ashlar.cli.Program;
import dev.ashlar.protocol.FileNames;
import dev.ashlar.protocol.RealWorld;
import dev.ashlar.protocol.message.Attr;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.channels.GatheringByteChannel;
import java.nio.channels.OverlappingFileLockException;
import java.nio.file.AccessDeniedException;
import java.nio.file.DirectoryIteratorException;
import java.nio.file.DirectoryStream;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import org.jspecify.annotations.Nullable;

/**
 * A local file that get is writing under a temporary name. A large one can be resumed: its name
 * derives from the target, and a trailer behind the content tells its source and how much of it is
 * durable. Each part is locked while it is open, so that no other process takes it for abandoned.
 * For one thread.
 */
public final class PartFile implements GatheringByteChannel {
  private static final Duration CHECKPOINT = Duration.ofSeconds(1);
  private static final int SOURCE_BYTES = 3 * Long.BYTES;
  private static final int TRAILER_BYTES = SOURCE_BYTES + Long.BYTES;

  private final TemporaryFiles temporary;
  private Path path;
  private final FileChannel channel;
  private final Attr source;
  private final boolean isResumable;
  private long start;
  private long checkpointNs = System.nanoTime();
  private CompletableFuture<?> checkpoint = CompletableFuture.completedFuture(null);

  private PartFile(
      TemporaryFiles temporary, Path path, FileChannel channel, Attr source, boolean isResumable) {
    this.temporary = temporary;
    this.path = path;
    this.channel = channel;
    this.source = source;
    this.isResumable = isResumable;
  }

  /**
   * @param mode that of a new file
   */
  static PartFile open(TemporaryFiles temporary, Path target, Attr source, int mode)
      throws IOException {
    if (source.size() >= Put.MIN_RESUMED_BYTES) {
      Path path =
          TemporaryFiles.path(
              target,
              UUID.nameUUIDFromBytes(FileNames.toBytes(LocalPaths.text(target.getFileName()))));
      FileChannel earlier = lock(path);
      if (earlier != null) {
        PartFile part = new PartFile(temporary, path, earlier, source, true);
        try {
          part.start = part.durableBytes();
        } finally {
          if (part.start == 0) {
            try (earlier) {
              Files.deleteIfExists(path);
            }
          }
        }
        if (part.start > 0) {
          return part;
        }
      }
      try {
        FileChannel channel = create(path, mode);
        return new PartFile(
            temporary, temporary.track(path), channel, source, tryLock(channel, false));
      } catch (FileAlreadyExistsException e) {
        // Another process or another user has it.
      }
    }
    return openOnce(temporary, target, source, mode);
  }

  /** Like {@link #open}, for a file that cannot be resumed. */
  static PartFile openOnce(TemporaryFiles temporary, Path target, Attr source, int mode)
      throws IOException {
    Path path = temporary.beside(target);
    FileChannel channel = create(path, mode);
    var _ = tryLock(channel, false);
    return new PartFile(temporary, path, channel, source, false);
  }

  private static FileChannel create(Path path, int mode) throws IOException {
    return FileChannel.open(
        path,
        Set.of(StandardOpenOption.WRITE, StandardOpenOption.CREATE_NEW),
        PosixFilePermissions.asFileAttribute(LocalAttributes.permissions(mode)));
  }

  /** Returns null unless there is such a file that belongs to this user and is not in use. */
  private static @Nullable FileChannel lock(Path path) throws IOException {
    try {
      if (!Files.getOwner(path, LinkOption.NOFOLLOW_LINKS)
          .equals(Files.getOwner(Path.of("/proc/self")))) {
        return null;
      }
      FileChannel channel =
          FileChannel.open(
              path, StandardOpenOption.READ, StandardOpenOption.WRITE, LinkOption.NOFOLLOW_LINKS);
      if (tryLock(channel, false)) {
        return channel;
      }
      channel.close();
      return null;
    } catch (NoSuchFileException | AccessDeniedException e) {
      return null;
    }
  }

  private static boolean tryLock(FileChannel channel, boolean shared) {
    try {
      return channel.tryLock(0, Long.MAX_VALUE, shared) != null;
    } catch (IOException | OverlappingFileLockException e) {
      return false;
    }
  }

  /** Removes what a process has left behind, unless one may still be writing it. */
  public static void removeAbandoned(Path path) throws IOException {
    if (Files.isRegularFile(path, LinkOption.NOFOLLOW_LINKS)) {
      try (FileChannel channel = FileChannel.open(path, StandardOpenOption.READ)) {
        if (!tryLock(channel, true)) {
          return;
        }
      } catch (NoSuchFileException | AccessDeniedException e) {
        return; // it has gone, or its lock cannot be tested
      }
    }
    Files.deleteIfExists(path);
  }

  /** Removes the abandoned parts in a directory that are too small to be resumed, if it may. */
  static void removeUnresumable(Path directory) {
    try (DirectoryStream<Path> parts =
        Files.newDirectoryStream(
            directory, path -> TemporaryFiles.isTemporary(path.getFileName().toString()))) {
      for (Path part : parts) {
        if (Files.isSymbolicLink(part) || Files.size(part) < Put.MIN_RESUMED_BYTES) {
          removeAbandoned(part);
        }
      }
    } catch (IOException | DirectoryIteratorException e) {
      // What another run has left is no reason for this one to fail.
    }
  }

  private ByteBuffer trailer(long durableBytes) {
    return ByteBuffer.allocate(TRAILER_BYTES)
        .putLong(source.inode())
        .putLong(source.version())
        .putLong(source.modifiedNs())
        .putLong(durableBytes)
        .flip();
  }

  private long durableBytes() throws IOException {
    ByteBuffer stored = ByteBuffer.allocate(TRAILER_BYTES);
    return channel.size() == source.size() + TRAILER_BYTES
            && channel.read(stored, source.size()) == TRAILER_BYTES
            && stored.slice(0, SOURCE_BYTES).equals(trailer(0).limit(SOURCE_BYTES))
        ? Math.clamp(stored.getLong(SOURCE_BYTES), 0, source.size())
        : 0;
  }

  Path path() {
    return path;
  }

  /** The offset up to which an earlier process has written the content. */
  long start() {
    return start;
  }

  PartFile at(long offset) throws IOException {
    channel.position(offset);
    return this;
  }

  @Override
  public int write(ByteBuffer bytes) throws IOException {
    return (int) write(new ByteBuffer[] {bytes});
  }

  @Override
  public long write(ByteBuffer[] buffers) throws IOException {
    return write(buffers, 0, buffers.length);
  }

  @Override
  public long write(ByteBuffer[] buffers, int offset, int length) throws IOException {
    long written;
    try {
      written = channel.write(buffers, offset, length);
    } catch (IOException e) {
      var _ = checkpoint.handle((_, _) -> true).join();
      temporary.track(path); // the disk may be full
      throw e;
    }
    if (isResumable
        && checkpoint.isDone()
        && System.nanoTime() - checkpointNs > CHECKPOINT.toNanos()) {
      awaitCheckpoint();
      checkpointNs = System.nanoTime();
      long position = channel.position();
      checkpoint =
          CompletableFuture.runAsync(
              () -> store(position), task -> RealWorld.INSTANCE.startLight("checkpoint", task));
    }
    return written;
  }

  private void store(long position) {
    try {
      channel.force(false);
      channel.write(trailer(position), source.size());
      temporary.finished(path);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  /** A failed sync may have lost data that a later one would not report. */
  private void awaitCheckpoint() throws IOException {
    try {
      checkpoint.join();
    } catch (CompletionException e) {
      temporary.track(path);
      throw new IOException(Program.explain(Program.unwrap(e)), e);
    }
  }

  /** Gives the file its size. */
  void finish() throws IOException {
    awaitCheckpoint();
    temporary.track(path);
    if (isResumable) { // without its trailer, nobody may resume it
      Path shared = path;
      path = Files.move(shared, temporary.beside(shared), StandardCopyOption.ATOMIC_MOVE);
      temporary.finished(shared);
    }
    if (channel.size() < source.size()) { // a FileChannel can only be extended by writing
      channel.write(ByteBuffer.allocate(1), source.size() - 1);
    }
    channel.truncate(source.size());
  }

  void force() throws IOException {
    channel.force(true);
  }

  @Override
  public boolean isOpen() {
    return channel.isOpen();
  }

  /** Deletes the file, unless it has been published or has a checkpoint. */
  @Override
  public void close() throws IOException {
    try (channel) {
      temporary.discard(path);
    }
  }
}
