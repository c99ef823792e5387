package dev.ashlar.chunkserver.requests;

import dev.ashlar.chunkserver.access.TokenVerifier;
import dev.ashlar.chunkserver.disks.DiskSet;
import dev.ashlar.chunkserver.disks.ServedDisk;
import dev.ashlar.chunkserver.scheduling.ClientLoad;
import dev.ashlar.chunkserver.store.BlockBytes;
import dev.ashlar.chunkserver.store.BlockStore;
import dev.ashlar.chunkserver.store.FileExtent;
import dev.ashlar.chunkserver.store.UnreadableRanges;
import dev.ashlar.chunkserver.store.io.DiskMeter;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.BlockKey;
import dev.ashlar.protocol.BlockLayout;
import dev.ashlar.protocol.BlockToken;
import dev.ashlar.protocol.Checksums;
import dev.ashlar.protocol.DiskName;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.JournalFormat;
import dev.ashlar.protocol.World;
import dev.ashlar.protocol.message.ChunkReply;
import dev.ashlar.protocol.message.ChunkRequest;
import dev.ashlar.protocol.message.ManifestRequest;
import dev.ashlar.protocol.rpc.FileSlice;
import dev.ashlar.protocol.rpc.RpcRequest;
import dev.ashlar.protocol.rpc.RpcSender;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.PooledByteBufAllocator;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.ClosedChannelException;
import java.util.Arrays;
import java.util.List;
import java.util.function.Consumer;
import java.util.stream.Stream;

/**
 * Serves reads of blocks. Small ones are copied, on the event loop if they are cached. Large ones
 * use direct I/O or are sent from the page cache without a copy. If a token permits only some byte
 * ranges, the other bytes read as zeros ({@link MaskedRead}). Thread-safe.
 */
public final class BlockReads {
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

  private final DirectReads directReads = new DirectReads();
  private final TokenVerifier gate;
  private final DiskSet disks;
  private final ClientLoad load;
  private final Consumer<DiskBlock> suspects;
  private final RpcSender servers;
  private final World world;
  private final RequestRunner runner;

  /** A block on a particular disk. */
  public record DiskBlock(long disk, BlockKey block) {}

  /**
   * @param suspects receives blocks whose read may have failed because of damage; must not block
   */
  BlockReads(
      TokenVerifier gate,
      DiskSet disks,
      ClientLoad load,
      Consumer<DiskBlock> suspects,
      RpcSender servers,
      World world,
      RequestRunner runner) {
    this.gate = gate;
    this.disks = disks;
    this.load = load;
    this.suspects = suspects;
    this.servers = servers;
    this.world = world;
    this.runner = runner;
  }

  void start(RpcRequest request, ChunkRequest.ReadBlock r) throws AshlarException {
    if (r.token().rights() == BlockToken.READ_RANGES) {
      runner.lookUp(request, r.disk(), () -> readMasked(request, MaskedRead.admit(r, gate)));
    } else if (!tryReadInline(request, r)) {
      runner.lookUp(request, r.disk(), () -> read(request, r));
    }
  }

  void start(RpcRequest request, ChunkRequest.ReadBlocks r) throws AshlarException {
    long disk = r.reads().isEmpty() ? 0 : r.reads().getFirst().disk();
    BatchedRead.Admission admission =
        read -> {
          admitRead(read);
          if (hasBadSector(read)) {
            throw new AshlarException(ErrorCode.CORRUPT, read.block() + " must be read by itself");
          }
          recordLoad(read);
        };
    BatchedRead batch = new BatchedRead(request, r, disk, disks.serving(disk), admission);
    if (!batch.tryReply(false)) {
      runner.lookUp(request, disk, () -> batch.tryReply(true));
    }
  }

