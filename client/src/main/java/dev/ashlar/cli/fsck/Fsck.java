package dev.ashlar.cli.fsck;

import dev.ashlar.cli.FailedException;
import dev.ashlar.cli.Program;
import dev.ashlar.cli.Progress;
import dev.ashlar.cli.transfer.Tasks;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.BlockKey;
import dev.ashlar.protocol.BlockLayout;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.Policy;
import dev.ashlar.protocol.message.BlockPlace;
import dev.ashlar.protocol.message.ChunkPlace;
import dev.ashlar.protocol.message.ChunkReply;
import dev.ashlar.protocol.message.ClusterStatus;
import dev.ashlar.protocol.message.ExtentReply.Chunk;
import dev.ashlar.protocol.message.ExtentReply.ContentPage;
import dev.ashlar.protocol.message.ExtentReply.FileContent;
import dev.ashlar.protocol.message.ExtentRequest.ScanContent;
import dev.ashlar.protocol.message.JournalReply;
import dev.ashlar.protocol.message.MasterReply.BlockFate;
import dev.ashlar.protocol.message.MasterRequest.BlockEntry;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import java.util.function.LongConsumer;
import java.util.function.LongPredicate;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/**
 * Lists all blocks on all disks, then walks all files and looks for every block they need, then
 * asks about the blocks that no file needs. What seems wrong is looked at once more, since the
 * cluster goes on working meanwhile. For one thread; disks are listed and chunks verified by {@link
 * Tasks}.
 *
 * <p>Everything that grows with the data is kept in {@link Scratch}, including the problems of the
 * report: read them before closing this object.
 */
public final class Fsck implements AutoCloseable {
  private static final int PAGE = 1_000;
  private static final int PARALLEL = 8;

  /** How often a chunk is looked at that seems wrong and changes each time. */
  private static final int LOOKS = 5;

  /** How often, and how long after each other, blocks are looked at that no file needs. */
  private static final int GARBAGE_LOOKS = 15;

  private static final Duration BETWEEN_LOOKS = Duration.ofSeconds(1);

  private static final BlockKey START = new BlockKey(Long.MIN_VALUE, 0, 0);

  private final FsckCluster cluster;
  private final Progress progress;
  private final Scratch scratch;
  private final Findings findings;
  private final Map<Long, DiskBlocks> listed = new ConcurrentHashMap<>();
  private final Map<Long, ClusterStatus.Disk> disks = new HashMap<>();
  private final Map<String, String> addresses = new HashMap<>();
  private final Map<String, Policy> policies = new HashMap<>();
  private final AtomicLong verifiedChunks = new AtomicLong();
  private final AtomicLong verifiedBytes = new AtomicLong();
  private final List<Stranger> garbage = new ArrayList<>();

  /** A chunk is checked once, however many files refer to it. */
  private final IdSet checked;

  private final UnreadableChunks unreadable;

  private long files;
  private long chunks;
  private long bytes;
  private long staged;
  private long deleting;

  /**
   * A block that cannot be used.
   *
   * @param gone whether that is known; if not, its disk merely does not answer
   */
  private record Fault(Problem problem, boolean gone) {}

  /** Where a chunk was met, and how it is encoded. */
  private record ChunkUse(String path, int index, Policy policy) {}

  /** A block that no file needs. */
  private record Stranger(long disk, BlockEntry entry) {}

  /**
   * @param listener told of every loss when it is found, and of the first {@link Findings#KEPT}
   *     other problems
   */
  public Fsck(FsckCluster cluster, Progress progress, Consumer<Problem> listener) {
    this(cluster, progress, listener, new Scratch());
  }

  Fsck(FsckCluster cluster, Progress progress, Consumer<Problem> listener, Scratch scratch) {
    this.cluster = cluster;
    this.progress = progress;
    this.scratch = scratch;
    findings = new Findings(scratch, listener);
    checked = new IdSet(scratch);
    unreadable = new UnreadableChunks(scratch);
  }

