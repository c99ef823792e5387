package dev.ashlar.chunkserver.store.engine;

import dev.ashlar.chunkserver.store.BlockBytes;
import dev.ashlar.chunkserver.store.BlockStore;
import dev.ashlar.chunkserver.store.BlockWrite;
import dev.ashlar.chunkserver.store.DiskOptions;
import dev.ashlar.chunkserver.store.JournalStore;
import dev.ashlar.chunkserver.store.UnreadableRanges;
import dev.ashlar.chunkserver.store.directory.ArchiveFolder;
import dev.ashlar.chunkserver.store.directory.DiskDirectory;
import dev.ashlar.chunkserver.store.directory.DiskHome;
import dev.ashlar.chunkserver.store.index.BlockIndex;
import dev.ashlar.chunkserver.store.index.IndexException;
import dev.ashlar.chunkserver.store.io.DiskIo;
import dev.ashlar.chunkserver.store.io.DiskMeter;
import dev.ashlar.chunkserver.store.io.Mount;
import dev.ashlar.chunkserver.store.io.NoSpaceException;
import dev.ashlar.chunkserver.store.io.RealDiskIo;
import dev.ashlar.chunkserver.store.io.SegmentFile;
import dev.ashlar.chunkserver.store.log.BlockLog;
import dev.ashlar.chunkserver.store.log.LogAddress;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.BlockKey;
import dev.ashlar.protocol.DiskName;
import dev.ashlar.protocol.EnvironmentException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.RealWorld;
import dev.ashlar.protocol.World;
import dev.ashlar.protocol.internal.concurrent.WorkerThread;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.internal.job.ProgressMeter;
import dev.ashlar.protocol.message.ChunkReply.BlockData;
import dev.ashlar.protocol.message.ChunkReply.BlockInfo;
import dev.ashlar.protocol.message.ChunkReply.Blocks;
import dev.ashlar.protocol.message.ChunkReply.Sealed;
import dev.ashlar.protocol.message.FileSystemReport;
import dev.ashlar.protocol.message.MasterRequest.BadBlock;
import dev.ashlar.protocol.message.MasterRequest.DiskHistory;
import dev.ashlar.protocol.message.MasterRequest.DiskReport;
import dev.ashlar.protocol.message.MasterRequest.DiskState;
import dev.ashlar.protocol.message.MasterRequest.GroupDigest;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.FileSystemException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.slf4j.event.Level;

/**
 * The {@link BlockStore} of one data directory. It recovers the disk, queues changes for {@link
 * StoreWriter} on the disk's thread, serves reads through {@link StoreReader}, and takes the disk
 * out of service after an I/O error.
 */
public final class DiskStore implements BlockStore {
  private static final Logger LOG = LoggerFactory.getLogger(DiskStore.class);
  private static final Duration CLOSE_TIMEOUT = Duration.ofSeconds(10);

  private final DiskHome directory;
  private final DiskIo io;
  private final StoreState state;
  private final StoreWriter writer;
  private final StoreReader reader;
  private final DiskOptions options;
  private final DiskQueue queue;
  private final JournalStore journals;
  private final DiskLoop loop;
  private final Mount mount;
  private final UnreadableRanges unreadable;
  private volatile byte[] stamp;
  private final WorkerThread thread;
  private final WorkerThread closer;
  private volatile @Nullable AshlarException failure;
  private final AtomicBoolean closed = new AtomicBoolean();

  private DiskStore(
      DiskHome directory,
      DiskIo io,
      StoreState state,
      StoreWriter writer,
      DiskOptions options,
      World world)
      throws IOException {
    this.mount = directory.mount();
    this.stamp = directory.readStamp();
    this.directory = directory;
    this.io = io;
    this.state = state;
    this.writer = writer;
    writer.capacity.measure();
    this.reader = new StoreReader(state);
    this.options = options;
    this.unreadable = new UnreadableRanges(world::nanoTime);
    this.queue = new DiskQueue(world, options.queueBytes(), options.queueOperations());
    this.journals = new DiskJournals(queue, state);
    this.loop = new DiskLoop(this::fail, queue, state, writer, world);
    this.thread = new WorkerThread(world, "disk-" + directory.path().getFileName());
    this.closer = new WorkerThread(world, "close-" + directory.path().getFileName());
  }