  /** Reads a block of a metadata backup, which needs no token. It may block. */
  void readBackup(RpcRequest request, ManifestRequest.ReadBackupBlock m, ServedDisk disk)
      throws AshlarException {
    BlockWrites.checkKey(m.block());
    checkRange(m.offset(), m.length());
    disk.requireBackupChunk(m.block().chunk());
    try (BlockBytes bytes = disks.serving(m.disk()).locate(m.block(), m.offset(), m.length())) {
      request.reply(bytes.header(), copy(new DiskBlock(m.disk(), m.block()), bytes));
    }
  }

  /**
   * Serves a small read on the event loop if its index row and its bytes are cached, since a thread
   * handoff would cost more than the copy. Returns false if the read still has to be served.
   */
  private boolean tryReadInline(RpcRequest request, ChunkRequest.ReadBlock r)
      throws AshlarException {
    if (r.length() > MAX_COPIED_BYTES) {
      return false;
    }
    admitRead(r);
    if (hasBadSector(r)) {
      return false; // a miss in the page cache would start its read-ahead
    }
    int capacity = r.length() + 2 * BlockLayout.SLICE_BYTES;
    ByteBuf copy = PooledByteBufAllocator.DEFAULT.directBuffer(capacity);
    try {
      ByteBuffer into = copy.internalNioBuffer(0, capacity);
      int start = into.position();
      ChunkReply.BlockData data =
          disks.serving(r.disk()).readNow(r.block(), r.offset(), r.length(), into);
      if (data == null) {
        return false;
      }
      recordLoad(r);
      request.reply(data, checked(r, data, copy.writerIndex(into.position() - start)).retain());
      return true;
    } finally {
      copy.release();
    }
  }

  private boolean hasBadSector(ChunkRequest.ReadBlock r) throws AshlarException {
    return !isJournalRecord(r) && disks.serving(r.disk()).unreadable().contains(r.block());
  }

  /** Fails a read that would only make the drive try a bad sector again. */
  private void refuseBadSector(ChunkRequest.ReadBlock r) throws AshlarException {
    if (!hasBadSector(r)) {
      return;
    }
    BlockStore store = disks.serving(r.disk());
    try (BlockBytes bytes = store.locate(r.block(), r.offset(), r.length())) {
      if (store
          .unreadable()
          .wouldFail(r.block(), bytes.offset(), bytes.end(), ClientLoad.isBackground(r))) {
        throw new AshlarException(
            ErrorCode.CORRUPT, cannotRead(r.disk(), r.block()) + "it has a bad sector");
      }
    }
  }

  private static boolean isJournalRecord(ChunkRequest.ReadBlock r) {
    return r.token().epoch() == JournalFormat.FENCE_EPOCH;
  }

  /**
   * Counts a damaged journal record against its disk. Its reader just takes another replica, and
   * the journal is deleted before a report could be verified.
   */
  private ByteBuf checked(ChunkRequest.ReadBlock r, ChunkReply.BlockData header, ByteBuf bytes) {
    if (isJournalRecord(r) && !Arrays.equals(header.crcs(), Checksums.slices(bytes.nioBuffer()))) {
      meters(r.disk()).forEach(meter -> meter.journalDamaged(r.block()));
    }
    return bytes;
  }

  private Stream<DiskMeter> meters(long disk) {
    return disks.all().stream().filter(d -> d.id() == disk).map(d -> d.store().meter());
  }

  private void admitRead(ChunkRequest.ReadBlock r) throws AshlarException {
    if (!isJournalRecord(r)) {
      BlockWrites.checkKey(r.block());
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
      runner.run(request, MASKED_PARITY, () -> masked.replyWithParity(request, servers, world));
    } else {
      refuseBadSector(r);
      try (BlockBytes bytes = disks.serving(r.disk()).locate(r.block(), r.offset(), r.length())) {
        masked.replyWithCopy(
            request, copy(new DiskBlock(r.disk(), r.block()), bytes), bytes.crcs());
      }
    }
  }

