package dev.ashlar.client.internal.read;

import dev.ashlar.client.internal.session.CodeCache;
import dev.ashlar.client.internal.session.Interner;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.BlockLayout;
import dev.ashlar.protocol.Policy;
import dev.ashlar.protocol.message.BlockPlace;
import dev.ashlar.protocol.message.ChunkPlace;
import dev.ashlar.protocol.message.ExtentReply;

/**
 * A chunk as a reader needs it: its policy and the locations of its blocks.
 *
 * @param shared whether more than one file refers to it
 */
public record StoredChunk(Policy policy, ChunkPlace place, boolean shared) {
  /** This record, its place, its token, its list, and the headers of three arrays. */
  private static final int FIXED_HEAP_BYTES = 240;

  public static StoredChunk of(ExtentReply.Chunk chunk) throws AshlarException {
    return new StoredChunk(CodeCache.policy(chunk.policy()), chunk.place(), chunk.shared());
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
        shared);
  }

  /** The heap that an {@link #interned} chunk takes, with compressed references. */
  long heapBytes() {
    return FIXED_HEAP_BYTES
        + (long) Integer.BYTES * (place.blocks().size() + place.roots().length)
        + place.token().mac().length;
  }
}