  /**
   * Opens a data directory and recovers from any crash. A missing or empty directory is formatted.
   *
   * @throws IOException with a message for the operator if it is in use, not an Ashlar disk, of an
   *     unknown format or unreadable
   */
  public static DiskStore open(Path path, DiskOptions options) throws IOException {
    return open(path, options, RealDiskIo::new);
  }

  static DiskStore open(Path path, DiskOptions options, DiskIo.Opener source) throws IOException {
    return open(DiskDirectory.open(path, source), options, RealWorld.INSTANCE);
  }

  /** As {@link #open(Path, DiskOptions)}. Takes ownership of the directory, even on failure. */
  public static DiskStore open(DiskHome directory, DiskOptions options, World world)
      throws IOException {
    return open(directory, options, world, ProgressMeter.unobserved());
  }

  /** Also shows how much of its log the recovery has read. */
  public static DiskStore open(
      DiskHome directory, DiskOptions options, World world, ProgressMeter progress)
      throws IOException {
    try {
      DiskStore store = recoverOrRebuild(directory, options, world, progress);
      store.thread.start(store.loop::run);
      return store;
    } catch (IOException e) {
      directory.close();
      throw withDiskContext(directory, e);
    } catch (RuntimeException e) {
      directory.close();
      throw e;
    }
  }

  /** Adds the disk and a remedy to an error whose message lacks them. */
  private static IOException withDiskContext(DiskHome directory, IOException e) {
    String path = directory.path().toString();
    return e instanceof AshlarException
            || e instanceof EnvironmentException
            || String.valueOf(e.getMessage()).contains(path)
        ? e
        : new IOException(
            path
                + " is disk "
                + DiskName.id(directory.disk())
                + ", but cannot be opened ("
                + e.getMessage()
                + "): replace the disk, or empty the directory to use it as a new one",
            e);
  }

  /**
   * Recovers from the index and the log. If the index is unusable, rebuilds it from the log alone.
   */
  private static DiskStore recoverOrRebuild(
      DiskHome directory, DiskOptions options, World world, ProgressMeter progress)
      throws IOException {
    if (!directory.isReadOnly()) {
      directory.testWriting(); // a disk that cannot be written must not lose its index below
    }
    if (directory.prepareIndex()) {
      try {
        return recover(directory, options, world, true, progress);
      } catch (IndexException e) {
        LOG.warn(
            "Disk {} at {}: rebuilding the index from the log: {}",
            DiskName.id(directory.disk()),
            directory.path(),
            e.getMessage());
        directory.resetIndex();
      }
    }
    return recover(directory, options, world, false, progress);
  }

  private static DiskStore recover(
      DiskHome directory, DiskOptions options, World world, boolean trusted, ProgressMeter progress)
      throws IOException {
    BlockIndex index = new BlockIndex(directory.openIndex());
    DiskIo io;
    try {
      io = directory.openLog();
    } catch (IOException | RuntimeException e) {
      index.close();
      throw e;
    }
    BlockLog log =
        new BlockLog(
            io,
            directory.disk(),
            options.segmentBytes(),
            new DiskMeter(world::nanoTime),
            directory.isReadOnly());
    try {
      if (trusted && index.position(index.committed()) < 0) {
        throw new IndexException("it was never completed", null);
      }
      if (trusted && !index.digestMatches() && directory.indexMayBeTorn()) {
        throw new IndexException("it is not a complete checkpoint", null);
      }
      if (!log.isReadOnly()) {
        io.syncDirectory(); // the name of the last segment may have missed its sync
      }
      StoreState state = new StoreState(log, index);
      return new DiskStore(
          directory, io, state, StoreWriter.recover(state, io, options, progress), options, world);
    } catch (IOException | RuntimeException e) {
      index.close();
      log.close();
      throw e;
    }
  }

