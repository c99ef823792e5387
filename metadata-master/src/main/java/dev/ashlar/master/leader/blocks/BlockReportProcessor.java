package dev.ashlar.master.leader.blocks;

import dev.ashlar.master.disks.DamageReports;
import dev.ashlar.master.leader.liveness.LivenessTracker;
import dev.ashlar.master.leader.metadata.Metadata;
import dev.ashlar.master.placement.Topology;
import dev.ashlar.master.query.BlockQueries;
import dev.ashlar.master.query.BlockQueries.ReportDiff;
import dev.ashlar.master.state.log.LogCommand;
import dev.ashlar.master.state.log.LogCommand.DiskBlock;
import dev.ashlar.master.state.table.LossRow;
import dev.ashlar.master.state.table.Policies;
import dev.ashlar.master.state.table.Rows.ChunkRow;
import dev.ashlar.master.state.table.Tables;
import dev.ashlar.protocol.BlockKey;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.MasterReply.Task;
import dev.ashlar.protocol.message.MasterRequest;
import dev.ashlar.protocol.message.MasterRequest.BadBlock;
import dev.ashlar.protocol.message.MasterRequest.BlockDigests;
import dev.ashlar.protocol.message.MasterRequest.BlockReport;
import dev.ashlar.protocol.message.Message;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.OptionalLong;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.Predicate;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import java.util.stream.Gatherers;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Processes block digests, block reports and bad-block reports on the leader.
 *
 * <p>Each report is checked against state that was read after a barrier following its arrival, so
 * that a leader that was deposed unknowingly cannot delete a newer leader's blocks. A reader's
 * report of a bad block is only a hint: the disk verifies it, so a client cannot get good blocks
 * discarded. Likewise, a block report alone does not mark a missing block as present; see {@link
 * FoundBlockVerifier}. Thread-safe.
 */
public final class BlockReportProcessor {
  private static final Logger LOG = LoggerFactory.getLogger(BlockReportProcessor.class);

  private static final int BLOCKS_PER_TASK = 100;
  private static final int MAX_VERIFYING = 50_000;

  private final Metadata metadata;
  private final LivenessTracker liveness;
  private final TaskDispatcher dispatcher;
  private final MisplacedBlocks misplaced;
  private final SalvageRetries salvageRetries;
  private final Predicate<BlockKey> mayDelete;
  private final Supplier<CompletableFuture<Boolean>> archived;
  private final FoundBlockVerifier foundBlocks;

  private final DigestComparison comparison = new DigestComparison();
  private final DamageReports reported = new DamageReports();
  private final Set<Verifying> verifying = new HashSet<>();

  /** By disk, the latest request for a block report. */
  private final Map<Long, ReportRequest> reportRequests = new HashMap<>();

  private long number;

  private record Verifying(long disk, BlockKey block) {}

  /**
   * @param next by group, the chunk id at which the next page of its report must begin
   */
  private record ReportRequest(long number, Map<Long, Long> next) {}

  /**
   * @param archived completes with whether the archive has the present metadata
   * @param firstNumber the start of a range of report numbers that no other leader uses
   */
  public BlockReportProcessor(
      Metadata metadata,
      LivenessTracker liveness,
      TaskDispatcher dispatcher,
      MisplacedBlocks misplaced,
      SalvageRetries salvageRetries,
      Predicate<BlockKey> mayDelete,
      Supplier<CompletableFuture<Boolean>> archived,
      long firstNumber) {
    this.archived = archived;
    this.mayDelete = mayDelete;
    this.number = firstNumber;
    this.metadata = metadata;
    this.liveness = liveness;
    this.dispatcher = dispatcher;
    this.misplaced = misplaced;
    this.salvageRetries = salvageRetries;
    foundBlocks =
        new FoundBlockVerifier(
            liveness,
            dispatcher,
            good -> {
              var _ = metadata.propose(new LogCommand.BlocksRebuilt(good));
            });
  }

  /** Returns the groups whose blocks the disk must list. Must be called after a read barrier. */
  public MasterReply.ReportWanted compare(BlockDigests d) {
    if (!liveness.owns(d.server(), d.disk())) {
      return new MasterReply.ReportWanted(new long[0], 0);
    }
    long generation = liveness.digestGeneration(d.disk());
    List<Long> differ =
        metadata.read(t -> comparison.groupsToList(t, d, generation, metadata.world().nanoTime()));
    liveness.digestsCompared(d.disk(), differ.isEmpty());
    return new MasterReply.ReportWanted(
        differ.stream().mapToLong(g -> g).toArray(), requestReport(d.disk(), differ));
  }

