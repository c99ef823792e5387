package dev.ashlar.cli.fsck;

import dev.ashlar.cli.FailedException;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.message.MasterReply.BlockFate;
import dev.ashlar.protocol.message.MasterRequest.BlockEntry;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;

/**
 * Classifies the listed blocks that no file references. Most belong to writes or deletions in
 * progress. The rest are reported unless they disappear soon: the masters need a few seconds to
 * notice the surplus blocks of a disk that has returned. Not thread-safe.
 */
final class UnreferencedBlocks {
  private static final int PAGE = 1_000;

  /** Further suspects are reported without waiting for their deletion, to bound memory. */
  private static final int MAX_SUSPECTS = 1_000;

  private static final int MAX_RECHECKS = 15;
  private static final Duration RECHECK_INTERVAL = Duration.ofSeconds(1);

  private final FsckCluster cluster;
  private final DiskListings listings;
  private final Findings findings;
  private final List<Suspect> suspects = new ArrayList<>();
  private long staged;
  private long pendingDeletion;

  /** A block that the leader considers garbage. */
  private record Suspect(long disk, BlockEntry entry) {}

  UnreferencedBlocks(FsckCluster cluster, DiskListings listings, Findings findings) {
    this.cluster = cluster;
    this.listings = listings;
    this.findings = findings;
  }

  /** Call this after the chunks of all files have been checked. */
  void check() throws IOException {
    for (Map.Entry<Long, DiskBlocks> listing : listings.byDisk().entrySet()) {
      checkDisk(listing.getKey(), listing.getValue());
    }
    for (int i = 0; i < MAX_RECHECKS && !suspects.isEmpty(); i++) {
      cluster.pause(RECHECK_INTERVAL);
      suspects.removeIf(this::tryResolve);
    }
    for (Suspect suspect : suspects) {
      // Rebalancing may have moved the block's slot back to this disk meanwhile.
      if (cluster.fates(suspect.disk, List.of(suspect.entry)).contains(BlockFate.GARBAGE)) {
        report(suspect);
      }
    }
  }

  long staged() {
    return staged;
  }

  long pendingDeletion() {
    return pendingDeletion;
  }

  private void checkDisk(long disk, DiskBlocks blocks) throws IOException {
    List<BlockEntry> page = new ArrayList<>();
    for (long at = blocks.nextUnreferenced(0); at >= 0; at = blocks.nextUnreferenced(at + 1)) {
      page.add(blocks.entry(at));
      if (page.size() == PAGE) {
        classify(disk, page);
        page.clear();
      }
    }
    if (!page.isEmpty()) {
      classify(disk, page);
    }
  }

  private void classify(long disk, List<BlockEntry> blocks) throws IOException {
    List<BlockFate> fates = cluster.fates(disk, blocks);
    if (fates.size() != blocks.size()) {
      throw new FailedException(
          "The leader explained " + fates.size() + " of " + blocks.size() + " blocks");
    }
    for (int i = 0; i < blocks.size(); i++) {
      switch (fates.get(i)) {
        case NEEDED -> {} // committed since, or a second copy that the leader keeps
        case STAGED -> staged++;
        case DELETING -> pendingDeletion++;
        case GARBAGE -> addSuspect(new Suspect(disk, blocks.get(i)));
      }
    }
  }

  private void addSuspect(Suspect suspect) {
    if (tryResolve(suspect)) {
      return;
    }
    if (suspects.size() < MAX_SUSPECTS) {
      suspects.add(suspect);
    } else {
      report(suspect);
    }
  }

  /**
   * Counts a block that has been deleted, and reports one whose server fails. Returns false if the
   * block still exists.
   */
  private boolean tryResolve(Suspect suspect) {
    try {
      cluster.statBlock(
          listings.address(listings.server(suspect.disk)), suspect.disk, suspect.entry.block());
      return false;
    } catch (AshlarException e) {
      if (e.code() == ErrorCode.VERSION_GONE || e.code() == ErrorCode.NOT_FOUND) {
        pendingDeletion++;
      } else {
        report(suspect);
      }
      return true;
    }
  }

  private void report(Suspect suspect) {
    BlockEntry entry = suspect.entry;
    findings.add(
        new Problem(
            Problem.Kind.UNEXPECTED,
            "",
            -1,
            Long.toHexString(entry.block().chunk()),
            entry.block().index(),
            listings.server(suspect.disk),
            Long.toHexString(suspect.disk),
            "no file needs " + entry.block() + " of " + entry.length() + " bytes"));
  }
}
