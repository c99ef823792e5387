package dev.ashlar.master.state;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;

import dev.ashlar.master.leader.content.ReclaimPlanner;
import dev.ashlar.master.leader.lease.ReadPins;
import dev.ashlar.master.placement.ClusterView;
import dev.ashlar.master.placement.Topology;
import dev.ashlar.master.query.ExtentQueries;
import dev.ashlar.master.state.cluster.Tokens;
import dev.ashlar.master.state.extent.ExtentView;
import dev.ashlar.master.state.log.AccessCommand;
import dev.ashlar.master.state.log.ContentLogCommand;
import dev.ashlar.master.state.log.LogCommand;
import dev.ashlar.master.state.log.LogCommand.ClientCommand;
import dev.ashlar.master.state.lookup.NamespaceQueries;
import dev.ashlar.master.state.table.Keys;
import dev.ashlar.master.state.table.OldLevel;
import dev.ashlar.master.state.table.Rows;
import dev.ashlar.master.state.table.SnapshotView;
import dev.ashlar.master.state.table.Tables;
import dev.ashlar.master.store.Applied;
import dev.ashlar.master.store.CountingTxn;
import dev.ashlar.master.store.KeyValueStore;
import dev.ashlar.master.store.ReadTxn;
import dev.ashlar.protocol.BlockLayout;
import dev.ashlar.protocol.BlockToken;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.FeatureLevel;
import dev.ashlar.protocol.Policy;
import dev.ashlar.protocol.access.Caller;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.BlockPlace;
import dev.ashlar.protocol.message.ChunkPlace;
import dev.ashlar.protocol.message.Command;
import dev.ashlar.protocol.message.CommitFiles;
import dev.ashlar.protocol.message.CommittedChunk;
import dev.ashlar.protocol.message.ErrorReply;
import dev.ashlar.protocol.message.ExtentCommand;
import dev.ashlar.protocol.message.ExtentCommand.Allocation;
import dev.ashlar.protocol.message.ExtentReply;
import dev.ashlar.protocol.message.ExtentRequest;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.Message;
import dev.ashlar.protocol.security.IdentityRole;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.function.Function;
import java.util.stream.LongStream;

/** A state machine on a store, with a clock that only the test moves. */
final class StateFixture implements AutoCloseable {
  static final long CLIENT = 0x0c11e47;
  static final Tokens TOKENS =
      (chunk, version, rights, epoch, group) ->
          new BlockToken(chunk, version, rights, epoch, group, 1, 1, new byte[] {1});

  record Entry(LogCommand command, long timeNs) {}

  final List<Entry> log = new ArrayList<>();
  final KeyValueStore store;
  final Policy policy;
  long nowNs = 1_000_000_000L;

  /** The session that {@link #ask} uses. */
  long session = CLIENT;

  /** The most rows that one entry has touched. */
  long maxRows;

  /** Runs before each further entry of a command that takes several. */
  Runnable betweenSteps = () -> {};

  MetadataState state = new MetadataState();
  private final Map<Long, Long> sequences = new HashMap<>();
  private final Map<Long, Function<ClientCommand, LogCommand>> senders = new HashMap<>();
  private long index;

  /** A new cluster, which is at the newest feature level. */
  StateFixture(KeyValueStore store, String policy) {
    this(store, policy, FeatureLevel.LATEST);
  }

  /** For tests whose subject is an old feature level, or the upgrade from it. */
  StateFixture(KeyValueStore store, String policy, int level) {
    this.store = store;
    this.policy = Policy.parse(policy);
    apply(new LogCommand.InitCluster(77, policy, 1, new byte[] {1, 2, 3}));
    if (level > OldLevel.INITIAL) {
      raiseLevel(level);
    }
  }

  /** Also does the leader's part that turns on quotas and snapshots. */
  void raiseLevel(int level) {
    done(apply(new ContentLogCommand.RaiseLevel(level)));
    if (level >= OldLevel.QUOTAS) {
      done(apply(new ContentLogCommand.CountUsage()));
    }
  }

  /** Gives the later commands of a client these credentials. */
  void identify(long client, Caller caller, IdentityRole role) {
    senders.put(client, command -> new AccessCommand.Authenticated(caller, command, role));
  }

  /** Adds servers s0, s1, ... with disks 100, 101, ..., and one group on the first disks. */
  StateFixture withGroup() {
    servers(policy.width(), 1);
    group(firstDisks());
    open(CLIENT);
    return this;
  }