  private synchronized long requestReport(long disk, List<Long> groups) {
    Map<Long, Long> next = new HashMap<>();
    groups.forEach(g -> next.put(g, 0L));
    reportRequests.put(disk, new ReportRequest(++number, next));
    return number;
  }

  /**
   * Whether this page of a report was requested and is the next one expected. A duplicate or
   * delayed page is stale: the server may since have deleted the blocks that it lists.
   */
  private synchronized boolean acceptPage(BlockReport r) {
    ReportRequest last = reportRequests.get(r.disk());
    if (last == null || last.number != r.number()) {
      return false;
    }
    if (r.to() == 0) {
      return last.next.remove(r.group(), r.from());
    }
    return r.to() > r.from() && last.next.replace(r.group(), r.from(), r.to());
  }

  /**
   * Processes a block report. Must follow a read barrier.
   *
   * @return the blocks to delete, once the archived metadata no longer needs them either
   */
  public CompletableFuture<Message> process(BlockReport r) {
    MasterReply.Verdict verdict = judge(r);
    if (verdict.delete().isEmpty()) {
      return CompletableFuture.completedFuture(verdict);
    }
    return archived
        .get()
        .thenApply(safe -> {
          if (!safe) {
            liveness.compareSoon(r.disk());
          }
          return safe ? verdict : new MasterReply.Verdict(List.of());
        });
  }

  private MasterReply.Verdict judge(BlockReport r) {
    if (!liveness.owns(r.server(), r.disk()) || !acceptPage(r)) {
      return new MasterReply.Verdict(List.of());
    }
    ReportDiff j =
        metadata.read(t ->
            new BlockQueries(t)
                .compareReport(
                    r.disk(), r.group(), r.blocks(), r.from(), r.to(), liveness.snapshot()));
    j.delete().removeIf(mayDelete.negate());
    // A copy on a disk that has left its slot may have the slices that a salvaged block lacks.
    var _ = retrySalvaged(diskBlocks(r, misplaced.update(r.disk(), r.blocks(), j)));
    if (!j.found().isEmpty()) {
      Set<BlockKey> found = new HashSet<>(j.found());
      foundBlocks.add(
          r.disk(), r.blocks().stream().filter(b -> found.contains(b.block())).toList());
    }
    j.delete().forEach(b -> foundBlocks.invalidate(r.disk(), b));
    if (!j.wrong().isEmpty()) {
      LOG.warn(
          "Disk {} has {} blocks with wrong checksums; rebuilding them",
          metadata.topology().diskName(r.disk()),
          j.wrong().size());
      markDamaged(diskBlocks(r, j.wrong()), List.of());
    }
    if (!j.delete().isEmpty()) {
      LOG.info(
          "Disk {} has {} unreferenced blocks",
          metadata.topology().diskName(r.disk()),
          j.delete().size());
    }
    verify(r.disk(), j.absent());
    if (r.to() == 0) {
      comparison.listed(r.disk(), r.group());
    }
    return new MasterReply.Verdict(j.delete());
  }

  /**
   * Says what will become of some blocks of a disk. If one is garbage, the disk is compared now, so
   * that fsck reports only those blocks that a comparison does not remove.
   */
  public MasterReply.Explained explain(MasterRequest.ExplainBlocks request) {
    MasterReply.Explained reply =
        metadata.read(t ->
            new BlockQueries(t).explain(request.disk(), request.blocks(), liveness.snapshot()));
    if (reply.fates().contains(MasterReply.BlockFate.GARBAGE)) {
      liveness.compareSoon(request.disk());
    }
    return reply;
  }

  private static List<DiskBlock> diskBlocks(BlockReport r, List<BlockKey> blocks) {
    return blocks.stream().map(b -> new DiskBlock(r.group(), b, r.disk())).toList();
  }

