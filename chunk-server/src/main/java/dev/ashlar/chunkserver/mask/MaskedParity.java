package dev.ashlar.chunkserver.mask;

import dev.ashlar.chunkserver.rebuild.BoundedWait;
import dev.ashlar.erasure.ErasureCode;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.BlockKey;
import dev.ashlar.protocol.BlockToken;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.World;
import dev.ashlar.protocol.message.BlockPlace;
import dev.ashlar.protocol.message.ChunkReply;
import dev.ashlar.protocol.message.ChunkRequest;
import dev.ashlar.protocol.rpc.RpcSender;
import io.netty.buffer.ByteBuf;
import java.lang.foreign.MemorySegment;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.Arrays;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/**
 * Computes parity for a {@link MaskedChunk}, since stored parity would reveal the hidden bytes. It
 * reads any k stored blocks, decodes them, zeroes the hidden bytes and encodes again. All blocks
 * are requested at once, because the reader has already met a slow or missing one.
 *
 * @param token opens the whole chunk, and never leaves the servers
 */
public record MaskedParity(
    MaskedChunk chunk, ErasureCode code, BlockToken token, RpcSender servers, World world) {
  /** Bounds the memory per block. */
  private static final int WINDOW_BYTES = 128 << 10;

  private static final Duration TIMEOUT = Duration.ofSeconds(10);

  private static final Set<ErrorCode> GONE =
      Set.of(ErrorCode.VERSION_GONE, ErrorCode.NOT_FOUND, ErrorCode.DISK_FAILED, ErrorCode.CORRUPT);

  /**
   * Appends the slices between two offsets to {@code target}. Blocks. Fails with DATA_LOST if too
   * many blocks are damaged in that range or gone.
   */
  public void compute(int block, long from, long to, ByteBuf target) throws AshlarException {
    int k = code.dataShards();
    for (long at = from; at < to; at += WINDOW_BYTES) {
      int length = (int) Math.min(WINDOW_BYTES, to - at);
      @Nullable MemorySegment[] data = decode(fetch(at, length), length);
      for (int i = 0; i < k; i++) {
        chunk.mask(i, at, Objects.requireNonNull(data[i]));
      }
      byte[] result = new byte[length];
      @Nullable MemorySegment[] parity = new MemorySegment[code.parityShards()];
      parity[block - k] = MemorySegment.ofArray(result);
      code.encode(data, parity, length);
      target.writeBytes(result);
    }
  }

  private @Nullable MemorySegment[] decode(Map<Integer, byte[]> sources, int length) {
    @Nullable MemorySegment[] shards = new MemorySegment[code.totalShards()];
    boolean[] present = new boolean[shards.length];
    sources.forEach((block, bytes) -> {
      shards[block] = MemorySegment.ofArray(bytes);
      present[block] = true;
    });
    int[] missing = IntStream.range(0, code.dataShards()).filter(i -> !present[i]).toArray();
    for (int block : missing) {
      shards[block] = MemorySegment.ofArray(new byte[length]);
    }
    if (missing.length > 0) {
      code.reconstruct(shards, present, missing, length);
    }
    return Arrays.copyOf(shards, code.dataShards());
  }

  /** Reads a range of the first k blocks that answer with verified bytes. */
  private Map<Integer, byte[]> fetch(long from, int length) throws AshlarException {
    Sources sources = new Sources(code);
    for (int i = 0; i < code.totalShards(); i++) {
      int block = i;
      var _ =
          read(block, from, length)
              .whenComplete((bytes, failure) ->
                  sources.add(
                      block,
                      failure == null ? bytes : Optional.empty(),
                      mayReturn(block, failure)));
    }
    return new BoundedWait(world).await(sources.enough);
  }

  /** Whether a block that gave no bytes may be intact. */
  private boolean mayReturn(int block, @Nullable Throwable failure) {
    if (failure == null) {
      return chunk.place(block).exists() && !chunk.place(block).reachable();
    }
    Throwable cause = failure instanceof CompletionException ? failure.getCause() : failure;
    return !(cause instanceof AshlarException e && GONE.contains(e.code()));
  }

  private static final class Sources {
    final CompletableFuture<Map<Integer, byte[]>> enough = new CompletableFuture<>();
    private final Map<Integer, byte[]> found = new TreeMap<>();
    private final ErasureCode code;
    private int failed;
    private boolean anyAway;

    Sources(ErasureCode code) {
      this.code = code;
    }

    synchronized void add(int block, Optional<byte[]> bytes, boolean mayReturn) {
      if (enough.isDone()) {
        return;
      }
      bytes.ifPresentOrElse(verified -> found.put(block, verified), () -> failed++);
      anyAway |= bytes.isEmpty() && mayReturn;
      if (found.size() == code.dataShards()) {
        enough.complete(found);
      } else if (failed > code.parityShards()) {
        enough.completeExceptionally(
            new AshlarException(
                anyAway ? ErrorCode.DATA_AWAY : ErrorCode.DATA_LOST,
                "too few other blocks are readable to decode the permitted bytes"));
      }
    }
  }

  /** Reads a range of a block, padded with zeros past the block's end. */
  private CompletableFuture<Optional<byte[]>> read(int block, long from, int length) {
    int stored = Math.clamp(chunk.blockLength(block) - from, 0, length);
    BlockPlace place = chunk.place(block);
    if (stored == 0 || !place.reachable()) {
      return CompletableFuture.completedFuture(
          stored == 0 ? Optional.of(new byte[length]) : Optional.empty());
    }
    BlockKey key = new BlockKey(token.chunk(), token.version(), block);
    return servers
        .send(
            place.server(),
            new ChunkRequest.ReadBlock(key, place.disk(), token, from, stored),
            null,
            TIMEOUT)
        .thenApply(reply -> {
          try (reply) {
            byte[] bytes = new byte[length];
            reply.payload().readBytes(bytes, 0, stored);
            boolean intact =
                reply.message() instanceof ChunkReply.BlockData data
                    && data.offset() == from
                    && chunk.isIntact(
                        block, from, from + stored, ByteBuffer.wrap(bytes, 0, stored), data.crcs());
            return intact ? Optional.of(bytes) : Optional.empty();
          }
        });
  }
}
