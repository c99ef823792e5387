package dev.ashlar.simulation;

import dev.ashlar.chunkserver.store.BlockBytes;
import dev.ashlar.chunkserver.store.BlockStore;
import dev.ashlar.chunkserver.store.BlockWrite;
import dev.ashlar.chunkserver.store.JournalStore;
import dev.ashlar.chunkserver.store.UnreadableRanges;
import dev.ashlar.chunkserver.store.directory.ArchiveFolder;
import dev.ashlar.chunkserver.store.io.DiskMeter;
import dev.ashlar.master.placement.ClusterView.DiskView;
import dev.ashlar.master.query.BlockQueries;
import dev.ashlar.master.state.table.SnapshotView;
import dev.ashlar.master.store.ReadTxn;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.BlockKey;
import dev.ashlar.protocol.JournalFormat;
import dev.ashlar.protocol.message.ChunkReply;
import dev.ashlar.protocol.message.ChunkReply.BlockData;
import dev.ashlar.protocol.message.ChunkReply.BlockInfo;
import dev.ashlar.protocol.message.ChunkReply.Blocks;
import dev.ashlar.protocol.message.ChunkReply.Sealed;
import dev.ashlar.protocol.message.MasterReply.BlockFate;
import dev.ashlar.protocol.message.MasterRequest.BadBlock;
import dev.ashlar.protocol.message.MasterRequest.BlockEntry;
import dev.ashlar.protocol.message.MasterRequest.DiskReport;
import dev.ashlar.protocol.message.MasterRequest.GroupDigest;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.BooleanSupplier;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * A block store wrapper that checks three invariants: no intact block is deleted while a committed
 * version or a write in progress needs it, no write with an older lease epoch follows a newer one,
 * and nothing is acknowledged as durable after a failed sync.
 */
final class CheckingBlockStore implements BlockStore {
  private final BlockStore store;
  private final ServerMachine machine;
  private final BooleanSupplier syncFailed;
  private final Supplier<RaftDisk> metadata;
  private final SimDisk disk;

  /** The written blocks by chunk; some may have been deleted since. */
  private final Map<Long, Set<BlockKey>> written = new HashMap<>();

  CheckingBlockStore(
      BlockStore store,
      ServerMachine machine,
      SimDisk disk,
      BooleanSupplier syncFailed,
      Supplier<RaftDisk> metadata) {
    this.store = store;
    this.machine = machine;
    this.syncFailed = syncFailed;
    this.metadata = metadata;
    this.disk = disk;
    for (BlockEntry e : all()) {
      written(e.block());
    }
    // A store drops the fences of chunks that it no longer holds.
    disk.epochs().keySet().retainAll(written.keySet());
    disk.sealed().keySet().retainAll(written.keySet());
  }

  private List<BlockEntry> all() {
    try {
      return store.list(null, 10_000).blocks();
    } catch (AshlarException e) {
      return List.of(); // the disk has failed
    }
  }

  private void written(BlockKey block) {
    written.computeIfAbsent(block.chunk(), c -> new HashSet<>()).add(block);
  }

  /** Forgets a block, and its chunk's fence if no other block of the chunk remains. */
  private void forget(BlockKey block) {
    Set<BlockKey> blocks = written.getOrDefault(block.chunk(), new HashSet<>());
    blocks.removeIf(b -> b.equals(block) || !has(b));
    if (blocks.isEmpty()) {
      written.remove(block.chunk());
      disk.epochs().remove(block.chunk());
      disk.sealed().remove(block.chunk());
    }
  }

  private boolean has(BlockKey block) {
    try {
      var _ = store.stat(block);
      return true;
    } catch (AshlarException e) {
      return false;
    }
  }

  /**
   * Checks an operation against the highest epoch acknowledged before it started. Replies may come
   * in any order, because a seal waits for a sync and a later write does not.
   */
  private <T> CompletableFuture<T> fenced(
      BlockKey block, long epoch, Supplier<CompletableFuture<T>> operation) {
    long seen = disk.epochs().getOrDefault(block.chunk(), 0L);
    return operation
        .get()
        .thenApply(t -> {
          if (epoch != 0 && epoch < seen) {
            throw violation(block + " was written under epoch " + epoch + " after epoch " + seen);
          }
          written(block);
          disk.epochs().merge(block.chunk(), epoch, Math::max);
          if (t instanceof Sealed) {
            disk.sealed().merge(block.chunk(), epoch, Math::max);
          }
          return t;
        });
  }

  /** Fails the simulation if an operation is acknowledged as durable after a failed sync. */
  private <T> CompletableFuture<T> durable(String operation, CompletableFuture<T> outcome) {
    return outcome.thenApply(t -> {
      if (syncFailed.getAsBoolean()) {
        throw violation(operation + " is called durable though a sync of its disk was refused");
      }
      return t;
    });
  }

  private Violation violation(String operation) {
    Violation v = new Violation(machine.name() + ": " + operation);
    machine.scheduler().fail(v);
    return v;
  }

  @Override
  public CompletableFuture<Void> delete(List<BlockKey> blocks) {
    for (BlockKey b : blocks) {
      check(b);
    }
    return durable("A deletion", store.delete(blocks));
  }

  @Override
  public CompletableFuture<Void> unstage(BlockKey block) {
    try {
      if (!store.stat(block).sealed()) {
        forget(block);
      }
    } catch (AshlarException e) {
      // not on this disk
    }
    return store.unstage(block);
  }

