package dev.ashlar.cli.fsck;

import dev.ashlar.client.internal.damage.ChunkSurvey;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.BlockKey;
import dev.ashlar.protocol.BlockLayout;
import dev.ashlar.protocol.Policy;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.message.BlockPlace;
import dev.ashlar.protocol.message.ChunkPlace;
import dev.ashlar.protocol.message.ExtentReply.Range;
import dev.ashlar.protocol.message.LossRequest;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.locks.ReentrantLock;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The chunks with more damaged blocks than their policy tolerates, and the bytes that each has
 * lost. Only blocks that are known to be damaged are read to find that out, so failed disks cost no
 * reads. Thread-safe.
 */
final class DamagedChunks {
  private static final int SLICE = BlockLayout.SLICE_BYTES;
  private static final int LOCKS = 64;

  /**
   * @param blocks a bit mask of the blocks that may be damaged
   * @param cause empty if nothing is known beyond the problems that were reported
   */
  private record Suspicion(long blocks, String cause) {}

  /** The arrays are bit sets of the chunk's slices. */
  private record Outcome(long group, long storedLength, long[] lost, long[] away) {}

  private record Id(long chunk) {}

  private final FsckCluster cluster;
  private final DiskListings listings;
  private final ScratchSpace scratch;
  private final List<Id> all;
  private final SparseArray suspicions;
  private final SparseArray outcomes;
  private final IdSet needed;

  /** The files of a pack wait for one survey. */
  private final List<ReentrantLock> locks =
      Stream.generate(ReentrantLock::new).limit(LOCKS).toList();

  DamagedChunks(FsckCluster cluster, DiskListings listings, ScratchSpace scratch) {
    this.cluster = cluster;
    this.listings = listings;
    this.scratch = scratch;
    all = new ScratchList<>(scratch, Id.class);
    suspicions = new SparseArray(scratch);
    outcomes = new SparseArray(scratch);
    needed = new IdSet(scratch);
  }

  /** Notes that some blocks of a chunk may be damaged. Call it before any survey. */
  synchronized void suspect(long chunk, long blocks, String cause) {
    Suspicion earlier = contains(chunk) ? suspicion(chunk) : new Suspicion(0, "");
    if (!contains(chunk)) {
      all.add(new Id(chunk));
    }
    String first = earlier.cause.isEmpty() ? cause : earlier.cause;
    suspicions.set(chunk, scratch.write(new Suspicion(earlier.blocks | blocks, first)));
  }

  synchronized int count() {
    return all.size();
  }

  synchronized boolean contains(long chunk) {
    return suspicions.get(chunk) != 0;
  }

  private synchronized Suspicion suspicion(long chunk) {
    return scratch.read(Suspicion.class, suspicions.get(chunk));
  }

  /** Why the chunk may have lost bytes. */
  String cause(long chunk) {
    String cause = suspicion(chunk).cause;
    return cause.isEmpty() ? "more blocks are damaged than the policy tolerates" : cause;
  }

  /**
   * Surveys a suspected chunk, unless that was done.
   *
   * @param present gives the chunk's place anew; null if the file no longer has the chunk
   */
  void survey(
      Policy policy, ChunkPlace listed, Calls.Call<@Nullable ChunkPlace, AshlarException> present)
      throws AshlarException {
    long chunk = listed.chunk();
    ReentrantLock lock = locks.get(Math.floorMod(chunk, LOCKS));
    lock.lock();
    try {
      ChunkPlace place = listed;
      for (int attempt = 1; place != null && outcome(chunk) == null; attempt++) {
        ChunkSurvey survey =
            cluster.survey(policy, withCopies(place), suspicion(chunk).blocks | knownDamage(place));

        ChunkPlace now = survey.missedBlock() ? present.run() : place;
        if (now != null
            && (attempt == ChunkChecker.MAX_ATTEMPTS
                || (now.version() == place.version() && now.blocks().equals(place.blocks())))) {
          store(
              chunk,
              new Outcome(
                  place.group(),
                  place.storedLength(),
                  slices(survey.lost()),
                  slices(survey.away())));
          report(survey, knownDamage(place));
        }
        place = now;
      }
    } finally {
      lock.unlock();
    }
  }

  /** Tells the masters of new damage, so that health and a later repair know it too. */
  private void report(ChunkSurvey survey, long known) throws AshlarException {
    for (int i = 0; i < survey.policy().width(); i++) {
      ChunkSurvey.Block block = survey.block(i);
      if ((known >>> i & 1) == 0 && block.isDamaged()) {
        cluster.reportBad(block.key(), block.place().disk());
      }
    }
  }

