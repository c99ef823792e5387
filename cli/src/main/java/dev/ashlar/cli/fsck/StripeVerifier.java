package dev.ashlar.cli.fsck;

import dev.ashlar.cli.Program;
import dev.ashlar.client.internal.session.CodeCache;
import dev.ashlar.erasure.ErasureCode;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.BlockLayout;
import dev.ashlar.protocol.Checksums;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.Policy;
import dev.ashlar.protocol.message.BlockPlace;
import dev.ashlar.protocol.message.ChunkPlace;
import dev.ashlar.protocol.message.ChunkReply;
import dev.ashlar.protocol.rpc.RpcReply;
import io.netty.buffer.ByteBuf;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Reads every byte of every block of a chunk, checks it against the checksums that the writer
 * committed, and compares parity with data. Holds one window of each block in memory. Thread-safe.
 */
final class StripeVerifier {
  /** The bytes of each block that are compared at a time; a multiple of every cell size. */
  private static final int WINDOW = 1 << 20;

  private static final int SLICE = BlockLayout.SLICE_BYTES;

  /** Reads a range of a block; answered by {@link ChunkReply.BlockData}. */
  @FunctionalInterface
  interface Source {
    RpcReply read(ChunkPlace chunk, int index, long offset, int length) throws AshlarException;
  }

  /** Receives the wrong or unreadable blocks of chunks that can still be decoded. */
  @FunctionalInterface
  interface DamageListener {
    void damaged(ChunkPlace chunk, int index);
  }

  private final Source source;
  private final DamageListener listener;
  private final CodeCache codes = new CodeCache();

  StripeVerifier(Source source, DamageListener listener) {
    this.source = source;
    this.listener = listener;
  }

  /**
   * Checks one chunk.
   *
   * @return one message per problem; blocks already known to be missing are omitted
   * @throws AshlarException with VERSION_GONE if the chunk was replaced meanwhile
   */
  List<String> verify(String policyText, ChunkPlace c) throws AshlarException {
    Policy policy = Policy.parse(policyText);
    ErasureCode code = codes.of(policy);
    List<String> problems = new ArrayList<>();
    Block[] blocks = new Block[policy.width()];
    for (int i = 0; i < blocks.length; i++) {
      blocks[i] = new Block(c, i, BlockLayout.blockLength(policy, c.storedLength(), i));
    }
    try (Arena arena = Arena.ofShared()) {
      int window = Math.min(WINDOW, BlockLayout.slices(blocks[0].length) * SLICE);
      @Nullable MemorySegment[] memory = new @Nullable MemorySegment[blocks.length];
      for (int i = 0; i < blocks.length; i++) {
        memory[i] = blocks[i].length == 0 ? null : arena.allocate(Math.max(1, window), 64);
      }
      for (long offset = 0; offset < blocks[0].length; offset += window) {
        window(policy, code, blocks, memory, offset, window, problems);
      }
    }
    for (Block b : blocks) {
      b.checkRoot(problems);
    }
    // The other chunks get a survey, which reports their damage.
    if (Arrays.stream(blocks).filter(b -> b.length > 0 && (b.failed || b.damaged)).count()
        <= policy.m()) {
      Arrays.stream(blocks).filter(b -> b.damaged).forEach(b -> listener.damaged(c, b.index));
    }
    return problems;
  }

  private void window(
      Policy policy,
      ErasureCode code,
      Block[] blocks,
      @Nullable MemorySegment[] memory,
      long offset,
      int window,
      List<String> problems)
      throws AshlarException {
    boolean whole = true;
    for (int i = 0; i < blocks.length; i++) {
      MemorySegment m = memory[i];
      if (m != null) {
        whole &= blocks[i].fill(source, m, offset, window, problems);
      }
    }
    if (!whole) {
      return; // the read failure is already reported
    }
    long length = Math.min(window, blocks[0].length - offset);
    int bad =
        code.firstBadParity(
            Arrays.copyOf(memory, policy.k()),
            Arrays.copyOfRange(memory, policy.k(), policy.width()),
            length);
    if (bad >= 0) {
      problems.add(
          "parity block "
              + (policy.k() + bad)
              + " does not follow from the data between bytes "
              + offset
              + " and "
              + (offset + length)
              + " of the blocks");
    }
  }

  /** The state of one block while it is read sequentially. Not thread-safe. */
  private static final class Block {
    private final ChunkPlace chunk;
    private final int index;
    private final long length;
    private final int[] crcs;
    private boolean failed;
    private boolean damaged;

    Block(ChunkPlace chunk, int index, long length) {
      this.chunk = chunk;
      this.index = index;
      this.length = length;
      crcs = new int[BlockLayout.slices(length)];
    }

    private String name() {
      return "block "
          + index
          + " on "
          + place().server()
          + ", disk "
          + Long.toHexString(place().disk());
    }

    private BlockPlace place() {
      return chunk.blocks().get(index);
    }

    /**
     * Fills the window with the block's bytes, padded with zeros.
     *
     * @return false if the block is unreadable; a new failure is added to {@code problems}
     */
    boolean fill(
        Source source, MemorySegment memory, long offset, int window, List<String> problems)
        throws AshlarException {
      if (failed || !place().reachable()) {
        failed = true;
        return false;
      }
      int wanted = (int) Math.max(0, Math.min(window, length - offset));
      try {
        if (wanted > 0) {
          read(source, memory, offset, wanted);
        }
        memory.asSlice(wanted, window - wanted).fill((byte) 0);
        return true;
      } catch (AshlarException e) {
        if (e.code() == ErrorCode.VERSION_GONE) {
          throw e;
        }
        failed = true;
        damaged = e.code() == ErrorCode.CORRUPT;
        problems.add(name() + ": " + Program.explain(e));
        return false;
      }
    }

    private void read(Source source, MemorySegment memory, long offset, int wanted)
        throws AshlarException {
      try (RpcReply reply = source.read(chunk, index, offset, wanted)) {
        ByteBuf payload = reply.payload();
        if (!(reply.message() instanceof ChunkReply.BlockData d)
            || d.offset() != offset
            || payload.readableBytes() != wanted) {
          throw new AshlarException(
              ErrorCode.CORRUPT, "the server returned a different range than requested");
        }
        ByteBuffer bytes = memory.asSlice(0, wanted).asByteBuffer();
        payload.getBytes(payload.readerIndex(), bytes);
        int[] computed = Checksums.slices(bytes.flip());
        for (int i = 0; i < computed.length; i++) {
          if (i >= d.crcs().length || d.crcs()[i] != computed[i]) {
            throw new AshlarException(
                ErrorCode.CORRUPT,
                "the bytes from "
                    + (offset + (long) i * SLICE)
                    + " on do not match their checksum");
          }
        }
        System.arraycopy(computed, 0, crcs, (int) (offset / SLICE), computed.length);
      }
    }

    /** Checks the root of the slice checksums against the committed one. */
    void checkRoot(List<String> problems) {
      if (length > 0
          && !failed
          && Checksums.root(crcs, crcs.length, length) != chunk.roots()[index]) {
        damaged = true;
        problems.add(name() + " holds bytes other than the writer committed");
      }
    }
  }
}
