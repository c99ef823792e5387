package dev.ashlar.client.internal.file;

import dev.ashlar.client.internal.batch.SmallFile;
import dev.ashlar.client.internal.batch.SmallFileCommitter;
import dev.ashlar.client.internal.read.ByteRange;
import dev.ashlar.client.internal.read.Extent;
import dev.ashlar.client.internal.read.ExtentCache;
import dev.ashlar.client.internal.read.ExtentPage;
import dev.ashlar.client.internal.read.ExtentSource;
import dev.ashlar.client.internal.session.ClientServices;
import dev.ashlar.client.internal.session.CodeCache;
import dev.ashlar.client.internal.session.Detached;
import dev.ashlar.client.internal.session.Failures;
import dev.ashlar.client.internal.session.Lease;
import dev.ashlar.client.internal.session.Waits;
import dev.ashlar.client.internal.stripe.ChunkAllocator;
import dev.ashlar.client.internal.stripe.ChunkUpload;
import dev.ashlar.client.internal.stripe.UploadedChunks;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.Policy;
import dev.ashlar.protocol.internal.concurrent.WorkerThread;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.Command;
import dev.ashlar.protocol.message.CommitFiles;
import dev.ashlar.protocol.message.CommitFiles.Name;
import dev.ashlar.protocol.message.CommittedChunk;
import dev.ashlar.protocol.message.ExtentCommand;
import dev.ashlar.protocol.message.ExtentReply;
import dev.ashlar.protocol.message.ExtentReply.FilesCommitted;
import java.nio.ByteBuffer;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;

/**
 * Uploads the pending changes of a leased file, commits them, and tracks the committed version.
 * Uploads may run on any thread; the caller serializes commits.
 *
 * <p>A commit whose answer was lost is <em>in doubt</em>, and is sent again before any other. Each
 * commit names its base version, and only the lease holder changes the content. So a version
 * conflict then proves that the first attempt succeeded.
 */
final class Publisher implements AutoCloseable {
  private record Commit(
      PendingChanges.Snapshot snapshot,
      List<Extent> extents,
      CommitFiles.Leased target,
      CommitFiles command) {}

  private record SharedCommit(PendingChanges.Snapshot snapshot, SmallFile file, boolean release) {}

  private final ClientServices services;
  private final String name;
  private final Lease lease;
  private final ChunkAllocator allocator;
  private final PendingChanges pending;
  private final ExtentCache cache;

  /** The lease is known to have been held at this version. */
  private final AtomicLong leasedVersion;

  private volatile Attr attr;
  private ExtentReply.Usage usage = new ExtentReply.Usage(0, 0, 0, 0);
  private volatile long publishedSequence;
  private volatile @Nullable SharedCommit shared;
  private @Nullable Commit inDoubt;

  Publisher(
      ClientServices services,
      String name,
      Lease lease,
      Attr attr,
      ChunkAllocator allocator,
      PendingChanges pending) {
    this.services = services;
    this.name = name;
    this.lease = lease;
    this.attr = attr;
    this.allocator = allocator;
    this.pending = pending;
    this.leasedVersion = new AtomicLong(attr.version());
    this.cache = new ExtentCache(services, this::fetch);
  }

  Attr attr() {
    return attr;
  }

  ExtentReply.Usage usage() {
    return usage;
  }

  ExtentSource committed() {
    return cache;
  }

  boolean isPublished(long sequence) {
    return publishedSequence >= sequence;
  }

  /** The writer pins nothing, so that the space it frees is reclaimed while the file is open. */
  private ExtentPage fetch(long offset, int limit) throws AshlarException {
    ExtentPage page = ExtentPage.latest(services.masters(), lease.inode(), offset, limit);
    if (page.version() > leasedVersion.get()) {
      lease.renew(); // a successor's bytes must not be mixed with cached ones
      leasedVersion.accumulateAndGet(page.version(), Math::max);
    }
    return page;
  }

  /** Adopts a version whose extents are not known here. */
  void reload(Attr current) {
    cache.reset(current.version());
    attr = current;
  }

  /** Starts an upload. If it fails, {@link #upload} repeats it and reports the error. */
  void uploadInBackground(PendingChanges.Flush flush) {
    String failure = "Write-back of " + name + " failed and will be retried";
    new WorkerThread(services.world(), "ashlar-client-upload")
        .start(() -> Failures.tolerate(() -> tryUpload(flush), failure));
  }

  /** Returns once the flush is durable or no longer needed. */
  void upload(PendingChanges.Flush flush) throws AshlarException {
    while (pending.needsUpload(flush) && !tryUpload(flush)) {
      Waits.await(services.world(), pending.runningUpload(flush));
    }
  }

