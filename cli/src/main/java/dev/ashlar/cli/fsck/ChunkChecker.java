package dev.ashlar.cli.fsck;

import dev.ashlar.cli.Program;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.BlockKey;
import dev.ashlar.protocol.BlockLayout;
import dev.ashlar.protocol.Policy;
import dev.ashlar.protocol.message.BlockPlace;
import dev.ashlar.protocol.message.ChunkPlace;
import dev.ashlar.protocol.message.ChunkReply;
import dev.ashlar.protocol.message.MasterRequest.BlockEntry;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.function.IntFunction;
import org.jspecify.annotations.Nullable;

/**
 * Compares the committed blocks of a chunk with the disk listings. The listings may be outdated, so
 * a suspected fault is confirmed with the leader and the block's server. Not thread-safe.
 */
record ChunkChecker(FsckCluster cluster, DiskListings listings) {
  /** The maximum number of attempts to check a chunk that keeps changing. */
  static final int MAX_ATTEMPTS = 5;

  /**
   * A block that cannot be used.
   *
   * @param gone whether it is known to be missing or wrong, and not merely unreachable
   */
  private record Fault(int block, Problem.Kind kind, String detail, boolean gone) {
    /** The block is known to be missing or wrong. */
    static Fault confirmed(int block, Problem.Kind kind, String detail) {
      return new Fault(block, kind, detail, true);
    }

    static Fault unplaced(int block) {
      return confirmed(
          block, Problem.Kind.DEGRADED, "the block is on no disk and is waiting to be rebuilt");
    }

    /** The block may be intact, so it does not count as lost. */
    static Fault unreachable(int block) {
      return new Fault(block, Problem.Kind.DEGRADED, "the block's disk is unreachable", false);
    }
  }

  /**
   * Returns the confirmed problems of a chunk. As a side effect, it marks the chunk's blocks as
   * referenced in the {@link DiskListings}.
   */
  List<Problem> check(ChunkUse use, ChunkPlace chunk) throws IOException {
    ChunkPlace seen = chunk;
    List<Fault> faults = faults(chunk, use.storedBlocks(chunk), i -> checkListing(use, chunk, i));
    // The chunk may have changed since the listing, and may change again during a recheck.
    for (int attempt = 0; attempt < MAX_ATTEMPTS && !faults.isEmpty(); attempt++) {
      ChunkPlace now = cluster.inspect(chunk.group(), chunk.chunk());
      if (now == null) {
        return List.of(); // deleted or truncated meanwhile
      }
      boolean changed = now.version() != seen.version() || !now.blocks().equals(seen.blocks());
      if (attempt > 0 && !changed) {
        break;
      }
      List<Integer> blocks =
          changed ? use.storedBlocks(now) : faults.stream().map(Fault::block).toList();
      faults = faults(now, blocks, i -> checkServer(use, now, i));
      seen = now;
    }
    return problems(use, seen, faults);
  }

  private static List<Fault> faults(
      ChunkPlace chunk, List<Integer> blocks, IntFunction<@Nullable Fault> check) {
    return blocks.stream()
        .map(i -> chunk.blocks().get(i).exists() ? check.apply(i) : Fault.unplaced(i))
        .filter(Objects::nonNull)
        .toList();
  }

  /** Compares block {@code i} with its disk's listing, and marks it there as referenced. */
  private @Nullable Fault checkListing(ChunkUse use, ChunkPlace chunk, int i) {
    long disk = chunk.blocks().get(i).disk();
    return listings.contains(disk)
        ? compare(use, chunk, i, listings.reference(disk, key(chunk, i)))
        : Fault.unreachable(i);
  }

  private @Nullable Fault checkServer(ChunkUse use, ChunkPlace chunk, int i) {
    BlockPlace place = chunk.blocks().get(i);
    if (!place.reachable()) {
      return Fault.unreachable(i);
    }
    BlockKey key = key(chunk, i);
    try {
      ChunkReply.BlockInfo b = cluster.statBlock(place.server(), place.disk(), key);
      return compare(
          use,
          chunk,
          i,
          new BlockEntry(key, chunk.group(), b.length(), b.root(), b.epoch(), b.sealed()));
    } catch (AshlarException e) {
      return switch (e.code()) {
        case VERSION_GONE, NOT_FOUND -> compare(use, chunk, i, null);

        case CORRUPT -> Fault.confirmed(i, Problem.Kind.WRONG, Program.explain(e));
        default -> Fault.unreachable(i);
      };
    }
  }

  private static BlockKey key(ChunkPlace chunk, int i) {
    return new BlockKey(chunk.chunk(), chunk.version(), i);
  }

  /**
   * Compares a block's entry, null if its disk has none, with the committed length and root. The
   * root is the checksum over the checksums of the block's slices.
   */
  private static @Nullable Fault compare(
      ChunkUse use, ChunkPlace chunk, int i, @Nullable BlockEntry entry) {
    if (entry == null) {
      return Fault.confirmed(i, Problem.Kind.MISSING, "the disk does not have the block");
    }
    long length = BlockLayout.blockLength(use.policy(), chunk.storedLength(), i);
    if (entry.sealed() && entry.length() == length && entry.root() == chunk.roots()[i]) {
      return null;
    }
    return Fault.confirmed(
        i,
        Problem.Kind.WRONG,
        "the disk has "
            + entry.length()
            + " bytes with root "
            + Integer.toHexString(entry.root())
            + (entry.sealed() ? "" : ", unsealed")
            + ", the writer committed "
            + length
            + " with root "
            + Integer.toHexString(chunk.roots()[i]));
  }

  /** Returns a problem per fault, preceded by LOST or AWAY if the chunk cannot be decoded. */
  private List<Problem> problems(ChunkUse use, ChunkPlace chunk, List<Fault> faults) {
    List<Problem> problems = new ArrayList<>();
    if (faults.size() > use.policy().m()) {
      problems.add(loss(use, chunk, faults));
    }
    for (Fault fault : faults) {
      BlockPlace place = chunk.blocks().get(fault.block());
      problems.add(
          new Problem(
              fault.kind(),
              use.path(),
              use.index(),
              Long.toHexString(chunk.chunk()),
              fault.block(),
              listings.server(place.disk()),
              place.exists() ? Long.toHexString(place.disk()) : "",
              fault.detail()));
    }
    return problems;
  }

  private static Problem loss(ChunkUse use, ChunkPlace chunk, List<Fault> faults) {
    Policy policy = use.policy();
    int stored = use.storedBlocks(chunk).size();
    long confirmed = faults.stream().filter(Fault::gone).count();
    boolean lost = confirmed > policy.m();
    String cause =
        lost
            ? confirmed + " of " + stored + " blocks cannot be used"
            : faults.size()
                + " of "
                + stored
                + " blocks are unavailable, "
                + (faults.size() - confirmed)
                + " of them only because their servers do not answer";
    return use.problem(
        lost ? Problem.Kind.LOST : Problem.Kind.AWAY,
        chunk,
        cause + ", and " + policy + " tolerates " + policy.m() + " losses");
  }
}
