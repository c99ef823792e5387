package dev.ashlar.master.leader.blocks;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.master.leader.metadata.Metadata;
import dev.ashlar.master.query.BlockQueries;
import dev.ashlar.master.server.LocalReplicator;
import dev.ashlar.master.state.MetadataState;
import dev.ashlar.master.state.extent.Staging;
import dev.ashlar.master.state.log.ContentLogCommand;
import dev.ashlar.master.state.log.LogCommand;
import dev.ashlar.master.state.log.LogCommand.DiskBlock;
import dev.ashlar.master.state.table.Changes;
import dev.ashlar.master.state.table.DigestRow;
import dev.ashlar.master.state.table.ExtentRows.ChunkEntry;
import dev.ashlar.master.state.table.Keys.Table;
import dev.ashlar.master.state.table.OldLevel;
import dev.ashlar.master.state.table.Rows.ChunkRow;
import dev.ashlar.master.state.table.Rows.StagedRow;
import dev.ashlar.master.state.table.SnapshotView;
import dev.ashlar.master.store.Applied;
import dev.ashlar.master.store.MemoryStore;
import dev.ashlar.master.store.ReadTxn;
import dev.ashlar.master.store.WriteTxn;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.BlockKey;
import dev.ashlar.protocol.Checksums;
import dev.ashlar.protocol.RealWorld;
import dev.ashlar.protocol.message.MasterRequest;
import dev.ashlar.protocol.message.MasterRequest.BlockEntry;
import dev.ashlar.protocol.message.MasterRequest.GroupDigest;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.stream.LongStream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** One disk with one large group, in a cluster that was upgraded from level 2. */
final class DigestComparisonTest {
  private static final long DISK = 100;
  private static final long GROUP = 1;
  private static final int CHUNKS = 5_000;
  private static final List<Long> LISTED = List.of(GROUP);

  private final MemoryStore store = new MemoryStore();
  private final Metadata metadata =
      new Metadata(
          new LocalReplicator(store, 1) {
            @Override
            public CompletableFuture<byte[]> propose(byte[] command) {
              proposals++;
              return super.propose(command);
            }
          },
          store,
          RealWorld.INSTANCE,
          null);
  private final DigestComparison comparison = new DigestComparison();
  private long sum;
  private long nowNs;
  private long generation;
  private int rowsRead;
  private long proposals;

  @BeforeEach
  void fill() throws AshlarException {
    metadata.proposeAndWait(
        new ContentLogCommand.InitAtLevel(
            new LogCommand.InitCluster(7, "mirror-1", 1, new byte[32]), OldLevel.EXTENTS));
    metadata.proposeAndWait(new LogCommand.RegisterServer("s", "s:1", "", 0));
    metadata.proposeAndWait(new LogCommand.RegisterDisk(DISK, "s", "/d", "", 1L << 40, false));
    metadata.proposeAndWait(new LogCommand.CreateGroup("mirror-1", new long[] {DISK}));
    change(c -> {
      for (int i = 0; i < CHUNKS; i++) {
        ChunkRow row =
            new ChunkRow(c.counters().nextChunk(), 1, 1, GROUP, 1, 10, 10, 0, 0, new int[] {7});
        c.chunkChanges().addChunk(ChunkEntry.unreferenced(2, row).count(2, 10, 1));
        sum += term(row.chunk());
      }
    });
    metadata.proposeAndWait(new ContentLogCommand.RaiseLevel(OldLevel.JOURNAL));
  }

  private static long term(long chunk) {
    return Checksums.digest(new BlockKey(chunk, 1, 0), 7);
  }

  private void change(Consumer<Changes> change) {
    try (WriteTxn txn = store.write()) {
      Changes changes = new MetadataState().begin(txn, nowNs);
      change.accept(changes);
      changes.flush();
      txn.commit();
    }
  }

  /** Runs the audit with a new leader at every step; returns the number of its commands. */
  private long audit() {
    change(_ -> {}); // advances the log's time
    long before = proposals;
    for (int i = 0; i < 10; i++) {
      new DigestAudit(metadata).run(metadata.reload());
    }
    return proposals - before;
  }

