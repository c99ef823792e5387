package dev.ashlar.chunkserver.server;

import dev.ashlar.chunkserver.store.BlockBytes;
import dev.ashlar.chunkserver.store.BlockStore;
import dev.ashlar.chunkserver.store.BlockWrite;
import dev.ashlar.chunkserver.store.FileExtent;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.BlockKey;
import dev.ashlar.protocol.BlockLayout;
import dev.ashlar.protocol.BlockToken;
import dev.ashlar.protocol.DiskName;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.JournalFormat;
import dev.ashlar.protocol.Policy;
import dev.ashlar.protocol.World;
import dev.ashlar.protocol.access.AuditLog;
import dev.ashlar.protocol.access.RoleTable;
import dev.ashlar.protocol.message.ChunkReply;
import dev.ashlar.protocol.message.ChunkRequest;
import dev.ashlar.protocol.message.ManifestRequest;
import dev.ashlar.protocol.message.ReplicaRequest;
import dev.ashlar.protocol.rpc.FileSlice;
import dev.ashlar.protocol.rpc.RpcHandler;
import dev.ashlar.protocol.rpc.RpcRequest;
import dev.ashlar.protocol.rpc.RpcSender;
import dev.ashlar.protocol.security.PeerIdentity;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.PooledByteBufAllocator;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.ClosedChannelException;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Handles the RPC requests of a chunk server. Writes go from the event loop to the disk's {@link
 * WriteAdmissionQueue} and are answered from the disk's thread. Requests that read an index run on
 * a small thread pool per disk, because a page fault would block the event loop. Thread-safe.
 */
final class ChunkHandler implements RpcHandler {
  private static final Logger LOG = LoggerFactory.getLogger(ChunkHandler.class);

  private static final int LOOKUP_THREADS = 4;
  private static final int LOOKUP_QUEUE = 4_096;

  /**
   * A pseudo disk id: masked parity waits for the disks' threads, so it needs a pool of its own.
   */
  private static final long MASKED_PARITY = -1;

  /** The largest read. Widened to whole slices, it must fit in a frame. */
  static final int MAX_READ_BYTES = (4 << 20) - 2 * BlockLayout.SLICE_BYTES;

  /**
   * Reads up to this size are copied into the reply. That is cheaper than the system calls of a
   * zero-copy transfer, and the payload arrives together with its header.
   */
  private static final int MAX_COPIED_BYTES = 64 << 10;

  /** The maximum number of blocks in a reply to ListBlocks. */
  private static final int LIST_LIMIT = 10_000;

  private final DirectReads directReads = new DirectReads();
  private final String server;
  private final TokenVerifier gate;
  private final DiskSet disks;
  private final ClientLoad load;
  private final Consumer<DiskBlock> suspects;
  private final PerDiskExecutor lookups;
  private final BackgroundReads backgroundReads;
  private final RateLimitedLog refusalLog;
  private final AuditLog audit;
  private final RpcSender servers;
  private final World world;

  /** A block on a particular disk. */
  record DiskBlock(long disk, BlockKey block) {}

  /**
   * @param suspects receives blocks whose read may have failed because of damage; must not block
   */
  ChunkHandler(
      String server,
      TokenVerifier gate,
      DiskSet disks,
      ClientLoad load,
      BackgroundWindow window,
      Consumer<DiskBlock> suspects,
      RpcSender servers,
      World world) {
    this.servers = servers;
    this.world = world;
    audit = new AuditLog(world::nanoTime);
    this.suspects = suspects;
    this.server = server;
    this.gate = gate;
    this.disks = disks;
    this.load = load;
    refusalLog = new RateLimitedLog(LOG, TimeUnit.SECONDS.toNanos(10), world::nanoTime);
    lookups = new PerDiskExecutor(world, server + "-lookup", LOOKUP_THREADS, LOOKUP_QUEUE);
    backgroundReads = new BackgroundReads(server, window, world);
  }