  /**
   * Returns a selection for {@link #run} of all inodes that {@code source} passes to its argument.
   */
  public LongPredicate select(Consumer<LongConsumer> source) {
    IdSet inodes = new IdSet(scratch);
    source.accept(inodes::add);
    return inodes::contains;
  }

  @Override
  public void close() throws IOException {
    scratch.close();
  }

  /**
   * Checks.
   *
   * @param path for the report
   * @param selected which inodes to check, null for all: then blocks that nothing needs are looked
   *     for too
   * @param verify whether to read every byte
   */
  public FsckReport run(String path, @Nullable LongPredicate selected, boolean verify)
      throws IOException {
    listDisks();
    Tasks verifying =
        new Tasks(PARALLEL, sentence -> taskFailed(Problem.Kind.UNVERIFIED, sentence));
    for (ScanContent request = ScanContent.all(PAGE); request != null; ) {
      ContentPage page = cluster.scanContent(request);
      for (FileContent file : page.files()) {
        if (selected == null || selected.test(file.attr().inode())) {
          file(file, verify, verifying);
        }
      }
      request = page.next();
    }
    verifying.join();
    for (JournalReply.JournalInfo journal : cluster.journals()) {
      if (!journal.problem().isEmpty() && (selected == null || selected.test(journal.inode()))) {
        findings.add(
            new Problem(Problem.Kind.AWAY, journal.path(), -1, "", -1, "", "", journal.problem()));
      }
    }
    scratch.requireIntact();
    if (selected == null) {
      strangers();
    }
    long blocks = listed.values().stream().mapToLong(DiskBlocks::size).sum();
    Map<Problem.Kind, Long> counts = findings.counts();
    return new FsckReport(
        counts.isEmpty(),
        path,
        files,
        chunks,
        blocks,
        bytes,
        staged,
        deleting,
        verify,
        verifiedChunks.get(),
        verifiedBytes.get(),
        counts,
        findings.kept());
  }

  private void taskFailed(Problem.Kind kind, String sentence) {
    if (scratch.isIntact()) { // otherwise the fault is local, and ends the run
      findings.add(new Problem(kind, "", -1, "", -1, "", "", sentence));
    }
  }

  private void listDisks() throws IOException {
    ClusterStatus status = cluster.status();
    status.servers().forEach(s -> addresses.put(s.name(), s.address()));
    Tasks tasks = new Tasks(PARALLEL, sentence -> taskFailed(Problem.Kind.UNREACHABLE, sentence));
    for (ClusterStatus.Disk d : status.disks()) {
      disks.put(d.id(), d);
      if (d.state().equals("up") || d.state().equals("full") || d.state().equals("suspect")) {
        tasks.start(d.server() + ", disk " + Long.toHexString(d.id()), () -> tryList(d));
      }
    }
    tasks.join();
  }

  /** One server that does not answer is no reason to give up the others, as Tasks would. */
  private void tryList(ClusterStatus.Disk disk) throws IOException {
    try {
      list(disk);
    } catch (AshlarException e) {
      findings.add(
          new Problem(
              Problem.Kind.UNREACHABLE,
              "",
              -1,
              "",
              -1,
              disk.server(),
              Long.toHexString(disk.id()),
              Program.explain(e)));
    }
  }

  private void list(ClusterStatus.Disk disk) throws IOException {
    DiskBlocks blocks = new DiskBlocks(scratch);
    BlockKey after = START;
    boolean more = true;
    while (more) {
      ChunkReply.Blocks page = cluster.listBlocks(address(disk.server()), disk.id(), after, PAGE);
      page.blocks().forEach(blocks::add);
      more = page.more() && !page.blocks().isEmpty();
      after = page.blocks().isEmpty() ? after : page.blocks().getLast().block();
    }
    listed.put(disk.id(), blocks);
  }

  private String address(String server) {
    return addresses.getOrDefault(server, server);
  }

  /** The entry of a block on its disk, noted as needed; null if it is not there. */
  private @Nullable BlockEntry find(ChunkPlace c, int i) {
    DiskBlocks blocks = listed.get(c.blocks().get(i).disk());
    long at = blocks == null ? -1 : blocks.find(new BlockKey(c.chunk(), c.version(), i));
    if (blocks == null || at < 0) {
      return null;
    }
    blocks.need(at);
    return blocks.entry(at);
  }

