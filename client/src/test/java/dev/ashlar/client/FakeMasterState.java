package dev.ashlar.client;

import dev.ashlar.client.internal.buffer.RangeMap;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.BlockKey;
import dev.ashlar.protocol.BlockLayout;
import dev.ashlar.protocol.BlockToken;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.FeatureLevel;
import dev.ashlar.protocol.Policy;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.BlockPlace;
import dev.ashlar.protocol.message.ChunkPlace;
import dev.ashlar.protocol.message.Command;
import dev.ashlar.protocol.message.CommitFiles;
import dev.ashlar.protocol.message.CommittedChunk;
import dev.ashlar.protocol.message.ErrorReply;
import dev.ashlar.protocol.message.ExtentCommand;
import dev.ashlar.protocol.message.ExtentReply;
import dev.ashlar.protocol.message.ExtentRequest;
import dev.ashlar.protocol.message.FeatureReply;
import dev.ashlar.protocol.message.FeatureRequest;
import dev.ashlar.protocol.message.FileType;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.MasterRequest;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.TreeMap;
import java.util.function.IntFunction;
import org.jspecify.annotations.Nullable;

/**
 * The state of a fake master: sessions, file contents and one flat root directory. It rejects
 * requests that violate the protocol.
 */
final class FakeMasterState {
  /** A chunk, committed or staged. */
  private static final class Chunk {
    long id;
    long version;
    long stored;
    long valid;
    long group;
    List<Integer> servers = List.of();
    long present;
    int[] roots = new int[0];
    String policy = "";
  }

  private static final class File {
    Attr attr = new Attr(0, FileType.FILE, 0, 0, 0, 0, 0, 0, 0, 0, 0, "");
    long epoch;
    final TreeMap<Integer, Chunk> chunks = new TreeMap<>();
    final TreeMap<Integer, Chunk> staged = new TreeMap<>();
    final RangeMap<Piece> extents = new RangeMap<>();
  }

  private record Piece(long offset, long end, Chunk chunk, long chunkOffset)
      implements RangeMap.Range<Piece> {
    @Override
    public Piece slice(long from, long to) {
      return new Piece(from, to, chunk, chunkOffset + from - offset);
    }
  }

  private record Result(MasterReply reply) {}

  private final List<FakeChunkServer> servers;
  private final Policy policy;
  private final NavigableMap<Long, File> files = new TreeMap<>();
  private final Map<String, Long> names = new TreeMap<>();
  private final Map<Long, Map<Long, Result>> sessions = new HashMap<>();
  private long nextInode = 2;
  private long nextChunk = 1;
  private long nextEpoch = 1;
  private int nextServer;
  private int largestCommit;

  volatile int supportedLevel = FeatureLevel.LATEST;
  private IntFunction<Long> placed = index -> -1L;
  private final List<MasterRequest.ReportBad> reports = new ArrayList<>();
  private final Map<String, Integer> counts = new HashMap<>();

  FakeMasterState(List<FakeChunkServer> servers, Policy policy) {
    this.servers = servers;
    this.policy = policy;
  }

  synchronized MasterReply answer(MasterRequest request) throws AshlarException {
    counts.merge(request.getClass().getSimpleName(), 1, Integer::sum);
    return switch (request) {
      case MasterRequest.Submit s -> submit(s);
      case MasterRequest.Lookup l -> new MasterReply.AttrReply(named(l.name()).attr);
      case MasterRequest.GetAttr g -> new MasterReply.AttrReply(file(g.inode()).attr);
      case MasterRequest.Resolve r ->
          new MasterReply.Resolved(
              named(r.path().substring(1)).attr, Attr.ROOT, r.path().substring(1));
      case FeatureRequest.GetFeatures _ ->
          new FeatureReply.Features(supportedLevel, supportedLevel, false, 0);
      case ExtentRequest.GetExtents g -> extents(file(g.inode()));
      case ExtentRequest.OpenExtents o -> extents(named(o.path().substring(1)));
      case ExtentRequest.Renew r -> alive(r.epochs());
      case MasterRequest.ReportBad r -> {
        reports.add(r);
        yield new MasterReply.Done();
      }
      default ->
          throw new AshlarException(ErrorCode.UNSUPPORTED_VERSION, "not in this test: " + request);
    };
  }

  private MasterReply alive(long[] epochs) {
    return new MasterReply.Alive(
        Arrays.stream(epochs)
            .filter(epoch -> files.values().stream().noneMatch(f -> f.epoch == epoch))
            .toArray());
  }