  @Override
  public void handle(RpcRequest request) {
    PeerIdentity peer = request.identity();
    try {
      if (peer != null) {
        RoleTable.check(peer, request.message());
      }
    } catch (AshlarException e) {
      request.payload().release();
      fail(request, e);
      return;
    }
    dispatch(request);
  }

  private void dispatch(RpcRequest request) {
    if (request.message() instanceof ChunkRequest.WriteBlock w) {
      write(request, w);
      return;
    }
    if (request.message() instanceof ReplicaRequest r) {
      ByteBuf payload = request.payload();
      load.recordRequest();
      finish(
          request,
          new JournalRequests(gate, disks)
              .start(r, payload)
              .whenComplete((_, _) -> payload.release()));
      return;
    }
    request.payload().release();
    switch (request.message()) {
      case ChunkRequest.SealBlock s -> seal(request, s);
      case ChunkRequest.ReadBlock r when r.token().rights() == BlockToken.READ_RANGES ->
          lookUp(request, r.disk(), () -> readMasked(request, MaskedRead.admit(r, gate)));
      case ChunkRequest.ReadBlock r -> {
        if (!tryReadInline(request, r)) {
          lookUp(request, r.disk(), () -> read(request, r));
        }
      }
      case ChunkRequest.ReadBlocks r -> readBatch(request, r);
      case ManifestRequest m -> lookUp(request, m.disk(), () -> answer(request, m));
      case ChunkRequest.StatBlock s -> lookUp(request, s.disk(), () -> stat(request, s));
      case ChunkRequest.ListBlocks l -> lookUp(request, l.disk(), () -> list(request, l));
      case ChunkRequest.GetServerState _ ->
          run(
              request,
              PerDiskExecutor.NO_DISK,
              () -> request.reply(new ChunkReply.ServerState(server, disks.allReports())));
      default ->
          request.fail(
              ErrorCode.INVALID,
              "A chunk server does not support " + request.message().getClass().getSimpleName());
    }
  }

  /**
   * Releases the payload exactly once: when the disk is done with it, or when the write is
   * rejected.
   */
  private void write(RpcRequest request, ChunkRequest.WriteBlock w) {
    ByteBuf payload = request.payload();
    CompletableFuture<? extends ChunkReply> answer;
    try {
      ServedDisk disk = admitWrite(w.block(), w.disk(), w.group(), w.token());
      BlockStore store = disk.store();
      if (w.offset() < 0 || w.keep() < 0 || w.base() < 0) {
        throw new AshlarException(
            ErrorCode.INVALID, "A write to " + w.block() + " has a negative offset, keep or base");
      }
      BlockWrite blockWrite =
          new BlockWrite(
              w.block(),
              w.group(),
              w.token().epoch(),
              w.base(),
              w.keep(),
              w.offset(),
              w.crcs(),
              (w.token().rights() & BlockToken.USE_RESERVE) == 0);
      int bytes = payload.readableBytes();
      load.recordRequest(bytes);
      answer =
          w.seal()
              ? disk.writeQueue()
                  .submit(bytes, () -> store.writeAndSeal(blockWrite, payload.nioBuffers()))
              : disk.writeQueue()
                  .submit(
                      bytes,
                      () ->
                          store
                              .write(blockWrite, payload.nioBuffers())
                              .thenApply(ChunkReply.Written::new));
    } catch (AshlarException e) {
      payload.release();
      fail(request, e);
      return;
    }
    finish(request, answer.whenComplete((_, _) -> payload.release()));
  }

  private void seal(RpcRequest request, ChunkRequest.SealBlock s) {
    try {
      ServedDisk disk = admitWrite(s.block(), s.disk(), s.group(), s.token());
      if (s.length() < 0 || s.keep() < 0 || s.base() < 0) {
        throw new AshlarException(
            ErrorCode.INVALID, "The seal of " + s.block() + " has a negative length, keep or base");
      }
      finish(
          request,
          disk.writeQueue()
              .submit(
                  0,
                  () ->
                      disk.store()
                          .seal(
                              s.block(),
                              s.group(),
                              s.token().epoch(),
                              s.base(),
                              s.keep(),
                              s.length())));
    } catch (AshlarException e) {
      fail(request, e);
    }
  }

