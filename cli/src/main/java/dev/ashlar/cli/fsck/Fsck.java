package dev.ashlar.cli.fsck;

import dev.ashlar.cli.Progress;
import dev.ashlar.client.Snapshots;
import dev.ashlar.protocol.Policy;
import dev.ashlar.protocol.SnapshotIds;
import dev.ashlar.protocol.message.ChunkPlace;
import dev.ashlar.protocol.message.ExtentReply;
import dev.ashlar.protocol.message.ExtentReply.Chunk;
import dev.ashlar.protocol.message.ExtentReply.ContentPage;
import dev.ashlar.protocol.message.ExtentReply.FileContent;
import dev.ashlar.protocol.message.ExtentRequest.ScanContent;
import dev.ashlar.protocol.message.JournalReply;
import dev.ashlar.protocol.message.LossRequest;
import java.io.IOException;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;
import java.util.function.LongConsumer;
import java.util.function.LongPredicate;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Checks the masters' metadata against the blocks on the disks. It changes nothing itself, but
 * tells the masters of the damaged blocks that it reads.
 *
 * <ol>
 *   <li>{@link DiskListings} lists all blocks on all disks.
 *   <li>This class walks all files. {@link ChunkChecker} looks for the blocks of each chunk, and
 *       {@link ContentVerifier} reads them if requested.
 *   <li>{@link DamagedFiles} finds the files and snapshots that need the bytes that {@link
 *       DamagedChunks} have lost.
 *   <li>{@link UnreferencedBlocks} asks the leader about the blocks that no file references.
 * </ol>
 *
 * <p>The cluster stays in use, so a suspected problem is rechecked before it is reported. All state
 * that grows with the data is kept in {@link ScratchSpace}, including the lists of the report: read
 * them before closing this object. Not thread-safe.
 */
public final class Fsck implements AutoCloseable {
  private static final int PAGE = 1_000;

  private final FsckCluster cluster;
  private final Progress progress;
  private final ScratchSpace scratch;
  private final Findings findings;
  private final DiskListings listings;
  private final ChunkChecker checker;
  private final UnreferencedBlocks unreferenced;
  private final Map<String, Policy> policies = new HashMap<>();

  /** A chunk is checked once, however many files refer to it. */
  private final IdSet checked;

  private final UnreadableChunks unreadable;
  private final DamagedChunks damagedChunks;
  private final DamagedFiles damagedFiles;
  private long files;
  private long chunks;
  private long bytes;

  /**
   * @param listener receives every loss when it is found, and the first {@link Findings#KEPT} other
   *     problems
   */
  public Fsck(FsckCluster cluster, Progress progress, Consumer<Problem> listener) {
    this(cluster, progress, listener, new ScratchSpace());
  }

  Fsck(FsckCluster cluster, Progress progress, Consumer<Problem> listener, ScratchSpace scratch) {
    this.cluster = cluster;
    this.progress = progress;
    this.scratch = scratch;
    findings = new Findings(scratch, listener);
    checked = new IdSet(scratch);
    unreadable = new UnreadableChunks(scratch);
    listings = new DiskListings(cluster, scratch, findings);
    checker = new ChunkChecker(cluster, listings);
    damagedChunks = new DamagedChunks(cluster, listings, scratch);
    damagedFiles = new DamagedFiles(cluster, damagedChunks, scratch, findings);
    unreferenced = new UnreferencedBlocks(cluster, listings, findings);
  }

  /**
   * Returns a selection for {@link #run} of all inodes that {@code source} passes to its argument.
   * It has all their versions, live or in snapshots.
   */
  public LongPredicate select(Consumer<LongConsumer> source) {
    IdSet inodes = new IdSet(scratch);
    source.accept(id -> inodes.add(SnapshotIds.inode(id)));
    return id -> inodes.contains(SnapshotIds.inode(id));
  }

  @Override
  public void close() throws IOException {
    scratch.close();
  }

  /**
   * Runs the check.
   *
   * @param path the path to name in the report
   * @param selected the inodes to check; null checks all, and also looks for unreferenced blocks
   * @param verify whether to read every byte
   */
  public FsckReport run(String path, @Nullable LongPredicate selected, boolean verify)
      throws IOException {
    listings.load();
    cluster.visitAcceptedLosses(findings::accept);
    ContentVerifier verifier = new ContentVerifier(cluster, progress, findings, damagedChunks);
    scan(path, selected, file -> checkFile(file, verify ? verifier : null));
    verifier.join();
    progress.stage("finding the files with lost data");
    if (verifier.foundDamage()) { // the first scan may have passed the files of these chunks
      scan(path, selected, damagedFiles::consider);
    }
    if (damagedFiles.examine(unreadable)) {
      damagedChunks.reportHarmless(findings, selected == null ? "no file" : "no checked file");
    }
    progress.stage("");
    checkJournals(selected);
    scratch.requireIntact();
    if (selected == null) {
      unreferenced.check();
    }
    Map<Problem.Kind, Long> counts = findings.counts();
    return new FsckReport(
        counts.isEmpty(),
        path,
        files,
        chunks,
        listings.blockCount(),
        bytes,
        unreferenced.staged(),
        unreferenced.pendingDeletion(),
        verify,
        verifier.chunks(),
        verifier.bytes(),
        counts,
        findings.kept(),
        List.of(),
        damagedFiles.list());
  }

