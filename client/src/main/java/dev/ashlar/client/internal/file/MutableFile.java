package dev.ashlar.client.internal.file;

import dev.ashlar.client.internal.batch.SmallFileCommitter;
import dev.ashlar.client.internal.read.ByteRange;
import dev.ashlar.client.internal.read.Ranges;
import dev.ashlar.client.internal.read.ReadableFile;
import dev.ashlar.client.internal.session.ClientServices;
import dev.ashlar.client.internal.session.CodeCache;
import dev.ashlar.client.internal.session.Lease;
import dev.ashlar.client.internal.session.Mutex;
import dev.ashlar.client.internal.session.Transport;
import dev.ashlar.client.internal.session.Waits;
import dev.ashlar.client.internal.stripe.ChunkAllocator;
import dev.ashlar.client.internal.stripe.StagingFile;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.JournalFormat;
import dev.ashlar.protocol.World;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.CommitFiles.Name;
import dev.ashlar.protocol.message.ExtentCommand;
import dev.ashlar.protocol.message.ExtentReply;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.MasterRequest;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.function.LongSupplier;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A leased file that can be changed anywhere. Changes collect in {@link PendingChanges} until an
 * fsync hands a snapshot of them to the {@link Publisher}.
 *
 * <p>Lock order: {@code commitLock}, {@code writeLock}, the monitor of {@code pending}. A commit
 * holds the write lock only to take its snapshot, so it never contains half a write. A read takes
 * it only after overlapping writes have disturbed it repeatedly.
 */
public final class MutableFile implements WritableFile {
  /** Slows a writer down when its file gets too fragmented. */
  @FunctionalInterface
  public interface Throttle {
    Throttle NONE = (_, _) -> false;

    /** Returns whether it moved any of the file's data. */
    boolean afterCommit(Attr attr, ExtentReply.Usage usage);
  }

  private static final Logger LOG = LoggerFactory.getLogger(MutableFile.class);

  private static final int MAX_BUFFER_BYTES = 16 << 20;

  /** A write up to this size is buffered completely or not at all. */
  private static final int WRITE_UNIT_BYTES = 4 << 20;

  /** The writer waits while this many closed buffers are not yet uploaded. */
  private static final int MAX_UPLOADS = 3;

  /** Leaves room in an atomic commit for the buffers that are still in memory. */
  private static final int MAX_PENDING_EDITS =
      ExtentCommand.MAX_ATOMIC_EDITS - 4 * PendingChanges.MAX_BUFFER_RUNS;

  private static final int MERGED_CHANGES = 4_096;
  private static final long MAX_MERGED_BYTES = 256 << 20;
  private static final int OPTIMISTIC_READS = 2;
  private static final long MEMORY_POLL_MS = 5;

  private final ClientServices services;
  private final String name;
  private final Lease lease;
  private final Throttle throttle;
  private final LongSupplier modifiedClock;
  private final @Nullable SmallFileCommitter smallFiles;
  private final ChunkAllocator allocator;
  private final PendingChanges pending;
  private final Publisher publisher;
  private final OverlayReader reader;
  private final JournalWriter journal;
  private final UnsyncedWrites unsynced = new UnsyncedWrites();
  private final Mutex commitLock;
  private final Mutex writeLock;
  private final Runnable flusher = this::flushBuffer;
  private volatile boolean closed;
  private volatile boolean usingReserve;

  /** The last change that was sent to a journal, and the last that it acknowledged. */
  private volatile long sentSequence;

  private volatile long journaledSequence;

  /**
   * The modification time in the last journal record. Guarded by {@code commitLock}, like the next
   * two fields.
   */
  private long journaledModifiedNs;

  private boolean commitScheduled;
  private long freedSequence;

  /** The attributes whose set-ID bits were last dealt with. Guarded by {@code writeLock}. */
  private @Nullable Attr unprivileged;

  /** Set when the content is no longer known; nothing may be read or published after that. */
  private volatile @Nullable Throwable failure;