  private ServedDisk admitWrite(BlockKey block, long disk, long group, BlockToken token)
      throws AshlarException {
    checkKey(block);
    gate.checkWrite(token, block, group);
    if (group == JournalFormat.GROUP) {
      throw new AshlarException(
          ErrorCode.BAD_TOKEN, "Refused: a journal's token does not allow block writes");
    }
    if (token.epoch() <= 0) {
      throw new AshlarException(
          ErrorCode.BAD_TOKEN,
          "Refused: a write token needs a lease epoch, but this one has " + token.epoch());
    }
    return disks.inService(disk);
  }

  private static void checkKey(BlockKey block) throws AshlarException {
    if (block.chunk() <= 0
        || block.version() <= 0
        || block.index() < 0
        || block.index() >= Policy.MAX_WIDTH) {
      throw new AshlarException(ErrorCode.INVALID, "Invalid block key: " + block);
    }
  }

  private void finish(RpcRequest request, CompletableFuture<? extends ChunkReply> answer) {
    var _ =
        answer.whenComplete((reply, error) -> {
          if (error == null) {
            request.reply(reply);
          } else {
            fail(request, error);
          }
        });
  }

  /**
   * Serves a small read on the event loop if its index row and its bytes are cached, since a thread
   * handoff would cost more than the copy. Returns false if the read still has to be served.
   */
  private boolean tryReadInline(RpcRequest request, ChunkRequest.ReadBlock r) {
    if (r.length() > MAX_COPIED_BYTES) {
      return false;
    }
    ByteBuf copy = null;
    try {
      admitRead(r);
      int capacity = r.length() + 2 * BlockLayout.SLICE_BYTES;
      copy = PooledByteBufAllocator.DEFAULT.directBuffer(capacity);
      ByteBuffer into = copy.internalNioBuffer(0, capacity);
      int start = into.position();
      ChunkReply.BlockData data =
          disks.serving(r.disk()).readNow(r.block(), r.offset(), r.length(), into);
      if (data == null) {
        return false;
      }
      recordLoad(r);
      request.reply(data, copy.writerIndex(into.position() - start).retain());
    } catch (AshlarException e) {
      fail(request, e);
    } finally {
      if (copy != null) {
        copy.release();
      }
    }
    return true;
  }

  private void readBatch(RpcRequest request, ChunkRequest.ReadBlocks r) {
    long disk = r.reads().isEmpty() ? 0 : r.reads().getFirst().disk();
    try {
      BatchedRead batch =
          new BatchedRead(
              request,
              r,
              disk,
              disks.serving(disk),
              read -> {
                admitRead(read);
                recordLoad(read);
              });
      if (!batch.tryReply(false)) {
        lookUp(request, disk, () -> batch.tryReply(true));
      }
    } catch (AshlarException e) {
      fail(request, e);
    }
  }

  private void admitRead(ChunkRequest.ReadBlock r) throws AshlarException {
    boolean journalRecord = r.token().epoch() == JournalFormat.FENCE_EPOCH;
    if (!journalRecord) {
      checkKey(r.block());
    }
    gate.checkRead(r.token(), r.block());
    checkRange(r.offset(), r.length());
  }

  private static void checkRange(long offset, int length) throws AshlarException {
    if (offset < 0 || length < 0 || length > MAX_READ_BYTES) {
      throw new AshlarException(
          ErrorCode.INVALID,
          "A read of "
              + length
              + " bytes at "
              + offset
              + " is refused: read at most "
              + MAX_READ_BYTES
              + " bytes at a time");
    }
  }

  private void readMasked(RpcRequest request, MaskedRead masked) throws AshlarException {
    ChunkRequest.ReadBlock r = masked.stored();
    load.recordRequest();
    if (masked.isOrdinary()) {
      read(request, r);
    } else if (masked.needsOtherBlocks()) {
      run(request, MASKED_PARITY, () -> masked.replyWithParity(request, servers, world));
    } else {
      try (BlockBytes bytes = disks.serving(r.disk()).locate(r.block(), r.offset(), r.length())) {
        masked.replyWithCopy(
            request, copy(new DiskBlock(r.disk(), r.block()), bytes), bytes.crcs());
      }
    }
  }

