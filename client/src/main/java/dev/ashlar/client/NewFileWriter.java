package dev.ashlar.client;

import dev.ashlar.client.internal.batch.SmallFile;
import dev.ashlar.client.internal.batch.SmallFileCommitter;
import dev.ashlar.client.internal.file.PutOptions;
import dev.ashlar.client.internal.file.StreamingWriter;
import dev.ashlar.client.internal.read.Ranges;
import dev.ashlar.client.internal.session.ClientServices;
import dev.ashlar.client.internal.session.ClientSettings;
import dev.ashlar.client.internal.session.Names;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.access.Caller;
import dev.ashlar.protocol.internal.concurrent.Retry;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.CommitFiles;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.MasterRequest;
import dev.ashlar.protocol.message.ObjectLock;
import dev.ashlar.protocol.security.Credentials;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.ReadableByteChannel;
import java.util.Objects;
import java.util.Optional;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * The {@link FileWriter}. It buffers a file that may be small until the commit, so that the file
 * can share a pack with others, and streams any other file. It closes at its first failure.
 */
final class NewFileWriter implements FileWriter {
  /** The initial buffer size if the file's size is unknown. */
  private static final int INITIAL_BYTES = 8 << 10;

  private static final int MAX_ATTEMPTS = 3;

  private final ClientServices services;
  private final SmallFileCommitter smallFiles;
  private final @Nullable Credentials credentials;
  private final PutOptions options;
  private final LongSupplier modifiedNs;
  private final int maxBufferedBytes;
  private ByteBuffer buffered = ByteBuffer.allocate(0);
  private @Nullable StreamingWriter stream;
  private boolean open = true;
  private boolean committed;
  private @Nullable Throwable failure;

  NewFileWriter(
      ClientServices services,
      SmallFileCommitter smallFiles,
      @Nullable Credentials credentials,
      PutOptions options,
      LongSupplier modifiedNs)
      throws AshlarException {
    this.services = services;
    this.smallFiles = smallFiles;
    this.credentials = credentials;
    this.options = options;
    this.modifiedNs = modifiedNs;
    maxBufferedBytes = services.config().packBytes();
    if (maxBufferedBytes == 0
        || options.resume() != null
        || options.expectedSize() > maxBufferedBytes) {
      stream = new StreamingWriter(services, options);
    } else {
      // One extra byte lets a read detect the end of the source, or that the file is too large.
      ensureCapacity(
          (options.expectedSize() < 0 ? INITIAL_BYTES : (int) options.expectedSize()) + 1);
    }
  }

  @Override
  public int write(ByteBuffer source) throws AshlarException {
    int count = source.remaining();
    run(() -> {
      if (stream != null || count > maxBufferedBytes - buffered.position()) {
        streaming().write(source);
      } else {
        ensureCapacity(buffered.position() + count);
        buffered.put(source);
      }
    });
    return count;
  }

  @Override
  public long transferFrom(ReadableByteChannel source, long limit) throws IOException {
    checkOpen();
    try {
      long total = 0;
      while (stream == null && buffered.position() <= maxBufferedBytes) {
        ensureCapacity(buffered.position() + 1);
        int room = (int) Math.min(buffered.remaining(), limit - total);
        int count = room > 0 ? source.read(buffered.slice(buffered.position(), room)) : -1;
        if (count < 0) {
          return total;
        }
        buffered.position(buffered.position() + count);
        total += count;
      }
      return total + streaming().transferFrom(source, limit - total);
    } catch (AshlarException | RuntimeException | Error e) {
      fail(e); // any other IOException is the source's, and leaves this writer usable
      throw e;
    }
  }

  @Override
  public void skip(long bytes) throws AshlarException {
    checkOpen();
    long length = Ranges.end(size(), bytes, Long.MAX_VALUE) - size();
    run(() -> {
      if (length > 0) {
        streaming().skip(length);
      }
    });
  }

  @Override
  public void reserve(long bytes) throws AshlarException {
    run(() -> {
      if (stream != null || bytes > maxBufferedBytes) {
        streaming().reserve(bytes);
      }
    });
  }

  @Override
  public void pause() throws AshlarException {
    run(() -> {
      if (stream != null) {
        stream.pause();
      }
    });
  }

  private void ensureCapacity(int bytes) {
    if (bytes > buffered.capacity()) {
      int capacity = Math.min(maxBufferedBytes + 1, Math.max(bytes, 2 * buffered.capacity()));
      buffered = ByteBuffer.allocate(capacity).put(buffered.flip());
    }
  }

  /** Switches to streaming, if that has not happened yet. */
  private StreamingWriter streaming() throws AshlarException {
    if (stream == null) {
      stream = new StreamingWriter(services, options);
      stream.write(buffered.flip());
      buffered = ByteBuffer.allocate(0);
    }
    return stream;
  }

  @Override
  public long size() {
    return stream == null ? buffered.position() : stream.size();
  }