  private List<Long> compare(long blocks, long digest) {
    rowsRead = 0;
    var digests =
        new MasterRequest.BlockDigests("s", DISK, List.of(new GroupDigest(GROUP, blocks, digest)));
    try (ReadTxn txn = store.read()) {
      return comparison.groupsToList(
          SnapshotView.tables(counting(txn)), digests, generation, nowNs);
    }
  }

  private ReadTxn counting(ReadTxn txn) {
    return new ReadTxn() {
      @Override
      public byte[] get(byte[] key) {
        rowsRead++;
        return txn.get(key);
      }

      @Override
      public void scan(byte[] from, byte[] to, ReadTxn.Visitor visitor) {
        txn.scan(
            from,
            to,
            (key, value) -> {
              rowsRead++;
              return visitor.visit(key, value);
            });
      }

      @Override
      public Applied applied() {
        return txn.applied();
      }

      @Override
      public void close() {}
    };
  }

  @Test
  void comparisonReadsNoChunkRowsOnceDigestsAreComputed() {
    assertEquals(List.of(), compare(CHUNKS, sum));
    assertTrue(rowsRead > CHUNKS);

    assertEquals(3, audit());
    assertEquals(LISTED, compare(CHUNKS, sum), "once after an audit");
    assertEquals(LISTED, compare(CHUNKS, sum), "until the list arrives");
    comparison.listed(DISK, GROUP);

    assertEquals(List.of(), compare(CHUNKS, sum));
    assertTrue(rowsRead < 30, rowsRead + " rows");
    assertEquals(0, audit());
  }

  @Test
  void aWrongDigestDeletesNothingAndIsCorrected() {
    audit();
    long wrong = sum - term(1) + term(CHUNKS + 1);
    DigestRow.Sums sums = new DigestRow.Sums(new long[] {wrong}, new long[1], new long[1]);
    change(c -> c.put(Table.GROUP_DIGESTS.key(GROUP), DigestRow.computed(sums, 1)));

    assertEquals(LISTED, compare(CHUNKS, sum));
    List<BlockEntry> blocks =
        LongStream.rangeClosed(1, CHUNKS)
            .mapToObj(c -> new BlockEntry(new BlockKey(c, 1, 0), GROUP, 10, 7, 1, true))
            .toList();
    assertEquals(
        List.of(),
        metadata
            .read(t -> new BlockQueries(t).compareReport(DISK, GROUP, blocks, 0, 0, _ -> null))
            .delete());
    assertEquals(List.of(), compare(CHUNKS, wrong), "the loss of chunk 1 is hidden");

    nowNs += DigestAudit.PERIOD_NS + 1;
    audit();
    assertEquals(LISTED, compare(CHUNKS, wrong));
    comparison.listed(DISK, GROUP);
    assertEquals(List.of(), compare(CHUNKS, sum));
  }

  @Test
  void onlyAnExplainedSurplusIsPostponedAndOnlyForAWhile() throws AshlarException {
    audit();
    change(c -> {
      c.chunkChanges().queueDeletion(GROUP, c.counters().nextChunk(), 1, 2);
      Staging.putStaged(
          c,
          2,
          0,
          new StagedRow(c.counters().nextChunk(), 1, 0, 1, GROUP, 1, new long[] {DISK}, 0));
    });
    assertSurplusIsListedOnce("a new leader");

    assertEquals(LISTED, compare(CHUNKS + 3, 1), "garbage");
    assertEquals(LISTED, compare(CHUNKS, 1), "a wrong block");
    assertEquals(LISTED, compare(CHUNKS - 1, 1), "a loss");

    generation++;
    assertSurplusIsListedOnce("a restarted disk");
    nowNs += TimeUnit.SECONDS.toNanos(CHUNKS);
    assertSurplusIsListedOnce("the end of the delay");

    metadata.proposeAndWait(
        new LogCommand.BlocksMissing(List.of(new DiskBlock(GROUP, new BlockKey(1, 1, 0), DISK))));
    assertEquals(LISTED, compare(CHUNKS, sum), "the surplus may be the missing block");
  }

  private void assertSurplusIsListedOnce(String reason) {
    assertEquals(LISTED, compare(CHUNKS + 2, 1), reason);
    comparison.listed(DISK, GROUP);
    assertEquals(List.of(), compare(CHUNKS + 2, 1), reason);
  }
}
