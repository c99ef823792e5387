package dev.ashlar.client.internal.read;

import dev.ashlar.client.internal.session.CodeCache;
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
  public static StoredChunk of(ExtentReply.Chunk chunk) throws AshlarException {
    return new StoredChunk(CodeCache.policy(chunk.policy()), chunk.place(), chunk.shared());
  }

  public long id() {
    return place.chunk();
  }

  /** How many more blocks could become unreachable without making the chunk unreadable. */
  public int spareBlocks() {
    long stored = BlockLayout.storedMask(policy, place.storedLength());
    long reachable = place.blocks().stream().filter(BlockPlace::reachable).count();
    return (int) Math.max(0, policy.m() - (Long.bitCount(stored) - reachable));
  }
}