  private void file(FileContent file, boolean verify, Tasks verifying) throws IOException {
    if (!file.continued()) {
      files++;
      bytes += file.attr().size();

      progress.expect(1, 0);
    }
    for (Chunk chunk : file.chunks()) {
      ChunkPlace c = chunk.place();
      ChunkUse use =
          new ChunkUse(
              file.path(), c.index(), policies.computeIfAbsent(chunk.policy(), Policy::parse));
      Problem loss = unreadable.visit(c.chunk(), file.attr().inode());
      if (checked.add(c.chunk())) {
        check(file.attr().inode(), use, c);
        if (verify) {
          progress.expect(0, c.storedLength());
          verifying.start(file.path() + ", chunk " + c.index(), () -> verify(use, c));
        }
      } else if (loss != null) {
        findings.add(problem(loss.kind(), use, c, -1, loss.detail()));
      }
    }
    if (!file.continued()) {
      progress.file();
    }
  }

  private void check(long inode, ChunkUse use, ChunkPlace c) throws IOException {
    chunks++;
    for (Problem p : again(use, c, faults(use, c))) {
      if (p.kind().isLoss()) {
        unreadable.add(c.chunk(), inode, p);
      }
      findings.add(p);
    }
  }

  /** What is wrong with a chunk as far as the lists tell. */
  private List<Fault> faults(ChunkUse use, ChunkPlace c) {
    List<Fault> faults = new ArrayList<>();
    for (int i : stored(use, c)) {
      BlockPlace place = c.blocks().get(i);
      Fault fault =
          !place.exists()
              ? nowhere(use, c, i)
              : !listed.containsKey(place.disk())
                  ? away(use, c, i)
                  : compare(use, c, i, find(c, i));
      if (fault != null) {
        faults.add(fault);
      }
    }
    return faults;
  }

  /** The blocks that a chunk has. */
  private static List<Integer> stored(ChunkUse use, ChunkPlace c) {
    Policy policy = use.policy();
    long stored = BlockLayout.storedMask(policy, c.storedLength());
    return IntStream.range(0, policy.width()).filter(i -> (stored >>> i & 1) != 0).boxed().toList();
  }

  private Fault nowhere(ChunkUse use, ChunkPlace c, int i) {
    String detail = "the block is on no disk and is waiting to be rebuilt";
    return new Fault(problem(Problem.Kind.DEGRADED, use, c, i, detail), true);
  }

  private Fault away(ChunkUse use, ChunkPlace c, int i) {
    String detail = "the block's disk is unreachable";
    return new Fault(problem(Problem.Kind.DEGRADED, use, c, i, detail), false);
  }

  /** Compares a block on its disk, null if it is not there, with what was committed. */
  private @Nullable Fault compare(ChunkUse use, ChunkPlace c, int i, @Nullable BlockEntry entry) {
    if (entry == null) {
      return new Fault(
          problem(Problem.Kind.MISSING, use, c, i, "the disk does not have the block"), true);
    }
    Policy policy = use.policy();
    long length = BlockLayout.blockLength(policy, c.storedLength(), i);
    if (entry.sealed() && entry.length() == length && entry.root() == c.roots()[i]) {
      return null;
    }
    return new Fault(
        problem(
            Problem.Kind.WRONG,
            use,
            c,
            i,
            "the disk has "
                + entry.length()
                + " bytes with root "
                + Integer.toHexString(entry.root())
                + (entry.sealed() ? "" : ", unsealed")
                + ", the writer committed "
                + length
                + " with root "
                + Integer.toHexString(c.roots()[i])),
        true);
  }

