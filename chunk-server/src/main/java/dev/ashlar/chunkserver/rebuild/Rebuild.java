package dev.ashlar.chunkserver.rebuild;

import dev.ashlar.chunkserver.store.BlockStore;
import dev.ashlar.erasure.ErasureCode;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.BlockLayout;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.World;
import dev.ashlar.protocol.message.BlockPlace;
import dev.ashlar.protocol.message.ChunkReply.BlockInfo;
import dev.ashlar.protocol.message.MasterRequest.BadBlock;
import dev.ashlar.protocol.rpc.PayloadPool;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.PooledByteBufAllocator;
import java.lang.foreign.MemorySegment;
import java.nio.ByteBuffer;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * The rebuild of one block onto a local disk. A range is read from all sources at once, while the
 * previous one is written. Every source byte is checked against checksums that are proven against
 * the committed root, and the result is sealed only if its own root is the committed one: wrong
 * bytes cannot become a block. If too few sources are whole, it is made slice by slice from what is
 * good of each, the old copy of the block itself included. One thread; memory is bounded by one
 * range of the sources in use and a range or two of output, or all of it (8 MiB) if it takes the
 * place of a wrong one.
 */
public final class Rebuild {
  private final RebuildPlan plan;
  private final BlockStore disk;
  private final Peers peers;
  private final Wait wait;
  private final ErasureCode code;
  private final int rangeBytes;
  private final Pause pause;
  private final SourceSet sources;

  /** Once too few are whole: all that have good bytes. */
  private @Nullable List<Source> damaged;

  /** Waits until so many more bytes may be moved. */
  public interface Pause {
    void take(long bytes) throws AshlarException;
  }

  /**
   * @param code of the plan's policy
   * @param rangeBytes read from each source at a time, a multiple of the slice size
   * @param bad told of sources that are damaged or not where the master believes them
   */
  public Rebuild(
      RebuildPlan plan,
      BlockStore disk,
      Peers peers,
      ErasureCode code,
      int rangeBytes,
      Consumer<BadBlock> bad,
      Pause pause,
      World world) {
    this.wait = new Wait(world);
    this.plan = plan;
    this.disk = disk;
    this.peers = peers;
    this.code = code;
    this.rangeBytes = rangeBytes;
    this.pause = pause;
    sources = new SourceSet(plan, peers, wait, bad);
  }

  /**
   * Makes the block, or finds it made. Blocks.
   *
   * @return bytes written; 0 if the block was here already, or has no bytes and so is never stored
   */
  public long run() throws AshlarException {
    if (plan.length() == 0) {
      return 0;
    }
    Found found = look();
    if (found == Found.GOOD) {
      return 0;
    }
    if (found == Found.NOTHING && copyOriginal()) {
      return plan.length();
    }
    open();
    if (found == Found.WRONG) {
      return replace();
    }
    dropStaged();
    try (BlockOutput out = new BlockOutput(plan, disk, wait)) {
      copy(out::add);
      return plan.length();
    } catch (AshlarException e) {
      dropStaged(e);
      throw e;
    }
  }

  /**
   * Copies a block that is only being moved, which reads one block instead of k. Returns false if
   * it has to be decoded.
   */
  private boolean copyOriginal() throws AshlarException {
    BlockPlace place = plan.place(plan.task().block().index());
    if (!place.exists() || place.disk() == plan.task().disk()) {
      return false;
    }
    dropStaged();
    try (BlockOutput out = new BlockOutput(plan, disk, wait)) {
      Source original = sources.original();
      for (long offset = 0; offset < plan.length(); offset += rangeBytes) {
        int length = (int) Math.min(rangeBytes, plan.length() - offset);
        pause.take(2L * length);
        try (RangeRead range = new RangeRead(plan, peers, wait, offset, length)) {
          ByteBuffer bytes = range.take(original);
          out.add(PayloadPool.buffer(length).writeBytes(bytes));
        }
      }
      return true;
    } catch (AshlarException e) {
      dropStaged(e);
      return false; // decoding reports the error if it is not the original's
    }
  }

