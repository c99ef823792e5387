package dev.ashlar.master.query;

import dev.ashlar.master.placement.ClusterView;
import dev.ashlar.master.placement.Topology;
import dev.ashlar.master.state.cluster.GroupDigests;
import dev.ashlar.master.state.log.LogCommand.DeletionKey;
import dev.ashlar.master.state.log.LogCommand.DiskBlock;
import dev.ashlar.master.state.table.Keys;
import dev.ashlar.master.state.table.Keys.Table;
import dev.ashlar.master.state.table.QueryLimits;
import dev.ashlar.master.state.table.Rows;
import dev.ashlar.master.state.table.Rows.DeletionRow;
import dev.ashlar.master.state.table.Tables;
import dev.ashlar.protocol.BlockKey;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.MasterReply.BlockFate;
import dev.ashlar.protocol.message.MasterRequest.BlockEntry;
import dev.ashlar.protocol.message.MasterRequest.GroupDigest;
import java.util.List;
import java.util.OptionalLong;

/**
 * Queries that tell which blocks a disk should have, over one read transaction. They serve the
 * <i>block reports</i>, in which disks list their blocks, and the queue of the chunks that are to
 * be deleted from the disks.
 */
public record BlockQueries(Tables t) {
  /** The maximum number of blocks in one call of {@link #explain}. */
  private static final int MAX_EXPLAINED = 1_000;

  /** A row of the deletion queue. */
  public record Deletion(DeletionKey key, DeletionRow row) {}

  /** Deletions after {@code after} (zeros: from the start) in key order, at most {@code limit}. */
  public List<Deletion> deletions(DeletionKey after, int limit) {
    byte[] prefix = Table.DELETIONS.key();
    byte[] from = Keys.next(Table.DELETIONS.key(after.group(), after.chunk(), after.version()));
    return t.page(DeletionRow.class, prefix, from, limit).stream()
        .map(f ->
            new Deletion(
                new DeletionKey(
                    Keys.number(f.key(), 0), Keys.number(f.key(), 1), Keys.number(f.key(), 2)),
                f.row()))
        .toList();
  }

  /** The group of a committed chunk that this disk may have a block of; empty if there is none. */
  public OptionalLong groupOf(Topology topology, long disk, long chunk) {
    return topology.groups().values().stream()
        .filter(g -> g.has(disk))
        .mapToLong(Rows.GroupRow::id)
        .filter(g -> t.chunkEntry(g, chunk) != null)
        .findFirst();
  }

  /**
   * Returns the expected digest of a group's sealed blocks on a disk. Reads every chunk of the
   * group only if it has no stored digests yet.
   */
  public GroupDigest digest(long disk, long group) {
    GroupDigest stored = GroupDigests.stored(t, disk, group);
    return stored != null ? stored : new BlockReportChecker(t).digest(disk, group);
  }

  /**
   * The result of comparing a block report with the metadata.
   *
   * @param delete unreferenced blocks
   * @param absent expected blocks that the report lacks. The report may predate their commit, so
   *     they must be verified before they are marked missing
   * @param found blocks with the right checksum that are recorded as missing
   * @param wrong sealed blocks whose checksum differs from the committed one
   * @param misplaced valid blocks on a disk that has left their slot, of chunks without redundancy.
   *     They must be kept; see {@link ClusterView#misplacedCopies}
   */
  public record ReportDiff(
      List<BlockKey> delete,
      List<BlockKey> absent,
      List<BlockKey> found,
      List<BlockKey> wrong,
      List<BlockKey> misplaced) {}

  /** Whether a committed chunk needs this sealed block on this disk. */
  public boolean isNeeded(DiskBlock b) {
    BlockEntry sealed = new BlockEntry(b.block(), b.group(), 0, 0, 0, true);
    return classify(b.disk(), sealed) == BlockFate.NEEDED;
  }

  /** The fate of a block by the metadata alone, for which every misplaced copy is garbage. */
  public BlockFate classify(long disk, BlockEntry block) {
    return new BlockReportChecker(t).classify(disk, block);
  }

  /** Classifies up to {@value #MAX_EXPLAINED} blocks on a disk, for diagnostics. */
  public MasterReply.Explained explain(long disk, List<BlockEntry> blocks, ClusterView view) {
    QueryLimits.require(blocks.size() + 1, MAX_EXPLAINED + 1);
    BlockReportChecker reports = new BlockReportChecker(t);
    return new MasterReply.Explained(
        blocks.stream().map(b -> reports.explain(disk, b, view)).toList());
  }

  /**
   * Compares the reported blocks of one group in a range of chunk ids with the metadata, reading
   * every chunk in the range. The transaction must be newer than the report.
   *
   * @param from the first chunk id of the range
   * @param to the exclusive end of the range; 0 for no bound
   */
  public ReportDiff compareReport(
      long disk, long group, List<BlockEntry> blocks, long from, long to, ClusterView view) {
    return new BlockReportChecker(t).compare(disk, group, blocks, from, to, view);
  }
}
