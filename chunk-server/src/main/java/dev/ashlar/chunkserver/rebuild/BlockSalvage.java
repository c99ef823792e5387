package dev.ashlar.chunkserver.rebuild;

import dev.ashlar.chunkserver.store.BlockStore;
import dev.ashlar.erasure.ErasureCode;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.BlockLayout;
import dev.ashlar.protocol.Checksums;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.message.ChunkReply.BlockInfo;
import dev.ashlar.protocol.message.ChunkRequest;
import dev.ashlar.protocol.message.LossReply;
import dev.ashlar.protocol.message.LossRequest.SalvageResult;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.PooledByteBufAllocator;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.BitSet;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/**
 * Saves the readable slices of a block whose chunk has lost too many blocks to be decoded. Each
 * slice is read from a copy of the block, or else decoded, or else taken from an {@link Offer} of
 * bytes from outside the cluster. An offer therefore never changes a byte that can be read.
 *
 * <p>A lost slice keeps its damaged bytes, which a later repair may need, and fails its checksum.
 * The block's checksums must still add up to the committed root. If no disk has the checksum of a
 * lost slice any more, a value is computed that yields this root.
 *
 * <p>Not thread-safe. Memory is bounded by the block (8 MiB), and 256 KiB for each copy.
 */
public final class BlockSalvage {
  private static final int SLICE = BlockLayout.SLICE_BYTES;
  private static final int SLICES_PER_WRITE = 64;

  private final RebuildPlan plan;
  private final BlockStore disk;
  private final RangeDecoder decoder;
  private final Rebuild.Server server;
  private final BoundedWait wait;

  /** The copies of this block. Those of a mirror's other blocks count too. */
  private final List<DamagedCopy> own = new ArrayList<>();

  private final List<DamagedCopy> others = new ArrayList<>();
  private final int[] crcs;
  private final BitSet lost = new BitSet();
  private @Nullable DamagedCopy local;
  private boolean repaired;

  /**
   * Bytes from outside the cluster.
   *
   * @param slices by their number in the block
   * @param crcs the checksums of all slices, if the sender knows them, and else none. They replace
   *     checksums that were made up, if they have the committed root
   */
  public record Offer(Map<Integer, ByteBuffer> slices, int[] crcs) {
    public static final Offer NONE = new Offer(Map.of(), new int[0]);

    /** Only the last slice in the payload can be short. */
    public static Offer of(ChunkRequest.RepairBlock request, byte[] payload)
        throws AshlarException {
      int count = request.slices().length;
      if (BlockLayout.slices(payload.length) != count) {
        throw new AshlarException(
            ErrorCode.INVALID,
            "A repair of " + count + " slices came with " + payload.length + " bytes");
      }
      Map<Integer, ByteBuffer> slices = new HashMap<>();
      for (int i = 0; i < count; i++) {
        slices.put(
            request.slices()[i],
            ByteBuffer.wrap(payload, i * SLICE, Math.min(SLICE, payload.length - i * SLICE)));
      }
      return new Offer(slices, request.crcs());
    }
  }

  public BlockSalvage(RebuildPlan plan, BlockStore disk, ErasureCode code, Rebuild.Server server) {
    this.plan = plan;
    this.disk = disk;
    this.server = server;
    decoder = new RangeDecoder(plan, code);
    wait = new BoundedWait(server.world());
    crcs = new int[BlockLayout.slices(plan.length())];
  }