  private void read(RpcRequest request, ChunkRequest.ReadBlock r) throws AshlarException {
    admitRead(r);
    recordLoad(r);
    if ((isBackground(r) || directReads.isFirstLargeRead(r))
        && DirectReads.reply(request, r, disks.serving(r.disk()))) {
      return;
    }
    BlockBytes bytes = disks.serving(r.disk()).locate(r.block(), r.offset(), r.length());
    boolean passed = false;
    try {
      DiskBlock block = new DiskBlock(r.disk(), r.block());
      ChunkReply.BlockData header =
          new ChunkReply.BlockData(bytes.offset(), bytes.crcs(), bytes.blockLength());
      if (bytes.length() <= MAX_COPIED_BYTES) {
        request.reply(header, copy(block, bytes));
        return;
      }
      load(block, bytes);
      List<FileSlice> slices =
          bytes.extents().stream()
              .map(e -> new FileSlice(e.channel(), e.position(), e.length()))
              .toList();
      request.reply(
          header,
          slices,
          failure -> {
            bytes.close();
            if (failure != null && !connectionLost(failure)) {
              suspects.accept(block);
            }
          });
      passed = true;
    } finally {
      if (!passed) {
        bytes.close();
      }
    }
  }

  /**
   * Loads the bytes into the page cache, so that this thread waits for the disk and the event loop
   * does not.
   */
  private void load(DiskBlock block, BlockBytes bytes) throws AshlarException {
    runRead(
        block,
        () -> {
          for (FileExtent e : bytes.extents()) {
            PageCache.fill(e);
          }
        });
  }

  private ByteBuf copy(DiskBlock block, BlockBytes bytes) throws AshlarException {
    ByteBuf copy = PooledByteBufAllocator.DEFAULT.directBuffer(bytes.length());
    boolean whole = false;
    try {
      runRead(
          block,
          () -> {
            for (FileExtent e : bytes.extents()) {
              PageCache.copy(e, copy);
            }
          });
      whole = true;
      return copy;
    } finally {
      if (!whole) {
        copy.release();
      }
    }
  }

  /** An operation that reads from a disk. */
  private interface Reading {
    void run() throws IOException;
  }

  private void runRead(DiskBlock block, Reading work) throws AshlarException {
    try {
      work.run();
    } catch (ClosedChannelException e) {
      throw new AshlarException(
          ErrorCode.RETRY, "The read of " + block.block() + " was interrupted: try again", e);
    } catch (IOException e) {
      suspects.accept(block);
      throw new AshlarException(
          ErrorCode.CORRUPT,
          "Disk "
              + DiskName.id(block.disk())
              + " cannot read "
              + block.block()
              + ": "
              + e.getMessage(),
          e);
    }
  }

  /** Whether a reply failed because of the connection rather than the disk. */
  private static boolean connectionLost(Throwable failure) {
    String text = String.valueOf(failure.getMessage());
    return failure instanceof ClosedChannelException
        || text.contains("Broken pipe")
        || text.contains("Connection reset");
  }

  /**
   * A token for all chunks marks another server's rebuild or scrub, which does not count as client
   * load.
   */
  private static boolean isBackground(ChunkRequest.ReadBlock read) {
    return read.token().chunk() == BlockToken.ANY_CHUNK;
  }

  private void recordLoad(ChunkRequest.ReadBlock read) {
    if (!isBackground(read)) {
      load.recordRequest(read.length());
    }
  }