  private boolean tryUpload(PendingChanges.Flush flush) throws AshlarException {
    if (!pending.claimUpload(flush)) {
      return false;
    }
    UploadedChunks result = null;
    try {
      result = ChunkUpload.run(services, name, allocator, policy(), flush.length(), flush::writeTo);
      return true;
    } finally {
      pending.uploadEnded(flush, result);
    }
  }

  private Policy policy() throws AshlarException {
    return CodeCache.policy(attr.policy());
  }

  /** Settles the commit in doubt, if any. Must succeed before the next snapshot is taken. */
  void resolveDoubt() throws AshlarException {
    SharedCommit earlier = shared;
    if (earlier != null) {
      try {
        if (!await(earlier)) {
          pending.endSnapshot(earlier.snapshot());
        }
      } catch (AshlarException e) {
        if (shared != null) { // otherwise it has failed, and its changes are pending again
          throw e;
        }
      }
    }
    Commit commit = inDoubt;
    if (commit == null) {
      return;
    }
    try {
      send(commit);
    } catch (AshlarException e) {
      if (e.code() != ErrorCode.CONFLICT) {
        throw e;
      }
      ExtentReply.FileUsage current = services.masters().usage(lease.inode());
      if (rejectedFlush(commit.snapshot(), e) != null
          || current.attr().version() == commit.target().baseVersion()) {
        pending.endSnapshot(commit.snapshot());
        inDoubt = null;
      } else {
        allocator.discard(commit.command().next());
        applied(commit, FilesCommitted.of(current.attr(), current.usage(), List.of()));
      }
    }
  }

  /** Publishes a snapshot atomically. After a failure its changes are still pending. */
  void publish(
      PendingChanges.Snapshot snapshot, long modifiedNs, @Nullable Name newName, boolean release)
      throws AshlarException {
    try {
      for (PendingChanges.Flush flush : snapshot.flushes().reversed()) { // older ones are under way
        upload(flush);
      }
      Map<PendingChanges.Flush, Integer> rewrites = new HashMap<>();
      while (true) {
        try {
          Commit commit = prepare(snapshot, modifiedNs, newName, release);
          inDoubt = commit;
          send(commit);
          return;
        } catch (AshlarException e) {
          if (!outcomeUnknown(e)) {
            inDoubt = null;
          }
          PendingChanges.Flush rejected = rejectedFlush(snapshot, e);
          if (rejected == null
              || rewrites.merge(rejected, 1, Integer::sum) > ChunkUpload.MAX_REWRITES) {
            throw e;
          }
          rewrite(rejected);
        }
      }
    } finally {
      if (inDoubt == null) {
        pending.endSnapshot(snapshot);
      }
    }
  }

  /**
   * Like {@link #publish}, in a chunk shared with other files. Returns false, and does nothing,
   * unless the snapshot rewrites a small file completely and the committer takes it.
   */
  boolean tryPublishShared(
      SmallFileCommitter committer,
      PendingChanges.Snapshot snapshot,
      long modifiedNs,
      boolean release)
      throws AshlarException {
    Policy policy = policy();
    ByteBuffer content =
        snapshot.size() <= Math.min(services.config().packBytes(), policy.chunkBytes())
            ? pending.wholeContent(snapshot)
            : null;
    if (content == null) {
      return false;
    }
    CommitFiles.Leased target = lease.target(ExtentCommand.LATEST, release);
    SharedCommit commit =
        new SharedCommit(
            snapshot, SmallFile.existing(target, policy.toString(), content, modifiedNs), release);
    committer.submit(commit.file());
    shared = commit;
    return await(commit);
  }

  /** Returns false if the committer declined the file. Its snapshot is then still open. */
  private boolean await(SharedCommit commit) throws AshlarException {
    CompletableFuture<Optional<Attr>> outcome = commit.file().outcome();
    Optional<Attr> committed;
    try {
      committed =
          Detached.await(
              services.world(),
              outcome,
              services.config().masterDeadline(),
              services::writeProgress,
              "Writing " + name);
    } catch (AshlarException e) {
      if (outcome.isCompletedExceptionally()) {
        endShared();
      }
      throw e;
    }
    if (committed.isEmpty()) {
      shared = null;
      return false;
    }
    reload(committed.get());
    usage = new ExtentReply.Usage(attr.size(), 1, 0, 0);
    leasedVersion.accumulateAndGet(attr.version(), Math::max);
    pending.forget(commit.snapshot());
    publishedSequence = commit.snapshot().sequence();
    endShared();
    if (commit.release()) {
      lease.releasedByCommit();
    }
    return true;
  }

