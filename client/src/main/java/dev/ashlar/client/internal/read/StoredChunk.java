package dev.ashlar.client.internal.read;

import dev.ashlar.client.internal.session.CodeCache;
import dev.ashlar.client.internal.session.Interner;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.BlockLayout;
import dev.ashlar.protocol.BlockToken;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.ErrorReason;
import dev.ashlar.protocol.Policy;
import dev.ashlar.protocol.access.RangeGrant;
import dev.ashlar.protocol.message.BlockPlace;
import dev.ashlar.protocol.message.ChunkPlace;
import dev.ashlar.protocol.message.ExtentReply;
import org.jspecify.annotations.Nullable;

/**
 * A chunk as a reader needs it: its policy and the locations of its blocks.
 *
 * @param shared whether more than one file refers to it
 * @param grant null if the token opens all of it
 */
public record StoredChunk(
    Policy policy, ChunkPlace place, boolean shared, @Nullable RangeGrant grant) {
  /** This record, its place, its token, its list, and the headers of three arrays. */
  private static final int FIXED_HEAP_BYTES = 240;

  private static final long RANGE_HEAP_BYTES = 36;

  public static StoredChunk of(ExtentReply.Chunk chunk) throws AshlarException {
    BlockToken token = chunk.place().token();
    return new StoredChunk(
        CodeCache.policy(chunk.policy()),
        chunk.place(),
        chunk.shared(),
        (token.rights() & BlockToken.READ_RANGES) == 0 ? null : RangeGrant.of(token));
  }

  public StoredChunk(Policy policy, ChunkPlace place, boolean shared) {
    this(policy, place, shared, null);
  }

  /** Fails if the token hides bytes of a range, which the servers would present as zeros. */
  void requireReadable(long offset, long length) throws AshlarException {
    if (grant != null && !grant.hidden(offset, offset + length).isEmpty()) {
      throw new AshlarException(
          ErrorCode.PERMISSION,
          "These credentials may not read this part of the file",
          ErrorReason.NOT_GRANTED,
          "");
    }
  }

  /**
   * The same chunk for a reader that skips the bytes which its token hides, and so accepts zeros
   * for them.
   */
  public StoredChunk withZerosForHiddenBytes() {
    return grant == null ? this : new StoredChunk(policy, place, shared);
  }

  public long id() {
    return place.chunk();
  }

  /** Whether the masters know that it cannot be decoded. Parts of it may still be readable. */
  public boolean isLost() {
    return place.lostBlocks() != 0;
  }

  /** How many more blocks could become unreachable without making the chunk unreadable. */
  public int spareBlocks() {
    long stored = BlockLayout.storedMask(policy, place.storedLength());
    long reachable = place.blocks().stream().filter(BlockPlace::reachable).count();
    return (int) Math.max(0, policy.m() - (Long.bitCount(stored) - reachable));
  }

  /** An equal chunk that shares its policy and its disks' addresses with other chunks. */
  StoredChunk interned(Interner interner) {
    return new StoredChunk(
        interner.intern(policy),
        new ChunkPlace(
            place.index(),
            place.chunk(),
            place.version(),
            place.lostBlocks(),
            place.storedLength(),
            place.validLength(),
            place.group(),
            place.groupEpoch(),
            interner.intern(place.blocks()),
            place.roots(),
            place.token()),
        shared,
        grant);
  }

  /** The heap that an {@link #interned} chunk takes, with compressed references. */
  long heapBytes() {
    return FIXED_HEAP_BYTES
        + (long) Integer.BYTES * (place.blocks().size() + place.roots().length)
        + place.token().mac().length
        + (grant == null ? 0 : RANGE_HEAP_BYTES * grant.ranges().size());
  }
}