  /** Without enough others there may still be the block itself, on another disk. */
  private void open() throws AshlarException {
    try {
      sources.open();
    } catch (AshlarException e) {
      List<Source> some = sources.proven();
      if (some.isEmpty() || some.getFirst().index() != plan.task().block().index()) {
        throw e;
      }
      damaged = some;
    }
  }

  /** What lies where the block is to be. */
  private enum Found {
    /** The block. */
    GOOD,
    /** A sealed block that is damaged or of another root. */
    WRONG,
    /** Nothing, or what a writer or a rebuild left that gave up. */
    NOTHING
  }

  private Found look() throws AshlarException {
    BlockInfo info = sealed();
    if (info == null) {
      return Found.NOTHING;
    }
    boolean good =
        info.root() == plan.root()
            && info.length() == plan.length()
            && disk.verify(List.of(plan.task().block())).isEmpty();
    if (!good) {
      return Found.WRONG;
    }
    // While a disk hangs, deletions of the block may be given up that it still does afterwards. It
    // does everything in order: what is there behind an empty one stays.
    wait.on(disk.delete(List.of()));
    return sealed() == null ? Found.NOTHING : Found.GOOD;
  }

  private @Nullable BlockInfo sealed() throws AshlarException {
    try {
      BlockInfo info = disk.stat(plan.task().block());
      return info.sealed() ? info : null;
    } catch (AshlarException e) {
      if (e.code() == ErrorCode.VERSION_GONE) {
        return null;
      }
      throw e;
    }
  }

  /**
   * Makes all of the block before it takes the place of what is there: most slices of a damaged
   * block are good, and may be what is needed to save the others, or this one at the next attempt.
   */
  private long replace() throws AshlarException {
    Deque<ByteBuf> made = new ArrayDeque<>();
    try {
      copy(made::add);
      if (look() == Found.GOOD) {
        return 0; // it was misread
      }
      try (BlockOutput out = new BlockOutput(plan, disk, wait)) {
        out.replace(made);
        return plan.length();
      }
    } finally {
      made.forEach(ByteBuf::release);
    }
  }

  /**
   * What somebody left unfinished is in the way. What its writer sealed in the meantime is not: it
   * is what is wanted.
   */
  private void dropStaged() throws AshlarException {
    wait.on(disk.unstage(plan.task().block()));
  }

  /** Takes the ranges of the block one after the other, and owns them. */
  private interface Sink {
    void add(ByteBuf range) throws AshlarException;
  }

  private void copy(Sink out) throws AshlarException {
    for (long offset = 0; offset < plan.length(); offset += rangeBytes) {
      int length = (int) Math.min(rangeBytes, plan.length() - offset);
      pause.take((long) length * (plan.needed() + 1));
      try (RangeRead range = new RangeRead(plan, peers, wait, offset, length)) {
        for (int slot = 0; slot < plan.needed() && damaged == null; slot++) {
          range.start(sources.get(slot));
        }
        out.add(make(range));
      }
    }
  }

  /** One range of the wanted block, in a buffer that the caller owns. */
  private ByteBuf make(RangeRead range) throws AshlarException {
    List<Source> some = damaged;
    if (some == null) {
      try {
        Map<Integer, ByteBuffer> bytes = new HashMap<>();
        for (int slot = 0; slot < plan.needed(); slot++) {
          ByteBuffer taken = take(range, slot);
          bytes.put(sources.get(slot).index(), taken);
        }
        return decode(bytes, range.length);
      } catch (AshlarException e) {
        if (!sources.exhausted()) {
          throw e;
        }
        some = sources.proven();
        damaged = some;
      }
    }
    return patch(range, some);
  }