  private void answer(RpcRequest request, ManifestRequest message) throws AshlarException {
    ServedDisk disk = disks.inService(message.disk());
    switch (message) {
      case ManifestRequest.ReadManifest _ ->
          request.reply(new ChunkReply.Manifest(disk.manifest().read()));
      case ManifestRequest.WriteManifest m -> {
        disk.manifest().write(m.manifest().cluster(), m.manifest());
        request.reply(new ChunkReply.Manifest(null));
      }
      case ManifestRequest.ReadNotes _ -> request.reply(new ChunkReply.Notes(disk.notes().read()));
      case ManifestRequest.WriteNotes m -> {
        disk.notes().write(m.notes().cluster(), m.notes());
        request.reply(new ChunkReply.Notes(null));
      }
      case ManifestRequest.ReadBackupBlock m -> {
        checkKey(m.block());
        checkRange(m.offset(), m.length());
        disk.requireBackupChunk(m.block().chunk());
        try (BlockBytes bytes = disks.serving(m.disk()).locate(m.block(), m.offset(), m.length())) {
          request.reply(
              new ChunkReply.BlockData(bytes.offset(), bytes.crcs(), bytes.blockLength()),
              copy(new DiskBlock(m.disk(), m.block()), bytes));
        }
      }
    }
  }

  private void stat(RpcRequest request, ChunkRequest.StatBlock s) throws AshlarException {
    checkKey(s.block());
    gate.checkInspect(s.token(), s.block());
    request.reply(disks.serving(s.disk()).stat(s.block()));
  }

  private void list(RpcRequest request, ChunkRequest.ListBlocks l) throws AshlarException {
    gate.checkReadAll(l.token());
    request.reply(
        JournalRequests.listWithoutRecords(
            disks.serving(l.disk()), l.after(), Math.clamp(l.limit(), 1, LIST_LIMIT)));
  }

  /** A request handler that reads an index. */
  private interface Lookup {
    void run() throws AshlarException;
  }

  /**
   * Rejects a disk that is out of service before queueing, because its threads may be stuck
   * forever.
   */
  private void lookUp(RpcRequest request, long disk, Lookup job) {
    try {
      var _ = disks.inService(disk);
      run(request, disk, job);
    } catch (AshlarException e) {
      fail(request, e);
    }
  }

  private void run(RpcRequest request, long disk, Lookup job) {
    BiConsumer<Long, Runnable> threads =
        request.message() instanceof ChunkRequest.ReadBlock read && isBackground(read)
            ? backgroundReads::execute
            : lookups::execute;
    try {
      threads.accept(
          disk,
          () -> {
            try {
              job.run();
            } catch (AshlarException e) {
              fail(request, e);
            } catch (RuntimeException e) {
              LOG.error("{}: internal error while handling {}", server, request.message(), e);
              request.fail(
                  ErrorCode.INTERNAL, "Internal error in chunk server " + server + ": " + e);
            }
          });
    } catch (RejectedExecutionException | OutOfMemoryError e) { // OOM: no native thread
      request.fail(ErrorCode.RETRY, "Chunk server " + server + " has too many requests waiting");
    }
  }

  private void fail(RpcRequest request, Throwable error) {
    Throwable cause =
        error instanceof CompletionException && error.getCause() != null ? error.getCause() : error;
    if (cause instanceof AshlarException e) {
      if (e.code() == ErrorCode.PERMISSION || e.code() == ErrorCode.BAD_TOKEN) {
        audit.denial(request, e.getMessage());
      }
      if (e.code() == ErrorCode.STALE_EPOCH && request.message() instanceof ReplicaRequest) {
        request.fail(e); // routine: a reader had the journal folded
        return;
      }
      switch (e.code()) {
        case BAD_TOKEN, STALE_EPOCH, INVALID, CORRUPT, CONFLICT ->
            refusalLog.warn(
                server + " refused a request of " + request.peer() + ": " + e.getMessage());
        default ->
            LOG.debug(
                "{} could not do a request of {}: {}", server, request.peer(), e.getMessage());
      }
      request.fail(e);
    } else {
      LOG.error("{}: internal error", server, cause);
      request.fail(ErrorCode.INTERNAL, "Internal error in chunk server " + server + ": " + cause);
    }
  }

  /**
   * Completes the queued requests, waiting a limited time. Returns whether all threads have ended.
   */
  boolean stop() {
    boolean backgroundEnded = backgroundReads.stop();
    return lookups.finish() && backgroundEnded;
  }
}
