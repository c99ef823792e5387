package dev.ashlar.client.internal.file;

import dev.ashlar.client.internal.read.Extent;
import dev.ashlar.client.internal.session.ClientServices;
import dev.ashlar.client.internal.session.Lease;
import dev.ashlar.client.internal.session.Names;
import dev.ashlar.client.internal.stripe.ChunkUpload;
import dev.ashlar.client.internal.stripe.ContentWriter;
import dev.ashlar.client.internal.stripe.StagingFile;
import dev.ashlar.client.internal.stripe.StreamChunks;
import dev.ashlar.client.internal.stripe.UploadedChunks;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.CommitFiles;
import dev.ashlar.protocol.message.CommitFiles.Name;
import dev.ashlar.protocol.message.CommittedChunk;
import dev.ashlar.protocol.message.ExtentCommand;
import dev.ashlar.protocol.message.ExtentCommand.Reservation;
import dev.ashlar.protocol.message.ExtentReply;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.TreeReply;
import dev.ashlar.protocol.message.TreeRequest;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.ReadableByteChannel;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;

/**
 * Puts a file by streaming it into whole chunks of an unnamed file, which the final commit names. A
 * small file costs two round trips to the leader and one to its chunk servers.
 *
 * <p>The public {@code FileWriter} documents the operations. After a commit or a failure, other
 * than an IOException of a source, only {@link #close} may be called. Not thread-safe.
 */
public final class StreamingWriter implements AutoCloseable {
  /**
   * Sealed chunks are committed in batches of this size, to bound a commit. They stay invisible
   * until the file is named.
   */
  private static final int CHUNKS_PER_COMMIT = 256;

  /** A paused writer keeps at most this much outside the shared buffers: a stripe of rs-6-3. */
  private static final int MAX_PARKED_BYTES = 384 << 10;

  /** Smaller files reserve no quota, because uploading them is about as fast as reserving. */
  private static final int MIN_RESERVED_BYTES = 1 << 20;

  /** An upload that can be resumed commits what it has at this interval. */
  private static final Duration CHECKPOINT = Duration.ofSeconds(2);

  private final ClientServices services;
  private final String title;
  private final Name target;
  private final StagingFile staging;
  private final StreamChunks upload;
  private final ContentWriter stream;

  /** The most bytes that are written between two checks for sealed chunks. */
  private final long stepBytes;

  /** The bytes that will be written according to {@link #reserve}. */
  private volatile long promisedBytes;

  private final AtomicLong committedBytes = new AtomicLong();

  /** The size of the file that has the name now; -1 until it is needed. */
  private volatile long replacedBytes = -1;

  /** Takes over at the first hole, or when a chunk cannot be written as planned. */
  private @Nullable MutableFile rest;

  /** The last bytes, from a {@link #pause} until the next use. */
  private @Nullable ByteBuffer parked;

  private final ExtentCommand.@Nullable ResumePart part;
  private long checkpointNs;

  public StreamingWriter(ClientServices services, PutOptions options) throws AshlarException {
    this.services = services;
    target = options.name();
    title = Names.describe(target);
    part = options.resume();
    checkpointNs = services.world().nanoTime();
    ExtentReply.Resumed resumed =
        part != null
                && services.masters().submit(part, MasterReply.class)
                    instanceof ExtentReply.Resumed found
            ? found
            : null;
    staging =
        resumed != null
            ? StagingFile.of(services, resumed.opened())
            : options.stage(services, options.expectedSize() != 0);
    try {
      upload = new StreamChunks(staging.allocator(), staging.policy(), options.expectedSize());
      stepBytes = (part == null ? CHUNKS_PER_COMMIT : 1) * staging.policy().chunkBytes();
      stream = new ContentWriter(title, services, staging.policy(), upload);
    } catch (Throwable e) { // even for OutOfMemoryError, or the lease would be renewed forever
      staging.close();
      throw e;
    }
    stream.expect(options.expectedSize());
    staging.allocator().demand(() -> demand(stream.size() - committedBytes.get()));
    if (resumed != null) {
      committedBytes.set(resumed.bytes());
      try {
        continueAfter(staging.attr()).resize(resumed.bytes());
      } catch (Throwable e) {
        close();
        throw e;
      }
    }
  }

