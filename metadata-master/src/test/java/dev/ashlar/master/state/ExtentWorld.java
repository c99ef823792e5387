package dev.ashlar.master.state;

import static org.junit.jupiter.api.Assertions.assertInstanceOf;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.master.leader.content.ReclaimPlanner;
import dev.ashlar.master.leader.lease.ReadPins;
import dev.ashlar.master.placement.ClusterView;
import dev.ashlar.master.placement.Health;
import dev.ashlar.master.query.ExtentQueries;
import dev.ashlar.master.state.log.ContentLogCommand;
import dev.ashlar.master.state.log.LogCommand;
import dev.ashlar.master.state.migration.Migration;
import dev.ashlar.master.state.table.OldLevel;
import dev.ashlar.master.state.table.SnapshotView;
import dev.ashlar.master.store.KeyValueStore;
import dev.ashlar.master.store.ReadTxn;
import dev.ashlar.protocol.FeatureLevel;
import dev.ashlar.protocol.message.ChunkPlace;
import dev.ashlar.protocol.message.Command;
import dev.ashlar.protocol.message.CommitFiles;
import dev.ashlar.protocol.message.CommittedChunk;
import dev.ashlar.protocol.message.ExtentCommand;
import dev.ashlar.protocol.message.ExtentCommand.AllocateChunks;
import dev.ashlar.protocol.message.ExtentCommand.Allocation;
import dev.ashlar.protocol.message.ExtentCommand.CommitExtents;
import dev.ashlar.protocol.message.ExtentCommand.Edit;
import dev.ashlar.protocol.message.ExtentCommand.Move;
import dev.ashlar.protocol.message.ExtentCommand.Relocate;
import dev.ashlar.protocol.message.ExtentReply.Extent;
import dev.ashlar.protocol.message.ExtentReply.Extents;
import dev.ashlar.protocol.message.ExtentRequest;
import dev.ashlar.protocol.message.ExtentRequest.GetExtents;
import dev.ashlar.protocol.message.ExtentRequest.Pin;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.Message;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Function;
import java.util.stream.LongStream;

/**
 * A state machine at level 1 with two policies, and the chunks that its writers made. Content is
 * modelled in units: each written unit is a unique number, and a hole reads as 0.
 */
final class ExtentWorld implements AutoCloseable {
  static final long UNIT = 1_024;
  static final String MIRROR = "mirror-2-16k-16k";
  static final String CODED = "rs-2-1-16k-16k";
  static final ClusterView VIEW =
      _ -> new ClusterView.DiskView(Health.UP, "host:1", 1L << 40, 1L << 40);
  static final long TERM_NS = 15_000_000_000L;

  final StateFixture w;
  ReadPins pins;
  private ReclaimPlanner planner;
  private final Map<List<Long>, long[]> written = new HashMap<>();
  private long lastUnit;

  ExtentWorld(KeyValueStore store) {
    w = new StateFixture(store, MIRROR, OldLevel.INITIAL).withGroup();
    w.servers(3, 1);
    StateFixture.done(w.apply(new LogCommand.CreateGroup(CODED, new long[] {100, 101, 102})));
    failOver();
  }

  void failOver() {
    pins = new ReadPins(TERM_NS, () -> w.nowNs);
    planner = new ReclaimPlanner(pins);
  }

  void upgrade() {
    w.raiseLevel(FeatureLevel.LATEST);
  }

  /** Upgrades without counting the files for quotas and snapshots, which the test must do. */
  void upgradeToSteps(int budget) {
    w.state = new MetadataState(budget);
    StateFixture.done(w.apply(new ContentLogCommand.RaiseLevel(FeatureLevel.LATEST)));
  }

  List<LogCommand> planReclaim() {
    return w.tables(planner::plan);
  }

  /** Completes the migrations, as a leader does before it reclaims anything. */
  void migrate() {
    while (w.tables(Migration::next).isPresent()) {
      Migration next = w.tables(Migration::next).orElseThrow();
      StateFixture.done(w.apply(w.tables(next::step)));
    }
  }

  /** Lets a term pass in which only these pins are renewed, and reclaims all that is possible. */
  void reclaim(Pin... renewed) {
    w.nowNs += TERM_NS;
    for (Pin pin : renewed) {
      pins.pin(pin.inode(), pin.version());
    }
    for (List<LogCommand> plan = planReclaim(); !plan.isEmpty(); plan = planReclaim()) {
      plan.forEach(c -> StateFixture.done(w.apply(c)));
    }
  }

  static long group(String policy) {
    return policy.equals(MIRROR) ? 1 : 2;
  }

  long[] units(int count) {
    return LongStream.generate(() -> ++lastUnit).limit(count).toArray();
  }

  CommittedChunk seal(ChunkPlace p, long[] units) {
    written.put(List.of(p.chunk(), p.version()), units);
    int width = p.blocks().size();
    return new CommittedChunk(
        p.index(),
        p.chunk(),
        p.version(),
        units.length * UNIT,
        p.group(),
        p.groupEpoch(),
        (1L << width) - 1,
        0,
        new int[width]);
  }