  private void endShared() {
    SharedCommit commit = shared;
    shared = null;
    if (commit != null) {
      pending.endSnapshot(commit.snapshot());
    }
  }

  /** Commits holes, and none of the pending changes. */
  void publishHoles(List<ByteRange> ranges) throws AshlarException {
    List<PendingChanges.Change> holes =
        ranges.stream()
            .filter(range -> range.length() > 0 && range.offset() < attr.size())
            .map(range ->
                new PendingChanges.Change(
                    range.offset(), Math.min(range.end(), attr.size()), null, 0, publishedSequence))
            .toList();
    if (!holes.isEmpty()) {
      publish(
          new PendingChanges.Snapshot(publishedSequence, attr.size(), holes, List.of()),
          services.world().wallNs(),
          null,
          false);
    }
  }

  static boolean outcomeUnknown(AshlarException e) {
    return e.code() == ErrorCode.TIMEOUT
        || e.code() == ErrorCode.SESSION_EXPIRED
        || e.code() == ErrorCode.INTERNAL;
  }

  /** Builds the commit, after staging the parts that do not fit into one command. */
  private Commit prepare(
      PendingChanges.Snapshot snapshot, long modifiedNs, @Nullable Name newName, boolean release)
      throws AshlarException {
    List<Extent> extents = pending.extents(snapshot);
    List<ExtentCommand.Edit> edits = extents.stream().map(Publisher::edit).toList();
    List<CommittedChunk> chunks =
        snapshot.flushes().stream()
            .flatMap(flush -> pending.staged(flush).chunks().stream())
            .toList();
    int last =
        Math.max(
            (edits.size() - 1) / ExtentCommand.MAX_EDITS,
            (chunks.size() - 1) / ExtentCommand.MAX_CHUNKS);
    for (int i = 0; i < last; i++) {
      Command stage =
          new ExtentCommand.StageEdits(
              lease.inode(),
              lease.epoch(),
              i,
              part(chunks, i, ExtentCommand.MAX_CHUNKS),
              part(edits, i, ExtentCommand.MAX_EDITS));
      services.masters().run(stage);
    }
    CommitFiles.Leased target = lease.target(attr.version(), release);
    CommitFiles.File file =
        new CommitFiles.File(
            target,
            part(edits, last, ExtentCommand.MAX_EDITS),
            snapshot.size(),
            modifiedNs,
            newName);
    ExtentCommand.Allocation next = allocator.refill(policy(), release ? 0 : chunks.size());
    return new Commit(
        snapshot,
        extents,
        target,
        lease.commit(last, part(chunks, last, ExtentCommand.MAX_CHUNKS), file, next));
  }

  private static <T> List<T> part(List<T> all, int index, int size) {
    return all.subList(
        Math.min(all.size(), index * size), Math.min(all.size(), (index + 1) * size));
  }

  static ExtentCommand.Edit edit(Extent extent) {
    return extent.isHole()
        ? ExtentCommand.Edit.hole(extent.offset(), extent.length())
        : new ExtentCommand.Edit(
            extent.offset(), extent.length(), extent.chunk().place().index(), extent.chunkOffset());
  }

  private void send(Commit commit) throws AshlarException {
    applied(commit, services.masters().commit(commit.command()));
  }

  private void applied(Commit commit, FilesCommitted reply) {
    attr = reply.attr();
    usage = Objects.requireNonNull(reply.usage());
    leasedVersion.accumulateAndGet(attr.version(), Math::max);
    cache.apply(attr.version(), commit.extents()); // before the overlay stops covering them
    pending.published(commit.snapshot());
    publishedSequence = commit.snapshot().sequence();
    inDoubt = null;
    if (commit.target().release()) {
      lease.releasedByCommit();
    }
    allocator.addPreallocated(commit.command().next(), reply.next());
  }

  private PendingChanges.@Nullable Flush rejectedFlush(
      PendingChanges.Snapshot snapshot, AshlarException e) {
    return snapshot.flushes().stream()
        .filter(flush -> pending.staged(flush).rejectedBy(e).isPresent())
        .findFirst()
        .orElse(null);
  }

  /** Copies a flush from its remaining blocks to new chunks. */
  private void rewrite(PendingChanges.Flush flush) throws AshlarException {
    ChunkUpload.Source copy =
        ChunkUpload.readBack(
            pending.staged(flush), services, "the unsynced writes to " + name, 0, flush.length());
    pending.setStaged(
        flush, ChunkUpload.run(services, name, allocator, policy(), flush.length(), copy));
  }

  @Override
  public void close() {
    allocator.close();
    endShared();
    cache.close();
  }
}
