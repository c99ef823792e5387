package dev.ashlar.chunkserver.store;

import dev.ashlar.chunkserver.store.directory.ArchiveFolder;
import dev.ashlar.chunkserver.store.io.DiskMeter;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.BlockKey;
import dev.ashlar.protocol.message.ChunkReply.BlockData;
import dev.ashlar.protocol.message.ChunkReply.BlockInfo;
import dev.ashlar.protocol.message.ChunkReply.Blocks;
import dev.ashlar.protocol.message.ChunkReply.Sealed;
import dev.ashlar.protocol.message.MasterRequest.BadBlock;
import dev.ashlar.protocol.message.MasterRequest.BlockEntry;
import dev.ashlar.protocol.message.MasterRequest.DiskReport;
import dev.ashlar.protocol.message.MasterRequest.GroupDigest;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/**
 * Stores the blocks of one disk. A block is staged while it is written, and durable and immutable
 * once it is sealed. Thread-safe.
 *
 * <p>Methods that return futures never block. The futures complete on the disk's thread, so
 * callbacks must be fast. They fail with an {@link AshlarException}:
 *
 * <ul>
 *   <li>RETRY: the queue is full, and nothing was done
 *   <li>CORRUPT: the payload does not match its CRCs
 *   <li>STALE_EPOCH: a higher lease epoch has written to this chunk
 *   <li>VERSION_GONE: the block, or the base version that it shares bytes with, is not here
 *   <li>CONFLICT: a sealed version would change, or a staged one would get a hole
 *   <li>INVALID: the sizes are inconsistent
 *   <li>NO_SPACE: the disk is full; deleting still works
 *   <li>DISK_FAILED: the disk had an I/O error or its directory is gone, and this store is
 *       unusable. Or the store is read-only
 * </ul>
 */
public interface BlockStore extends AutoCloseable {
  /** A random positive id, assigned when the directory was formatted. */
  long diskId();

  JournalStore journals();

  /** The cluster that the disk is bound to, 0 if none. */
  long clusterId();

  /**
   * Binds the disk to a cluster, durably. Blocks. INVALID if it belongs to another one; harmless if
   * repeated.
   */
  void adopt(long clusterId) throws IOException;

  /** Stores the masters' stamp durably. Blocks; an I/O error fails the store. */
  void storeStamp(byte[] stamp) throws IOException;

  /**
   * The disk's part of the metadata archive.
   *
   * @param toChange whether to fail unless the disk can be written
   */
  ArchiveFolder archive(boolean toChange) throws IOException;

  /**
   * Verifies the payload against its CRCs and appends it to a staged block. The buffers must be
   * direct, and belong to the store until the future completes. The result is the block's length so
   * far, which is not durable yet.
   */
  CompletableFuture<Long> write(BlockWrite write, ByteBuffer... payload);

  /** The last {@link #write} of a block, and its {@link #seal}. */
  CompletableFuture<Sealed> writeAndSeal(BlockWrite write, ByteBuffer... payload);

  /**
   * Makes a staged block of exactly this length durable. A block that only shares bytes with its
   * base (length == keep) needs no earlier write. Idempotent.
   */
  CompletableFuture<Sealed> seal(
      BlockKey block, long group, long epoch, long base, long keep, long length);

  /**
   * Rewrites all bytes of a sealed block. The old bytes stay until the new ones are durable, and
   * also if this fails. VERSION_GONE if there is no such block.
   *
   * @param write must start at offset 0 and share no bytes
   * @param payload each buffer but the last holds whole slices
   */
  CompletableFuture<Sealed> replace(BlockWrite write, ByteBuffer... payload);

  /**
   * Returns the file locations of a range of a sealed block. VERSION_GONE if the block is not here.
   * Blocks only briefly.
   */
  BlockBytes locate(BlockKey block, long offset, int length) throws AshlarException;

  /**
   * Copies a range of a sealed block if its index row and its bytes are cached. Never blocks.
   *
   * @param into a direct buffer with space for the range widened to whole slices; its position
   *     advances past the bytes
   * @return null if the read might have to wait for the disk: use {@link #locate} then
   */
  @Nullable BlockData readNow(BlockKey block, long offset, int length, ByteBuffer into)
      throws AshlarException;