  CommittedChunk write(MasterReply.Opened file, String policy, int slot, long[] units) {
    Allocation one = Allocation.of(policy, slot, 1, false).withGroups(new long[] {group(policy)});
    return seal(
        StateFixture.allocated(
                w.ask(new AllocateChunks(file.attr().inode(), file.epoch(), one, new int[0], null)))
            .getFirst(),
        units);
  }

  static CommitExtents commit(
      MasterReply.Opened file, long size, List<CommittedChunk> chunks, List<Edit> edits) {
    return new CommitExtents(
        file.attr().inode(),
        file.epoch(),
        ExtentCommand.LATEST,
        0,
        chunks,
        edits,
        size,
        0,
        Command.Link.NONE,
        false,
        Allocation.NONE);
  }

  /** Builds the commit of the single file under which the chunks are staged. */
  static CommitFiles commit(
      MasterReply.Opened file,
      long size,
      List<CommittedChunk> chunks,
      List<Edit> edits,
      CommitFiles.Name name) {
    long inode = file.attr().inode();
    CommitFiles.Leased target =
        new CommitFiles.Leased(inode, file.epoch(), ExtentCommand.LATEST, false);
    return new CommitFiles(
        inode,
        file.epoch(),
        0,
        chunks,
        List.of(new CommitFiles.File(target, edits, size, 0, name)),
        Allocation.NONE);
  }

  /** Builds the commit of a pack whose chunk, in slot 0, has these units. */
  CommitFiles pack(long[] units, CommitFiles.File... files) {
    MasterReply.Opened staging = stage(1);
    return new CommitFiles(
        staging.attr().inode(),
        staging.epoch(),
        0,
        List.of(seal(staging.chunks().getFirst(), units)),
        List.of(files),
        Allocation.NONE);
  }

  <T> T ask(Class<T> type, Command command) {
    Message reply = w.ask(command);
    return assertInstanceOf(type, reply, reply::toString);
  }

  MasterReply.Opened stage(int chunks) {
    return StateFixture.opened(
        w.ask(
            new Command.Stage(
                0, 0, 0, 0, MIRROR, chunks, LongStream.generate(() -> 1).limit(chunks).toArray())));
  }

  <T> T query(Function<ExtentQueries, T> query) {
    return w.read(
        txn -> query.apply(new ExtentQueries(SnapshotView.tables(txn), VIEW, StateFixture.TOKENS)));
  }

  Extents extents(long inode) {
    return query(q ->
        q.extents(
            new GetExtents(
                inode, ExtentCommand.LATEST, 0, Long.MAX_VALUE, ExtentRequest.MAX_LIMIT, 0)));
  }

  /** Reads {@code units} units of a version, in pages of {@code limit} extents. */
  long[] read(long inode, long version, int units, int limit) {
    long[] content = new long[units];
    for (long offset = 0; offset < Long.MAX_VALUE; ) {
      GetExtents request = new GetExtents(inode, version, offset, Long.MAX_VALUE, limit, 0);
      Extents page = query(q -> q.extents(request));
      for (Extent e : page.extents()) {
        assertTrue(e.offset() >= offset && e.end() <= page.end(), "extents overlap");
        copy(
            page.chunks().get(e.chunk()).place(), e.chunkOffset(), content, e.offset(), e.length());
        offset = e.end();
      }
      assertTrue(page.end() > request.offset(), "paging makes no progress");
      offset = page.end();
    }
    return content;
  }

  void copy(ChunkPlace from, long chunkOffset, long[] to, long offset, long length) {
    System.arraycopy(
        written.get(List.of(from.chunk(), from.version())),
        (int) (chunkOffset / UNIT),
        to,
        (int) (offset / UNIT),
        (int) (length / UNIT));
  }

  /** Copies the first extents of a file into one chunk, as the compactor does. */
  Relocate compact(long inode, int skip) {
    Extents page = extents(inode);
    long[] units = new long[16];
    List<Move> moves = new ArrayList<>();
    long filled = 0;
    for (Extent e : page.extents().stream().skip(skip).toList()) {
      long length = Math.min(e.length(), units.length * UNIT - filled);
      if (length > 0) {
        ChunkPlace from = page.chunks().get(e.chunk()).place();
        copy(from, e.chunkOffset(), units, filled, length);
        moves.add(
            new Move(
                from.group(), from.chunk(), from.version(), e.chunkOffset(), length, 0, filled));
        filled += length;
      }
    }
    MasterReply.Opened scratch = stage(0);
    return new Relocate(
        scratch.attr().inode(),
        scratch.epoch(),
        List.of(write(scratch, page.attr().policy(), 0, units)),
        moves);
  }

  void checkTables() {
    try (ReadTxn txn = w.store.read()) {
      Invariants.check(txn);
    }
  }

  @Override
  public void close() {
    w.close();
  }
}