  /**
   * Looks at a chunk that seems wrong as it is now: it may have changed since the disks were
   * listed, and again while it was looked at.
   */
  private List<Problem> again(ChunkUse use, ChunkPlace c, List<Fault> suspected)
      throws IOException {
    ChunkPlace seen = c;
    List<Fault> faults = suspected;
    for (int look = 0; look < LOOKS && !faults.isEmpty(); look++) {
      ChunkPlace now = cluster.inspect(c.group(), c.chunk());
      if (now == null) {
        return List.of(); // removed, or cut off meanwhile
      }
      boolean changed = now.version() != seen.version() || !now.blocks().equals(seen.blocks());
      if (look > 0 && !changed) {
        break;
      }
      faults =
          ask(
              use,
              now,
              changed ? stored(use, now) : faults.stream().map(f -> f.problem().block()).toList());
      seen = now;
    }
    return problems(use, seen, faults);
  }

  /** What is wrong with these blocks, each asked for on its server. */
  private List<Fault> ask(ChunkUse use, ChunkPlace c, List<Integer> blocks) {
    List<Fault> faults = new ArrayList<>();
    for (int i : blocks) {
      BlockPlace place = c.blocks().get(i);
      Fault fault =
          !place.exists()
              ? nowhere(use, c, i)
              : !place.reachable() ? away(use, c, i) : ask(use, c, i);
      if (fault != null) {
        faults.add(fault);
      }
    }
    return faults;
  }

  private @Nullable Fault ask(ChunkUse use, ChunkPlace c, int i) {
    BlockPlace place = c.blocks().get(i);
    BlockKey key = new BlockKey(c.chunk(), c.version(), i);
    try {
      ChunkReply.BlockInfo b = cluster.statBlock(place.server(), place.disk(), key);
      return compare(
          use, c, i, new BlockEntry(key, c.group(), b.length(), b.root(), b.epoch(), b.sealed()));
    } catch (AshlarException e) {
      return switch (e.code()) {
        case VERSION_GONE, NOT_FOUND -> compare(use, c, i, null);
        case DISK_FAILED ->
            new Fault(problem(Problem.Kind.MISSING, use, c, i, Program.explain(e)), true);
        case CORRUPT -> new Fault(problem(Problem.Kind.WRONG, use, c, i, Program.explain(e)), true);
        default -> away(use, c, i);
      };
    }
  }

  /** The faults of a chunk, after what they mean together. */
  private List<Problem> problems(ChunkUse use, ChunkPlace c, List<Fault> faults) {
    Policy policy = use.policy();
    List<Problem> problems = new ArrayList<>();
    if (faults.size() > policy.m()) {
      long gone = faults.stream().filter(Fault::gone).count();
      boolean lost = gone > policy.m();
      problems.add(
          problem(
              lost ? Problem.Kind.LOST : Problem.Kind.AWAY,
              use,
              c,
              -1,
              (lost
                      ? gone + " of " + stored(use, c).size() + " blocks cannot be used"
                      : faults.size()
                          + " of "
                          + stored(use, c).size()
                          + " blocks are unavailable, "
                          + (faults.size() - gone)
                          + " of them only because their servers do not answer")
                  + ", and "
                  + policy
                  + " tolerates "
                  + policy.m()
                  + " losses"));
    }
    faults.forEach(f -> problems.add(f.problem()));
    return problems;
  }

  /** Reads a chunk where it is now: it may have moved or changed since it was listed. */
  private void verify(ChunkUse use, ChunkPlace listed) throws IOException {
    ChunkPlace c = listed;
    for (int look = 1; c != null; look++) { // null: removed, or cut off meanwhile
      try {
        verified(use, c, cluster.verify(use.policy().toString(), c));
        return;
      } catch (AshlarException e) {
        boolean gone = e.code() == ErrorCode.VERSION_GONE || e.code() == ErrorCode.NOT_FOUND;
        if (!gone || look == LOOKS) {
          verified(use, c, List.of(Program.explain(e)));
          return;
        }
        c = cluster.inspect(c.group(), c.chunk());
      }
    }
  }

