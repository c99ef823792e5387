package dev.ashlar.client.internal.level1;

import dev.ashlar.client.internal.file.StreamingWriter;
import dev.ashlar.client.internal.session.ClientServices;
import dev.ashlar.client.internal.session.CodeCache;
import dev.ashlar.client.internal.session.Lease;
import dev.ashlar.client.internal.stripe.ContentWriter;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.BlockLayout;
import dev.ashlar.protocol.Policy;
import dev.ashlar.protocol.internal.Calls;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.ChunkPlace;
import dev.ashlar.protocol.message.Command;
import dev.ashlar.protocol.message.CommittedChunk;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Appends to a leased file with the commands of level 1. An append after a commit makes a new
 * version of the last chunk, which shares its whole stripes and has the partial one sent again.
 * After a failure bytes may be missing, so every later call fails too. Not thread-safe.
 */
final class Appender implements AutoCloseable {
  /** Sealed chunks are committed in batches of this size, so that a commit stays small. */
  private static final int CHUNKS_PER_COMMIT = 256;

  private final ClientServices services;
  private final String name;
  private final Lease lease;

  /** The masters expect the policy from when the lease was granted, even if it changes later. */
  private final Policy policy;

  private final FixedChunkAllocator places;

  /** The bytes of the last stripe, if it is partial. They save the next append from reading it. */
  private final ByteBuffer tail;

  private Attr attr;
  private long size;

  /** Whether bytes were appended since the last {@link #publish}. */
  private boolean dirty;

  /** Null between a commit and the next append. */
  private @Nullable ContentWriter stream;

  /** Per block, the slice checksums of the last chunk; null until this writer has committed it. */
  private int @Nullable [][] tailCrcs;

  private @Nullable Throwable failure;

  Appender(ClientServices services, String name, Lease lease, Attr attr) throws AshlarException {
    this.services = services;
    this.name = name;
    this.lease = lease;
    this.policy = CodeCache.policy(attr.policy());
    this.places = new FixedChunkAllocator(services, lease);
    this.tail = ByteBuffer.allocate(policy.stripeBytes());
    this.attr = attr;
    this.size = attr.size();
  }

  /** The attributes after the last commit. */
  Attr attr() {
    return attr;
  }

  long size() {
    return size;
  }

  void write(ByteBuffer source) throws AshlarException {
    run(() -> {
      if (source.hasRemaining()) {
        dirty = true;
        ContentWriter open = stream != null ? stream : resume();
        send(open, source);
        size = open.size();
        commitIfLarge(open);
      }
    });
  }

  /**
   * Starts the chunk that holds the end of the file, and sends the bytes that it does not share.
   */
  private ContentWriter resume() throws AshlarException {
    ContentWriter open = new ContentWriter(name, services, policy, places);
    stream = open;
    ChunkPlace place = places.take(Math.toIntExact(size / policy.chunkBytes()));
    long sharedBytes =
        place.base() == 0 ? 0 : Math.min(size % policy.chunkBytes(), place.validLength());
    long stripes = sharedBytes / policy.stripeBytes();
    open.extend(place, stripes, crcsOf(stripes));
    if (tailCrcs != null && size - open.size() == tail.position()) {
      open.write(tail.duplicate().flip());
    }
    while (open.size() < size) {
      ByteBuffer bytes =
          ByteBuffer.allocate((int) Math.min(policy.stripeBytes(), size - open.size()));
      places.readCommitted(open.size(), bytes);
      send(open, bytes.flip());
    }
    return open;
  }

  /** The checksums of the first stripes of the last chunk; null if they are not known. */
  private int @Nullable [][] crcsOf(long stripes) {
    int slices = BlockLayout.slices(stripes * policy.cellBytes());
    return tailCrcs == null || Arrays.stream(tailCrcs).anyMatch(block -> block.length < slices)
        ? null
        : Arrays.stream(tailCrcs).map(block -> Arrays.copyOf(block, slices)).toArray(int[][]::new);
  }

  private void send(ContentWriter open, ByteBuffer bytes) throws AshlarException {
    int partial = (int) ((open.size() + bytes.remaining()) % policy.stripeBytes());
    int count = Math.min(partial, bytes.remaining());
    tail.position(partial - count).put(bytes.slice(bytes.limit() - count, count));
    open.write(bytes);
  }

  private void commitIfLarge(ContentWriter open) throws AshlarException {
    List<CommittedChunk> sealed =
        open.sealedChunks() < CHUNKS_PER_COMMIT ? List.of() : open.takeSealed();
    if (!sealed.isEmpty()) {
      long end = (sealed.getLast().index() + 1) * policy.chunkBytes();
      commit(sealed, end, false);
    }
  }

  /** Commits the bytes since the last commit, if there are any. */
  void publish(boolean release) throws AshlarException {
    if (dirty) {
      run(() -> commit(seal(), size, release));
      dirty = false;
    }
  }

  private List<CommittedChunk> seal() throws AshlarException {
    if (stream == null) {
      return List.of();
    }
    try (ContentWriter open = stream) {
      stream = null;
      open.seal();
      tailCrcs = open.lastCrcs();
      return open.takeSealed();
    }
  }

  private void commit(List<CommittedChunk> chunks, long end, boolean release)
      throws AshlarException {
    submit(
        new Command.Commit(
            lease.inode(),
            lease.epoch(),
            chunks,
            end,
            services.world().wallNs(),
            Command.Link.NONE,
            release));
    if (release) {
      lease.releasedByCommit();
    }
  }

  /** Publishes what was appended, then sets the size. */
  void truncate(long newSize) throws AshlarException {
    publish(false);
    run(() ->
        submit(
            new Command.Truncate(
                lease.inode(), lease.epoch(), newSize, services.world().wallNs())));
    size = newSize;
    tailCrcs = null;
  }

  private void submit(Command command) throws AshlarException {
    attr = services.masters().change(command);
  }

  private void run(Calls.Action<AshlarException> step) throws AshlarException {
    if (failure != null) {
      throw StreamingWriter.failedBefore(name, failure);
    }
    try {
      step.run();
    } catch (Throwable e) { // including OutOfMemoryError, which may have lost the last stripe
      failure = e;
      throw e;
    }
  }

  /** Drops the uncommitted bytes, and returns the lease without waiting for the masters. */
  @Override
  public void close() {
    if (stream != null) {
      stream.close();
    }
    lease.closeInBackground();
  }
}
