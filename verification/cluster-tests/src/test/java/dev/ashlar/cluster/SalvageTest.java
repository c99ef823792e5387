package dev.ashlar.cluster;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.client.FileBatch;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.message.BlockPlace;
import dev.ashlar.protocol.message.ChunkPlace;
import dev.ashlar.torture.Await;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Rebuilds and drains save all that is left of a damaged chunk, and end. */
@Tag("extended")
class SalvageTest extends DamageFixture {
  private final Map<String, byte[]> files = new TreeMap<>();

  /** The owner follows the runbook after a mirror has lost one disk, and sectors of the other. */
  @Test
  void theOwnerGetsBackWhatHasACopyAndAcceptsTheRest() throws Exception {
    start(2, "mirror-2");
    long directory = fs.mkdirs("/in", 0755).inode();
    FileBatch pack = new FileBatch(fs, directory, 0644);
    for (int i = 0; i < 30; i++) {
      files.put("/in/" + i, bytes(50_000));
      pack.add("" + i, files.get("/in/" + i));
    }
    pack.commit();
    fs.snapshots().create(directory, "s");
    cluster.run("snapshot", "lock", "/in@s", "--for", "1h").mustSucceed();
    ChunkPlace chunk = chunkOf("/in/5");
    loss.spoil(chunk, 1, sliceOf("/in/5", 25_000));
    loss.spoil(chunk, 1, sliceOf("/in/20", 25_000));
    cluster.run("disk", "fail", disk(chunk, 0)).mustSucceed();
    awaitProblems("DATA_LOST", "DISK_FAILED");
    assertEquals(Set.of("/in/20", "/in/5"), unreadable());

    cluster.run("disk", "remove", disk(chunk, 0)).mustSucceed();
    drain(disk(chunk, 1));
    cluster.run("disk", "remove", disk(chunk, 1)).mustSucceed();
    awaitRest();
    awaitProblems("DATA_LOST");
    assertEquals(Set.of("/in/20", "/in/5"), unreadable());

    local("copy/5", files.get("/in/5"));
    local("copy/20", bytes(50_000));
    Shell.Result repair = cluster.run("repair", home.resolve("copy").toString(), "/in");
    assertEquals(1, repair.exit(), repair.err());
    assertTrue(
        repair.out().startsWith("repaired: /in/5: 16384 bytes\nstill lost: /in/20: 16384 bytes\n"),
        repair.out());
    assertEquals(Set.of("/in/20"), unreadable());
    assertArrayEquals(files.get("/in/5"), read("/in/.snapshots/s/5"));

    assertEquals(1, cluster.run("fsck").exit());
    assertTrue(
        cluster
            .run("repair", "--accept-loss")
            .mustSucceed()
            .out()
            .startsWith("accepted: /in/20: 16384 bytes\n"));
    awaitProblems();
    assertEquals(Set.of("/in/20"), unreadable());
    assertTrue(cluster.run("fsck", "--verify").mustSucceed().out().contains("/in/20"));
    InProcessCluster.await(
        "the event",
        () ->
            cluster
                .run("events")
                .out()
                .contains("accepted the loss of 16384 bytes in 1 file: /in/20"));

    // The rest of the chunk has two copies again, and the acceptance outlasts the loss of one.
    awaitRest();
    ChunkPlace salvaged = chunkOf("/in/5");
    // A late report of the old damage has a copy salvaged again, and it does not count meanwhile.
    InProcessCluster.await(
        "both copies to count", () -> cluster.run("disk", "fail", disk(salvaged, 0)).exit() == 0);
    awaitProblems("DISK_FAILED");
    drain(disk(salvaged, 1));
    cluster.run("disk", "remove", disk(salvaged, 1)).mustSucceed();
    awaitProblems("DISK_FAILED");
    assertEquals(Set.of("/in/20"), unreadable());

    awaitRest();
    ChunkPlace moved = chunkOf("/in/5");
    loss.spoil(moved, 0, sliceOf("/in/10", 25_000));
    loss.spoil(moved, 1, sliceOf("/in/10", 25_000));
    assertEquals(Set.of("/in/10", "/in/20"), unreadable());
    loss.reportUntil(moved, List.of(0, 1), "the new loss", () -> problems().contains("DATA_LOST"));
    awaitProblems("DATA_LOST", "DISK_FAILED");

    cluster.run("repair", local("10", files.get("/in/10")), "/in/10").mustSucceed();
    cluster.run("repair", local("20", files.get("/in/20")), "/in/.snapshots/s/20").mustSucceed();
    assertEquals(Set.of(), unreadable());
    awaitProblems("DISK_FAILED");
    InProcessCluster.await(
        "both copies to be intact",
        () -> cluster.run("fsck", "--verify").out().endsWith("clean\n"));
  }

