package dev.ashlar.master.raft.replication;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.linux.LocalFiles;
import dev.ashlar.master.raft.RaftSettings;
import dev.ashlar.master.raft.ReplicationException;
import dev.ashlar.master.raft.Replicator.Member;
import dev.ashlar.master.raft.log.StartCheck;
import dev.ashlar.master.raft.log.StartFailure;
import dev.ashlar.master.raft.transport.PeerMessage;
import dev.ashlar.master.store.LmdbStore;
import dev.ashlar.master.store.StoreException;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.testing.Ports;
import java.io.IOException;
import java.lang.management.ManagementFactory;
import java.lang.management.MemoryMXBean;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The replicated log and its store under faults, with real sockets and files. */
@Tag("extended")
final class RatisReplicatorTest {
  @TempDir Path dir;

  private static RaftSettings small() {
    return new RaftSettings(
        Duration.ofMillis(600), Duration.ofMillis(1200), 100, 20, 64 << 10, true, 1L << 30, false);
  }

  @Test
  void manyCommandsAtOnceAreEachAnsweredInOrder() throws Exception {
    try (TestGroup g = new TestGroup(dir, 1, TestGroup.SETTINGS)) {
      RatisReplicator r = g.leader();
      List<CompletableFuture<byte[]>> all = new ArrayList<>();
      for (int i = 0; i < 3000; i++) {
        all.add(r.propose("x".getBytes(UTF_8)));
      }
      for (int i = 0; i < all.size(); i++) {
        assertEquals(Integer.toString(i + 1), new String(TestGroup.get(all.get(i)), UTF_8));
      }
      assertTrue(
          r.appliedIndex() < 1000, "3000 commands share entries, but took " + r.appliedIndex());
      TestGroup.get(r.readBarrier());
      assertEquals(3000, TestGroup.read(r, "x"));
    }
  }

  /** Ratis keeps the entries of its newest segments on the heap. */
  @Test
  @Tag("slow")
  void ticksOfAnIdleMonthTakeLittleHeap() throws Exception {
    try (TestGroup g = new TestGroup(dir, 1, RaftSettings.DEFAULT)) {
      g.count("t");
      long before = liveHeap();
      for (long i = Duration.ofDays(30).dividedBy(TickSchedule.IDLE_INTERVAL); i > 0; i--) {
        g.count("t");
      }
      // The replies stay in the retry cache of Ratis for a few seconds.
      TestGroup.await("the heap to shrink", () -> liveHeap() - before < 10 << 20);
      System.out.println("An idle month takes " + ((liveHeap() - before) >> 10) + " KiB of heap");
    }
  }

  private static long liveHeap() {
    MemoryMXBean memory = ManagementFactory.getMemoryMXBean();
    memory.gc();
    return memory.getHeapMemoryUsage().getUsed();
  }

  @Test
  void aCommandThatCannotFitIsRefused() throws Exception {
    try (TestGroup g = new TestGroup(dir, 1, TestGroup.SETTINGS)) {
      ExecutionException e =
          assertThrows(
              ExecutionException.class,
              () ->
                  TestGroup.get(
                      g.leader().propose(new byte[ProposalBatcher.MAX_COMMAND_BYTES + 1])));
      assertTrue(
          e.getCause() instanceof ReplicationException r
              && r.kind() == ReplicationException.Kind.REFUSED,
          String.valueOf(e.getCause()));
    }
  }

  @Test
  void theLargestCommandReachesAllAndIsThereAfterARestart() throws Exception {
    byte[] command = new byte[ProposalBatcher.MAX_COMMAND_BYTES];
    Arrays.fill(command, (byte) 'x');
    try (TestGroup g = new TestGroup(dir, 3, TestGroup.SETTINGS)) {
      assertEquals("1", new String(TestGroup.get(g.leader().propose(command)), UTF_8));
      for (String name : List.of("n1", "n2", "n3")) {
        g.stop(name);
        g.start(name);
      }
      assertEquals("2", new String(TestGroup.get(g.leader().propose(command)), UTF_8));
      assertEquals(List.of(), g.fatal);
    }
  }