  /** The in-memory state, for tests. */
  StoreState state() {
    return state;
  }

  @Override
  public long diskId() {
    return directory.disk();
  }

  @Override
  public JournalStore journals() {
    return journals;
  }

  @Override
  public long clusterId() {
    return directory.cluster();
  }

  @Override
  public void adopt(long clusterId) throws IOException {
    requireHealthy();
    state.log.requireWritable();
    directory.adopt(clusterId);
  }

  @Override
  public ArchiveFolder archive(boolean toChange) throws IOException {
    requireHealthy();
    if (toChange) {
      state.log.requireWritable();
      directory.check();
    }
    return directory.archive();
  }

  @Override
  public void storeStamp(byte[] next) throws IOException {
    requireHealthy();
    state.log.requireWritable();
    meter().check();
    try {
      directory.writeStamp(next);
    } catch (AshlarException | NoSpaceException | FileSystemException e) {
      throw e; // nothing was written
    } catch (IOException e) {
      throw fail(e); // the device may have dropped other unsynced writes with this one
    }
    meter().synced();
    stamp = next;
  }

  @Override
  public CompletableFuture<Long> write(BlockWrite write, ByteBuffer... payload) {
    return queue.submit(c -> c.write(write, payload), SegmentFile.remaining(payload), false);
  }

  @Override
  public CompletableFuture<Sealed> writeAndSeal(BlockWrite write, ByteBuffer... payload) {
    return store(write, c -> c.writeAndSeal(write, payload), payload);
  }

  @Override
  public CompletableFuture<Sealed> seal(
      BlockKey block, long group, long epoch, long base, long keep, long length) {
    return queue.submit(c -> c.seal(block, group, epoch, base, keep, length), 0, true);
  }

  @Override
  public CompletableFuture<Sealed> replace(BlockWrite write, ByteBuffer... payload) {
    return store(write, c -> c.replace(write, payload), payload)
        .whenComplete((_, _) -> unreadable.forget(write.block()));
  }

  /**
   * Recovery takes a damaged block for a torn write unless a later record says that it was synced.
   * So a mark follows a salvaged block before it is acknowledged.
   */
  private CompletableFuture<Sealed> store(
      BlockWrite write, DiskQueue.Work<Sealed> operation, ByteBuffer... payload) {
    CompletableFuture<Sealed> sealed =
        queue.submit(operation, SegmentFile.remaining(payload), true);
    return write.salvaged()
        ? sealed.thenCompose(result -> change(writer::mark, true).thenApply(_ -> result))
        : sealed;
  }

  @Override
  public CompletableFuture<Void> delete(List<BlockKey> blocks) {
    List<BlockKey> keys = List.copyOf(blocks);
    return change(() -> writer.delete(keys), true)
        .whenComplete((_, _) -> keys.forEach(unreadable::forget));
  }

  @Override
  public CompletableFuture<Void> unstage(BlockKey block) {
    return change(() -> writer.unstage(block), false);
  }

  private CompletableFuture<Void> change(Calls.Action<IOException> action, boolean durable) {
    return queue.submit(_ -> Calls.asCall(action).run(), 0, durable).thenAccept(_ -> {});
  }

  @Override
  public BlockBytes locate(BlockKey block, long offset, int length) throws AshlarException {
    return reading(() -> reader.locate(block, offset, length));
  }

  @Override
  public @Nullable BlockData readNow(BlockKey block, long offset, int length, ByteBuffer into)
      throws AshlarException {
    requireHealthy();
    return reader.readNow(block, offset, length, into);
  }

  @Override
  public @Nullable BlockData readUncached(BlockKey block, long offset, int length, ByteBuffer into)
      throws AshlarException {
    return this.<@Nullable BlockData>reading(
        () -> reader.readUncached(block, offset, length, into));
  }

  @Override
  public BlockInfo stat(BlockKey block) throws AshlarException {
    return reading(() -> reader.stat(block));
  }