  /** Blocks until the result is durable. */
  public SalvageResult run(List<LossReply.Copy> copies, Offer offer) throws AshlarException {
    open(copies);
    ByteBuf block =
        PooledByteBufAllocator.DEFAULT.directBuffer((int) plan.length(), (int) plan.length());
    try (BlockOutput out = new BlockOutput(plan, disk, wait)) {
      int locallyLost = gather(block);
      rejectWrongDecoding(block);
      int[] known = knownChecksums(offer);
      prove(block, known, offer);
      if (!completeChecksums(block, known)) {
        throw new AshlarException(
            ErrorCode.CORRUPT,
            plan.task().block() + " salvaged from verified slices differs from what was committed");
      }
      if (local != null && offer.slices.isEmpty() && local.failedToRead(lost)) {
        // A later read may succeed, so zeros must not take the slices' place.
        return new SalvageResult(locallyLost, false, isUnread(), lost.cardinality() < locallyLost);
      }
      if (local == null
          ? known != null || lost.cardinality() < crcs.length
          : lost.cardinality() < locallyLost) {
        store(block, out);
      }
      return new SalvageResult(lost.cardinality(), repaired, isUnread(), false);
    } finally {
      block.release();
    }
  }

  /** Whether another disk has failed to read one of the lost slices. */
  private boolean isUnread() {
    return own.stream()
        .anyMatch(
            copy -> copy.where.place().disk() != plan.task().disk() && copy.failedToRead(lost));
  }

  private void open(List<LossReply.Copy> copies) throws AshlarException {
    int index = plan.task().block().index();
    for (LossReply.Copy where : copies) {
      DamagedCopy copy = DamagedCopy.open(where, plan, server.peers(), wait);
      if (copy == null) {
        continue;
      }
      if (where.index() == index && where.place().disk() == plan.task().disk()) {
        local = copy;
        own.addFirst(copy);
      } else if (where.index() == index
          || (plan.policy().k() == 1 && plan.task().roots()[where.index()] == plan.root())) {
        own.add(copy);
      } else {
        others.add(copy);
      }
    }
  }

  /** Fills the block with the best bytes. Returns how many slices the local copy lacks. */
  private int gather(ByteBuf block) throws AshlarException {
    int locallyLost = 0;
    for (int slice = 0; slice < crcs.length; slice++) {
      if (slice % SLICES_PER_WRITE == 0) {
        server
            .limiter()
            .take(
                Math.min(SLICES_PER_WRITE * SLICE, plan.length() - (long) slice * SLICE)
                    * (plan.needed() + 1));
      }
      locallyLost += local == null || local.intact(slice) == null ? 1 : 0;
      if (!copy(slice, block) && !decode(slice, block)) {
        lost.set(slice);
        block.writeBytes(damagedBytes(slice));
      }
      crcs[slice] = crcOf(block, slice);
    }
    return locallyLost;
  }

  private boolean copy(int slice, ByteBuf block) throws AshlarException {
    byte[] found = null;
    for (DamagedCopy copy : own) { // all, so that each notices its made-up checksums
      byte[] bytes = copy.intact(slice);
      found = found == null ? bytes : found;
    }
    if (found != null) {
      block.writeBytes(found);
    }
    return found != null;
  }

  private boolean decode(int slice, ByteBuf block) throws AshlarException {
    Map<Integer, ByteBuffer> sources = new TreeMap<>();
    for (int i = 0; i < plan.policy().k(); i++) {
      if (plan.lengths()[i] > 0 && plan.lengths()[i] <= (long) slice * SLICE) {
        sources.put(i, ByteBuffer.allocate(0)); // it counts as zeros past its end
      }
    }
    for (DamagedCopy copy : others) {
      int index = copy.where.index();
      byte[] bytes =
          sources.size() == plan.needed() || sources.containsKey(index) ? null : copy.intact(slice);
      if (bytes != null) {
        sources.put(index, ByteBuffer.wrap(bytes));
      }
    }
    if (sources.size() < plan.needed()) {
      return false;
    }
    ByteBuf decoded = decoder.decode(sources, length(slice));
    block.writeBytes(decoded);
    decoded.release();
    return true;
  }

  /** Wrong parity must not give a slice another checksum than its writer's. */
  private void rejectWrongDecoding(ByteBuf block) throws AshlarException {
    DamagedCopy genuine =
        own.stream().filter(copy -> !copy.hasMadeUpChecksums()).findFirst().orElse(null);
    for (int slice = 0; genuine != null && slice < crcs.length; slice++) {
      if (!lost.get(slice) && crcs[slice] != genuine.crcs[slice]) {
        lost.set(slice);
        block.setBytes(slice * SLICE, damagedBytes(slice));
        crcs[slice] = crcOf(block, slice);
      }
    }
  }