  @Test
  void aRestartAppliesNothingTwice() throws Exception {
    try (TestGroup g = new TestGroup(dir, 1, TestGroup.SETTINGS)) {
      for (int i = 1; i <= 50; i++) {
        assertEquals(i, g.count("x"));
      }
      g.stop("n1");
      g.start("n1");
      assertEquals(51, g.count("x"));
      assertEquals(List.of(), g.fatal);
    }
  }

  @Test
  void untrustedStoreIsRebuiltFromSnapshotAndLog() throws Exception {
    try (TestGroup g = new TestGroup(dir, 1, small())) {
      for (int i = 0; i < 300; i++) {
        g.count("x");
      }
      g.leader().snapshot();
      for (int i = 0; i < 40; i++) {
        g.count("x");
      }
      g.stop("n1");
      Files.delete(g.dir("n1").resolve("live").resolve("synced"));
      Files.write(g.dir("n1").resolve("live").resolve("data.mdb"), new byte[] {1, 2, 3});
      g.start("n1");
      assertEquals(341, g.count("x"));
      assertEquals(List.of(), g.fatal);
    }
  }

  @Test
  void damagedStoreIsRebuiltAndDamagedSnapshotIsReplaced() throws Exception {
    try (TestGroup g = new TestGroup(dir, 1, small())) {
      for (int i = 0; i < 300; i++) {
        g.count("x");
      }
      g.leader().snapshot();
      g.stop("n1");
      Path snapshot = snapshot(g.dir("n1"));
      byte[] bytes = Files.readAllBytes(snapshot);
      bytes[bytes.length / 2] ^= 4;
      Files.write(snapshot, bytes);
      g.start("n1");
      assertEquals(301, g.count("x"), "A good store needs no snapshot");
      g.leader().snapshot();
      g.stop("n1");
      flipValue(g.dir("n1").resolve("live").resolve("data.mdb"), "301");
      g.start("n1");
      assertEquals(302, g.count("x"));
      assertEquals(List.of(), g.fatal);
      g.stop("n1");
      flipValue(g.dir("n1").resolve("live").resolve("data.mdb"), "302");
      Path newest = snapshot(g.dir("n1"));
      byte[] cut = Files.readAllBytes(newest);
      Files.write(newest, Arrays.copyOf(cut, cut.length / 2));
      try {
        g.start("n1");
        assertEquals(303, g.count("x"), "The log still has all");
      } catch (AshlarException e) {
        assertTrue(String.valueOf(e.getMessage()).contains("masters replace n1"), e.getMessage());
      }
    }
  }

  @Test
  void aStoreThatIsDamagedWhileItIsUsedStopsTheMaster() throws Exception {
    try (TestGroup g = new TestGroup(dir, 1, TestGroup.SETTINGS)) {
      for (int i = 0; i < 20; i++) {
        g.count("x");
      }
      assertTrue(damagedWhileRead(g), "The damage was never met");
      assertTrue(g.fatal.toString().contains("is damaged"), g.fatal.toString());
      g.stop("n1");
      g.start("n1");
      assertEquals(21, g.count("x"));
    }
  }

  /** Corrupts the store until a read fails. Retries, since a tick may copy the page in between. */
  private static boolean damagedWhileRead(TestGroup g) throws Exception {
    for (int i = 0; i < 50; i++) {
      g.get("n1").store().checkpoint();
      flipValue(g.dir("n1").resolve("live").resolve("data.mdb"), "20");
      try {
        TestGroup.read(g.get("n1"), "x");
      } catch (StoreException e) {
        return true;
      }
    }
    return false;
  }

  private static Path snapshot(Path dir) throws IOException {
    try (Stream<Path> files = Files.walk(dir.resolve("raft"))) {
      return files
          .filter(p -> String.valueOf(p.getFileName()).matches("snapshot\\.\\d+_\\d+"))
          .max(java.util.Comparator.comparingLong(p -> p.toFile().lastModified()))
          .orElseThrow();
    }
  }

