package dev.ashlar.client.internal.file;

import dev.ashlar.client.internal.batch.SmallFileCommitter;
import dev.ashlar.client.internal.compact.WriterThrottle;
import dev.ashlar.client.internal.read.ByteRange;
import dev.ashlar.client.internal.read.ReadableFile;
import dev.ashlar.client.internal.session.ClientServices;
import dev.ashlar.client.internal.session.Lease;
import dev.ashlar.client.internal.session.Mutex;
import dev.ashlar.client.internal.stripe.ChunkAllocator;
import dev.ashlar.client.internal.stripe.StagingFile;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.JournalFormat;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.Command;
import dev.ashlar.protocol.message.CommitFiles.Name;
import dev.ashlar.protocol.message.ExtentCommand;
import dev.ashlar.protocol.message.ExtentReply;
import dev.ashlar.protocol.message.MasterReply;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.List;
import java.util.OptionalInt;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * A leased file that can be changed anywhere. {@link FileEdits} collects the changes in {@link
 * PendingChanges} until an fsync hands a snapshot of them to the {@link Publisher}, or a small one
 * to the {@link JournalPolicy}.
 *
 * <p>Lock order: {@code commitLock}, {@code writeLock}, the monitor of {@code pending}. A commit
 * holds the write lock only to take its snapshot, so it never contains half a write. A read takes
 * it only after overlapping writes have disturbed it repeatedly.
 */
public final class MutableFile implements ReadableFile {

  private static final int OPTIMISTIC_READS = 2;

  private final ClientServices services;

  private final Lease lease;
  private final WriterThrottle.@Nullable Writer throttle;
  private final LongSupplier modifiedClock;
  private final @Nullable SmallFileCommitter smallFiles;
  private final ChunkAllocator allocator;
  private final PendingChanges pending;
  private final Publisher publisher;
  private final OverlayReader reader;
  private final FileEdits edits;
  private final JournalWriter journal;
  private final JournalPolicy journalPolicy;
  private final UnsyncedWrites unsynced = new UnsyncedWrites();
  private final Mutex commitLock;
  private final Mutex writeLock;
  private final Runnable flusher = this::flushBuffer;

  private volatile boolean usingReserve;

  /** The last hole that was published ahead of the other changes. Guarded by {@code commitLock}. */
  private long freedSequence;

  /** Continues a file that has no name yet, whose current version is {@code attr}. */
  public MutableFile(ClientServices services, String name, StagingFile file, Attr attr) {
    this(
        services, name, file.lease(), attr, null, services.world()::wallNs, null, file.allocator());
  }

  /**
   * Takes over the lease on a file whose current version is {@code attr}.
   *
   * @param throttle if not null, slows scattered writes down when the file gets too fragmented
   * @param modifiedClock supplies the modification time for each commit
   * @param smallFiles if not null, publishes the file while it is small
   */
  public MutableFile(
      ClientServices services,
      String name,
      Lease lease,
      Attr attr,
      @Nullable WriterThrottle throttle,
      LongSupplier modifiedClock,
      @Nullable SmallFileCommitter smallFiles,
      ChunkAllocator allocator) {
    this.modifiedClock = modifiedClock;
    this.smallFiles = smallFiles;
    this.services = services;

    this.lease = lease;
    this.throttle = throttle == null ? null : throttle.writer(lease.inode());
    this.allocator = allocator;
    int bufferBytes = FileEdits.bufferBytes(services.config().memoryBytes());
    this.pending =
        new PendingChanges(services.writeBack(), bufferBytes, attr.size(), allocator::discard);
    this.publisher = new Publisher(services, name, lease, attr, allocator, pending);
    allocator.demand(this::uncommitted);
    this.reader = new OverlayReader(services, name, pending, publisher.committed());
    this.journal = new JournalWriter(services, lease);
    this.commitLock = new Mutex(services.world(), services::writeProgress);
    this.writeLock = new Mutex(services.world());
    this.edits = new FileEdits(services, name, lease, pending, publisher, reader, unsynced);
    this.journalPolicy =
        new JournalPolicy(services.world(), name, journal, commitLock, this::commitJournaled);
    services.writeBack().register(flusher);
  }

  @Override
  public Attr attr() {
    return publisher.attr();
  }

  @Override
  public long size() {
    return pending.size();
  }

  /** Whether any change is unpublished, or was when the file was closed. */
  public boolean isDirty() {
    return !publisher.isPublished(pending.sequence());
  }

  /** Whether any change is neither published nor in a journal. */
  public boolean hasUnsyncedChanges() {
    return isDirty() && journalPolicy.journaledSequence() < pending.sequence();
  }

  /** Whether a journal may hold changes that this writer has not committed. */
  public boolean hasJournal() {
    return !publisher.isPublished(journalPolicy.sentSequence());
  }

  /** Whether an earlier failure has left the content unknown. */
  public boolean isBroken() {
    return edits.isBroken();
  }