  private Reservation demand(long writtenBytes) throws AshlarException {
    if (replacedBytes < 0) {
      replacedBytes = Names.replacedBytes(services.masters(), target);
    }
    return new Reservation(
        Math.max(writtenBytes, promisedBytes - committedBytes.get()), replacedBytes);
  }

  public void reserve(long bytes) throws AshlarException {
    promisedBytes = bytes;
    if (bytes >= MIN_RESERVED_BYTES && hasQuota()) {
      staging.allocator().reserve();
    }
  }

  /** Whether a quota covers the target. If none does, the reservation command is skipped. */
  private boolean hasQuota() throws AshlarException {
    long directory = Names.existingDirectory(services.masters(), target);
    return !services
        .masters()
        .query(new TreeRequest.GetTreeUsage(directory, false), TreeReply.TreeUsage.class)
        .quotas()
        .isEmpty();
  }

  public void write(ByteBuffer source) throws AshlarException {
    resume();
    while (source.hasRemaining()) {
      ByteBuffer step =
          source.slice(source.position(), (int) Math.min(source.remaining(), stepBytes));
      if (rest != null) {
        var _ = rest.append(step);
      } else {
        try {
          stream.write(step);
        } catch (AshlarException e) {
          recover(e);
        }
      }
      source.position(source.position() + step.position());
      commitIfLarge();
    }
  }

  public long transferFrom(ReadableByteChannel source, long limit) throws IOException {
    resume();
    long start = size();
    while (rest == null && size() - start < limit) {
      long step = Math.min(limit - (size() - start), stepBytes);
      boolean ended = false;
      try {
        ended = stream.transferFrom(source, step) < step;
      } catch (AshlarException e) {
        recover(e);
      }
      commitIfLarge();
      if (ended) {
        return size() - start;
      }
    }
    ByteBuffer buffer = ByteBuffer.allocate(Math.clamp(limit - (size() - start), 0, 256 << 10));
    while (size() - start < limit
        && source.read(
                buffer.clear().limit((int) Math.min(buffer.capacity(), limit - (size() - start))))
            >= 0) {
      write(buffer.flip());
    }
    return size() - start;
  }

  /** Leaves a hole. */
  public void skip(long bytes) throws AshlarException {
    seal();
    MutableFile file = rest != null ? rest : continueAfter(stream.takeSealed());
    file.resize(size() + bytes);
  }

  public void pause() throws AshlarException {
    if (rest != null || parked != null) {
      return;
    }
    ByteBuffer tail = stream.cutAtStripe();
    parked = tail;
    try {
      stream.awaitSent();
    } catch (AshlarException e) {
      recover(e);
    }
    if (tail.remaining() > MAX_PARKED_BYTES) {
      resume();
    }
  }

  private void resume() throws AshlarException {
    ByteBuffer tail = parked;
    parked = null;
    if (tail != null) {
      write(tail);
    }
  }

  private void seal() throws AshlarException {
    resume();
    if (rest == null) {
      try {
        stream.seal();
      } catch (AshlarException e) {
        recover(e);
      }
    }
  }

  /** Continues after the servers of a chunk failed, or when the policy lacks disks. */
  private void recover(AshlarException failure) throws AshlarException {
    if (failure.code() != ErrorCode.CONFLICT) {
      throw failure;
    }
    stream.handOver(services, sealed -> continueAfter(sealed)::write, upload::discard);
  }

  /** Commits these chunks, and continues with a writer that can put any bytes anywhere. */
  private MutableFile continueAfter(List<CommittedChunk> sealed) throws AshlarException {
    return continueAfter(commit(sealed, null, 0));
  }

  private MutableFile continueAfter(Attr prefix) {
    MutableFile file = new MutableFile(services, title, staging, prefix);
    staging.allocator().demand(() -> demand(file.uncommitted().bytes()));
    rest = file;
    return file;
  }

  private void commitIfLarge() throws AshlarException {
    boolean isDue =
        part != null && services.world().nanoTime() - checkpointNs > CHECKPOINT.toNanos();
    if (rest != null) {
      if (isDue || rest.pendingEdits() >= ExtentCommand.MAX_CHUNKS) {
        committedBytes.addAndGet(rest.pendingBytes());
        checkpoint(rest.fsync().size());
      }
    } else if (isDue || stream.sealedChunks() >= CHUNKS_PER_COMMIT) {

      List<CommittedChunk> sealed = stream.takeSealed();
      if (!sealed.isEmpty()) {
        var _ = commit(sealed, null, 0);
        checkpoint(committedBytes.get());
      }
    }
  }