  /** Corrupts every occurrence of this value of counter x in the file. */
  private static void flipValue(Path file, String value) throws IOException {
    byte[] bytes = Files.readAllBytes(file);
    byte[] wanted = ("x" + value).getBytes(UTF_8);
    boolean found = false;
    try (FileChannel f = FileChannel.open(file, StandardOpenOption.WRITE)) {
      for (int at = 0; at + wanted.length <= bytes.length; at++) {
        if (java.util.Arrays.equals(bytes, at, at + wanted.length, wanted, 0, wanted.length)) {
          f.write(ByteBuffer.wrap(new byte[] {'7'}), at + 1);
          found = true;
        }
      }
    }
    assertTrue(found, "The value is not in " + file);
  }

  @Test
  void bugWhileApplyingStopsTheMasterWithoutAReply() throws Exception {
    try (TestGroup g = new TestGroup(dir, 1, TestGroup.SETTINGS)) {
      g.count("x");
      RatisReplicator r = g.leader();
      CompletableFuture<byte[]> bug = r.propose("bug".getBytes(UTF_8));
      TestGroup.await("the fatal handler", () -> !g.fatal.isEmpty());
      CompletableFuture<byte[]> after = r.propose("x".getBytes(UTF_8));
      assertFalse(bug.isDone());
      g.stop("n1");
      assertThrows(ExecutionException.class, () -> TestGroup.get(bug));
      assertThrows(ExecutionException.class, () -> TestGroup.get(after));
    }
  }

  @Test
  void tornLogTailIsRefusedWithAClearError() throws Exception {
    try (TestGroup g = new TestGroup(dir, 1, TestGroup.SETTINGS)) {
      for (int i = 0; i < 20; i++) {
        g.count("x");
      }
      g.stop("n1");
      tear(openSegment(g.dir("n1")));
      AshlarException e = assertThrows(AshlarException.class, () -> g.start("n1"));
      assertTrue(String.valueOf(e.getMessage()).contains("masters replace n1"), e.getMessage());
    }
  }

  @Test
  void logShorterThanAcknowledgedIsRefusedWithAClearError() throws Exception {
    try (TestGroup g = new TestGroup(dir, 1, TestGroup.SETTINGS)) {
      for (int i = 0; i < 20; i++) {
        g.count("x");
      }
      g.stop("n1");
      try (FileChannel f = FileChannel.open(openSegment(g.dir("n1")), StandardOpenOption.WRITE)) {
        f.truncate(200);
      }
      AshlarException e = assertThrows(AshlarException.class, () -> g.start("n1"));
      assertTrue(
          String.valueOf(e.getMessage()).contains("had acknowledged entries up to"),
          e.getMessage());
    }
  }

  private static Path openSegment(Path dir) throws IOException {
    try (Stream<Path> files = Files.walk(dir.resolve("raft"))) {
      return files
          .filter(p -> String.valueOf(p.getFileName()).startsWith("log_"))
          .sorted()
          .reduce((a, b) -> b)
          .orElseThrow();
    }
  }

  /** Simulates a torn write of the last entry. */
  private static void tear(Path segment) throws IOException {
    byte[] bytes = Files.readAllBytes(segment);
    int end = bytes.length;
    while (end > 0 && bytes[end - 1] == 0) {
      end--;
    }
    try (FileChannel f = FileChannel.open(segment, StandardOpenOption.WRITE)) {
      f.write(ByteBuffer.allocate(bytes.length - end + 12), end - 12);
    }
  }