  /**
   * Makes a range slice by slice: damage seldom takes more than one, and where one block has it the
   * others are good.
   */
  private ByteBuf patch(RangeRead range, List<Source> from) throws AshlarException {
    ByteBuf made = PooledByteBufAllocator.DEFAULT.directBuffer(range.length, range.length);
    boolean done = false;
    try {
      while (made.isWritable()) {
        long offset = range.offset + made.writerIndex();
        int length = Math.min(BlockLayout.SLICE_BYTES, made.writableBytes());
        try (RangeRead slice = new RangeRead(plan, peers, wait, offset, length)) {
          patch(slice, from, made);
        }
      }
      done = true;
      return made;
    } finally {
      if (!done) {
        made.release();
      }
    }
  }

  private void patch(RangeRead slice, List<Source> from, ByteBuf made) throws AshlarException {
    Map<Integer, ByteBuffer> bytes = new HashMap<>();
    List<String> failures = new ArrayList<>();
    for (Source s : List.copyOf(from)) {
      try {
        ByteBuffer taken = slice.take(s);
        if (s.index() == plan.task().block().index()) {
          made.writeBytes(taken);
          return;
        }
        bytes.put(s.index(), taken);
      } catch (AshlarException e) {
        failures.add(String.valueOf(e.getMessage()));
        if (e.code() != ErrorCode.CORRUPT) {
          from.remove(s); // it does not answer, and would not for each slice
        }
      }
      if (bytes.size() == plan.needed()) {
        ByteBuf decoded = decode(bytes, slice.length);
        made.writeBytes(decoded);
        decoded.release();
        return;
      }
    }
    throw new AshlarException(
        ErrorCode.UNAVAILABLE,
        plan.task().block()
            + " cannot be rebuilt now: too few blocks have good bytes at "
            + slice.offset
            + ": "
            + String.join("; ", failures));
  }

  /**
   * @param bytes by index of the block
   */
  private ByteBuf decode(Map<Integer, ByteBuffer> bytes, int length) {
    int width = plan.policy().width();
    @Nullable MemorySegment[] shards = new @Nullable MemorySegment[width];
    boolean[] present = new boolean[width];
    for (int i = 0; i < plan.policy().k(); i++) {
      present[i] = plan.lengths()[i] == 0;
    }
    List<ByteBuf> padded = new ArrayList<>();
    ByteBuf made = PayloadPool.buffer(length);
    boolean done = false;
    try {
      bytes.forEach((index, taken) -> {
        present[index] = true;
        shards[index] = shard(taken, length, padded);
      });
      int wanted = plan.task().block().index();
      shards[wanted] = MemorySegment.ofBuffer(made.nioBuffer(0, length));
      code.reconstruct(shards, present, new int[] {wanted}, length);
      made.writerIndex(length);
      done = true;
      return made;
    } finally {
      padded.forEach(ByteBuf::release);
      if (!done) {
        made.release();
      }
    }
  }

  private ByteBuffer take(RangeRead range, int slot) throws AshlarException {
    while (true) {
      try {
        return range.take(sources.get(slot));
      } catch (AshlarException e) {
        sources.replace(slot, e);
      }
    }
  }

  /**
   * The bytes as a shard of the given length: themselves if long enough, a copy filled up with
   * zeros if short, null if there are none.
   */
  private static @Nullable MemorySegment shard(ByteBuffer bytes, int length, List<ByteBuf> padded) {
    if (!bytes.hasRemaining()) {
      return null;
    }
    if (bytes.remaining() >= length) {
      return MemorySegment.ofBuffer(bytes);
    }
    ByteBuf copy = PooledByteBufAllocator.DEFAULT.directBuffer(length, length);
    padded.add(copy);
    copy.writeBytes(bytes.duplicate());
    copy.writeZero(length - copy.writerIndex());
    return MemorySegment.ofBuffer(copy.nioBuffer());
  }

  private void dropStaged(AshlarException why) {
    try {
      dropStaged();
    } catch (AshlarException e) {
      why.addSuppressed(e);
    }
  }
}