  @Override
  public Blocks list(@Nullable BlockKey after, int limit) throws AshlarException {
    return reading(() -> reader.list(after, limit));
  }

  @Override
  public int sealSegment(BlockKey block) throws AshlarException {
    return reading(() -> reader.sealSegment(block));
  }

  @Override
  public int currentSegment() throws AshlarException {
    return reading(
        () -> LogAddress.segment(Math.max(0, state.index.position(state.index.committed()))));
  }

  @Override
  public List<GroupDigest> digests() throws AshlarException {
    return reading(reader::digests);
  }

  @Override
  public Part blocksOf(long group, long from, int maxBlocks) throws AshlarException {
    return reading(() -> reader.blocksOf(group, from, maxBlocks));
  }

  @Override
  public List<BadBlock> verify(List<BlockKey> blocks) throws AshlarException {
    List<BadBlock> bad = reading(() -> reader.verify(blocks));
    for (BlockKey block : blocks) {
      unreadable.verified(
          block, bad.stream().noneMatch(b -> b.block().equals(block) && b.wrongSlices() == 0));
    }
    return bad;
  }

  @Override
  public List<BadBlock> takeBad() {
    return state.takeBad();
  }

  @Override
  public DiskReport report() {
    AshlarException failed = failure;
    long used = state.space.allocated() + state.index.bytes();
    boolean readOnly = state.log.isReadOnly();
    long size = writer.capacity.totalBytes;
    long total = options.capacityBytes() > 0 ? Math.min(options.capacityBytes(), size) : size;
    long free = Math.max(0, writer.capacity.usableBytes - options.reserveBytes());
    FileSystemReport fileSystem =
        mount.equals(Mount.UNKNOWN)
            ? null
            : new FileSystemReport(mount.poolId(), mount.describe(), size, free);
    free = options.capacityBytes() > 0 ? Math.clamp(options.capacityBytes() - used, 0, free) : free;
    String full = readOnly ? null : writer.capacity.fullWhenMeasured(1 << 20);
    DiskState now = full != null ? DiskState.FULL : DiskState.UP;
    if (failed != null) { // the blocks are not lost if the disk only has to be opened again
      now = failed.getCause() instanceof IndexException.Late ? DiskState.OPENING : DiskState.FAILED;
    }
    String error = failed != null ? String.valueOf(failed.getMessage()) : full == null ? "" : full;
    return new DiskReport(
        diskId(),
        directory.path().toString(),
        now,
        total,
        used,
        failed == null && !readOnly ? free : 0,
        state.totals.blocks(),
        error,
        new DiskHistory(clusterId(), state.highestChunk(), stamp),
        fileSystem,
        null,
        false,
        meter().condition(readOnly, io.isHardDisk()));
  }

  @Override
  public boolean isFailed() {
    return failure != null;
  }

  @Override
  public boolean canWrite() {
    try {
      requireHealthy();
      directory.testWriting();
      return true;
    } catch (IOException e) {
      LOG.debug("Disk {} still cannot be written", DiskName.id(diskId()), e);
      return false;
    }
  }

  @Override
  public DiskMeter meter() {
    return state.log.meter();
  }

  @Override
  public UnreadableRanges unreadable() {
    return unreadable;
  }

  @Override
  public void probe() {
    if (failure == null && meter().needsWrite() && report().freeBytes() > 0) {
      var _ = change(writer::mark, true); // a failure shows in the report
    }
    if (failure == null && meter().needsRead()) {
      reader.probe();
    }
  }

  @Override
  public void check() {
    if (failure == null) {
      try {
        directory.check();
        writer.capacity.measure();
      } catch (AshlarException e) {
        // Not a disk fault, so leave the decision to the next check.
        LOG.warn("Disk {} cannot be checked now: {}", DiskName.id(diskId()), e.getMessage());
      } catch (IOException e) {
        fail(e);
      }
    }
  }