  @Test
  void portInUseGivesAClearError() throws Exception {
    try (ServerSocket taken = new ServerSocket()) {
      taken.bind(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0));
      String address = "127.0.0.1:" + taken.getLocalPort();
      AshlarException e =
          assertThrows(
              AshlarException.class,
              () ->
                  StartFailure.checkPort(
                      "m1",
                      new InetSocketAddress(
                          InetAddress.getLoopbackAddress(), taken.getLocalPort())));
      assertTrue(
          String.valueOf(e.getMessage()).contains(address.substring(address.indexOf(':'))),
          e.getMessage());
    }
  }

  @Test
  void missingAddressNamesReaddress() {
    var address = new InetSocketAddress("192.0.2.1", 7421); // reserved for documentation
    AshlarException e =
        assertThrows(AshlarException.class, () -> StartFailure.checkPort("m1", address));
    assertTrue(e.getMessage().contains("'ashlar readdress'"), e.getMessage());
  }

  @Test
  void threeMastersAgreeAfterLosingTheirLeader() throws Exception {
    try (TestGroup g = new TestGroup(dir, 3, TestGroup.SETTINGS)) {
      for (int i = 0; i < 30; i++) {
        g.count("x");
      }
      String dead = g.leaderName();
      g.stop(dead);
      int seen = g.count("x");
      assertTrue(seen >= 31, "Nothing acknowledged is lost: " + seen);
      RatisReplicator leader = g.leader();
      TestGroup.get(leader.readBarrier());
      assertEquals(seen, TestGroup.read(leader, "x"));
      RatisReplicator back = g.start(dead);
      TestGroup.await("the returned one to catch up", () -> TestGroup.read(back, "x") >= seen);
      assertEquals(List.of(), g.fatal);
    }
  }

  @Test
  void laggingFollowerInstallsASnapshot() throws Exception {
    try (TestGroup g = new TestGroup(dir, 3, small())) {
      g.count("x");
      String away = g.followerName();
      g.stop(away);
      for (int i = 0; i < 400; i++) {
        g.count("x");
      }
      RatisReplicator leader = g.leader();
      leader.snapshot();
      for (int i = 0; i < 30; i++) {
        g.count("x");
      }
      leader.snapshot();
      RatisReplicator back = g.start(away);
      TestGroup.await("the follower to catch up", () -> TestGroup.read(back, "x") == 431);
      g.stop(away);
      RatisReplicator again = g.start(away);
      TestGroup.await(
          "the follower to be there after another start", () -> TestGroup.read(again, "x") == 431);
      assertEquals(List.of(), g.fatal);
    }
  }

  /** The snapshot file is in place, but the log that it replaces still exists. */
  @Test
  void followerRecoversFromAKillDuringSnapshotInstallation() throws Exception {
    try (TestGroup g = new TestGroup(dir, 3, small())) {
      g.count("x");
      String away = g.followerName();
      g.stop(away);
      for (int i = 0; i < 400; i++) {
        g.count("x");
      }
      g.leader().snapshot();
      Path snapshot = snapshot(g.dir(g.leaderName()));
      Path place = StartCheck.current(g.setup(away)).resolveSibling("sm");
      for (String name : List.of(snapshot.getFileName() + "", snapshot.getFileName() + ".md5")) {
        Files.copy(snapshot.resolveSibling(name), place.resolve(name));
      }
      for (int start = 1; start <= 2; start++) {
        RatisReplicator back = g.start(away);
        int seen = g.count("x");
        TestGroup.await("the follower to go on", () -> TestGroup.read(back, "x") >= seen);
        g.stop(away);
      }
      assertEquals(List.of(), g.fatal);
    }
  }

  @Test
  void aFollowersBarrierAndProposalAreRefused() throws Exception {
    try (TestGroup g = new TestGroup(dir, 3, TestGroup.SETTINGS)) {
      RatisReplicator follower = g.get(g.followerName());
      ExecutionException e =
          assertThrows(ExecutionException.class, () -> TestGroup.get(follower.readBarrier()));
      assertTrue(
          e.getCause() instanceof ReplicationException r
              && r.kind() == ReplicationException.Kind.NOT_LEADER,
          String.valueOf(e.getCause()));
    }
  }

  /** Otherwise, it could vote twice after a restart, or be refused because of its log. */
  @Test
  void masterStopsIfItCannotWriteItsTerm() throws Exception {
    try (TestGroup g = new TestGroup(dir, 3, TestGroup.SETTINGS)) {
      g.count("x");
      String full = g.followerName();
      String successor =
          Stream.of("n1", "n2", "n3")
              .filter(n -> !n.equals(full) && !n.equals(g.leaderName()))
              .findFirst()
              .orElseThrow();
      Files.createDirectory(StartCheck.current(g.setup(full)).resolve("raft-meta.tmp"));
      g.leader().transfer(successor);
      TestGroup.await(
          "the follower to stop",
          () -> g.fatal.stream().anyMatch(f -> f.startsWith(full + ": ") && f.contains("vote")));
      assertTrue(g.fatal.stream().allMatch(f -> f.startsWith(full + ": ")), g.fatal.toString());
    }
  }

  /** Otherwise, the process would keep running, and might claim to lead forever. */
  @Test
  void masterStopsWhenRatisCloses() throws Exception {
    try (TestGroup g = new TestGroup(dir, 1, TestGroup.SETTINGS)) {
      g.count("x");
      g.get("n1").division().close();
      TestGroup.await("the master to stop", () -> !g.fatal.isEmpty());
      assertTrue(g.fatal.getFirst().contains("stopped by itself"), g.fatal.toString());
    }
  }

  /** Without the snapshot, Ratis would apply nothing, yet the master could still be elected. */
  @Test
  void aMasterThatLacksASnapshotAndCannotMakeOneIsRefused() throws Exception {
    try (TestGroup g = new TestGroup(dir, 1, small())) {
      String x = "x".repeat(1000);
      for (int i = 0; i < 100; i++) {
        g.count(x);
      }
      g.leader().snapshot();
      TestGroup.await("a shorter log", () -> g.leader().log().getStartIndex() > 0);
      g.stop("n1");
      Path log = StartCheck.current(g.setup("n1"));
      Path snapshots = log.resolveSibling("sm");
      LocalFiles.delete(snapshots);
      Path sums = Files.createDirectory(snapshots).resolve(newSnapshot(g) + ".md5.tmp");
      Files.createDirectory(sums);
      AshlarException e = assertThrows(AshlarException.class, () -> g.start("n1"));
      assertTrue(String.valueOf(e.getMessage()).contains("snapshot"), e.getMessage());
      Files.delete(sums);
      g.start("n1");
      assertEquals(101, g.count(x));
    }
  }

  private static String newSnapshot(TestGroup g) {
    try (LmdbStore store = new LmdbStore(g.dir("n1").resolve("live"), small().mapSizeBytes())) {
      return "snapshot." + store.applied().term() + "_" + store.applied().index();
    }
  }

  @Test
  void memberWithAnUnreachableRaftPortIsNotAdded() throws Exception {
    try (TestGroup g = new TestGroup(dir, 1, TestGroup.SETTINGS)) {
      Member nobody = new Member("n2", "127.0.0.1:" + Ports.free());
      AshlarException e = assertThrows(AshlarException.class, () -> g.leader().add(nobody));
      assertEquals(ErrorCode.INVALID, e.code());
      assertTrue(String.valueOf(e.getMessage()).contains(nobody.raftAddress()), e.getMessage());
      assertEquals(1, g.count("a"));
    }
  }

  /** The member dies or is partitioned while it catches up, and the leader is never idle. */
  @Test
  @Tag("slow")
  void addingASilentMemberFailsOnABusyCluster() throws Exception {
    AtomicBoolean done = new AtomicBoolean();
    try (TestGroup g = new TestGroup(dir, 1, TestGroup.SETTINGS);
        ServerSocket silent = new ServerSocket(0, 50, InetAddress.getLoopbackAddress())) {
      var _ =
          Thread.ofVirtual()
              .start(() -> {
                List<Socket> open = new ArrayList<>();
                try {
                  while (true) {
                    open.add(silent.accept());
                    PeerMessage.greet(open.getLast().getOutputStream());
                  }
                } catch (IOException e) {
                  open.clear(); // the test is over
                }
              });
      Thread busy =
          Thread.ofVirtual()
              .start(() -> {
                while (!done.get()) {
                  g.count("a");
                  TestGroup.pause(20);
                }
              });
      Member member = new Member("n2", "127.0.0.1:" + silent.getLocalPort());
      assertThrows(AshlarException.class, () -> g.leader().add(member));
      done.set(true);
      busy.join();
      assertEquals(1, g.leader().members().size());
    }
  }

  @Test
  void leadershipMovesOnRequest() throws Exception {
    try (TestGroup g = new TestGroup(dir, 3, TestGroup.SETTINGS)) {
      g.count("x");
      String successor = g.followerName();
      g.leader().transfer(successor);
      TestGroup.await("the heir to lead", () -> g.get(successor).isLeader());
      assertTrue(g.count("x") >= 2);
    }
  }
}