  /** Asks the disk's server to verify these blocks. It reports bad ones in its heartbeat. */
  public void verify(long disk, List<BlockKey> blocks) {
    String server = liveness.liveServer(disk);
    if (server == null) {
      return; // its digests are requested when it returns
    }
    for (List<BlockKey> batch :
        claim(disk, blocks).stream().gather(Gatherers.windowFixed(BLOCKS_PER_TASK)).toList()) {
      if (!dispatcher.offer(
          server,
          0,
          id -> new Task.Verify(id, disk, batch),
          (failure, bytes) -> release(disk, batch))) {
        release(disk, batch);
      }
    }
  }

  private synchronized List<BlockKey> claim(long disk, List<BlockKey> blocks) {
    List<BlockKey> fresh = new ArrayList<>();
    for (BlockKey b : blocks) {
      if (verifying.size() < MAX_VERIFYING && verifying.add(new Verifying(disk, b))) {
        fresh.add(b);
      }
    }
    return fresh;
  }

  private synchronized void release(long disk, List<BlockKey> blocks) {
    blocks.forEach(b -> verifying.remove(new Verifying(disk, b)));
  }

  /**
   * Invalidates pending verifications of these blocks. Must be called before the task results of
   * the same heartbeat are processed.
   */
  public void invalidateVerifications(List<BadBlock> blocks) {
    blocks.forEach(b -> foundBlocks.invalidate(b.disk(), b.block()));
  }

  /** Marks blocks as missing that a server reports as damaged or absent on its own disks. */
  public void recordBadBlocks(String server, List<BadBlock> blocks) {
    if (blocks.isEmpty()) {
      return;
    }
    List<DiskBlock> wrong = committed(server, blocks, false);
    // A read error does not say how many slices are lost, so only a salvage can tell if it is news.
    List<DiskBlock> unreadable = retrySalvaged(committed(server, blocks, true));
    if (!wrong.isEmpty() || !unreadable.isEmpty()) {
      LOG.warn(
          "{} reports {} bad blocks, the first {}: {}",
          server,
          blocks.size(),
          blocks.getFirst().block(),
          blocks.getFirst().reason());
      markDamaged(wrong, unreadable);
    }
  }

  private void markDamaged(List<DiskBlock> wrong, List<DiskBlock> unreadable) {
    var _ = metadata.propose(reported.command(wrong, unreadable, metadata.world().nanoTime()));
  }

  private List<DiskBlock> committed(String server, List<BadBlock> blocks, boolean unreadable) {
    Topology topology = metadata.topology();
    return metadata.read(t ->
        blocks.stream()
            .filter(b -> b.unreadable() == unreadable && liveness.owns(server, b.disk()))
            .flatMap(
                b -> committed(t, topology, b).stream().filter(block -> !isKnownLoss(t, block, b)))
            .toList());
  }

  /** Has the salvaged ones among these blocks salvaged again, and returns the others. */
  private List<DiskBlock> retrySalvaged(List<DiskBlock> blocks) {
    if (blocks.isEmpty()) {
      return blocks;
    }
    Set<DiskBlock> salvaged =
        metadata.read(
            t -> blocks.stream().filter(b -> isSalvaged(t, b)).collect(Collectors.toSet()));
    blocks.stream()
        .filter(salvaged::contains)
        .forEach(b -> salvageRetries.add(b.group(), b.block()));
    return blocks.stream().filter(b -> !salvaged.contains(b)).toList();
  }

  /** Each read of a lost slice and each scrub reports a salvaged block again. */
  private static boolean isKnownLoss(Tables t, DiskBlock b, BadBlock report) {
    ChunkRow row = t.chunkById(b.group(), b.block().chunk());
    if (row == null) {
      return false;
    }
    LossRow loss = LossRow.of(t, row);
    int index = b.block().index();
    return loss.lostSlices(index) > 0
        && (loss.lostSlices(index) == report.wrongSlices()
            || loss.isEmpty(row, Policies.of(t.policyOf(b.group())), index));
  }

  private static boolean isSalvaged(Tables t, DiskBlock b) {
    ChunkRow row = t.chunkById(b.group(), b.block().chunk());
    return row != null && LossRow.of(t, row).lostSlices(b.block().index()) > 0;
  }

  private static List<DiskBlock> committed(Tables t, Topology topology, BadBlock b) {
    OptionalLong group = new BlockQueries(t).groupOf(topology, b.disk(), b.block().chunk());
    return group.isPresent()
        ? List.of(new DiskBlock(group.getAsLong(), b.block(), b.disk()))
        : List.of();
  }
}