  /** Takes over the lease on a file whose current version is {@code attr}. */
  public MutableFile(
      ClientServices services, String name, Lease lease, Attr attr, Throttle throttle) {
    this(services, name, lease, attr, throttle, services.world()::wallNs, null);
  }

  /**
   * @param modifiedClock supplies the modification time for each commit
   * @param smallFiles if not null, publishes the file while it is small
   */
  public MutableFile(
      ClientServices services,
      String name,
      Lease lease,
      Attr attr,
      Throttle throttle,
      LongSupplier modifiedClock,
      @Nullable SmallFileCommitter smallFiles) {
    this(
        services,
        name,
        lease,
        attr,
        throttle,
        modifiedClock,
        smallFiles,
        new ChunkAllocator(services, lease));
  }

  /** Continues a file that has no name yet, whose current version is {@code attr}. */
  MutableFile(ClientServices services, String name, StagingFile file, Attr attr) {
    this(
        services,
        name,
        file.lease(),
        attr,
        Throttle.NONE,
        services.world()::wallNs,
        null,
        file.allocator());
  }

  private MutableFile(
      ClientServices services,
      String name,
      Lease lease,
      Attr attr,
      Throttle throttle,
      LongSupplier modifiedClock,
      @Nullable SmallFileCommitter smallFiles,
      ChunkAllocator allocator) {
    this.modifiedClock = modifiedClock;
    this.smallFiles = smallFiles;
    this.services = services;
    this.name = name;
    this.lease = lease;
    this.throttle = throttle;
    this.allocator = allocator;
    int bufferBytes =
        Math.clamp(
            Long.highestOneBit(services.config().memoryBytes() / 4),
            WRITE_UNIT_BYTES,
            MAX_BUFFER_BYTES);
    this.pending =
        new PendingChanges(services.writeBack(), bufferBytes, attr.size(), allocator::discard);
    this.publisher = new Publisher(services, name, lease, attr, allocator, pending);
    allocator.demand(this::uncommitted);
    this.reader = new OverlayReader(services, name, pending, publisher.committed());
    this.journal = new JournalWriter(services, lease);
    this.commitLock = new Mutex(services.world());
    this.writeLock = new Mutex(services.world());
    services.writeBack().register(flusher);
  }

  @Override
  public MutableFile mutable(String feature) {
    return this;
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
    return isDirty() && journaledSequence < pending.sequence();
  }

  /** Whether a journal may hold changes that this writer has not committed. */
  public boolean hasJournal() {
    return !publisher.isPublished(sentSequence);
  }