  /**
   * The lost ranges of a chunk, as offsets in it; none if {@link #run} has found it readable.
   * Thread-safe.
   */
  public List<ExtentReply.Range> lostRanges(long chunk) {
    return damagedChunks.lost(chunk);
  }

  /** The same, but none for a chunk whose loss is accepted. */
  List<ExtentReply.Range> openLostRanges(long chunk) {
    return findings.isAccepted(chunk) ? List.of() : lostRanges(chunk);
  }

  /** The number of stored bytes in some lost pieces, which may overlap. */
  public long distinctBytes(DistinctBytes.Pieces pieces) throws IOException {
    return DistinctBytes.of(pieces, damagedChunks.count());
  }

  /** Replaces them after a repair. The pieces of the report's damaged files follow. */
  public void setLostRanges(long chunk, List<ExtentReply.Range> ranges) {
    damagedChunks.setLost(chunk, ranges);
  }

  /** The placement group of a chunk that has lost bytes. */
  public long groupOf(long chunk) {
    return damagedChunks.groupOf(chunk);
  }

  /** The chunks that have lost bytes, unless that was accepted. */
  public Stream<LossRequest.Chunk> openLosses() {
    return damagedChunks.withLoss().filter(chunk -> !findings.isAccepted(chunk.id()));
  }

  public boolean hasAcceptedLosses() {
    return findings.hasAccepted();
  }

  /** Returns an empty list in the scratch space, to which elements can be added. */
  public <T extends Record> List<T> newList(Class<T> type) {
    return new ScratchList<>(scratch, type);
  }

  private void scan(
      String path, @Nullable LongPredicate selected, Snapshots.Visitor<FileContent> visitor)
      throws IOException {
    for (ScanContent request = ScanContent.all(PAGE); request != null; ) {
      ContentPage page = cluster.scanContent(request);
      for (FileContent file : page.files()) {
        if (selected == null
            || selected.test(file.attr().inode())
            || isInSnapshotBelow(path, file)) {
          visitor.visit(file);
        }
      }
      request = page.next();
    }
  }

  private void checkFile(FileContent file, @Nullable ContentVerifier verifier) throws IOException {
    if (!file.continued()) {
      files++;
      bytes += file.attr().size();
      progress.expect(1, 0);
    }
    for (Chunk chunk : file.chunks()) {
      ChunkPlace place = chunk.place();
      ChunkUse use =
          new ChunkUse(
              file.path(), place.index(), policies.computeIfAbsent(chunk.policy(), Policy::parse));
      Problem loss = unreadable.visit(place.chunk(), file.attr().inode());
      if (checked.add(place.chunk())) {
        checkChunk(file.attr().inode(), use, place);
        if (verifier != null) {
          verifier.start(use, place);
        }
      } else if (loss != null) {
        findings.add(use.problem(loss.kind(), place, loss.detail()));
      }
    }
    damagedFiles.consider(file);
    if (!file.continued()) {
      progress.file();
    }
  }

  private void checkChunk(long inode, ChunkUse use, ChunkPlace chunk) throws IOException {
    chunks++;
    List<Problem> problems = checker.check(use, chunk);
    if (!problems.isEmpty() && problems.getFirst().kind() == Problem.Kind.LOST) {
      long suspects = 0;
      for (Problem ofBlock : problems.subList(1, problems.size())) {
        suspects |= 1L << ofBlock.block();
        if (!ofBlock.disk().isEmpty()) { // what is left of the others is listed with the loss
          findings.add(ofBlock.withoutFile());
        }
      }
      damagedChunks.suspect(chunk.chunk(), suspects, problems.getFirst().detail());
      return;
    }
    for (Problem problem : problems) {
      if (problem.kind() == Problem.Kind.AWAY) {
        unreadable.add(chunk.chunk(), inode, problem);
      }
      findings.add(problem);
    }
  }

  private static boolean isInSnapshotBelow(String path, FileContent file) {
    return SnapshotIds.isFrozen(file.attr().inode())
        && (path.equals("/") || file.path().startsWith(path + "/"));
  }

  private void checkJournals(@Nullable LongPredicate selected) throws IOException {
    for (JournalReply.JournalInfo journal : cluster.journals()) {
      if (!journal.problem().isEmpty() && (selected == null || selected.test(journal.inode()))) {
        findings.add(
            new Problem(Problem.Kind.AWAY, journal.path(), -1, "", -1, "", "", journal.problem()));
      }
    }
  }
}
