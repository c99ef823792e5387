package dev.ashlar.chunkserver.tasks;

import dev.ashlar.chunkserver.rebuild.BoundedWait;
import dev.ashlar.chunkserver.scrub.ParityRepair.Leader;
import dev.ashlar.chunkserver.store.BlockStore;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.BlockKey;
import dev.ashlar.protocol.DiskName;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.World;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.message.ChunkReply.BlockInfo;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.MasterRequest;
import dev.ashlar.protocol.message.MasterRequest.BlockEntry;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Sends the block reports of a disk to the master and deletes the blocks that the master finds
 * unreferenced. Per-group digests go first, so that only differing groups are listed. A verdict
 * applies to the blocks as reported: a block that another lease or a rebuild has rewritten since is
 * kept. Used by one thread per disk.
 *
 * @param maxBlocks the maximum number of blocks in one report, exceeded only to complete the last
 *     chunk
 */
public record BlockReporter(
    String server, Leader master, TaskRunner tasks, World world, int maxBlocks) {
  private static final Logger LOG = LoggerFactory.getLogger(BlockReporter.class);
  private static final long DELETE_SECONDS = 60;

  /** The size of a deletion batch; the disk's other operations wait for it. */
  private static final int DELETE_BATCH = 500;

  /** Reports one disk. Blocks until the report is done. */
  public void report(BlockStore store) throws AshlarException {
    long disk = store.diskId();
    MasterReply.ReportWanted wanted =
        master.call(
            new MasterRequest.BlockDigests(server, disk, store.digests()),
            MasterReply.ReportWanted.class);
    for (long group : wanted.groups()) {
      report(store, group, wanted.number());
    }
  }

  /** Reports one group in pages. Each page starts at the chunk after the previous page. */
  private void report(BlockStore store, long group, long number) throws AshlarException {
    long rebuildSequence = tasks.currentSequence();
    long from = 0;
    do {
      BlockStore.Part part = store.blocksOf(group, from, maxBlocks);
      MasterReply.Verdict verdict =
          master.call(
              new MasterRequest.BlockReport(
                  server, store.diskId(), group, part.blocks(), number, from, part.next()),
              MasterReply.Verdict.class);
      drop(store, part.blocks(), verdict.delete(), rebuildSequence);
      from = part.next();
    } while (from != 0);
  }

  private void drop(
      BlockStore store, List<BlockEntry> reported, List<BlockKey> verdict, long rebuildSequence)
      throws AshlarException {
    if (verdict.isEmpty()) {
      return;
    }
    Map<BlockKey, BlockEntry> reportedByKey = new HashMap<>();
    reported.forEach(b -> reportedByKey.put(b.block(), b));
    List<BlockKey> same = new ArrayList<>();
    for (BlockKey key : verdict) {
      BlockEntry reportedEntry = reportedByKey.get(key);
      if (reportedEntry != null && unchanged(store, reportedEntry)) {
        same.add(key);
      }
    }
    for (int i = 0; i < same.size(); i += DELETE_BATCH) {
      delete(store, same.subList(i, Math.min(same.size(), i + DELETE_BATCH)), rebuildSequence);
    }
  }

  private void delete(BlockStore store, List<BlockKey> blocks, long rebuildSequence)
      throws AshlarException {
    long disk = store.diskId();
    List<BlockKey> garbage = tasks.beginDeletion(disk, blocks, rebuildSequence);
    // The deletion is marked as ended only when it completes, which may be after the wait times
    // out.
    await(world, store.delete(garbage).whenComplete((_, _) -> tasks.endDeletion(disk, garbage)));
    LOG.info("Deleted {} unreferenced blocks from disk {}", garbage.size(), DiskName.id(disk));
  }

  private static boolean unchanged(BlockStore store, BlockEntry reportedEntry)
      throws AshlarException {
    BlockInfo now = Calls.orNull(() -> store.stat(reportedEntry.block()), ErrorCode.VERSION_GONE);
    return now != null
        && now.epoch() == reportedEntry.epoch()
        && now.sealed() == reportedEntry.sealed()
        && now.length() == reportedEntry.length()
        && now.root() == reportedEntry.root();
  }

  static void await(World world, CompletableFuture<Void> deletion) throws AshlarException {
    new BoundedWait(world).await(deletion, DELETE_SECONDS, "The disk did not delete");
  }
}