  /** A bit mask of the blocks that the masters count as missing. */
  private static long knownDamage(ChunkPlace place) {
    long blocks = place.lostBlocks();
    for (int i = 0; i < place.blocks().size(); i++) {
      blocks |= place.blocks().get(i).exists() ? 0 : 1L << i;
    }
    return blocks;
  }

  /**
   * Adds the copies of missing blocks, which the leader withholds while it takes the chunk for
   * decodable. A reader gets them once it has reported the damage.
   */
  private ChunkPlace withCopies(ChunkPlace p) {
    List<BlockPlace> blocks = new ArrayList<>(p.blocks());
    for (int i = 0; i < blocks.size() && p.lostBlocks() == 0; i++) {
      if (!blocks.get(i).exists()) {
        blocks.set(i, listings.find(new BlockKey(p.chunk(), p.version(), i)));
      }
    }
    return new ChunkPlace(
        p.index(),
        p.chunk(),
        p.version(),
        p.lostBlocks(),
        p.storedLength(),
        p.validLength(),
        p.group(),
        p.groupEpoch(),
        blocks,
        p.roots(),
        p.token());
  }

  private synchronized void store(long chunk, Outcome outcome) {
    outcomes.set(chunk, scratch.write(outcome));
  }

  private synchronized @Nullable Outcome outcome(long chunk) {
    long address = outcomes.get(chunk);
    return address == 0 ? null : scratch.read(Outcome.class, address);
  }

  /** The lost ranges of a chunk; none unless it was surveyed. */
  List<Range> lost(long chunk) {
    Outcome outcome = outcome(chunk);
    return outcome == null ? List.of() : ranges(outcome.lost, outcome.storedLength);
  }

  void setLost(long chunk, List<Range> ranges) {
    Outcome before = Objects.requireNonNull(outcome(chunk));
    store(chunk, new Outcome(before.group, before.storedLength, slices(ranges), before.away));
  }

  long groupOf(long chunk) {
    return Objects.requireNonNull(outcome(chunk)).group;
  }

  /** The surveyed chunks that have lost bytes. */
  Stream<LossRequest.Chunk> withLoss() {
    return all.stream()
        .filter(id -> !lost(id.chunk).isEmpty())
        .map(id -> new LossRequest.Chunk(groupOf(id.chunk), id.chunk));
  }

  /** Like {@link #lost}, for the ranges that need a server that does not answer. */
  List<Range> away(long chunk) {
    Outcome outcome = outcome(chunk);
    return outcome == null ? List.of() : ranges(outcome.away, outcome.storedLength);
  }

  private static long[] slices(List<Range> ranges) {
    BitSet slices = new BitSet();
    ranges.forEach(
        r -> slices.set((int) (r.offset() / SLICE), BlockLayout.slices(r.offset() + r.length())));
    return slices.toLongArray();
  }

  private static List<Range> ranges(long[] words, long storedLength) {
    BitSet slices = BitSet.valueOf(words);
    List<Range> ranges = new ArrayList<>();
    for (int from = slices.nextSetBit(0), to; from >= 0; from = slices.nextSetBit(to)) {
      to = slices.nextClearBit(from);
      long offset = (long) from * SLICE;
      ranges.add(new Range(offset, Math.min(storedLength, (long) to * SLICE) - offset));
    }
    return ranges;
  }

  /** Notes that a file needs lost bytes of a chunk. */
  synchronized void markNeeded(long chunk) {
    var _ = needed.add(chunk);
  }

  /**
   * Reports the surveyed chunks whose damage affects no file.
   *
   * @param files names the files that were checked
   */
  synchronized void reportHarmless(Findings findings, String files) {
    for (Id id : all) {
      if (needed.contains(id.chunk) || outcome(id.chunk) == null) {
        continue;
      }
      long lost = lost(id.chunk).stream().mapToLong(Range::length).sum();
      if (lost > 0) {
        findings.add(
            Problem.ofChunk(
                Problem.Kind.UNNEEDED,
                id.chunk,
                "it has lost " + lost + " bytes, which " + files + " needs"));
      } else if (!suspicion(id.chunk).cause.isEmpty() && away(id.chunk).isEmpty()) {
        findings.add(
            Problem.ofChunk(
                Problem.Kind.DEGRADED,
                id.chunk,
                "its blocks are damaged in different places, so no byte is lost"));
      }
    }
  }
}