  @Override
  public Attr commit() throws AshlarException {
    return commit(CommitOptions.DEFAULT);
  }

  @Override
  public Attr commit(CommitOptions details) throws AshlarException {
    checkOpen();
    try {
      CommitFiles.Name name = details.applyTo(options.name());
      long timeNs = modifiedNs.getAsLong();
      Owner owner = details.owner();
      Attr attr =
          stream != null
              ? commit(services, stream, name, timeNs, owner)
              : commitBuffered(name, timeNs, owner);
      committed = true;
      return attr;
    } finally {
      close(); // a failed commit may have an unknown outcome, so it cannot be repeated
    }
  }

  private static Attr commit(
      ClientServices services,
      StreamingWriter stream,
      CommitFiles.Name name,
      long timeNs,
      @Nullable Owner owner)
      throws AshlarException {
    offerTo(services, stream.staged(), owner);
    return stream.commit(name, timeNs);
  }

  /** Gives a file without a name its owner, or else the group, if the credentials allow it. */
  static void offerTo(ClientServices services, Attr staged, @Nullable Owner owner)
      throws AshlarException {
    if (owner == null) {
      return;
    }
    AttrChange group = AttrChange.NONE.gid(owner.gid());
    boolean given =
        owner.uid() != -1
            && owner.uid() != staged.uid()
            && Calls.attempt(
                () -> services.masters().change(group.uid(owner.uid()).toCommand(staged.inode())),
                ErrorCode.PERMISSION);
    if (!given && owner.gid() != staged.gid()) {
      var _ =
          Calls.attempt(
              () -> services.masters().change(group.toCommand(staged.inode())),
              ErrorCode.PERMISSION);
    }
  }

  /**
   * A pack gives a file the group of a setgid directory, or else a user's primary group, and a
   * default retention would fix that one.
   */
  private boolean needsGroupFirst(long directory, @Nullable Owner owner) throws AshlarException {
    if (owner == null) {
      return false;
    }
    Caller user = credentials == null ? null : Caller.of(credentials.identity());
    int named = user == null || user.uid() == 0 ? owner.gid() : user.gid();
    return smallFiles.groups().in(directory, named) != owner.gid()
        && Calls.attempt(
            () ->
                services
                    .masters()
                    .query(
                        new MasterRequest.GetXattr(directory, ObjectLock.XATTR),
                        MasterReply.Bytes.class),
            ErrorCode.NO_ATTRIBUTE,
            ErrorCode.INVALID,
            ErrorCode.PERMISSION);
  }

  private Attr commitBuffered(CommitFiles.Name name, long timeNs, @Nullable Owner owner)
      throws AshlarException {
    ClientSettings config = services.config();
    Owner ids = Objects.requireNonNullElse(owner, new Owner(config.uid(), config.gid()));
    CommitFiles.Created target =
        new CommitFiles.Created(
            options.mode(),
            ids.uid() == -1 ? config.uid() : ids.uid(),
            ids.gid(),
            options.policy());
    SmallFile file = SmallFile.created(target, name, buffered.duplicate().flip(), timeNs);
    Optional<Attr> packed =
        needsGroupFirst(name.parent(), owner) ? Optional.empty() : smallFiles.commit(file);
    PutOptions alone = new PutOptions(name, options.mode(), options.policy(), file.bytes());
    return packed.isPresent()
        ? packed.get()
        : writeAlone(services, alone, file.content(), timeNs, owner);
  }

  /** Writes a file that is in memory into its own chunk, again if the staged data is lost. */
  static Attr writeAlone(
      ClientServices services,
      PutOptions options,
      ByteBuffer content,
      long timeNs,
      @Nullable Owner owner)
      throws AshlarException {
    return Retry.times(
        MAX_ATTEMPTS,
        SmallFileCommitter::isStagedDataLost,
        () -> {
          try (StreamingWriter writer = new StreamingWriter(services, options)) {
            writer.write(content.duplicate());
            return commit(services, writer, options.name(), timeNs, owner);
          }
        });
  }

  private void run(Calls.Action<AshlarException> step) throws AshlarException {
    checkOpen();
    try {
      step.run();
    } catch (Throwable e) {
      fail(e);
      throw e;
    }
  }

  /** Bytes may be missing, even after OutOfMemoryError, so the file must not be committed. */
  private void fail(Throwable cause) {
    if (failure == null) {
      failure = cause;
    }
    close();
  }

  private void checkOpen() throws AshlarException {
    if (failure != null) {
      throw StreamingWriter.failedBefore(Names.describe(options.name()), failure);
    }
    if (!open) {
      throw new AshlarException(
          ErrorCode.INVALID,
          Names.describe(options.name())
              + " is already "
              + (committed ? "committed" : "abandoned")
              + ": nothing can be added to it");
    }
  }

  @Override
  public boolean isOpen() {
    return open;
  }

  @Override
  public void close() {
    boolean wasOpen = open;
    open = false;
    if (wasOpen && stream != null) {
      stream.close();
    }
  }
}
