package dev.ashlar.chunkserver.rebuild;

import dev.ashlar.chunkserver.store.BlockStore;
import dev.ashlar.erasure.ErasureCode;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.World;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.message.ChunkReply.BlockInfo;
import dev.ashlar.protocol.message.MasterRequest.BadBlock;
import dev.ashlar.protocol.rpc.PayloadPool;
import io.netty.buffer.ByteBuf;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.function.Consumer;
import java.util.stream.LongStream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Rebuilds one block onto a local disk. The first attempt verifies no source, and lets each other
 * host send one partial sum of its blocks. If that fails, a {@link VerifyingDecoder} finds the
 * cause. Either way, nothing is written unless the block has the committed root.
 *
 * <p>Not thread-safe. Memory is bounded by the block (8 MiB), and one batch of each source.
 */
public final class Rebuild {
  private static final Logger LOG = LoggerFactory.getLogger(Rebuild.class);
  private static final Duration MEMORY_POLL = Duration.ofMillis(10);

  private final RebuildPlan plan;
  private final BlockStore disk;
  private final RangeDecoder decoder;
  private final Server server;
  private final BoundedWait wait;

  /** The sources that have timed out, which the verified reads try last. */
  private final Set<Integer> silent = new HashSet<>();

  /** Blocks until the rate limit allows this many more bytes. */
  public interface RateLimiter {
    void take(long bytes) throws AshlarException;
  }

  /**
   * What the rebuilds of a server have in common.
   *
   * @param rangeBytes the size of each read from a source, a multiple of the slice size
   * @param bad receives the sources that are damaged or missing from their recorded location
   */
  public record Server(
      String address,
      Peers peers,
      int rangeBytes,
      BatchSize batchSize,
      Consumer<BadBlock> bad,
      RateLimiter limiter,
      World world) {}

  /**
   * @param code the erasure code of the plan's policy
   */
  public Rebuild(RebuildPlan plan, BlockStore disk, ErasureCode code, Server server) {
    this.plan = plan;
    this.disk = disk;
    this.server = server;
    decoder = new RangeDecoder(plan, code);
    wait = new BoundedWait(server.world());
  }

  /**
   * Rebuilds the block unless an intact copy is already here. Blocks.
   *
   * @return the bytes written; 0 if the block was here already, or is empty and therefore never
   *     stored
   */
  public long run() throws AshlarException {
    if (plan.length() == 0) {
      return 0;
    }
    LocalCopy found = inspectLocalCopy();
    if (found == LocalCopy.GOOD) {
      return 0;
    }
    try (BlockOutput out = new BlockOutput(plan, disk, wait)) {
      if (!fetchUnverified(out)) {
        decodeVerified(out);
      }
      if (found == LocalCopy.NOTHING) {
        out.write();
      } else if (inspectLocalCopy() == LocalCopy.GOOD) {
        return 0; // the first check was a transient read error
      } else {
        out.replace();
      }
      return plan.length();
    }
  }

  /** Returns whether that has produced the right block. One that is only being moved is copied. */
  private boolean fetchUnverified(BlockOutput out) {
    int own = plan.task().block().index();
    boolean moves = plan.place(own).exists() && plan.place(own).disk() != plan.task().disk();
    return (moves && attempt(out, () -> copy(own, out)))
        || (plan.preferred().size() == plan.needed() && attempt(out, () -> decode(out)));
  }

  private boolean attempt(BlockOutput out, Calls.Action<AshlarException> fetch) {
    try {
      fetch.run();
    } catch (AshlarException e) {
      LOG.debug("An attempt to rebuild {} failed: {}", plan.task().block(), e.getMessage());
    }
    boolean complete = out.hasCommittedRoot();
    if (!complete) {
      out.clear();
    }
    return complete;
  }

  private void copy(int index, BlockOutput out) throws AshlarException {
    fetch(
        1,
        1,
        out,
        range -> range.start(index),
        range -> {
          ByteBuffer bytes = range.unverified(index); // first, or a failure would leak the buffer
          return PayloadPool.buffer(range.length).writeBytes(bytes);
        });
  }

  private void decode(BlockOutput out) throws AshlarException {
    try {
      decode(inputs(true), out);
    } catch (AshlarException e) {
      if (e.code() != ErrorCode.RETRY) {
        throw e;
      }
      decode(inputs(false), out); // a server is too busy for sums; this reads the rest
    }
  }

