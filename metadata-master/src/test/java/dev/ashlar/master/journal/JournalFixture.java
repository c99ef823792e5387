package dev.ashlar.master.journal;

import static org.junit.jupiter.api.Assertions.assertDoesNotThrow;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.master.health.LossAnalysis;
import dev.ashlar.master.leader.content.GroupChooser;
import dev.ashlar.master.leader.metadata.Metadata;
import dev.ashlar.master.placement.ClusterView;
import dev.ashlar.master.placement.Health;
import dev.ashlar.master.placement.Topology;
import dev.ashlar.master.server.LocalReplicator;
import dev.ashlar.master.state.cluster.Tokens;
import dev.ashlar.master.state.extent.ExtentView;
import dev.ashlar.master.state.lease.Journals;
import dev.ashlar.master.state.lease.Journals.JournalRow;
import dev.ashlar.master.state.log.ContentLogCommand;
import dev.ashlar.master.state.log.LogCommand;
import dev.ashlar.master.state.table.Keys.Table;
import dev.ashlar.master.state.table.Tables;
import dev.ashlar.master.store.MemoryStore;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.BlockToken;
import dev.ashlar.protocol.Checksums;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.JournalFormat;
import dev.ashlar.protocol.RealWorld;
import dev.ashlar.protocol.World;
import dev.ashlar.protocol.codec.RecordCodec;
import dev.ashlar.protocol.internal.storage.JournalReader;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.ChunkReply;
import dev.ashlar.protocol.message.ChunkReply.JournalEnd.LogCondition;
import dev.ashlar.protocol.message.ChunkRequest;
import dev.ashlar.protocol.message.Command;
import dev.ashlar.protocol.message.JournalCommand;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.Message;
import dev.ashlar.protocol.message.ReplicaRequest;
import dev.ashlar.protocol.rpc.RpcReply;
import dev.ashlar.protocol.rpc.RpcSender;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufUtil;
import io.netty.buffer.Unpooled;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import java.util.function.Predicate;

/** A state machine with one file whose journal is on three SSDs, and disks in memory. */
final class JournalFixture {
  private static final long[] SSDS = {1, 2, 3};
  private static final long[] HARD_DISKS = {4, 5, 6};
  private static final Tokens TOKENS =
      (chunk, version, rights, epoch, group) ->
          new BlockToken(chunk, version, rights, epoch, group, 1, 1, new byte[] {1});

  /** The journal on one SSD. */
  static final class Replica {
    final List<byte[]> records = new ArrayList<>();
    Health health = Health.UP;
    private boolean intact = true;
    private LogCondition log = LogCondition.CLEAN;

    /** A chunk server of 0.5.0 calls itself intact after a restart, and reports no condition. */
    void restartAsOldServer(int keptRecords) {
      restart(LogCondition.DAMAGED, keptRecords);
      intact = true;
    }

    void restart(LogCondition found, int keptRecords) {
      intact = false;
      log = found;
      records.subList(keptRecords, records.size()).clear();
    }
  }

  final List<Replica> replicas = List.of(new Replica(), new Replica(), new Replica());

  /** The hard disks whose servers cannot reach any replica. */
  Set<Long> isolated = Set.of();

  /** Whether a changed record passes as valid, as if a faulty writer had sent it. */
  boolean checksumsFollowRecords;

  /** The requests that fail. */
  Predicate<Object> dropped = _ -> false;

  /** The bytes of records and chunks that have passed through the leader. */
  long leaderBytes;

  private final MemoryStore store = new MemoryStore();
  private final Metadata metadata =
      new Metadata(new LocalReplicator(store, 1), store, RealWorld.INSTANCE, null);
  private final ClusterView view =
      disk -> new ClusterView.DiskView(health(disk), "" + disk, 1L << 40, 1L << 39);
  private final List<byte[]> written = new ArrayList<>();
  private final Map<Long, byte[]> chunks = new HashMap<>();
  private final Random random = new Random(1);
  private final MasterReply.Opened file;
  final JournalRow journal;
  private byte[] acknowledged = new byte[0];
  private long sequence;

