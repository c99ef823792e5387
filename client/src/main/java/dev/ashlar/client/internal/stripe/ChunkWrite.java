package dev.ashlar.client.internal.stripe;

import dev.ashlar.protocol.Policy;
import dev.ashlar.protocol.message.BlockPlace;
import dev.ashlar.protocol.message.ChunkPlace;
import dev.ashlar.protocol.message.CommittedChunk;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.StringJoiner;
import java.util.function.Predicate;
import java.util.function.ToLongFunction;
import org.jspecify.annotations.Nullable;

/**
 * The state of one staged chunk version while it is written: which blocks are still live, whether
 * they suffice, and whether a server lags too far. It does no I/O, and belongs to one {@link
 * ContentWriter}.
 */
final class ChunkWrite {
  /** A chunk is relocated only after a server that it needs has been silent for this long. */
  static final long RELOCATION_LAG_NS = 4_000_000_000L;

  /** A lagging server must have taken this many times the median latency of the other blocks. */
  private static final int LAG_FACTOR = 4;

  private static final int MAX_DOUBLINGS = 6;

  private final Policy policy;
  private final List<BlockStream> streams = new ArrayList<>();
  private final ChunkContent content;
  private int restarts;
  private boolean expired;
  private @Nullable String full;

  private boolean hasLeftOutSlowDisk;

  /** The number of failed blocks when a detour was last considered in this attempt. */
  private int failuresConsidered;

  /** Whether this attempt must not be committed, because other disks can take all blocks. */
  private boolean superseded;

  ChunkWrite(Policy policy, ChunkPlace place) {
    this.policy = policy;
    this.content = new ChunkContent(policy, place);
    addStreams();
  }

  private void addStreams() {
    for (int i = 0; i < policy.width(); i++) {
      BlockStream stream = new BlockStream(this, content, i, content.place().blocks().get(i));
      streams.add(stream);
      if (!stream.place().reachable()) {
        stream.fail("has no disk at present");
        noteSlowDisk(); // only the leader knows whether it is slow or absent
      }
    }
  }

  /** Starts over on another placement group. All batches must be added again. */
  void restart(ChunkPlace elsewhere) {
    content.restart(elsewhere);
    full = null;
    hasLeftOutSlowDisk = false;
    failuresConsidered = 0;
    superseded = false;
    restarts += expired ? 0 : 1;
    expired = false;
    streams.clear();
    addStreams();
  }

  /** The number of relocations after server failures. */
  int restarts() {
    return restarts;
  }

  /** Records that the write token expired, so that the next restart does not count as a failure. */
  void expire() {
    expired = true;
  }

  /** Whether the block stream belongs to the current attempt. */
  boolean owns(BlockStream stream) {
    return streams.get(stream.index()) == stream;
  }

  /** Protects all batches from eviction, to resend them. Returns false if any was evicted. */
  boolean reclaim() {
    boolean all = true;
    for (StripeBatch batch : content.batches()) {
      all &= batch.reclaim();
    }
    return all;
  }

  /** Owns these batches again after a restart that sent none of them. */
  void retain(List<StripeBatch> unsent) {
    content.batches().clear();
    content.batches().addAll(unsent);
  }

  /** Whether enough blocks are live to read the chunk back, though perhaps not to commit it. */
  boolean decodable() {
    return liveBlocks() >= policy.k();
  }

  ChunkPlace place() {
    return content.place();
  }

  int index() {
    return content.place().index();
  }

  List<BlockStream> streams() {
    return streams;
  }

  List<StripeBatch> batches() {
    return content.batches();
  }

  /** The data bytes so far. */
  long length() {
    return content.length();
  }

  boolean complete() {
    return content.complete();
  }

  long blockLength(int index) {
    return content.blockLength(index);
  }

  /** Drops disks that failed recently, as long as enough others are left. */
  void avoid(Predicate<BlockPlace> failedRecently) {
    for (BlockStream stream : streams) {
      if (stream.failure() == null
          && liveBlocks() > policy.minimumBlocks()
          && failedRecently.test(stream.place())) {
        fail(stream, "was left out because it failed moments ago");
        noteSlowDisk();
      }
    }
  }

  /** Adds encoded stripes. With {@code last}, the blocks are sealed after them. */
  void add(StripeBatch batch, boolean last) {
    content.add(batch, last);
    long mask = 0;
    for (BlockStream stream : streams) {
      stream.added(batch);
      if (stream.failure() == null && batch.length(stream.index()) > 0) {
        mask |= 1L << stream.index();
      }
    }
    batch.waitFor(mask);
    if (mask == 0) {
      batch.free();
    }
  }

  /** Marks the chunk as complete without adding data. */
  void finish() {
    content.finish();
  }

  /** Records the message of a server that has no space. */
  void full(String reason) {
    full = reason;
  }

  /** The message of a server without space in this attempt, or null. */
  @Nullable String full() {
    return full;
  }

  void fail(BlockStream stream, String reason) {
    stream.fail(reason);
    for (StripeBatch batch : content.batches()) {
      batch.settled(stream.index());
    }
  }