  /** Whether an earlier failure has left the content unknown. */
  public boolean isBroken() {
    return failure != null;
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

  @Override
  public void checkLease() throws AshlarException {
    checkUsable();
    lease.confirm();
  }

  @Override
  public int read(long offset, ByteBuffer target) throws AshlarException {
    for (int attempt = 0; attempt < OPTIMISTIC_READS; attempt++) {
      checkUsable();
      OptionalInt count = reader.tryRead(offset, target);
      if (count.isPresent()) {
        return count.getAsInt();
      }
    }
    try (var _ = writeLock.lock()) {
      return readLocked(offset, target);
    }
  }

  @Override
  public void read(long[] offsets, ByteBuffer[] targets) throws AshlarException {
    checkUsable();
    if (!reader.tryRead(offsets, targets)) {
      WritableFile.super.read(offsets, targets);
    }
  }

  /** Considers only the committed extents. */
  public int alignedLength(long offset, int maxLength) throws AshlarException {
    checkUsable();
    return offset < 0 || maxLength > attr().size() - offset
        ? maxLength
        : publisher.committed().alignedLength(offset, maxLength);
  }

  private int readLocked(long offset, ByteBuffer target) throws AshlarException {
    checkUsable();
    return reader.tryRead(offset, target).orElseThrow(() -> ReadableFile.released(lease.inode()));
  }

  @Override
  public List<ByteRange> dataRanges(long offset, long length, int limit) throws AshlarException {
    checkUsable();
    List<ByteRange> ranges = reader.dataRanges(offset, length, limit);
    checkUsable();
    return ranges;
  }

  @Override
  public int write(long offset, ByteBuffer source) throws AshlarException {
    try (var _ = writeLock.lock()) {
      return writeLocked(offset, source);
    }
  }

  @Override
  public int append(ByteBuffer source) throws AshlarException {
    try (var _ = writeLock.lock()) {
      return writeLocked(pending.size(), source);
    }
  }

  private int writeLocked(long offset, ByteBuffer source) throws AshlarException {
    checkUsable();
    int count = source.remaining();
    checkSize(offset, count);
    clearSetId();
    while (source.hasRemaining()) {
      consolidate();
      int length = Math.min(source.remaining(), WRITE_UNIT_BYTES);
      buffer(offset + count - source.remaining(), source.slice(source.position(), length));
      source.position(source.position() + length);
    }
    return count;
  }

  private void buffer(long offset, ByteBuffer bytes) throws AshlarException {
    int length = bytes.remaining();
    if (!pending.hasRoom(bytes.remaining())) {
      flushBuffer();
    }
    while (awaitOldestUpload(MAX_UPLOADS)) {
      checkUsable();
    }
    World world = services.world();
    long deadline =
        world.nanoTime()
            + 2 * services.config().blockTimeout().toNanos()
            + services.config().masterDeadline().toNanos();
    while (!change(offset, offset + bytes.remaining(), () -> pending.tryWrite(offset, bytes))) {
      services.writeBack().flushAll();
      if (!awaitOldestUpload(1)) {
        if (world.nanoTime() - deadline > 0) {
          throw services.writeBack().pool().exhausted();
        }
        Waits.sleep(world, MEMORY_POLL_MS);
      }
    }
    unsynced.add(offset, length);
    if (!pending.hasRoom(1)) {
      flushBuffer();
    }
  }

  /** Waits for one upload if at least {@code threshold} are outstanding. */
  private boolean awaitOldestUpload(int threshold) throws AshlarException {
    List<PendingChanges.Flush> outstanding = pending.inMemory();
    if (outstanding.size() < threshold) {
      return false;
    }
    publisher.upload(outstanding.getFirst());
    return true;
  }

  /** Starts uploading the buffered writes without waiting for them. */
  public void flushBuffer() {
    mutate(() -> Optional.ofNullable(pending.closeBuffer()))
        .ifPresent(publisher::uploadInBackground);
  }

  /** Applies an edit of a range, and returns its result. */
  private boolean change(long from, long to, Supplier<Boolean> edit) throws AshlarException {
    synchronized (pending) {
      checkUsable();
      reader.invalidate(from, to);
      return mutate(edit);
    }
  }

  /** Running out of heap can leave the pending changes half updated. */
  private <T> T mutate(Supplier<T> update) {
    synchronized (pending) {
      try {
        return update.get();
      } catch (RuntimeException | Error e) {
        failure = e;
        throw e;
      }
    }
  }

  /** Bounds the staged space and the edits of a writer that does not sync, by rewriting data. */
  private void consolidate() throws AshlarException {
    rewrite(pending.rangesHoldingGarbage());
    while (pending.edits() >= MAX_PENDING_EDITS) {
      flushBuffer();
      int before;
      ByteRange dense;
      synchronized (pending) {
        before = pending.edits();
        if (before < MAX_PENDING_EDITS) {
          return;
        }
        dense = pending.densestRange(MERGED_CHANGES);
      }
      if (dense.length() <= MAX_MERGED_BYTES) {
        rewrite(reader.dataRanges(dense.offset(), dense.length(), MERGED_CHANGES / 2));
      }
      if (pending.edits() >= before) {
        throw new AshlarException(
            ErrorCode.TOO_LARGE,
            "One fsync can publish about "
                + MAX_PENDING_EDITS
                + " separate ranges of "
                + name
                + ": call fsync, then repeat this change");
      }
    }
  }

  private void rewrite(List<ByteRange> ranges) throws AshlarException {
    if (ranges.isEmpty()) {
      return;
    }
    ByteBuffer bytes = ByteBuffer.allocate(1 << 20);
    for (ByteRange range : ranges) {
      for (long at = range.offset(); at < range.end(); at += bytes.capacity()) {
        var _ =
            readLocked(at, bytes.clear().limit((int) Math.min(bytes.capacity(), range.end() - at)));
        buffer(at, bytes.flip());
      }
    }
    flushBuffer();
  }

  public void punchHole(long offset, long length) throws AshlarException {
    var _ = punch(offset, length);
  }

  /** Returns the end of the hole. */
  private long punch(long offset, long length) throws AshlarException {
    try (var _ = writeLock.lock()) {
      long end = Ranges.end(offset, length, pending.size());
      clearSetId();
      if (!pending.hasRoom(0)) {
        flushBuffer(); // holes split the buffered runs, which count as edits only once flushed
      }
      if (pending.edits() >= MAX_PENDING_EDITS) {
        consolidate();
      }
      var _ =
          change(
              offset,
              end,
              () -> {
                unsynced.requireCommit();
                pending.punch(offset, end);
                return true;
              });
      return end;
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
      checkUsable();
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
      publisher.reload(
          services
              .masters()
              .query(new MasterRequest.GetAttr(lease.inode()), MasterReply.AttrReply.class)
              .attr());
    }
    publisher.publishHoles(holes);
  }

  /** Sets the size without publishing it. */
  void resize(long size) throws AshlarException {
    checkSize(0, size);
    try (var _ = writeLock.lock()) {
      clearSetId();
      var _ =
          change(
              size,
              Long.MAX_VALUE,
              () -> {
                unsynced.requireCommit();
                pending.resize(size);
                return true;
              });
    }
  }

  @Override
  public Attr truncate(long size) throws AshlarException {
    resize(size);
    return fsync();
  }

  @Override
  public Attr fsync() throws AshlarException {
    return fsync(Duration.ofNanos(Long.MAX_VALUE));
  }

  /** Fails with TIMEOUT if earlier commits take longer than {@code maxQueueTime}. */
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
    applyThrottle();
  }