  JournalFixture(int level) throws AshlarException {
    metadata.proposeAndWait(
        new ContentLogCommand.InitAtLevel(
            new LogCommand.InitCluster(1, "mirror-3", 1, new byte[32]), level));
    metadata.proposeAndWait(new ContentLogCommand.CountUsage());
    for (int i = 0; i < SSDS.length; i++) {
      String server = "s" + i;
      metadata.proposeAndWait(new LogCommand.RegisterServer(server, server + ":1", "", 0));
      metadata.proposeAndWait(
          new LogCommand.RegisterDisk(SSDS[i], server, "/ssd", "", 1L << 40, true));
      metadata.proposeAndWait(
          new LogCommand.RegisterDisk(HARD_DISKS[i], server, "/hdd", "", 1L << 40, false));
    }
    metadata.proposeAndWait(new LogCommand.CreateGroup("mirror-3", HARD_DISKS));
    submit(new Command.OpenSession("test"));
    file = (MasterReply.Opened) submit(new Command.Create(Attr.ROOT, "f", 0644, 0, 0, true, ""));
    long group = metadata.reload().groups().firstKey();
    submit(
        new JournalCommand.OpenJournal(inode(), file.epoch(), file.attr().version(), group, SSDS));
    journal = read(t -> Journals.openOf(t, inode()));
    assertTrue(journal.ssd());
  }

  private long inode() {
    return file.attr().inode();
  }

  private Message submit(Command command) throws AshlarException {
    return metadata.proposeAndWait(
        new LogCommand.ClientCommand(1, ++sequence, sequence, command, ""));
  }

  private <T> T read(Function<Tables, T> query) {
    return metadata.read(query::apply);
  }

  /** Appends a record with random bytes to all replicas. */
  void fsync(int offset, int length) {
    byte[] bytes = new byte[length];
    random.nextBytes(bytes);
    acknowledged = Arrays.copyOf(acknowledged, Math.max(acknowledged.length, offset + length));
    System.arraycopy(bytes, 0, acknowledged, offset, length);
    byte[] record =
        RecordCodec.encode(
            new JournalFormat.Entry(
                acknowledged.length, 1, List.of(new JournalFormat.Write(offset, bytes))));
    written.add(record);
    // Only the first replica gets a copy that a test may damage, which saves memory.
    replicas.forEach(r -> r.records.add(r == replicas.getFirst() ? record.clone() : record));
  }

  void killWriter() throws AshlarException {
    submit(new Command.ReleaseLease(inode(), file.epoch()));
  }

  /** Folds the journal as a leader that knows nothing of earlier attempts. */
  JournalEnds.Prefix fold(boolean acceptLoss) throws AshlarException {
    var placement = new JournalPlacement(metadata, view, chooser(), _ -> Optional.empty());
    return new JournalFolder(metadata, calls(RealWorld.INSTANCE), placement)
        .fold(journal, acceptLoss);
  }

  JournalService service(World world) {
    return new JournalService(
        metadata,
        calls(world),
        chooser(),
        _ -> Optional.empty(),
        () -> false,
        _ -> {},
        () -> CompletableFuture.completedFuture(true),
        Duration.ZERO);
  }

  private GroupChooser chooser() {
    return (_, _, _) -> new long[] {journal.group()};
  }

  private DiskCalls calls(World world) {
    return new DiskCalls(
        world,
        (to, request, payload, _) -> sendFromLeader(to, request, payload),
        view,
        () -> TOKENS);
  }

  LossAnalysis.Impact impactOfLosing(long disk) {
    return metadata.read(
        t -> new LossAnalysis(t, Topology.load(t), view).impact(Set.of(disk), Set.of(disk)));
  }