  private MasterReply submit(MasterRequest.Submit s) throws AshlarException {
    if (s.command() instanceof Command.OpenSession) {
      check(s.seq() == 1, "a session is opened with number 1");
      sessions.computeIfAbsent(s.client(), c -> new HashMap<>());
      return new MasterReply.Done();
    }
    Map<Long, Result> session = sessions.get(s.client());
    if (session == null) {
      throw new AshlarException(ErrorCode.SESSION_EXPIRED, "session " + s.client() + " is unknown");
    }
    check(s.ackedBelow() <= s.seq(), "the command itself is not answered yet");
    session.keySet().removeIf(seq -> seq < s.ackedBelow());
    Result known = session.get(s.seq());
    if (known != null) {
      return known.reply;
    }
    MasterReply reply = apply(s.command());
    session.put(s.seq(), new Result(reply));
    return reply;
  }

  /**
   * Sets the mask of the blocks that get a disk, by chunk index. It is evaluated at each
   * allocation.
   */
  synchronized void placed(IntFunction<Long> mask) {
    placed = mask;
  }

  synchronized void expireSessions() {
    sessions.clear();
    files.values().forEach(f -> f.epoch = 0);
  }

  private MasterReply apply(Command command) throws AshlarException {
    counts.merge(command.getClass().getSimpleName(), 1, Integer::sum);
    return switch (command) {
      case Command.Stage s -> stage(s.policy(), s.chunks());
      case Command.Create c -> {
        if (names.containsKey(c.name()) && c.exclusive()) {
          throw new AshlarException(ErrorCode.EXISTS, c.name() + " exists");
        }
        if (!names.containsKey(c.name())) {
          MasterReply.Opened created = stage(c.policy(), 0);
          names.put(c.name(), created.attr().inode());
          yield created;
        }
        yield acquire(named(c.name()));
      }
      case Command.AcquireLease a -> acquire(file(a.inode()));
      case ExtentCommand.AllocateChunks a -> {
        File file = leased(a.inode(), a.epoch());
        Arrays.stream(a.discardSlots()).forEach(file.staged::remove);
        yield new MasterReply.Allocated(allocate(file, a.allocation()));
      }
      case CommitFiles c -> commitFiles(c);
      case Command.ReleaseLease r -> {
        File file = leased(r.inode(), r.epoch());
        file.epoch = 0;
        file.staged.clear();
        yield new MasterReply.Done();
      }
      case Command.Truncate t -> truncate(t);
      case Command.Unlink u -> {
        names.remove(u.name());
        yield new MasterReply.Done();
      }
      case Command.CloseSession _ -> new MasterReply.Done();
      default -> throw new AshlarException(ErrorCode.INVALID, "not in this test: " + command);
    };
  }

  private MasterReply.Opened stage(String policyText, int chunks) throws AshlarException {
    File file = new File();
    file.epoch = nextEpoch++;
    String text = policyText.isEmpty() ? policy.toString() : policyText;
    file.attr = new Attr(nextInode++, FileType.FILE, 0644, 0, 0, 0, 0, 1, 0, 0, 0, text);
    files.put(file.attr.inode(), file);
    List<ChunkPlace> places = new ArrayList<>();
    for (int i = 0; i < chunks; i++) {
      places.add(allocate(file, i, false));
    }
    return new MasterReply.Opened(file.attr, file.epoch, places);
  }

  private MasterReply.Opened acquire(File file) throws AshlarException {
    if (file.epoch != 0) {
      throw new AshlarException(ErrorCode.LEASE_LOST, "somebody else holds the lease");
    }
    file.epoch = nextEpoch++;
    return new MasterReply.Opened(file.attr, file.epoch, List.of());
  }

  private ChunkPlace allocate(File file, int index, boolean elsewhere) throws AshlarException {
    Policy p = Policy.parse(file.attr.policy());
    Chunk chunk = new Chunk();
    chunk.policy = p.toString();
    chunk.id = nextChunk++;
    chunk.version = 1;
    List<Integer> on = new ArrayList<>();
    if (elsewhere) {
      nextServer++;
    }
    for (int i = 0; i < p.width(); i++) {
      on.add((nextServer + i) % servers.size());
    }
    chunk.group = nextServer + 1L;
    chunk.servers = on;
    file.staged.put(index, chunk);
    return place(index, chunk, placed.apply(index), file.epoch);
  }