  private void decode(List<List<Integer>> inputs, BlockOutput out) throws AshlarException {
    fetch(
        inputs.size(),
        plan.needed(),
        out,
        range -> inputs.forEach(range::start),
        range -> range.total(decoder));
  }

  /** Each element is one source to read, or several that another server adds up. */
  private List<List<Integer>> inputs(boolean sums) {
    List<List<Integer>> inputs = new ArrayList<>();
    for (List<Integer> site : plan.bySite(plan.preferred(), server.address())) {
      if (sums && !plan.place(site.getFirst()).server().equals(server.address())) {
        inputs.add(site);
      } else {
        site.forEach(index -> inputs.add(List.of(index)));
      }
    }
    return inputs;
  }

  private interface Decoding {
    ByteBuf of(RangeRead range) throws AshlarException;
  }

  /**
   * Completes the output. It requests a batch of adjacent ranges at once, so that a hard disk seeks
   * once for the batch.
   *
   * @param inputs the replies for each range
   * @param sources the blocks that are read for them
   */
  private void fetch(
      int inputs, int sources, BlockOutput out, Consumer<RangeRead> start, Decoding decoding)
      throws AshlarException {
    BatchSize batchSize = server.batchSize();
    while (out.length() < plan.length()) {
      List<RangeRead> batch = ranges(out.length(), batchSize.ranges(inputs));
      server.limiter().take(batch.stream().mapToLong(range -> range.length).sum() * (sources + 1));
      while (!batchSize.tryBegin(batch.size() * inputs)) {
        wait.pause(MEMORY_POLL); // the other batches end within their timeouts
      }
      long startNs = server.world().nanoTime();
      boolean succeeded = false;
      try {
        synchronized (batchSize) { // interleaved batches would cost a seek for each range
          batch.forEach(start);
        }
        for (RangeRead range : batch) {
          out.add(decoding.of(range));
          range.close();
        }
        succeeded = true;
      } finally {
        batch.forEach(range -> silent.addAll(range.timedOut()));
        batch.forEach(RangeRead::close);
        batchSize.end(batch.size() * inputs, succeeded, server.world().nanoTime() - startNs);
      }
    }
  }

  private List<RangeRead> ranges(long from, int limit) {
    int step = server.rangeBytes();
    return LongStream.iterate(from, at -> at < plan.length(), at -> at + step)
        .limit(limit)
        .mapToObj(at ->
            new RangeRead(plan, server.peers(), wait, at, (int) Math.min(step, plan.length() - at)))
        .toList();
  }

  private void decodeVerified(BlockOutput out) throws AshlarException {
    server.limiter().take(0); // ends a rebuild whose server is stopping
    RebuildPlan order =
        plan.withCandidates(
            plan.candidates().stream().sorted(Comparator.comparing(silent::contains)).toList());
    var verifying =
        new VerifyingDecoder(decoder, new SourceSet(order, server.peers(), wait, server.bad()));
    fetch(plan.needed(), plan.needed(), out, verifying::start, verifying::decode);
    if (!out.hasCommittedRoot()) {
      throw new AshlarException(
          ErrorCode.CORRUPT,
          plan.task().block()
              + " rebuilt from verified sources differs from what was committed; it was discarded");
    }
  }

  /** The state of the block on the target disk. */
  private enum LocalCopy {
    /** Sealed and intact. */
    GOOD,
    /** Sealed, but damaged or with a different root. */
    WRONG,
    /** Absent, or left unsealed by an abandoned write or rebuild. */
    NOTHING
  }

  private LocalCopy inspectLocalCopy() throws AshlarException {
    BlockInfo info = sealed();
    if (info == null) {
      return LocalCopy.NOTHING;
    }
    boolean good =
        info.root() == plan.root()
            && info.length() == plan.length()
            && disk.verify(List.of(plan.task().block())).isEmpty();
    if (!good) {
      return LocalCopy.WRONG;
    }
    // A deletion that timed out on a hung disk may still be queued. The disk works in order, so an
    // empty deletion is a barrier: a block that exists after it will stay.
    wait.await(disk.delete(List.of()));
    return sealed() == null ? LocalCopy.NOTHING : LocalCopy.GOOD;
  }

  private @Nullable BlockInfo sealed() throws AshlarException {
    BlockInfo info = Calls.orNull(() -> disk.stat(plan.task().block()), ErrorCode.VERSION_GONE);
    return info != null && info.sealed() ? info : null;
  }
}