  public long pendingBytes() {
    return pending.bytes();
  }

  ExtentCommand.Reservation uncommitted() {
    return pending.uncommitted(attr().size());
  }

  int pendingEdits() {
    return pending.edits();
  }

  public void useReserve(boolean allowed) {
    usingReserve = allowed;
    allocator.useReserve(allowed);
  }

  public long leaseEpoch() {
    return lease.epoch();
  }

  /** Opens a file for writing, with a command that takes its lease. */
  public static MutableFile open(ClientServices services, WriterThrottle throttle, Command command)
      throws AshlarException {
    MasterReply.Opened opened = services.masters().submit(command, MasterReply.Opened.class);
    Lease lease = new Lease(services, opened);
    try {
      return new MutableFile(
          services,
          "file " + opened.attr().inode(),
          lease,
          opened.attr(),
          throttle,
          services.world()::wallNs,
          null,
          new ChunkAllocator(services, lease));
    } catch (Throwable e) { // even for OutOfMemoryError, or the lease would be renewed forever
      lease.closeInBackground();
      throw e;
    }
  }

  public void checkLease() throws AshlarException {
    edits.checkUsable();
    lease.confirm();
  }

  /** Like {@link #checkLease}, but always asks the masters. */
  public void renewLease() throws AshlarException {
    edits.checkUsable();
    lease.renew();
  }

  @Override
  public int read(long offset, ByteBuffer target) throws AshlarException {
    for (int attempt = 0; attempt < OPTIMISTIC_READS; attempt++) {
      edits.checkUsable();
      OptionalInt count = reader.tryRead(offset, target);
      if (count.isPresent()) {
        return count.getAsInt();
      }
    }
    try (var _ = writeLock.lock()) {
      return edits.read(offset, target);
    }
  }

  @Override
  public void read(long[] offsets, ByteBuffer[] targets) throws AshlarException {
    edits.checkUsable();
    if (!reader.tryRead(offsets, targets)) {
      ReadableFile.super.read(offsets, targets);
    }
  }

  /** Considers only the committed extents. */
  public int alignedLength(long offset, int maxLength) throws AshlarException {
    edits.checkUsable();
    return offset < 0 || maxLength > attr().size() - offset
        ? maxLength
        : publisher.committed().alignedLength(offset, maxLength);
  }

  @Override
  public List<ByteRange> dataRanges(long offset, long length, int limit) throws AshlarException {
    edits.checkUsable();
    List<ByteRange> ranges = reader.dataRanges(offset, length, limit);
    edits.checkUsable();
    return ranges;
  }

  public int write(long offset, ByteBuffer source) throws AshlarException {
    throttle(offset, source);
    try (var _ = writeLock.lock()) {
      return edits.write(offset, source);
    }
  }

  public int append(ByteBuffer source) throws AshlarException {
    throttle(pending.size(), source);
    try (var _ = writeLock.lock()) {
      return edits.write(pending.size(), source);
    }
  }

  private void throttle(long offset, ByteBuffer source) {
    if (throttle != null) {
      throttle.beforeWrite(offset, source.remaining());
    }
  }

  /** Starts uploading the buffered writes without waiting for them. */
  public void flushBuffer() {
    edits.flushBuffer();
  }

  public void punchHole(long offset, long length) throws AshlarException {
    var _ = punch(offset, length);
  }

  /** Returns the end of the hole. */
  private long punch(long offset, long length) throws AshlarException {
    try (var _ = writeLock.lock()) {
      return edits.punch(offset, length);
    }
  }

  public void punchHoleNow(long offset, long length) throws AshlarException {
    try (var _ = commitLock.lock()) {
      publishHoles(List.of(new ByteRange(offset, Math.max(0, punch(offset, length) - offset))));
    }
  }

  /** Frees the space of the pending holes, when a full cluster refuses the other changes. */
  public void publishHoles() throws AshlarException {
    try (var _ = commitLock.lock(services.config().masterDeadline())) {
      edits.checkUsable();
      List<PendingChanges.Change> holes =
          pending.holesAfter(freedSequence, ExtentCommand.MAX_EDITS);
      if (!holes.isEmpty()) {
        publishHoles(
            holes.stream().map(hole -> new ByteRange(hole.offset(), hole.length())).toList());
        freedSequence = holes.getLast().sequence();
      }
    }
  }

  private void publishHoles(List<ByteRange> holes) throws AshlarException {
    publisher.resolveDoubt();
    if (hasJournal()) {
      // This commit lacks the journaled changes. Asking for the attributes makes the leader fold
      // them.
      journal.stop();
      publisher.reload(services.masters().getattr(lease.inode()));
    }
    publisher.publishHoles(holes);
  }

  /** Sets the size without publishing it. */
  void resize(long size) throws AshlarException {
    edits.checkSize(0, size);
    try (var _ = writeLock.lock()) {
      edits.resize(size);
    }
  }

  public Attr truncate(long size) throws AshlarException {
    resize(size);
    return fsync();
  }