  private void verified(ChunkUse use, ChunkPlace c, List<String> wrong) {
    wrong.forEach(w -> findings.add(problem(Problem.Kind.UNVERIFIED, use, c, -1, w)));
    long length = 0;
    Policy policy = use.policy();
    for (int i = 0; i < policy.width(); i++) {
      length += BlockLayout.blockLength(policy, c.storedLength(), i);
    }
    verifiedChunks.incrementAndGet();
    verifiedBytes.addAndGet(length);
    progress.bytes(c.validLength());
  }

  /** Blocks that no file needs. */
  private void strangers() throws IOException {
    for (Map.Entry<Long, DiskBlocks> e : listed.entrySet()) {
      List<BlockEntry> unneeded = new ArrayList<>();
      DiskBlocks blocks = e.getValue();
      for (long at = blocks.nextUnneeded(0); at >= 0; at = blocks.nextUnneeded(at + 1)) {
        unneeded.add(blocks.entry(at));
        if (unneeded.size() == PAGE) {
          judge(e.getKey(), unneeded);
          unneeded.clear();
        }
      }
      if (!unneeded.isEmpty()) {
        judge(e.getKey(), unneeded);
      }
    }
    for (int look = 0; look < GARBAGE_LOOKS && !garbage.isEmpty(); look++) {
      cluster.pause(BETWEEN_LOOKS);
      garbage.removeIf(this::isSettled);
    }
    for (Stranger left : garbage) {
      // Rebalancing may have moved the block's slot back to this disk meanwhile.
      if (cluster.fates(left.disk, List.of(left.entry)).contains(BlockFate.GARBAGE)) {
        unexpected(left);
      }
    }
  }

  private void judge(long disk, List<BlockEntry> unneeded) throws IOException {
    List<BlockFate> fates = cluster.fates(disk, unneeded);
    if (fates.size() != unneeded.size()) {
      throw new FailedException(
          "The leader explained " + fates.size() + " of " + unneeded.size() + " blocks");
    }
    for (int i = 0; i < unneeded.size(); i++) {
      switch (fates.get(i)) {
        case NEEDED -> {} // committed since, or a second copy while its disk is being replaced
        case STAGED -> staged++;
        case DELETING -> deleting++;
        case GARBAGE -> garbage(new Stranger(disk, unneeded.get(i)));
      }
    }
  }

  /**
   * It may have been deleted since it was listed, or will be in a moment: what a disk has too many
   * when it returns, the masters see after some seconds.
   */
  private void garbage(Stranger found) {
    if (!isSettled(found)) {
      if (garbage.size() < PAGE) {
        garbage.add(found);
      } else {
        unexpected(found);
      }
    }
  }

  /** Whether there is nothing more to learn: it is gone, or its server does not answer. */
  private boolean isSettled(Stranger s) {
    try {
      cluster.statBlock(address(server(s.disk)), s.disk, s.entry.block());
      return false;
    } catch (AshlarException e) {
      if (e.code() == ErrorCode.VERSION_GONE || e.code() == ErrorCode.NOT_FOUND) {
        deleting++;
      } else {
        unexpected(s);
      }
      return true;
    }
  }

  private String server(long disk) {
    ClusterStatus.Disk d = disks.get(disk);
    return d == null ? "" : d.server();
  }

  private void unexpected(Stranger s) {
    BlockEntry entry = s.entry;
    findings.add(
        new Problem(
            Problem.Kind.UNEXPECTED,
            "",
            -1,
            Long.toHexString(entry.block().chunk()),
            entry.block().index(),
            server(s.disk),
            Long.toHexString(s.disk),
            "no file needs " + entry.block() + " of " + entry.length() + " bytes"));
  }

  private Problem problem(Problem.Kind kind, ChunkUse use, ChunkPlace c, int block, String detail) {
    BlockPlace place = block < 0 ? BlockPlace.NOWHERE : c.blocks().get(block);
    ClusterStatus.Disk disk = disks.get(place.disk());
    return new Problem(
        kind,
        use.path(),
        use.index(),
        Long.toHexString(c.chunk()),
        block,
        disk == null ? "" : disk.server(),
        place.exists() ? Long.toHexString(place.disk()) : "",
        detail);
  }
}