  private int sliceOf(String path, long offset) throws AshlarException {
    return (int) (extentAt(path, offset).extents().getFirst().chunkOffset() / SLICE);
  }

  /** Also checks that the other files are right. */
  private Set<String> unreadable() throws AshlarException {
    Set<String> paths = new TreeSet<>();
    for (String path : files.keySet()) {
      byte[] content = read(path);
      if (content == null) {
        paths.add(path);
      } else {
        assertArrayEquals(files.get(path), content, path);
      }
    }
    return paths;
  }

  @Test
  void aDiskWithTheLastCopyOfASliceFailsOnlyByForce() throws Exception {
    start(2, "rs-2-1");
    put(fs, "/f", "rs-2-1", bytes(400_000));
    ChunkPlace chunk = chunkOf("/f");
    spoil(chunk, List.of(0, 2), 3);
    awaitProblems("DATA_LOST");

    Shell.Result refused = cluster.run("disk", "fail", disk(chunk, 1));
    assertEquals(1, refused.exit());
    assertTrue(refused.err().contains("/f") && refused.err().contains("--force"), refused.err());
    drain(disk(chunk, 1));
    cluster.run("disk", "fail", disk(chunk, 1)).mustSucceed();
  }

  @Test
  void aFailedDiskThatReturnsHealsTheSalvagedBlocks() throws Exception {
    start(2, "mirror-2");
    byte[] content = bytes(200_000);
    put(fs, "/f", "mirror-2", content);
    ChunkPlace chunk = chunkOf("/f");
    loss.spoil(chunk, 1, 2);
    cluster.run("disk", "fail", disk(chunk, 0)).mustSucceed();
    awaitProblems("DATA_LOST", "DISK_FAILED");
    InProcessCluster.await(
        "the replacement's promotion",
        () -> {
          BlockPlace now = chunkOf("/f").blocks().getFirst();
          return now.exists()
              && !now.replacement()
              && now.disk() != chunk.blocks().getFirst().disk();
        });

    cluster.run("disk", "resume", disk(chunk, 0)).mustSucceed();
    awaitProblems();
    assertArrayEquals(content, read("/f"));
  }

  @Test
  void aFailedDiskThatReturnsToItsSlotHealsThemToo() throws Exception {
    start(1, "rs-2-1");
    put(fs, "/f", "rs-2-1", bytes(400_000));
    ChunkPlace chunk = chunkOf("/f");
    loss.spoil(chunk, 0, 3);
    cluster.run("disk", "fail", disk(chunk, 2)).mustSucceed();
    loss.reportUntil(chunk, List.of(0), "the salvage", () -> hasSalvaged(1));

    cluster.run("disk", "resume", disk(chunk, 2)).mustSucceed();
    InProcessCluster.await("the rebuild", () -> cluster.run("fsck", "--verify").exit() == 0);
  }

  private boolean hasSalvaged(int blocks) throws AshlarException {
    return fs.admin().status().rebuild().doneBlocks() >= blocks;
  }

  @Test
  void aSalvagedBlockThatVanishesIsStoredAgain() throws Exception {
    start(1, "mirror-2");
    put(fs, "/f", "mirror-2", bytes(100_000));
    ChunkPlace chunk = chunkOf("/f");
    spoil(chunk, List.of(0, 1), 2);
    InProcessCluster.await("the salvage", () -> hasSalvaged(2));
    loss.delete(chunk, 0);
    int server = serverOf(chunk, 0);
    cluster.stopServer(server); // its disks are compared when it returns
    cluster.startServer(server);
    InProcessCluster.await(
        "both copies", () -> cluster.run("fsck").out().contains("; 2 blocks on disks"));
  }