  private Health health(long disk) {
    return disk <= SSDS.length ? replicas.get((int) disk - 1).health : Health.UP;
  }

  private CompletableFuture<RpcReply> sendFromLeader(
      String address, Message request, ByteBuf payload) {
    leaderBytes += payload == null ? 0 : payload.readableBytes();
    return send(address, request, payload)
        .thenApply(reply -> {
          leaderBytes += reply.payload().readableBytes();
          return reply;
        });
  }

  /** Acts as a chunk server. */
  private CompletableFuture<RpcReply> fold(String address, ChunkRequest.FoldJournal request) {
    RpcSender peers =
        (to, read, none, _) ->
            isolated.contains(Long.parseLong(address))
                ? CompletableFuture.failedFuture(new AshlarException(ErrorCode.UNAVAILABLE, to))
                : send(to, read, none);
    JournalReader.Block block =
        assertDoesNotThrow(new JournalReader(RealWorld.INSTANCE, peers, request)::read);
    return block.reply().stored()
        ? send(address, block.write(request), Unpooled.wrappedBuffer(block.data()))
            .thenCompose(_ -> reply(block.reply(), null))
        : reply(block.reply(), null);
  }

  private CompletableFuture<RpcReply> send(String address, Message request, ByteBuf payload) {
    int disk = Integer.parseInt(address);
    if (!health(disk).readable() || dropped.test(request)) {
      return CompletableFuture.failedFuture(new AshlarException(ErrorCode.UNAVAILABLE, address));
    }
    if (request instanceof ChunkRequest.WriteBlock write) {
      chunks.put(write.block().chunk(), ByteBufUtil.getBytes(payload));
      return reply(new ChunkReply.Sealed(payload.readableBytes(), 0, write.crcs()), null);
    }
    if (request instanceof ChunkRequest.FoldJournal fold) {
      return fold(address, fold);
    }
    Replica replica = replicas.get(disk - 1);
    if (request instanceof ReplicaRequest.FenceJournal) {
      return reply(
          new ChunkReply.JournalEnd(replica.records.size(), replica.intact, replica.log), null);
    }
    var read = (ChunkRequest.ReadBlock) request;
    int index = read.block().index() - 1;
    if (index >= replica.records.size()) {
      return CompletableFuture.failedFuture(new AshlarException(ErrorCode.NOT_FOUND, address));
    }
    byte[] record = replica.records.get(index);
    int from = (int) read.offset();
    int length = Math.min(read.length(), record.length - from);
    byte[] original = checksumsFollowRecords ? record : written.get(index);
    int[] crcs = Checksums.slices(ByteBuffer.wrap(original, from, length).slice());
    return reply(
        new ChunkReply.BlockData(from, crcs, record.length),
        Unpooled.wrappedBuffer(record, from, length));
  }

  private static CompletableFuture<RpcReply> reply(Message message, ByteBuf payload) {
    return CompletableFuture.completedFuture(
        new RpcReply(message, payload == null ? Unpooled.EMPTY_BUFFER : payload));
  }

  boolean isOpen() {
    return read(t -> Journals.isOpen(t, journal));
  }

  long missingBlocks() {
    return metadata.reload().missingBlocks();
  }

  int stagedChunks() {
    return read(t -> t.keys(Table.STAGED.key(), Integer.MAX_VALUE).size());
  }

  /** The content of the file after its last fsync. */
  byte[] acknowledged() {
    return acknowledged;
  }

  /** The committed content of the file. */
  byte[] content() {
    return read(t -> {
      Attr attr = t.inode(inode()).attr();
      byte[] content = new byte[(int) attr.size()];
      for (var e : new ExtentView(t).page(inode(), attr.version(), 0, attr.size(), 999).extents()) {
        System.arraycopy(
            chunks.get(e.chunk()),
            (int) e.chunkOffset(),
            content,
            (int) e.offset(),
            (int) e.length());
      }
      return content;
    });
  }
}