  private void read(RpcRequest request, ChunkRequest.ReadBlock r) throws AshlarException {
    admitRead(r);
    recordLoad(r);
    refuseBadSector(r);
    if (!isJournalRecord(r)
        && (ClientLoad.isBackground(r) || hasBadSector(r) || directReads.isFirstLargeRead(r))
        && DirectReads.reply(request, r, disks.serving(r.disk()))) {
      return;
    }
    BlockBytes bytes = disks.serving(r.disk()).locate(r.block(), r.offset(), r.length());
    boolean passed = false;
    try {
      DiskBlock block = new DiskBlock(r.disk(), r.block());
      ChunkReply.BlockData header = bytes.header();
      if (bytes.length() <= MAX_COPIED_BYTES || isJournalRecord(r)) {
        request.reply(header, checked(r, header, copy(block, bytes)));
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
    try {
      for (FileExtent e : bytes.extents()) {
        PageCache.fill(e);
      }
    } catch (IOException e) {
      throw failure(block, bytes, e);
    }
    disks.serving(block.disk()).unreadable().read(block.block(), bytes.offset(), bytes.end());
  }

  private ByteBuf copy(DiskBlock block, BlockBytes bytes) throws AshlarException {
    UnreadableRanges unreadable = disks.serving(block.disk()).unreadable();
    ByteBuf copy = PooledByteBufAllocator.DEFAULT.directBuffer(bytes.length());
    try {
      boolean directFirst = unreadable.contains(block.block());
      if (!directFirst || !copyUncached(block, bytes, copy)) {
        copyCached(block, bytes, copy, !directFirst);
      }
      unreadable.read(block.block(), bytes.offset(), bytes.end());
      return copy.retain();
    } finally {
      copy.release();
    }
  }

  /**
   * @param orDirect whether to repeat a failed read with direct I/O
   */
  private void copyCached(DiskBlock block, BlockBytes bytes, ByteBuf copy, boolean orDirect)
      throws AshlarException {
    try {
      for (FileExtent e : bytes.extents()) {
        PageCache.copy(e, copy);
      }
    } catch (IOException e) {
      if (e instanceof ClosedChannelException
          || !orDirect
          || !copyUncached(block, bytes, copy.clear())) {
        throw failure(block, bytes, e);
      }
      suspects.accept(block);
    }
  }

  /**
   * The page cache reads in large units, so one bad sector also fails the sound slices around it.
   * Direct I/O reads only the wanted pages.
   */
  private boolean copyUncached(DiskBlock block, BlockBytes bytes, ByteBuf copy)
      throws AshlarException {
    ByteBuffer into = copy.nioBuffer(0, bytes.length());
    ChunkReply.BlockData data =
        disks
            .serving(block.disk())
            .readUncached(block.block(), bytes.offset(), bytes.length(), into);
    if (data == null || !Arrays.equals(data.crcs(), bytes.crcs())) {
      return false;
    }
    copy.writerIndex(bytes.length());
    return true;
  }

  private AshlarException failure(DiskBlock block, BlockBytes bytes, IOException e)
      throws AshlarException {
    if (e instanceof ClosedChannelException) {
      return new AshlarException(
          ErrorCode.RETRY, "The read of " + block.block() + " was interrupted: try again", e);
    }
    meters(block.disk()).forEach(meter -> meter.failed(block.block()));
    disks.serving(block.disk()).unreadable().failed(block.block(), bytes.offset(), bytes.end());
    suspects.accept(block);
    return new AshlarException(
        ErrorCode.CORRUPT, cannotRead(block.disk(), block.block()) + e.getMessage(), e);
  }

  private static String cannotRead(long disk, BlockKey block) {
    return "Disk " + DiskName.id(disk) + " cannot read " + block + ": ";
  }

  /** Whether a reply failed because of the connection rather than the disk. */
  private static boolean connectionLost(Throwable failure) {
    String text = String.valueOf(failure.getMessage());
    return failure instanceof ClosedChannelException
        || text.contains("Broken pipe")
        || text.contains("Connection reset");
  }

  private void recordLoad(ChunkRequest.ReadBlock read) {
    if (!ClientLoad.isBackground(read)) {
      load.recordRequest(read.length());
    }
  }
}