  private void check(BlockKey block) {
    BlockInfo info;
    try {
      info = store.stat(block);
    } catch (AshlarException e) {
      return;
    }
    forget(block);
    if (!info.sealed()) {
      return;
    }
    BlockEntry entry = null;
    try {
      for (BlockEntry e : all()) {
        entry = e.block().equals(block) ? e : entry;
      }
      if (entry == null) {
        return;
      }
      BlockFate fate;
      boolean counted;
      try (ReadTxn txn = metadata.get().store().read()) {
        BlockQueries queries = new BlockQueries(SnapshotView.tables(txn));
        fate = queries.classify(store.diskId(), entry);
        counted =
            !queries
                .compareReport(
                    store.diskId(), entry.group(), List.of(entry), 0, 0, _ -> DiskView.UNKNOWN)
                .found()
                .contains(block);
      }
      if (fate == BlockFate.STAGED) {
        throw violation(block + " is deleted though its writer may commit it");
      }
      boolean misread = disk.faults().flipReads > 0;
      // A block that the metadata counts as missing here is left over from an earlier placement.
      if (fate == BlockFate.NEEDED
          && counted
          && !misread
          && store.verify(List.of(block)).isEmpty()) {
        throw violation(
            block
                + " is deleted by "
                + String.valueOf(machine.scheduler().current())
                + " though a committed version needs it");
      }
    } catch (AshlarException e) {
      throw violation("The fate of " + block + " cannot be told: " + e.getMessage());
    }
  }

  @Override
  public long diskId() {
    return store.diskId();
  }

  @Override
  public JournalStore journals() {
    JournalStore real = store.journals();
    return new JournalStore() {
      @Override
      public CompletableFuture<Sealed> append(
          long journal, int record, long epoch, int[] crcs, ByteBuffer... payload) {
        BlockKey block = JournalFormat.block(journal, record);
        return durable(block.toString(), real.append(journal, record, epoch, crcs, payload));
      }

      @Override
      public CompletableFuture<ChunkReply.JournalEnd> fence(long journal) {
        machine.scheduler().trace().count(Coverage.JOURNAL_FENCE);
        // A read-only store writes no fence, and takes no records either.
        return store.report().measured().readOnly()
            ? real.fence(journal)
            : durable("A fence", real.fence(journal));
      }

      @Override
      public CompletableFuture<ChunkReply.JournalDeleted> delete(long journal) {
        check(JournalFormat.block(journal, 1));
        return real.delete(journal);
      }

      @Override
      public void noteFailure() {
        real.noteFailure();
      }
    };
  }

  @Override
  public long clusterId() {
    return store.clusterId();
  }

  @Override
  public void adopt(long clusterId) throws IOException {
    store.adopt(clusterId);
  }

  @Override
  public CompletableFuture<Long> write(BlockWrite write, ByteBuffer... payload) {
    return fenced(write.block(), write.epoch(), () -> store.write(write, payload));
  }

  @Override
  public CompletableFuture<Sealed> writeAndSeal(BlockWrite write, ByteBuffer... payload) {
    return durable(
        write.block().toString(),
        fenced(write.block(), write.epoch(), () -> store.writeAndSeal(write, payload)));
  }

  @Override
  public CompletableFuture<Sealed> seal(
      BlockKey block, long group, long epoch, long base, long keep, long length) {
    return durable(
        block.toString(),
        fenced(block, epoch, () -> store.seal(block, group, epoch, base, keep, length)));
  }

  @Override
  public CompletableFuture<Sealed> replace(BlockWrite write, ByteBuffer... payload) {
    return durable(
        write.block().toString(),
        fenced(write.block(), write.epoch(), () -> store.replace(write, payload)));
  }

  @Override
  public @Nullable BlockData readNow(BlockKey block, long offset, int length, ByteBuffer into)
      throws AshlarException {
    return store.readNow(block, offset, length, into);
  }

  @Override
  public BlockBytes locate(BlockKey block, long offset, int length) throws AshlarException {
    return store.locate(block, offset, length);
  }

  @Override
  public BlockInfo stat(BlockKey block) throws AshlarException {
    return store.stat(block);
  }

  @Override
  public Blocks list(@Nullable BlockKey after, int limit) throws AshlarException {
    return store.list(after, limit);
  }

  @Override
  public List<GroupDigest> digests() throws AshlarException {
    return store.digests();
  }

  @Override
  public Part blocksOf(long group, long from, int maxBlocks) throws AshlarException {
    return store.blocksOf(group, from, maxBlocks);
  }

  @Override
  public List<BadBlock> verify(List<BlockKey> blocks) throws AshlarException {
    return store.verify(blocks);
  }

  @Override
  public int sealSegment(BlockKey block) throws AshlarException {
    return store.sealSegment(block);
  }

  @Override
  public int currentSegment() throws AshlarException {
    return store.currentSegment();
  }

  @Override
  public List<BadBlock> takeBad() {
    return store.takeBad();
  }

  @Override
  public ArchiveFolder archive(boolean toChange) throws IOException {
    return store.archive(toChange);
  }

  @Override
  public void storeStamp(byte[] stamp) throws IOException {
    store.storeStamp(stamp);
  }

  @Override
  public boolean isFailed() {
    return store.isFailed();
  }

  @Override
  public boolean canWrite() {
    return store.canWrite();
  }

  @Override
  public DiskReport report() {
    return store.report();
  }

  @Override
  public DiskMeter meter() {
    return store.meter();
  }

  @Override
  public UnreadableRanges unreadable() {
    return store.unreadable();
  }

  @Override
  public void probe() {
    store.probe();
  }

  @Override
  public void check() {
    store.check();
  }

  @Override
  public void end() {
    store.end();
  }

  @Override
  public void close() {
    store.close();
  }
}