  private ChunkPlace place(int index, Chunk chunk, long present, long epoch) {
    List<BlockPlace> places = new ArrayList<>();
    for (int i = 0; i < chunk.servers.size(); i++) {
      FakeChunkServer server = servers.get(chunk.servers.get(i));
      places.add(
          (present >> i & 1) == 1
              ? new BlockPlace(server.address(), server.disk(), false)
              : BlockPlace.NOWHERE);
    }
    BlockToken token =
        new BlockToken(
            chunk.id, chunk.version, 3, epoch, chunk.group, Long.MAX_VALUE, 1, new byte[32]);
    return new ChunkPlace(
        index,
        chunk.id,
        chunk.version,
        0,
        chunk.stored,
        chunk.valid,
        chunk.group,
        1,
        places,
        chunk.roots,
        token);
  }

  private List<ChunkPlace> allocate(File file, ExtentCommand.Allocation a) throws AshlarException {
    List<ChunkPlace> places = new ArrayList<>();
    for (int i = 0; i < a.count(); i++) {
      places.add(allocate(file, a.firstSlot() + i, a.avoidGroups().length > 0));
    }
    return places;
  }

  private MasterReply commitFiles(CommitFiles c) throws AshlarException {
    largestCommit = Math.max(largestCommit, c.chunks().size());
    File staging = new File();
    Map<Integer, Chunk> chunks = Map.of();
    if (c.inode() != 0) {
      staging = leased(c.inode(), c.epoch());
      chunks = new HashMap<>(staging.staged);
      commitChunks(staging, c.chunks());
    }
    counts.merge(c.isPack() ? "CommitPack" : "Commit", 1, Integer::sum);
    List<MasterReply.PackedOutcome> outcomes = new ArrayList<>();
    for (CommitFiles.File next : c.files()) {
      try {
        outcomes.add(new MasterReply.PackedOutcome(commitFile(next, chunks), null));
      } catch (AshlarException e) {
        if (!c.isPack()) {
          throw e;
        }
        outcomes.add(new MasterReply.PackedOutcome(null, new ErrorReply(e.code(), e.getMessage())));
      }
    }
    return new ExtentReply.FilesCommitted(
        outcomes, new ExtentReply.Usage(0, 0, 0, 0), allocate(staging, c.next()));
  }

  private Attr commitFile(CommitFiles.File next, Map<Integer, Chunk> chunks)
      throws AshlarException {
    CommitFiles.Name name = next.name();
    if (name != null
        && !name.condition().equals(CommitFiles.Condition.ANY)
        && names.containsKey(name.name())) {
      throw new AshlarException(ErrorCode.EXISTS, name.name() + " exists");
    }
    File file =
        switch (next.target()) {
          case CommitFiles.Delegated _ -> throw new AssertionError("This fake delegates nothing");
          case CommitFiles.Leased target -> leased(target.inode(), target.epoch());
          case CommitFiles.Created target -> file(stage(target.policy(), 0).attr().inode());
        };
    for (ExtentCommand.Edit edit : next.edits()) {
      file.extents.remove(edit.offset(), edit.offset() + edit.length());
      if (edit.slot() != ExtentCommand.Edit.HOLE) {
        Chunk chunk = chunks.get(edit.slot());
        file.extents.put(
            new Piece(edit.offset(), edit.offset() + edit.length(), chunk, edit.chunkOffset()));
        file.chunks.put((int) (edit.offset() / Policy.parse(chunk.policy).chunkBytes()), chunk);
      }
    }
    file.extents.remove(next.size(), Long.MAX_VALUE);
    file.attr =
        changed(file.attr, name == null ? file.attr.links() : 1, next.size(), next.modifiedNs());
    if (name != null) {
      names.put(name.name(), file.attr.inode());
    }
    if (!(next.target() instanceof CommitFiles.Leased target) || target.release()) {
      file.epoch = 0;
      file.staged.clear();
    }
    return file.attr;
  }

  private MasterReply extents(File file) {
    List<ExtentReply.Extent> listed = new ArrayList<>();
    List<ExtentReply.Chunk> chunks = new ArrayList<>();
    for (Piece piece : file.extents.toList()) {
      listed.add(
          new ExtentReply.Extent(piece.offset, piece.length(), chunks.size(), piece.chunkOffset));
      int index = (int) (piece.offset / Policy.parse(piece.chunk.policy).chunkBytes());
      chunks.add(
          new ExtentReply.Chunk(
              piece.chunk.policy, place(index, piece.chunk, piece.chunk.present, 0), false));
    }
    return new ExtentReply.Extents(
        file.attr, file.attr.version(), listed, chunks, Long.MAX_VALUE, FeatureLevel.LATEST);
  }