  /** Like {@link #fsync(Duration)}, through the journal if the changes are small. */
  public void force(Duration maxQueueTime) throws AshlarException {
    long sequence = pending.sequence();
    try (var _ = commitLock.lock(maxQueueTime)) {
      checkUsable();
      if (journaledSequence < sequence && needsCommit(sequence) && !tryJournal()) {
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
      entry =
          continues && !usingReserve ? unsynced.toEntry(pending, modifiedClock.getAsLong()) : null;
      if (entry == null) {
        return false;
      }
      sequence = pending.sequence();
      unsynced.reset(sequence);
    }
    if (!journal.isActive() && !journal.tryOpen(attr().version())) {
      return false;
    }
    sentSequence = sequence;
    if (!journal.tryAppend(entry)) {
      return false;
    }
    journaledSequence = sequence;
    journaledModifiedNs = entry.modifiedNs();
    if (!commitScheduled) {
      services.world().startLight("ashlar-client-journal", this::commitWhenOld);
      commitScheduled = true;
    }
    return true;
  }

  /**
   * Commits the journal of an idle writer. If that is not possible, the next fsync or the leader
   * ends it.
   */
  private void commitWhenOld() {
    try {
      for (long waitMs = JournalWriter.MAX_AGE.toMillis(); waitMs > 0; ) {
        Waits.sleep(services.world(), waitMs);
        try (var _ = commitLock.lock()) {
          waitMs = journal.isActive() ? journal.remainingMs() : 0;
          commitScheduled = waitMs > 0;
          if (journal.isActive() && waitMs <= 0) {
            commitJournaled();
          }
        }
      }
    } catch (AshlarException e) {
      LOG.debug("The journal of {} is left to the leader: {}", name, e.getMessage());
    }
  }

  private void commitJournaled() throws AshlarException {
    PendingChanges.Snapshot snapshot;
    try (var _ = writeLock.lock()) {
      if (hasUnsyncedChanges()) {
        return; // they must stay invisible
      }
      snapshot = snapshot();
    }
    publish(snapshot, journaledModifiedNs, null, false);
  }

  private void publish(
      PendingChanges.Snapshot snapshot, long modifiedNs, @Nullable Name newName, boolean release)
      throws AshlarException {
    if (smallFiles == null
        || newName != null
        || !publisher.tryPublishShared(smallFiles, snapshot, modifiedNs, release)) {
      publisher.publish(snapshot, modifiedNs, newName, release);
    }
  }

  private boolean needsCommit(long sequence) throws AshlarException {
    checkUsable();
    publisher.resolveDoubt();
    return !publisher.isPublished(sequence);
  }

  private PendingChanges.Snapshot snapshot() throws AshlarException {
    synchronized (pending) {
      checkUsable();
      journal.stop();
      unsynced.reset(pending.sequence());
      return mutate(pending::snapshot);
    }
  }

  private void applyThrottle() {
    if (throttle.afterCommit(attr(), publisher.usage())) {
      publisher.reload(attr());
    }
  }

  /** See {@link ExtentCommand.CloneRange}. */
  public ExtentReply.Cloned cloneRange(
      long source, long sourceOffset, long offset, long length, boolean atomic)
      throws AshlarException {
    checkSize(offset, length);

    try (var _ = commitLock.lock();
        var _ = writeLock.lock()) {
      if (needsCommit(pending.sequence())) {
        publish(snapshot(), modifiedClock.getAsLong(), null, false);
      }
      long cloned = 0;
      if (length > 0) {
        clearSetId();
        cloned =
            submitClone(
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

  private long submitClone(ExtentCommand.CloneRange command) throws AshlarException {
    reader.suspend(true);
    try {
      ExtentReply.Cloned cloned = services.masters().submit(command, ExtentReply.Cloned.class);
      publisher.reload(cloned.attr());
      pending.adoptSize(attr().size());
      return cloned.length();
    } catch (Throwable e) {
      if (!(e instanceof AshlarException known) || Publisher.outcomeUnknown(known)) {
        failure = e;
      }
      throw e;
    } finally {
      synchronized (pending) {
        reader.suspend(closed || failure != null);
      }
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
      if (!closed) {
        try {
          if (needsCommit(pending.sequence()) || newName != null) {
            publish(snapshot(), modifiedNs, newName, true);
            applyThrottle();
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
    synchronized (pending) {
      closed = true;
      reader.suspend(true);
      pending.clear();
    }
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

  private void clearSetId() throws AshlarException {
    Attr current = attr();
    if (current != unprivileged) {
      var _ = SetIdBits.clear(services, current);
      unprivileged = current;
    }
  }

  /** Rejects a size now that would make every later commit fail. */
  private void checkSize(long offset, long length) throws AshlarException {
    long max =
        Math.max(attr().size(), Integer.MAX_VALUE * CodeCache.policy(attr().policy()).chunkBytes());
    if (Ranges.end(offset, length, Long.MAX_VALUE) > max) {
      throw new AshlarException(
          ErrorCode.TOO_LARGE,
          "Cannot grow " + name + " beyond the maximum file size of " + max + " bytes");
    }
  }

  private void checkUsable() throws AshlarException {
    if (closed) {
      throw ReadableFile.released(lease.inode());
    }
    Throwable cause = failure;
    if (cause != null) {
      throw new AshlarException(
          Transport.asAshlar(cause).code(),
          "An earlier change to "
              + name
              + " has an unknown outcome ("
              + cause.getMessage()
              + "): open the file again",
          cause);
    }
    lease.check();
  }
}