  @Override
  public Attr fsync() throws AshlarException {
    return fsync(Duration.ofNanos(Long.MAX_VALUE));
  }

  /** Fails with TIMEOUT if earlier commits make no progress for {@code maxQueueTime}. */
  public Attr fsync(Duration maxQueueTime) throws AshlarException {
    long sequence = pending.sequence();
    try (var _ = commitLock.lock(maxQueueTime)) {
      if (needsCommit(sequence)) {
        commit();
      }
      return attr();
    }
  }

  private void commit() throws AshlarException {
    PendingChanges.Snapshot snapshot;
    try (var _ = writeLock.lock()) {
      snapshot = snapshot();
    }
    publish(snapshot, modifiedClock.getAsLong(), null, false);
  }

  /** Like {@link #fsync(Duration)}, through the journal if the changes are small. */
  public void force(Duration maxQueueTime) throws AshlarException {
    long sequence = pending.sequence();
    try (var _ = commitLock.lock(maxQueueTime)) {
      edits.checkUsable();
      if (journalPolicy.journaledSequence() < sequence && needsCommit(sequence) && !tryJournal()) {
        commit();
      }
    }
  }

  private boolean tryJournal() throws AshlarException {
    JournalFormat.Entry entry;
    long sequence;
    try (var _ = writeLock.lock()) {
      // A record must continue the previous record or the committed version, without a gap.
      boolean continues = journal.isActive() || publisher.isPublished(unsynced.since());
      boolean suitable =
          !usingReserve && (!unsynced.isLarge() || journal.takesLargeFsyncs(attr().policy()));
      entry = continues && suitable ? unsynced.toEntry(pending, modifiedClock.getAsLong()) : null;
      if (entry == null) {
        return false;
      }
      sequence = pending.sequence();
      unsynced.reset(sequence);
    }
    return journalPolicy.tryAppend(entry, sequence, attr().version());
  }

  private void commitJournaled(long modifiedNs) throws AshlarException {
    PendingChanges.Snapshot snapshot;
    try (var _ = writeLock.lock()) {
      if (hasUnsyncedChanges()) {
        return; // they must stay invisible
      }
      snapshot = snapshot();
    }
    publish(snapshot, modifiedNs, null, false);
  }

  private void publish(
      PendingChanges.Snapshot snapshot, long modifiedNs, @Nullable Name newName, boolean release)
      throws AshlarException {
    if (smallFiles == null
        || newName != null
        || !publisher.tryPublishShared(smallFiles, snapshot, modifiedNs, release)) {
      publisher.publish(snapshot, modifiedNs, newName, release);
    }
    if (throttle != null) {
      throttle.afterCommit(attr(), publisher.usage());
    }
  }

  private boolean needsCommit(long sequence) throws AshlarException {
    edits.checkUsable();
    publisher.resolveDoubt();
    return !publisher.isPublished(sequence);
  }

  private PendingChanges.Snapshot snapshot() throws AshlarException {
    synchronized (pending) {
      edits.checkUsable();
      journal.stop();
      unsynced.reset(pending.sequence());
      return edits.mutate(pending::snapshot);
    }
  }

  /** See {@link ExtentCommand.CloneRange}. */
  public ExtentReply.Cloned cloneRange(
      long source, long sourceOffset, long offset, long length, boolean atomic)
      throws AshlarException {
    edits.checkSize(offset, length);

    try (var _ = commitLock.lock();
        var _ = writeLock.lock()) {
      if (needsCommit(pending.sequence())) {
        publish(snapshot(), modifiedClock.getAsLong(), null, false);
      }
      long cloned = 0;
      if (length > 0) {
        cloned =
            edits.cloneRange(
                new ExtentCommand.CloneRange(
                    lease.inode(),
                    lease.epoch(),
                    offset,
                    source,
                    ExtentCommand.LATEST,
                    sourceOffset,
                    length,
                    atomic));
      }
      return new ExtentReply.Cloned(attr(), cloned);
    }
  }

  @Override
  public void release() throws AshlarException {
    var _ = release(modifiedClock.getAsLong(), null);
  }

  /** Publishes all changes, gives the file a name if there is one, and closes it. */
  Attr release(long modifiedNs, @Nullable Name newName) throws AshlarException {
    try (var _ = commitLock.lock();
        var _ = writeLock.lock()) {
      if (!edits.isClosed()) {
        try {
          if (needsCommit(pending.sequence()) || newName != null) {
            publish(snapshot(), modifiedNs, newName, true);
          }
          lease.release();
        } finally {
          discardChanges(); // before a waiting write gets the lock
        }
      }
      return attr();
    } finally {
      close();
    }
  }

  /** Closes everything but the lease. */
  public void discardChanges() {
    publisher.close();
    edits.close();
    services.writeBack().unregister(flusher);
  }

  @Override
  public void close() {
    try {
      discardChanges();
    } finally {
      lease.close();
    }
  }
}