  private byte[] damagedBytes(int slice) throws AshlarException {
    for (DamagedCopy copy : own) {
      byte[] bytes = copy.raw(slice);
      if (bytes != null) {
        return bytes;
      }
    }
    return new byte[length(slice)];
  }

  /**
   * Returns checksums with the committed root, preferably such that agree with all recovered
   * slices. Those of a single lost slice follow from the root.
   */
  private int @Nullable [] knownChecksums(Offer offer) {
    List<int[]> lists = new ArrayList<>(own.stream().map(copy -> copy.crcs).toList());
    if (offer.crcs.length == crcs.length && hasRoot(offer.crcs) && agrees(offer.crcs)) {
      return offer.crcs;
    }
    return lists.stream()
        .filter(this::agrees)
        .findFirst()
        .orElse(lists.isEmpty() ? null : lists.getFirst());
  }

  private boolean agrees(int[] list) {
    return IntStream.range(0, crcs.length).allMatch(i -> lost.get(i) || list[i] == crcs[i]);
  }

  /** Accepts the lost slices whose offered or damaged bytes have the right checksum. */
  private void prove(ByteBuf block, int @Nullable [] known, Offer offer) {
    for (int slice : lost.stream().toArray()) {
      int expected;
      if (lost.cardinality() == 1 && (known == null || !agrees(known))) {
        expected = RootSolver.checksumOf(slice, crcs, plan.length(), plan.root());
      } else if (known != null) {
        expected = known[slice];
      } else {
        continue;
      }
      ByteBuffer offered = offer.slices.get(slice);
      if (offered != null
          && offered.remaining() == length(slice)
          && Checksums.crc(offered) == expected) {
        block.setBytes(slice * SLICE, offered.duplicate());
        crcs[slice] = expected;
        repaired = true;
      }
      lost.set(slice, crcs[slice] != expected);
    }
  }

  /**
   * Gives the lost slices checksums that they fail. Returns whether all have the committed root.
   */
  private boolean completeChecksums(ByteBuf block, int @Nullable [] known) {
    lost.stream()
        .forEach(
            slice -> crcs[slice] = known != null ? known[slice] : DamagedCopy.madeUp(crcs[slice]));
    if (!hasRoot(crcs) && !lost.isEmpty()) {
      int last = lost.length() - 1;
      crcs[last] = RootSolver.checksumOf(last, crcs, plan.length(), plan.root());
      if (crcs[last] == crcOf(block, last)) {
        block.setByte(last * SLICE, ~block.getByte(last * SLICE));
      }
    }
    return hasRoot(crcs);
  }

  private void store(ByteBuf block, BlockOutput out) throws AshlarException {
    for (int from = 0; from < crcs.length; from += SLICES_PER_WRITE) {
      int bytes = Math.min(SLICES_PER_WRITE * SLICE, block.readableBytes());
      out.addSalvaged(
          block.readRetainedSlice(bytes),
          Arrays.copyOfRange(crcs, from, from + BlockLayout.slices(bytes)));
    }
    BlockInfo old = Calls.orNull(() -> disk.stat(plan.task().block()), ErrorCode.VERSION_GONE);
    if (old != null && old.sealed()) {
      out.replace();
    } else {
      out.write();
    }
  }

  private boolean hasRoot(int[] list) {
    return Checksums.root(list, list.length, plan.length()) == plan.root();
  }

  private int crcOf(ByteBuf block, int slice) {
    return Checksums.crc(block.nioBuffer(slice * SLICE, length(slice)));
  }

  private int length(int slice) {
    return (int) Math.min(SLICE, plan.length() - (long) slice * SLICE);
  }
}