  void servers(int servers, int disksEach) {
    for (int s = 0; s < servers; s++) {
      apply(new LogCommand.RegisterServer("s" + s, "host" + s + ":1", "", 0));
      for (int d = 0; d < disksEach; d++) {
        apply(
            new LogCommand.RegisterDisk(
                100 + s * disksEach + d, "s" + s, "/d" + d, "", 1L << 40, false));
      }
    }
  }

  long[] firstDisks() {
    long[] disks = new long[policy.width()];
    Arrays.setAll(disks, i -> 100 + i);
    return disks;
  }

  long group(long... disks) {
    done(apply(new LogCommand.CreateGroup(policy.toString(), disks)));
    return topology().groups().lastKey();
  }

  /** Applies a command to its end, as the leader does. */
  Message apply(LogCommand command) {
    Message reply = step(command);
    while (reply.equals(Continuations.UNFINISHED)) {
      betweenSteps.run();
      reply = step(new ContentLogCommand.Continue(Continuations.ownerOf(command)));
    }
    return reply;
  }

  /** Drops unreferenced extents, as the leader does when no reader pins them. */
  void reclaim() {
    ReclaimPlanner planner = new ReclaimPlanner(new ReadPins(0, () -> nowNs));
    for (List<LogCommand> plan = tables(planner::plan);
        !plan.isEmpty();
        plan = tables(planner::plan)) {
      plan.forEach(command -> done(apply(command)));
    }
  }

  /** Finishes all continuations. */
  void settle() {
    while (rows(Keys.Table.CONTINUATIONS.key()) > 0) {
      apply(new ContentLogCommand.Continue(tables(t -> Continuations.owners(t, 1)).getFirst()));
    }
  }

  /** Applies one entry. */
  Message step(LogCommand command) {
    try (CountingTxn txn = new CountingTxn(store.write())) {
      Message reply = state.apply(txn, command, nowNs);
      log.add(new Entry(command, nowNs));
      maxRows = Math.max(maxRows, txn.rows());
      txn.setApplied(new Applied(1, ++index));
      txn.commit();
      return reply;
    }
  }

  void open(long client) {
    done(client(client, new Command.OpenSession("test")));
  }

  ClientCommand numbered(long client, Command command) {
    long seq = sequences.merge(client, 1L, Long::sum);
    return new ClientCommand(client, seq, seq, command, "");
  }

  Message client(long client, Command command) {
    return apply(senders.getOrDefault(client, plain -> plain).apply(numbered(client, command)));
  }

  Message ask(Command command) {
    return client(session, command);
  }

  static void done(Message reply) {
    assertEquals(new MasterReply.Done(), reply);
  }

  static void refused(ErrorCode code, Message reply) {
    assertEquals(
        code,
        assertInstanceOf(ErrorReply.class, reply, () -> "expected " + code + " but got " + reply)
            .code());
  }

  static Attr attr(Message reply) {
    return assertInstanceOf(MasterReply.AttrReply.class, reply).attr();
  }

  static MasterReply.Opened opened(Message reply) {
    return assertInstanceOf(MasterReply.Opened.class, reply);
  }

  static List<ChunkPlace> allocated(Message reply) {
    return assertInstanceOf(MasterReply.Allocated.class, reply).chunks();
  }

  long mkdir(long parent, String name) {
    return attr(ask(new Command.Mkdir(parent, name, 0755, 0, 0))).inode();
  }

  /** Creates a closed, empty file. */
  long touch(long parent, String name) {
    MasterReply.Opened o = create(parent, name);
    done(ask(new Command.ReleaseLease(o.attr().inode(), o.epoch())));
    return o.attr().inode();
  }

  MasterReply.Opened create(long parent, String name) {
    return opened(ask(new Command.Create(parent, name, 0644, 0, 0, true, "")));
  }

  List<ChunkPlace> allocate(MasterReply.Opened o, int first, int count, boolean fresh, long group) {
    long[] groups = new long[count];
    Arrays.fill(groups, group);
    return allocated(
        ask(
            new Command.Allocate(
                o.attr().inode(), o.epoch(), first, count, fresh, new long[0], groups)));
  }

  /** Returns a writer's result with all blocks sealed, except those in the mask {@code lost}. */
  CommittedChunk sealed(ChunkPlace p, long length, long lost) {
    long member = 0;
    long replacement = 0;
    int[] roots = new int[p.blocks().size()];
    for (int i = 0; i < roots.length; i++) {
      roots[i] = root(p.chunk(), p.version(), i);
      BlockPlace b = p.blocks().get(i);
      if ((lost & 1L << i) == 0) {
        member |= b.replacement() ? 0 : 1L << i;
        replacement |= b.replacement() ? 1L << i : 0;
      }
    }
    return new CommittedChunk(
        p.index(),
        p.chunk(),
        p.version(),
        length,
        p.group(),
        p.groupEpoch(),
        member,
        replacement,
        roots);
  }