  /** Counts the blocks that are durable or may still become so. Empty blocks count. */
  private int liveBlocks() {
    int count = 0;
    for (BlockStream stream : streams) {
      if (stream.failure() == null || (content.complete() && blockLength(stream.index()) == 0)) {
        count++;
      }
    }
    return count;
  }

  /** Whether enough servers for a commit have received the first {@code count} batches. */
  boolean isReceived(int count) {
    int servers = 0;
    for (BlockStream stream : streams) {
      servers += stream.failure() == null && stream.progress() >= count ? 1 : 0;
    }
    return servers >= policy.minimumBlocks();
  }

  /**
   * Whether the chunk would lack a block because of a slow disk, and has lost a block since {@link
   * #detourConsidered}.
   */
  boolean needsDetour() {
    return hasLeftOutSlowDisk
        && policy.width() - liveBlocks() > failuresConsidered
        && !hasTooFewBlocks();
  }

  /** Records that a block is dropped although its disk may only be slow. */
  void noteSlowDisk() {
    hasLeftOutSlowDisk = true;
  }

  void detourConsidered() {
    failuresConsidered = policy.width() - liveBlocks();
  }

  /** Makes {@link #hasTooFewBlocks} true until the next restart. */
  void supersede() {
    superseded = true;
  }

  /** Whether too many blocks failed for the chunk to be committed. */
  boolean hasTooFewBlocks() {
    return superseded || liveBlocks() < policy.minimumBlocks();
  }

  /** Whether every block is durable or has failed. */
  boolean ended() {
    return content.complete() && streams.stream().allMatch(BlockStream::ended);
  }

  /**
   * Returns a block stream whose server lags far behind the others, or null. If the chunk cannot do
   * without that server, dropping it relocates the whole chunk. It then gets more time, doubling
   * with each relocation, and twice as much if its data would have to be read back.
   *
   * @param patienceNs how long a server that the chunk can do without may be silent
   */
  @Nullable BlockStream laggingStream(long nowNs, ToLongFunction<BlockPlace> patienceNs) {
    boolean hasMargin = liveBlocks() > policy.minimumBlocks();
    boolean readsBack = !hasMargin && !content.batches().stream().allMatch(StripeBatch::inMemory);
    long relocationNs =
        RELOCATION_LAG_NS << Math.min(restarts + (readsBack ? 1 : 0), MAX_DOUBLINGS);
    for (BlockStream stream : streams) {
      if (stream.busy()
          && nowNs - stream.sentAtNs()
              > (hasMargin ? patienceNs.applyAsLong(stream.place()) : relocationNs)
          && isLate(stream, nowNs, relocationNs)) {
        return stream;
      }
    }
    return null;
  }

  private boolean isLate(BlockStream stream, long nowNs, long relocationNs) {
    List<Long> peerLatenciesNs = new ArrayList<>();
    int alive = 0;
    for (BlockStream other : streams) {
      if (other != stream
          && other.failure() == null
          && (!content.complete() || blockLength(other.index()) > 0)) {
        alive++;
        if (other.progress() > stream.progress()) {
          peerLatenciesNs.add(other.tookNs());
        }
      }
    }
    // If most servers are slow, dropping one gains nothing. But most blocks of a short chunk can
    // be on one server, so a long silence counts as soon as any block is further.
    boolean longSilence = nowNs - stream.sentAtNs() > relocationNs;
    if (peerLatenciesNs.size() * 2 <= (longSilence ? 0 : alive)) {
      return false;
    }
    peerLatenciesNs.sort(null);
    return nowNs - stream.sentAtNs() > LAG_FACTOR * peerLatenciesNs.get(peerLatenciesNs.size() / 2);
  }

  /** The chunk as the commit names it. Requires {@link #ended} and not {@link #hasTooFewBlocks}. */
  CommittedChunk committed() {
    long onMember = 0;
    long onReplacement = 0;
    int[] roots = new int[policy.width()];
    for (BlockStream stream : streams) {
      int i = stream.index();
      roots[i] = stream.root();
      if (blockLength(i) == 0 || (stream.sealed() && !stream.place().replacement())) {
        onMember |= 1L << i;
      } else if (stream.sealed()) {
        onReplacement |= 1L << i;
      }
    }
    return new CommittedChunk(
        content.place().index(),
        content.place().chunk(),
        content.place().version(),
        content.length(),
        content.place().group(),
        content.place().groupEpoch(),
        onMember,
        onReplacement,
        roots);
  }

  void free() {
    content.batches().forEach(StripeBatch::free);
  }

  /** Describes the failed blocks, for an error message. */
  String describeFailures() {
    StringJoiner list = new StringJoiner("; ");
    for (BlockStream stream : streams) {
      if (stream.failure() != null) {
        list.add(
            String.format(
                Locale.ROOT,
                "block %d on %s %s",
                stream.index(),
                stream.place().server().isEmpty() ? "no server" : stream.place().server(),
                stream.failure()));
      }
    }
    return list.toString();
  }
}