  private static Attr changed(Attr a, int links, long size, long modifiedNs) {
    return new Attr(
        a.inode(),
        a.type(),
        a.mode(),
        0,
        0,
        links,
        size,
        a.version() + 1,
        0,
        modifiedNs == 0 ? System.currentTimeMillis() * 1_000_000 : modifiedNs,
        0,
        a.policy());
  }

  private void commitChunks(File file, List<CommittedChunk> chunks) throws AshlarException {
    Policy p = Policy.parse(file.attr.policy());
    for (CommittedChunk done : chunks) {
      Chunk staged = file.staged.get(done.index());
      if (staged == null
          || staged.id != done.chunk()
          || staged.version != done.version()
          || staged.group != done.group()) {
        throw new AshlarException(
            ErrorCode.CONFLICT, "chunk " + done.index() + " does not match the staged chunk");
      }
      long mask = done.onMember() | done.onReplacement();
      check(Long.bitCount(mask) >= p.minimumBlocks(), "too few blocks of chunk " + done.index());
      for (int i = 0; i < p.width(); i++) {
        long length = BlockLayout.blockLength(p, done.length(), i);
        FakeChunkServer.Block block =
            servers.get(staged.servers.get(i)).block(new BlockKey(done.chunk(), done.version(), i));
        if ((mask >> i & 1) == 1 && length > 0) {
          check(
              block != null
                  && block.sealed
                  && block.data.length == length
                  && block.root() == done.roots()[i],
              "block "
                  + i
                  + " of chunk "
                  + done.index()
                  + " is not sealed with the committed length and root");
        }
        check(length > 0 || done.roots()[i] == 0, "a block without bytes has a root");
      }
      file.staged.remove(done.index());
      staged.stored = done.length();
      staged.valid = done.length();
      staged.present = mask;
      staged.roots = done.roots();
    }
  }

  private MasterReply truncate(Command.Truncate t) throws AshlarException {
    File file = file(t.inode());
    check(file.epoch == t.epoch(), "leased by somebody else");
    long chunkBytes = Policy.parse(file.attr.policy()).chunkBytes();
    file.chunks.keySet().removeIf(index -> index * chunkBytes >= t.size());
    file.chunks.forEach(
        (index, chunk) -> chunk.valid = Math.min(chunk.valid, t.size() - index * chunkBytes));
    file.attr = changed(file.attr, file.attr.links(), t.size(), t.modifiedNs());
    return new MasterReply.AttrReply(file.attr);
  }

  private File file(long inode) throws AshlarException {
    File file = files.get(inode);
    if (file == null) {
      throw new AshlarException(ErrorCode.NOT_FOUND, "no inode " + inode);
    }
    return file;
  }

  private File named(String name) throws AshlarException {
    Long inode = names.get(name);
    if (inode == null) {
      throw new AshlarException(ErrorCode.NOT_FOUND, name + " is not there");
    }
    return file(inode);
  }

  private File leased(long inode, long epoch) throws AshlarException {
    File file = file(inode);
    if (file.epoch != epoch) {
      throw new AshlarException(ErrorCode.LEASE_LOST, "epoch " + epoch + " is closed");
    }
    return file;
  }

  private static void check(boolean good, String what) throws AshlarException {
    if (!good) {
      throw new AshlarException(ErrorCode.CONFLICT, what);
    }
  }

  synchronized @Nullable Integer serverOf(long inode, int chunk, int block) {
    File file = files.get(inode);
    Chunk c = file == null ? null : file.chunks.get(chunk);
    return c == null ? null : c.servers.get(block);
  }

  synchronized long present(long inode, int chunk) {
    File file = files.get(inode);
    Chunk c = file == null ? null : file.chunks.get(chunk);
    return c == null ? 0 : c.present;
  }

  synchronized List<BlockKey> reportedBlocks() {
    return reports.stream().map(MasterRequest.ReportBad::block).toList();
  }

  /** How many requests of this type were received, or commands of this type applied. */
  synchronized int count(String type) {
    return counts.getOrDefault(type, 0);
  }

  synchronized int stagedChunks() {
    return files.values().stream().mapToInt(f -> f.staged.size()).sum();
  }

  /** The largest number of chunks in one commit. */
  synchronized int largestCommit() {
    return largestCommit;
  }
}