  private void checkpoint(long bytes) throws AshlarException {
    if (part != null) {
      Lease lease = staging.lease();
      services
          .masters()
          .run(
              new ExtentCommand.KeepPart(
                  lease.inode(),
                  lease.epoch(),
                  part.directory(),
                  part.name(),
                  part.source(),
                  bytes));
      checkpointNs = services.world().nanoTime();
    }
  }

  /** The attributes with which the file was staged. */
  public Attr staged() {
    return staging.attr();
  }

  public long size() {
    return (rest != null ? rest.size() : stream.size()) + (parked == null ? 0 : parked.remaining());
  }

  /** Publishes the file under the name of its options, to which {@code name} may add details. */
  public Attr commit(Name name, long modifiedNs) throws AshlarException {
    seal();
    if (rest != null) {
      return rest.release(modifiedNs, name);
    }
    Attr attr = commit(stream.takeSealed(), name, modifiedNs);
    staging.lease().releasedByCommit();
    return attr;
  }

  /** The commit that names the file also releases its lease. */
  private Attr commit(List<CommittedChunk> sealed, @Nullable Name name, long modifiedNs)
      throws AshlarException {
    Lease lease = staging.lease();
    if (lease.isLost()) {
      throw new AshlarException(
          ErrorCode.LEASE_LOST,
          "The masters did not hear from this client for too long and dropped "
              + title
              + ": write it again");
    }
    committedBytes.addAndGet(sealed.stream().mapToLong(CommittedChunk::length).sum());
    CommitFiles.Leased leased = lease.target(ExtentCommand.LATEST, name != null);
    UploadedChunks chunks = upload.result(sealed);
    for (int rewrites = 0; ; rewrites++) {
      CommitFiles.File file =
          new CommitFiles.File(
              leased,
              chunks.extents().toList().stream().map(Publisher::edit).toList(),
              stream.size(),
              modifiedNs,
              name);
      try {
        return services
            .masters()
            .commit(lease.commit(0, chunks.chunks(), file, ExtentCommand.Allocation.NONE))
            .attr();
      } catch (AshlarException e) {
        Extent rejected = chunks.rejectedBy(e).orElse(null);
        if (rejected == null || rewrites == ChunkUpload.MAX_REWRITES * sealed.size()) {
          throw e.code() == ErrorCode.CONFLICT ? disksLostError(e) : e;
        }
        chunks = rewrite(chunks, rejected);
      }
    }
  }

  /**
   * Copies a chunk whose placement group has changed its disks, as it does when a host returns. The
   * caller may be unable to supply the bytes again.
   */
  private UploadedChunks rewrite(UploadedChunks chunks, Extent rejected) throws AshlarException {
    try {
      stream.awaitSent(); // the copy needs the memory of later chunks
      UploadedChunks copy =
          ChunkUpload.run(
              services,
              title,
              staging.allocator(),
              staging.policy(),
              rejected.length(),
              ChunkUpload.readBack(chunks, services, title, rejected.offset(), rejected.end()));
      staging.allocator().discard(rejected);
      return chunks.replacing(rejected, copy);
    } catch (AshlarException e) {
      throw disksLostError(e); // a caller that still has the bytes can succeed
    }
  }

  private AshlarException disksLostError(AshlarException cause) {
    return new AshlarException(
        ErrorCode.CONFLICT,
        "Too many disks that took "
            + title
            + " were lost or replaced before it was complete: write it again",
        cause);
  }

  /** The error for any use of a writer that has failed. */
  public static AshlarException failedBefore(String name, Throwable failure) {
    return new AshlarException(
        failure instanceof AshlarException known ? known.code() : ErrorCode.INTERNAL,
        "Writing " + name + " failed before: " + failure.getMessage(),
        failure);
  }

  @Override
  public void close() {
    if (rest != null) {
      rest.discardChanges();
    }
    stream.close();
    staging.close();
  }
}
