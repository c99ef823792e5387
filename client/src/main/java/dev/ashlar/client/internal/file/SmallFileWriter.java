package dev.ashlar.client.internal.file;

import dev.ashlar.client.internal.batch.SmallFile;
import dev.ashlar.client.internal.batch.SmallFileCommitter;
import dev.ashlar.client.internal.session.ClientSettings;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.CommitFiles;
import dev.ashlar.protocol.message.CommitFiles.Name;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.ReadableByteChannel;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * Puts a file that may be small. It buffers the content until the commit, so that the file can
 * share a chunk with others. If the file grows too large, it switches to a streaming writer.
 */
public final class SmallFileWriter implements PutWriter {
  /** The initial buffer size if the file's size is unknown. */
  private static final int INITIAL_BYTES = 8 << 10;

  private static final int MAX_ATTEMPTS = 3;

  private final ClientSettings config;
  private final SmallFileCommitter committer;
  private final Factory streams;
  private final PutOptions options;
  private final int maxBytes;
  private ByteBuffer buffered;
  private @Nullable PutWriter large;

  public SmallFileWriter(
      ClientSettings config, SmallFileCommitter committer, Factory streams, PutOptions options) {
    this.config = config;
    this.committer = committer;
    this.streams = streams;
    this.options = options;
    this.maxBytes = config.packBytes();
    int expected = options.expectedSize() < 0 ? INITIAL_BYTES : (int) options.expectedSize();
    // One extra byte lets a read detect the end of the source, or that the file is too large.
    this.buffered = ByteBuffer.allocate(Math.min(maxBytes, expected) + 1);
  }

  @Override
  public void write(ByteBuffer source) throws AshlarException {
    if (large != null || source.remaining() > maxBytes - buffered.position()) {
      streaming().write(source);
    } else {
      ensureCapacity(buffered.position() + source.remaining());
      buffered.put(source);
    }
  }

  @Override
  public long transferFrom(ReadableByteChannel source, long limit) throws IOException {
    long total = 0;
    while (large == null && buffered.position() <= maxBytes) {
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
  }

  @Override
  public boolean trySkip(long bytes) throws AshlarException {
    return streaming().trySkip(bytes);
  }

  @Override
  public void reserve(long bytes) throws AshlarException {
    if (bytes > maxBytes) {
      streaming().reserve(bytes);
    }
  }

  @Override
  public void pause() throws AshlarException {
    if (large != null) {
      large.pause();
    }
  }

  private void ensureCapacity(int bytes) {
    if (bytes > buffered.capacity()) {
      ByteBuffer larger =
          ByteBuffer.allocate(Math.min(maxBytes + 1, Math.max(bytes, 2 * buffered.capacity())));
      buffered = larger.put(buffered.flip());
    }
  }

  /** Switches to a streaming writer, if that has not happened yet. */
  private PutWriter streaming() throws AshlarException {
    PutWriter writer = large;
    if (writer == null) {
      writer = streams.start(options);
      large = writer;
      writer.write(buffered.flip());
      buffered = ByteBuffer.allocate(0);
    }
    return writer;
  }

  @Override
  public long size() {
    return large == null ? buffered.position() : large.size();
  }

  @Override
  public Attr commit(Name name, long modifiedNs) throws AshlarException {
    if (large != null) {
      return large.commit(name, modifiedNs);
    }
    CommitFiles.Created target =
        new CommitFiles.Created(options.mode(), config.uid(), config.gid(), options.policy());
    SmallFile file = SmallFile.created(target, name, buffered.duplicate().flip(), modifiedNs);
    Optional<Attr> packed = committer.commit(file);
    return packed.isPresent()
        ? packed.get()
        : writeAlone(
            streams,
            new PutOptions(name, options.mode(), options.policy(), file.bytes()),
            file.content(),
            modifiedNs);
  }

  /** Writes a file that is in memory into its own chunk, again if the staged data is lost. */
  public static Attr writeAlone(
      Factory streams, PutOptions options, ByteBuffer content, long modifiedNs)
      throws AshlarException {
    for (int attempt = 1; ; attempt++) {
      try (PutWriter writer = streams.start(options)) {
        writer.write(content.duplicate());
        return writer.commit(options.name(), modifiedNs);
      } catch (AshlarException e) {
        if (attempt == MAX_ATTEMPTS || !SmallFileCommitter.isStagedDataLost(e)) {
          throw e;
        }
      }
    }
  }

  @Override
  public void close() {
    if (large != null) {
      large.close();
    }
  }
}