  /**
   * Copies bytes of a sealed block from the device, bypassing the page cache. Blocks.
   *
   * @param into direct, and page-aligned unless the range is small; its position advances past the
   *     bytes
   * @return null if direct I/O cannot deliver the range: use {@link #locate} then
   */
  default @Nullable BlockData readUncached(BlockKey block, long offset, int length, ByteBuffer into)
      throws AshlarException {
    return null;
  }

  /** VERSION_GONE if there is no such block, staged or sealed. The root of a staged block is 0. */
  BlockInfo stat(BlockKey block) throws AshlarException;

  /** Sealed and staged blocks in key order after {@code after} (null: from the first). */
  Blocks list(@Nullable BlockKey after, int limit) throws AshlarException;

  /** The log segment of a block's newest seal, 0 if the block is not sealed here. */
  int sealSegment(BlockKey block) throws AshlarException;

  /** Every block that is sealed or moved from now on has at least this {@link #sealSegment}. */
  int currentSegment() throws AshlarException;

  /**
   * The block count and digest of every group with blocks on this disk. Staged blocks count too, so
   * that an abandoned write causes a mismatch and a full block report.
   */
  List<GroupDigest> digests() throws AshlarException;

  /**
   * One page of a group's blocks, in key order. A chunk is never split across pages.
   *
   * @param next the first chunk of the next page, 0 if there is none
   */
  record Part(List<BlockEntry> blocks, long next) {}

  /**
   * Returns the sealed and staged blocks of one group, starting at chunk {@code from}.
   *
   * @param maxBlocks the page size, exceeded only to complete the last chunk
   */
  Part blocksOf(long group, long from, int maxBlocks) throws AshlarException;

  /**
   * Durably deletes staged or sealed blocks, ignoring missing ones. The space is reclaimed soon
   * after the last reader is done.
   */
  CompletableFuture<Void> delete(List<BlockKey> blocks);

  /** Discards a staged block. A sealed block is left alone. */
  CompletableFuture<Void> unstage(BlockKey block);

  /**
   * Rereads blocks from the device, bypassing the page cache where possible, and checks their CRCs.
   * Blocks the calling thread. Missing blocks are ignored.
   *
   * @return the damaged blocks
   */
  List<BadBlock> verify(List<BlockKey> blocks) throws AshlarException;

  /**
   * Returns the blocks that recovery, compaction or reads found damaged since the last call, for
   * reporting to the master.
   */
  List<BadBlock> takeBad();

  /** State, space and number of blocks, for heartbeats. Never fails or blocks. */
  DiskReport report();

  /** Whether the store is unusable, so that its disk must be opened again. Never blocks. */
  boolean isFailed();

  /** Tests whether the disk of a read-only store can write and sync now. Blocks. */
  boolean canWrite();

  /** Measures the disk. Work outside the store that waits for the disk registers with it too. */
  DiskMeter meter();

  /** The ranges that reads have failed on. Readers note them, and the store forgets them. */
  UnreadableRanges unreadable();

  /**
   * Writes and reads a few bytes if the {@link #meter} needs that, so that the condition of a disk
   * that gets no requests is known too. Blocks for the read.
   */
  void probe();

  /**
   * Measures the free space, and fails the disk if its directory no longer holds the same disk.
   * Call about once a second. Blocks briefly.
   */
  void check();

  /**
   * Completes the queued operations, stops the disk's thread and writes a checkpoint for a fast
   * restart. The disk is unlocked, but its files stay open for remaining readers.
   */
  void end();

  /**
   * Completes the queued operations, stops the disk's thread and closes the files. Waits at most a
   * few seconds for readers.
   */
  @Override
  void close();

  /**
   * Waits until a closed store has released its disk, which one that hangs does late. Returns
   * whether it has.
   */
  default boolean awaitRelease(Duration timeout) {
    return true;
  }
}