  /** Gives /f a slice that both of its copies have lost. */
  private ChunkPlace salvagedMirror() throws Exception {
    start(2, "mirror-2");
    put(fs, "/f", "mirror-2", bytes(200_000));
    ChunkPlace chunk = chunkOf("/f");
    spoil(chunk, List.of(0, 1), 2);
    InProcessCluster.await("the salvage", () -> hasSalvaged(2));
    awaitRest();
    return chunk;
  }

  /** Fails if a block counts as missing before the condition holds. */
  private void awaitWithAllBlocks(String what, Await.Condition condition) {
    AtomicLong missing = new AtomicLong();
    InProcessCluster.await(
        what,
        () -> {
          missing.addAndGet(fs.admin().status().redundancy().missingBlocks());
          return condition.holds();
        });
    assertEquals(0, missing.get());
  }

  @Test
  void theCopyThatAMoveLeavesBehindIsNeitherUnexpectedNorASignOfDamage() throws Exception {
    ChunkPlace chunk = salvagedMirror();
    int salvages = (int) fs.admin().status().rebuild().doneBlocks();
    var draining = CompletableFuture.runAsync(() -> drain(disk(chunk, 0)));
    awaitWithAllBlocks("the move, and a look at the old copy", () -> hasSalvaged(salvages + 2));
    draining.join();

    String fsck = cluster.run("fsck").out();
    assertTrue(fsck.endsWith("; 3 blocks on disks\nproblems    1 lost\n"), fsck);
  }

  @Test
  void anUnreadableSalvagedBlockCountsWhileItIsExamined() throws Exception {
    ChunkPlace chunk = salvagedMirror();
    cluster.run("repair", "--accept-loss").mustSucceed();
    awaitProblems();
    for (int block : List.of(0, 1)) {
      loss.spoil(chunk, block, 5);
    }
    for (int block : List.of(0, 1)) {
      loss.reportUnreadable(chunk, block);
    }
    awaitWithAllBlocks("the new loss", () -> problems().contains("DATA_LOST"));
  }

  private int serverOf(ChunkPlace chunk, int index) {
    return IntStream.rangeClosed(1, 3)
        .filter(n -> cluster.serverAddress(n).equals(chunk.blocks().get(index).server()))
        .findFirst()
        .orElseThrow();
  }

  @Test
  void anAcceptedLossOfWholeChunksLetsTheirDisksGo() throws Exception {
    start(2, "mirror-2");
    byte[] content = bytes(200_000);
    put(fs, "/f", "mirror-2", content);
    ChunkPlace chunk = chunkOf("/f");
    cluster.run("disk", "fail", disk(chunk, 0), "--force").mustSucceed();
    cluster.run("disk", "fail", disk(chunk, 1), "--force").mustSucceed();
    InProcessCluster.await("the loss", () -> problems().contains("DATA_LOST"));

    cluster.run("repair", "--accept-loss").mustSucceed();
    awaitProblems("DISK_FAILED");
    cluster.run("disk", "remove", disk(chunk, 0)).mustSucceed();
    cluster.run("disk", "remove", disk(chunk, 1)).mustSucceed();
    awaitRest();
    awaitProblems();
    assertNull(read("/f"));

    cluster.run("repair", local("f", content), "/f").mustSucceed();
    assertArrayEquals(content, read("/f"));
  }

  @Test
  @Tag("slow")
  void aDrainSaysWhichSilentDiskItWaitsFor() throws Exception {
    start(2, "mirror-2");
    byte[] content = bytes(200_000);
    put(fs, "/f", "mirror-2", content);
    ChunkPlace chunk = chunkOf("/f");
    int silent = serverOf(chunk, 0);
    cluster.stopServer(silent);
    loss.spoil(chunk, 1, 2);
    loss.reportUntil(
        chunk, List.of(1), "the damage to be known", () -> problems().contains("DATA_UNAVAILABLE"));
    assertEquals(1, cluster.run("repair", "--accept-loss").exit());

    cluster.run("disk", "drain", disk(chunk, 1), "--force").mustSucceed();
    InProcessCluster.await(
        "the reason", () -> cluster.run("disk", "list").out().contains("which does not answer"));
    cluster.startServer(silent);
    drain(disk(chunk, 1));
    assertArrayEquals(content, read("/f"));
  }
}