  @Override
  public void end() {
    if (!closed.getAndSet(true) && stopAndCheckpoint()) {
      // A process that waits for another disk cannot exit, and would keep this one locked.
      try {
        directory.close();
      } catch (IOException e) {
        LOG.warn("Disk {}: unlocking {} failed", DiskName.id(diskId()), directory.path(), e);
      }
    }
  }

  /** Stops the disk's thread and writes a checkpoint. Returns false if the thread hangs. */
  private boolean stopAndCheckpoint() {
    queue.end();
    boolean ended = thread.join(CLOSE_TIMEOUT);
    queue.close(
        new AshlarException(ErrorCode.UNAVAILABLE, "Disk " + DiskName.id(diskId()) + " is closed"));
    if (!ended) {
      LOG.error(
          "Disk {} at {} is not responding: its files stay open",
          DiskName.id(diskId()),
          directory.path());
      return false;
    }
    keepIndex();
    return true;
  }

  @Override
  public void close() {
    if (closed.getAndSet(true)) {
      return;
    }
    if (stopAndCheckpoint()) {
      closeFiles();
    } else { // the disk cannot be opened again while its lock is held
      closer.start(() -> {
        thread.joinUninterruptibly();
        closeFiles();
      });
    }
  }

  @Override
  public boolean awaitRelease(Duration timeout) {
    return closer.join(timeout);
  }

  private void closeFiles() {
    state.index.close();
    try (directory) {
      state.log.close();
    } catch (IOException e) {
      LOG.atLevel(isFailed() ? Level.DEBUG : Level.WARN)
          .log("Disk {}: closing {} failed", DiskName.id(diskId()), directory.path(), e);
    }
  }

  /** Writes a last checkpoint, so that the next start has nothing to replay. */
  private synchronized void keepIndex() {
    if (failure != null || state.log.isReadOnly()) {
      return;
    }
    try {
      state.index.checkpoint();
      directory.markIndexClean();
    } catch (IOException e) {
      LOG.warn(
          "Disk {} at {}: its index was not synced", DiskName.id(diskId()), directory.path(), e);
    }
  }

  private <T extends @Nullable Object> T reading(Calls.Call<T, IOException> read)
      throws AshlarException {
    requireHealthy();
    try {
      return read.run();
    } catch (AshlarException e) {
      throw e;
    } catch (IOException e) {
      if (e instanceof IndexException && !closed.get()) {
        AshlarException failed = fail(e);
        throw new AshlarException(failed.code(), String.valueOf(failed.getMessage()), e);
      }
      throw new AshlarException(
          ErrorCode.RETRY,
          "A read of disk " + DiskName.id(diskId()) + " was interrupted: try again",
          e);
    }
  }

  private void requireHealthy() throws AshlarException {
    AshlarException failed = failure;
    if (failed != null) {
      throw new AshlarException(failed.code(), String.valueOf(failed.getMessage()), failed);
    }
  }

  /** Makes this store unusable. Returns the first recorded failure. */
  private synchronized AshlarException fail(Throwable cause) {
    AshlarException known = failure;
    if (known != null) {
      return known;
    }
    AshlarException reason =
        new AshlarException(
            ErrorCode.DISK_FAILED,
            "Disk "
                + DiskName.id(diskId())
                + " at "
                + directory.path()
                + " failed and is out of service: "
                + cause.getMessage(),
            cause);
    LOG.error("{}", reason.getMessage(), cause);
    failure = reason;
    if (cause instanceof IndexException) {
      meter().failed(null);
    } else if (cause instanceof IOException) {
      meter().writeFailed();
    }
    queue.close(reason);
    if (closed.get() || state.log.isReadOnly()) {
      return reason;
    }
    // The next opening takes the last checkpoint from the device, and no failed write or lack of
    // memory has touched that. A bug may have.
    try {
      if (cause instanceof IndexException
          || !(cause instanceof IOException || cause instanceof OutOfMemoryError)) {
        directory.suspectIndex();
      }
    } catch (IOException e) {
      LOG.warn("Disk {}: cannot mark its index as suspect", DiskName.id(diskId()), e);
    }
    return reason;
  }
}
