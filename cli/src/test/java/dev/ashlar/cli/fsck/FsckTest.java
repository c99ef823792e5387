package dev.ashlar.cli.fsck;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.cli.Program;
import dev.ashlar.cli.Progress;
import dev.ashlar.cli.TestTerminal;
import dev.ashlar.protocol.BlockKey;
import dev.ashlar.protocol.message.BlockPlace;
import dev.ashlar.protocol.message.ChunkPlace;
import dev.ashlar.protocol.message.MasterReply.BlockFate;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.LongPredicate;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class FsckTest {
  private final FakeFsckCluster cluster = new FakeFsckCluster();
  private final List<Problem> reported = new ArrayList<>();

  @BeforeEach
  void files() {
    for (long inode = 1; inode <= 5; inode++) {
      cluster.file(inode);
    }
  }

  @TempDir Path temporary;

  private FsckReport run(boolean verify) throws IOException {
    return run("/", null, verify);
  }

  private FsckReport run(String path, @Nullable LongPredicate selected, boolean verify)
      throws IOException {
    try (Progress progress = Progress.start("fsck", TestTerminal.create().terminal());
        // With only one page in memory, every test spills to the scratch file.
        Fsck fsck = new Fsck(cluster, progress, reported::add, new ScratchSpace(temporary, 1))) {
      int before = reported.size();
      FsckReport report = fsck.run(path, selected, verify);
      assertEquals(reported.subList(before, reported.size()), report.problems());
      return report;
    }
  }

  @Test
  void intactClusterIsClean() throws IOException {
    FsckReport r = run(false);
    assertTrue(r.clean(), reported::toString);
    assertEquals(5, r.files());
    assertEquals(5, r.chunks());
    assertEquals(15, r.blocks());
    assertEquals(5L * FakeFsckCluster.LENGTH, r.bytes());
  }

  @Test
  void bytesAreTheSumOfTheSizesOfAllCheckedVersions() throws IOException {
    cluster.olderVersion(1);
    assertEquals(7L * FakeFsckCluster.LENGTH, run(false).bytes());
  }

  /** The masters send the chunks of a large file in parts. */
  @Test
  void aLargeFileIsCheckedToItsEnd() throws IOException {
    cluster.file(6, 5);
    cluster.file(7);
    FsckReport intact = run(false);
    assertTrue(intact.clean(), reported::toString);
    assertEquals(7, intact.files());
    assertEquals(11, intact.chunks());
    assertEquals(11L * FakeFsckCluster.LENGTH, intact.bytes());
    cluster.disk(1).remove(new BlockKey(406, 1, 1));
    cluster.disk(2).remove(new BlockKey(306, 1, 2));
    cluster.beforeRecheck(() -> cluster.block(306, 2, 30602, true));
    FsckReport r = run(false);
    assertEquals(Map.of(Problem.Kind.MISSING, 1L), r.counts());
    assertEquals(4, reported.getFirst().index());
    assertTrue(run("/f7", i -> i == 7, false).clean());
  }

  @Test
  void unusableTemporaryDirectoryFailsTheCheck() {
    temporary = temporary.resolve("absent");
    UncheckedIOException e = assertThrows(UncheckedIOException.class, () -> run(false));
    assertTrue(Program.explain(e).contains("Set TMPDIR"), Program.explain(e));
    assertEquals(List.of(), reported);
  }

  @Test
  void aMissingBlockIsFound() throws IOException {
    cluster.disk(1).remove(new BlockKey(3, 1, 1));
    FsckReport r = run(false);
    assertEquals(Map.of(Problem.Kind.MISSING, 1L), r.counts());
    assertEquals("/f3", reported.getFirst().path());
    assertEquals(1, reported.getFirst().block());
    assertEquals("server-1", reported.getFirst().server());
  }

  @Test
  void lossesBeyondThePolicyMakeAChunkLost() throws IOException {
    cluster.disk(0).remove(new BlockKey(3, 1, 0));
    cluster.disk(1).remove(new BlockKey(3, 1, 1));
    FsckReport r = run(false);
    assertEquals(Map.of(Problem.Kind.LOST, 1L, Problem.Kind.MISSING, 2L), r.counts());
    assertEquals(Set.of("/f3"), lost());
    assertEquals(List.of("", "", "/f3"), reported.stream().map(Problem::path).toList());
  }

  @Test
  void mismatchedRootChecksumIsReported() throws IOException {
    cluster.block(2, 2, 12345, true);
    assertEquals(Map.of(Problem.Kind.WRONG, 1L), run(false).counts());
  }

  @Test
  void unsealedBlockIsReportedAsWrong() throws IOException {
    cluster.block(2, 2, 202, false);
    assertEquals(Map.of(Problem.Kind.WRONG, 1L), run(false).counts());
  }

  @Test
  void unplacedBlockIsDegraded() throws IOException {
    place(4, 0, BlockPlace.NOWHERE);
    cluster.disk(0).remove(new BlockKey(4, 1, 0));
    assertEquals(Map.of(Problem.Kind.DEGRADED, 1L), run(false).counts());
  }

  @Test
  void aDiskThatIsNotListedDegradesItsChunks() throws IOException {
    cluster.disks.remove(12L);
    assertEquals(Map.of(Problem.Kind.DEGRADED, 5L), run(false).counts());
  }

  /**
   * There are more unresponsive disks than parallel listings, and the other disks must still be
   * listed.
   */
  @Test
  void unresponsiveServersDoNotBlockOtherListings() throws IOException {
    for (int i = 0; i < 30; i++) {
      cluster.unresponsive.add(100L + i);
      cluster.disks.put(100L + i, new TreeMap<>());
    }
    FsckReport r = run(false);
    assertEquals(Map.of(Problem.Kind.UNREACHABLE, 30L), r.counts());
    assertEquals(15, r.blocks());
    assertEquals(
        Set.copyOf(cluster.unresponsive),
        reported.stream().map(p -> Long.parseLong(p.disk(), 16)).collect(Collectors.toSet()));
  }

  @Test
  void blocksOnUnresponsiveServersAreNotLost() throws IOException {
    cluster.unresponsive.addAll(List.of(10L, 11L));
    FsckReport r = run(false);
    assertEquals(
        Map.of(Problem.Kind.UNREACHABLE, 2L, Problem.Kind.AWAY, 5L, Problem.Kind.DEGRADED, 10L),
        r.counts());
    assertFalse(r.clean());
  }

  /** Only confirmed losses count: one is tolerated, and the other block may return. */
  @Test
  void chunkWithOneMissingAndOneUnreachableBlockIsNotLost() throws IOException {
    cluster.unresponsive.add(10L);
    cluster.disk(1).remove(new BlockKey(3, 1, 1));
    Map<Problem.Kind, Long> counts = run(false).counts();
    assertEquals(1, counts.get(Problem.Kind.AWAY));
    assertFalse(counts.containsKey(Problem.Kind.LOST));
  }

  /** Two blocks are missing from the listings, but one of them appears before the recheck. */
  @Test
  void onlyPersistentProblemsAreReported() throws IOException {
    cluster.disk(0).remove(new BlockKey(3, 1, 0));
    cluster.disk(1).remove(new BlockKey(3, 1, 1));
    cluster.beforeRecheck(() -> cluster.block(3, 0, 300, true));
    FsckReport r = run(false);
    assertEquals(Map.of(Problem.Kind.MISSING, 1L), r.counts());
    assertEquals(1, reported.getFirst().block());
  }

  @Test
  void newChunkVersionIsRechecked() throws IOException {
    cluster.disk(0).remove(new BlockKey(3, 1, 0));
    cluster.beforeRecheck(() -> rewrite(3));
    assertTrue(run(false).clean(), reported::toString);
    cluster.disk(0).remove(new BlockKey(4, 1, 0));
    cluster.beforeRecheck(() -> {
      rewrite(4);
      cluster.disk(2).remove(new BlockKey(4, 2, 2));
    });
    FsckReport r = run(false);
    assertEquals(Map.of(Problem.Kind.MISSING, 1L), r.counts());
    assertEquals("/f4", reported.getFirst().path());
    assertEquals(2, reported.getFirst().block());
  }

  /** Moves a file to version 2. */
  private void rewrite(long inode) {
    ChunkPlace c = Objects.requireNonNull(cluster.files.get(inode)).chunks().getFirst();
    replace(inode, 2, c.blocks());
    for (int i = 0; i < 3; i++) {
      cluster.block(new BlockKey(inode, 2, i), c.roots()[i], true);
      cluster.disk(i).remove(new BlockKey(inode, 1, i));
    }
  }

  private void place(long inode, int index, BlockPlace place) {
    ChunkPlace c = Objects.requireNonNull(cluster.files.get(inode)).chunks().getFirst();
    List<BlockPlace> blocks = new ArrayList<>(c.blocks());
    blocks.set(index, place);
    replace(inode, c.version(), blocks);
  }

  private void replace(long inode, long version, List<BlockPlace> blocks) {
    FakeFsckCluster.FileChunks f = Objects.requireNonNull(cluster.files.get(inode));
    ChunkPlace c = f.chunks().getFirst();
    ChunkPlace changed =
        new ChunkPlace(
            c.index(),
            c.chunk(),
            version,
            c.lostBlocks(),
            c.storedLength(),
            c.validLength(),
            c.group(),
            c.groupEpoch(),
            blocks,
            c.roots(),
            c.token());
    cluster.files.put(inode, new FakeFsckCluster.FileChunks(f.attr(), f.path(), List.of(changed)));
  }

  @Test
  void aSharedChunkIsCheckedOnceAndUnderItsOwnPolicy() throws IOException {
    cluster.share(6, 2, 3);
    FsckReport all = run(true);
    assertTrue(all.clean(), reported::toString);
    assertEquals(6, all.files());
    assertEquals(5, all.verifiedChunks());
    cluster.disk(1).remove(new BlockKey(2, 1, 1));
    assertEquals(Map.of(Problem.Kind.MISSING, 1L), run("/f6", i -> i == 6, false).counts());
    assertTrue(run("/f5", i -> i == 5, false).clean());
  }

  @Test
  void everyFileThatSharesALostChunkIsNamedOnce() throws IOException {
    cluster.share(6, 3, 5);
    cluster.share(7, 3, 1);
    cluster.disk(0).remove(new BlockKey(3, 1, 0));
    cluster.disk(1).remove(new BlockKey(3, 1, 1));
    assertEquals(Map.of(Problem.Kind.LOST, 3L, Problem.Kind.MISSING, 2L), run(false).counts());
    assertEquals(Set.of("/f3", "/f6", "/f7"), lost());
    reported.clear();
    assertEquals(1, run("/f7", i -> i == 7, false).counts().get(Problem.Kind.LOST));
    assertEquals(Set.of("/f7"), lost());
  }

  private Set<String> lost() {
    return reported.stream()
        .filter(p -> p.kind() == Problem.Kind.LOST)
        .map(Problem::path)
        .collect(Collectors.toSet());
  }

  /**
   * A large failure causes many minor problems, which may fill the list before the first loss is
   * found.
   */
  @Test
  void lossIsReportedBeyondTheProblemLimit() {
    Findings findings = new Findings(new ScratchSpace(), reported::add);
    for (int i = 0; i < 2 * Findings.KEPT; i++) {
      findings.add(new Problem(Problem.Kind.DEGRADED, "/f" + i, 0, "", 0, "", "", ""));
    }
    assertEquals(Findings.KEPT, reported.size());
    findings.add(new Problem(Problem.Kind.LOST, "/lost", 0, "", -1, "", "", ""));
    assertEquals("/lost", reported.getLast().path());
    assertEquals("/lost", findings.kept().getLast().path());
  }

  @Test
  void pendingDeletionsAreNotReported() throws IOException {
    BlockKey late = cluster.block(99, 0, 1, true);
    cluster.whilePaused = () -> cluster.disk(0).remove(late);
    FsckReport r = run(false);
    assertTrue(r.clean(), reported::toString);
    assertEquals(1, r.pendingDeletion());
  }

  @Test
  void surplusBlockThatIsNeededAgainIsNotReported() throws IOException {
    BlockKey returned = cluster.block(99, 0, 1, true);
    cluster.whilePaused = () -> cluster.fates.put(returned, BlockFate.NEEDED);
    assertTrue(run(false).clean(), reported::toString);
  }

  @Test
  void unresponsiveServerIsNotQueriedAgain() throws IOException {
    cluster.block(99, 0, 1, true);
    List<String> pauses = new ArrayList<>();
    cluster.whilePaused =
        () -> {
          pauses.add("pause");
          cluster.unresponsive.add(10L);
        };
    assertEquals(Map.of(Problem.Kind.UNEXPECTED, 1L), run(false).counts());
    assertEquals(1, pauses.size());
  }

  @Test
  void onlyGarbageIsUnexpected() throws IOException {
    cluster.fates.put(cluster.block(97, 0, 1, true), BlockFate.STAGED);
    cluster.fates.put(cluster.block(98, 1, 1, true), BlockFate.DELETING);
    cluster.fates.put(cluster.block(99, 2, 1, true), BlockFate.NEEDED);
    FsckReport r = run(false);
    assertTrue(r.clean(), reported::toString);
    assertEquals(1, r.staged());
    assertEquals(1, r.pendingDeletion());
    cluster.block(100, 0, 1, true);
    assertEquals(Map.of(Problem.Kind.UNEXPECTED, 1L), run(false).counts());
  }

  @Test
  void blocksCommittedAfterTheListingAreNotMissing() throws IOException {
    cluster.afterListing(() -> cluster.file(6));
    FsckReport r = run(false);
    assertTrue(r.clean(), reported::toString);
    assertEquals(6, r.files());
  }

  @Test
  void blocksDeletedAfterTheListingAreNotUnexpected() throws IOException {
    cluster.afterListing(() -> {
      cluster.files.remove(5L);
      for (int i = 0; i < 3; i++) {
        cluster.disk(i).remove(new BlockKey(5, 1, i));
      }
    });
    assertTrue(run(false).clean(), reported::toString);
  }

  @Test
  void onlySelectedFilesAreChecked() throws IOException {
    cluster.disk(1).remove(new BlockKey(3, 1, 1));
    try (Progress progress = Progress.start("fsck", TestTerminal.create().terminal())) {
      assertTrue(
          new Fsck(cluster, progress, reported::add)
              .run("/f2", inode -> inode == 2, false)
              .clean());
      assertFalse(
          new Fsck(cluster, progress, reported::add)
              .run("/f3", inode -> inode == 3, false)
              .clean());
    }
  }

  @Test
  void verifyDescribesDamagedContent() throws IOException {
    assertEquals(5, run(true).verifiedChunks());
    cluster.verifyErrors.add("parity block 2 does not follow");
    FsckReport r = run(true);
    assertEquals(Map.of(Problem.Kind.UNVERIFIED, 5L), r.counts());
  }

  /** A rebuild or drain finished after the chunk was listed, and deleted its old block. */
  @Test
  void movedChunkIsVerifiedAtItsNewLocation() throws IOException {
    cluster.beforeVerifying(() -> {
      place(3, 0, new BlockPlace("server-3:1", 13, false));
      BlockKey moved = new BlockKey(3, 1, 0);
      cluster.disk(3).put(moved, Objects.requireNonNull(cluster.disk(0).remove(moved)));
    });
    cluster.verifyErrors.add("parity block 2 does not follow");
    FsckReport r = run("/f3", i -> i == 3, true);
    assertEquals(Map.of(Problem.Kind.UNVERIFIED, 1L), r.counts());
    assertEquals("parity block 2 does not follow", reported.getFirst().detail());
  }

  @Test
  void deletedChunkIsNotVerified() throws IOException {
    cluster.beforeVerifying(() -> {
      cluster.files.remove(3L);
      cluster.disk(0).remove(new BlockKey(3, 1, 0));
    });
    assertTrue(run("/f3", i -> i == 3, true).clean(), reported::toString);
  }

  @Test
  void progressIsCompleteEvenIfAChunkIsDeletedMeanwhile() throws IOException {
    cluster.beforeVerifying(() -> {
      cluster.files.remove(3L);
      cluster.disk(0).remove(new BlockKey(3, 1, 0));
    });
    try (Progress progress = Progress.start("fsck", TestTerminal.create().terminal());
        Fsck fsck = new Fsck(cluster, progress, reported::add)) {
      assertEquals(0, fsck.run("/f3", i -> i == 3, true).verifiedChunks());
      assertEquals(FakeFsckCluster.LENGTH, progress.doneBytes());
    }
  }

  /** Its other blocks were not read, so they may be damaged. */
  @Test
  void chunkWithAnUnreachableBlockIsNotVerified() throws IOException {
    cluster.disk(1).remove(new BlockKey(3, 1, 1));
    FsckReport r = run("/f3", i -> i == 3, true);
    assertEquals(Map.of(Problem.Kind.MISSING, 1L, Problem.Kind.UNVERIFIED, 1L), r.counts());
  }

  @Test
  void aBlockThatMovesWhileItIsRecheckedIsNotMissing() throws IOException {
    BlockKey moved = new BlockKey(3, 1, 0);
    cluster.disk(3).put(moved, cluster.disk(0).remove(moved));
    cluster.beforeRecheck(
        () -> cluster.beforeRecheck(() -> place(3, 0, new BlockPlace("server-3:1", 13, false))));
    assertTrue(run("/f3", i -> i == 3, false).clean(), reported::toString);
  }
}
