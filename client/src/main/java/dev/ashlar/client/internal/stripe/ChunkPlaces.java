package dev.ashlar.client.internal.stripe;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.message.ChunkPlace;
import java.nio.ByteBuffer;
import org.jspecify.annotations.Nullable;

/** Supplies the chunks that a {@link ContentWriter} fills, by their position in its byte stream. */
public interface ChunkPlaces {
  ChunkPlace take(int index) throws AshlarException;

  /** A replacement for a chunk whose servers failed. The old chunk is deleted soon. */
  ChunkPlace reallocate(int index, long[] avoidGroups) throws AshlarException;

  /**
   * Stages a chunk on disks that can take all of its blocks, for {@link #takeDetour} or {@link
   * #declineDetour}. Returns null if there are none. Fails with CONFLICT if only a narrower code
   * has such disks.
   */
  default @Nullable ChunkPlace findDetour(long failedGroup) throws AshlarException {
    return null;
  }

  /** Like {@link #reallocate}, with the result of {@link #findDetour}. */
  default ChunkPlace takeDetour(int index, ChunkPlace detour) {
    return detour;
  }

  default void declineDetour(ChunkPlace detour) {}

  /**
   * Fails as {@link #reallocate} would, such as with NO_SPACE. A stream that can be {@linkplain
   * ContentWriter#handOver handed over} must keep its chunk, because that is read back.
   */
  default void requireReplacement(int index, long[] avoidGroups) throws AshlarException {
    var _ = reallocate(index, avoidGroups);
  }

  /**
   * Fills {@code target} with committed bytes of the stream. Called only when a chunk that was
   * {@linkplain ContentWriter#extend extended} has to move.
   */
  default void readCommitted(long offset, ByteBuffer target) throws AshlarException {
    throw new AshlarException(ErrorCode.INTERNAL, "A new chunk has no bytes to read again");
  }
}