  static int root(long chunk, long version, int index) {
    return (int) (chunk * 1000 + version * 100 + index + 7);
  }

  Message commit(MasterReply.Opened o, long size, boolean release, CommittedChunk... chunks) {
    return ask(
        new Command.Commit(
            o.attr().inode(), o.epoch(), List.of(chunks), size, 5, Command.Link.NONE, release));
  }

  /** A committed, closed file of whole chunks, written as a client of the cluster's level does. */
  long file(long parent, String name, int chunks, long group) {
    MasterReply.Opened o = create(parent, name);
    long inode = o.attr().inode();
    long bytes = policy.chunkBytes();
    if (tables(Tables::level) < OldLevel.QUOTAS) {
      attr(
          commit(
              o,
              chunks * bytes,
              true,
              allocate(o, 0, chunks, true, group).stream()
                  .map(p -> sealed(p, bytes, 0))
                  .toArray(CommittedChunk[]::new)));
      return inode;
    }
    Allocation all =
        Allocation.of(policy.toString(), 0, chunks, false)
            .withGroups(LongStream.generate(() -> group).limit(chunks).toArray());
    List<ChunkPlace> places =
        allocated(ask(new ExtentCommand.AllocateChunks(inode, o.epoch(), all, new int[0], null)));
    CommitFiles.File content =
        new CommitFiles.File(
            new CommitFiles.Leased(inode, o.epoch(), ExtentCommand.LATEST, true),
            places.stream()
                .map(p -> new ExtentCommand.Edit(p.index() * bytes, bytes, p.index(), 0))
                .toList(),
            chunks * bytes,
            5,
            null);
    List<CommittedChunk> sealed = places.stream().map(p -> sealed(p, bytes, 0)).toList();
    assertInstanceOf(
        ExtentReply.FilesCommitted.class,
        ask(new CommitFiles(inode, o.epoch(), 0, sealed, List.of(content), Allocation.NONE)));
    return inode;
  }

  <T> T read(Function<ReadTxn, T> query) {
    try (ReadTxn txn = store.read()) {
      return query.apply(txn);
    }
  }

  <T> T tables(Function<Tables, T> query) {
    return read(txn -> query.apply(SnapshotView.tables(txn)));
  }

  /** A query that may fail. */
  interface Query<Q, T> {
    T on(Q queries) throws Exception;
  }

  <T> T query(Query<NamespaceQueries, T> query) {
    return query(NamespaceQueries::new, query);
  }

  <Q, T> T query(Function<Tables, Q> open, Query<Q, T> query) {
    return tables(t -> {
      try {
        return query.on(open.apply(t));
      } catch (Exception e) {
        throw new AssertionError(e);
      }
    });
  }

  /** The chunks of a file with their places for a reader, in the order of its extents. */
  List<ChunkPlace> places(long inode, ClusterView view) {
    var all = new ExtentRequest.GetExtents(inode, ExtentCommand.LATEST, 0, Long.MAX_VALUE, 100, 0);
    return tables(t -> new ExtentQueries(t, view, TOKENS).extents(all)).chunks().stream()
        .map(ExtentReply.Chunk::place)
        .toList();
  }

  Topology topology() {
    return tables(Topology::load);
  }

  Rows.GroupRow group(long id) {
    return Objects.requireNonNull(topology().groups().get(id));
  }

  Rows.ChunkRow chunk(long inode, int chunkIndex) {
    long offset = chunkIndex * policy.chunkBytes();
    return tables(t -> {
      long version = t.inode(inode).attr().version();
      return t.chunkOf(
          new ExtentView(t).page(inode, version, offset, offset + 1, 1).extents().getFirst());
    });
  }

  int rows(byte[] prefix) {
    Integer rows = tables(t -> t.keys(prefix, Integer.MAX_VALUE).size());
    return rows;
  }

  boolean exists(long inode) {
    Boolean exists = tables(t -> t.inode(inode) != null);
    return exists;
  }

  long storedMask(long length) {
    return BlockLayout.storedMask(policy, length);
  }

  @Override
  public void close() {
    store.close();
  }

  /** The version that an allocation of level 1 extends, whose place another field has taken. */
  static long base(ChunkPlace allocated) {
    return allocated.lostBlocks();
  }
}
