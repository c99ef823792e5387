package dev.ashlar.master.server;

import static dev.ashlar.testing.Records.with;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.master.config.Timing;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.BlockKey;
import dev.ashlar.protocol.DiskName;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.FeatureLevel;
import dev.ashlar.protocol.internal.disk.DiskDetails;
import dev.ashlar.protocol.internal.disk.Drive;
import dev.ashlar.protocol.internal.health.Acknowledgement;
import dev.ashlar.protocol.internal.health.HealthReason;
import dev.ashlar.protocol.message.AdminRequest;
import dev.ashlar.protocol.message.AlertReply;
import dev.ashlar.protocol.message.AlertRequest;
import dev.ashlar.protocol.message.ChunkPlace;
import dev.ashlar.protocol.message.ClusterStatus;
import dev.ashlar.protocol.message.Command;
import dev.ashlar.protocol.message.CommitFiles;
import dev.ashlar.protocol.message.CommittedChunk;
import dev.ashlar.protocol.message.ExtentCommand;
import dev.ashlar.protocol.message.ExtentReply;
import dev.ashlar.protocol.message.ExtentRequest;
import dev.ashlar.protocol.message.KnownHost;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.MasterReply.Orders;
import dev.ashlar.protocol.message.MasterReply.Task;
import dev.ashlar.protocol.message.MasterRequest;
import dev.ashlar.protocol.message.MasterRequest.BadBlock;
import dev.ashlar.protocol.message.MasterRequest.GroupDigest;
import dev.ashlar.protocol.message.MonitorReply;
import dev.ashlar.protocol.message.MonitorRequest;
import dev.ashlar.protocol.message.PosixCommand;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashSet;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The leader's duties on one real master, with fake chunk servers. */
@Tag("extended")
final class LeaderTest {
  private static final int[] ROOTS = {11, 11};

  @TempDir Path dir;
  private TestCluster c;
  private @Nullable FakeServer silent;
  private final List<FakeServer> servers =
      List.of(new FakeServer("s1", 101), new FakeServer("s2", 102), new FakeServer("s3", 103));

  @BeforeEach
  void start() throws Exception {
    Timing timing = with(Timing.DEFAULT, "leaseTimeout", Duration.ofSeconds(2));
    c = new TestCluster(dir, 1, m -> with(with(m, "policy", "mirror-2"), "timing", timing));
    await("all disks to be registered", () -> status().disks().size() == 3);
  }

  @AfterEach
  void stop() {
    c.close();
    assertEquals(List.of(), c.fatal);
  }

  private interface Condition {
    boolean holds() throws AshlarException;
  }

  /** Waits for a condition while all servers except the silent one send heartbeats. */
  private void await(String what, Condition condition) {
    TestCluster.await(
        what,
        () -> {
          try {
            for (FakeServer s : servers) {
              if (s != silent) {
                s.beat(c);
              }
            }
            return condition.holds();
          } catch (AshlarException e) {
            throw new IllegalStateException(e);
          }
        });
  }

  private ClusterStatus status() throws AshlarException {
    return ((MasterReply.StatusReply) c.call(new MasterRequest.GetStatus())).status();
  }

  private FakeServer holder(long disk) {
    return servers.stream().filter(s -> s.disk == disk).findFirst().orElseThrow();
  }

  private static MasterReply.Opened staged(TestCluster.Client client) throws AshlarException {
    return (MasterReply.Opened) client.submit(new Command.Stage(1, 0644, 0, 0, "", 1, new long[0]));
  }

  private static void commit(TestCluster.Client client, MasterReply.Opened o, String name)
      throws AshlarException {
    ChunkPlace p = o.chunks().getFirst();
    CommittedChunk chunk =
        new CommittedChunk(
            p.index(), p.chunk(), p.version(), 100, p.group(), p.groupEpoch(), 3, 0, ROOTS);
    Command commit =
        new CommitFiles(
            o.attr().inode(),
            o.epoch(),
            0,
            List.of(chunk),
            List.of(
                new CommitFiles.File(
                    new CommitFiles.Leased(o.attr().inode(), o.epoch(), ExtentCommand.LATEST, true),
                    List.of(new ExtentCommand.Edit(0, 100, 0, 0)),
                    100,
                    1,
                    CommitFiles.Name.of(1, name, false))),
            ExtentCommand.Allocation.NONE);
    client.submit(commit);
  }

  private static <T extends Task> Stream<T> tasks(FakeServer s, Class<T> type) {
    return s.tasks.stream().filter(type::isInstance).map(type::cast);
  }

  /** The remedy of the first health reason with this code, or "". */
  private String remedy(String code) throws AshlarException {
    return ((MasterReply.HealthReply) c.call(new MasterRequest.GetHealth()))
        .report().reasons().stream()
            .filter(reason -> reason.code().equals(code))
            .map(HealthReason::remedy)
            .findFirst()
            .orElse("");
  }

  @Test
  void driveIsStillNamedAfterItsDeathAndARestartOfTheMaster() throws Exception {
    FakeServer server = servers.getFirst();
    List<Drive> drives =
        List.of(new Drive("/dev/sdb", "M", "A-17", new Drive.Smart(true, 0, 0, 0)));
    server.drives = drives;
    await("the drive to be stored", () -> remedy("SMART_FAILING").contains("A-17"));
    server.drives = List.of();
    server.lists = false;
    server.boot++;
    String master = c.leader();
    c.stop(master);
    c.start(master);
    c.awaitStarted();
    await("the failure to name the drive", () -> remedy("DISK_FAILED").contains("A-17"));
    assertEquals("", remedy("SMART_FAILING"));
    DiskDetails disk =
        ((MonitorReply.Disks) c.call(new MonitorRequest.GetDiskDetails())).disks().getFirst();
    assertEquals(List.of("failed", drives), List.of(disk.condition(), disk.drives()));
  }

  @Test
  void smartWarningIsAcknowledgedUntilItGetsWorse() throws Exception {
    FakeServer server = servers.getFirst();
    Drive drive = new Drive("/dev/sdb", "M", "A-17", new Drive.Smart(false, 8, 0, 0));
    var known = new Acknowledgement("SMART_BAD_SECTORS", DiskName.id(server.disk));
    var request = new AlertRequest.Acknowledge(known, false);
    assertEquals(
        ErrorCode.NOT_FOUND, assertThrows(AshlarException.class, () -> c.call(request)).code());
    server.drives = List.of(drive);
    await(
        "the warning",
        () -> remedy(known.code()).contains("acknowledge " + known.code() + " " + known.path()));
    c.call(request);
    assertEquals("", remedy(known.code()));
    assertEquals(
        new AlertReply.Acknowledgements(List.of(known)),
        c.call(new AlertRequest.ListAcknowledgements()));
    c.call(new AlertRequest.Acknowledge(known, true));
    assertNotEquals("", remedy(known.code()));
    c.call(new AlertRequest.Acknowledge(new Acknowledgement(known.code(), ""), false));
    assertEquals("", remedy(known.code()));
    server.drives = List.of(drive.withSmart(new Drive.Smart(false, 9, 0, 0), ""));
    await("the warning again", () -> !remedy(known.code()).isEmpty());
    server.drives = List.of(drive.withSmart(null, "smartctl is not installed"));
    await("the unread data", () -> remedy("SMART_UNREADABLE").contains("smartmontools"));
  }

  /** No other disk can take their place in the groups, so the removed ones stay listed. */
  @Test
  void removalEndsTheWarningsOfAFailedDiskAndADeadServer() throws Exception {
    var _ = c.new Client(9).submit(new Command.Stage(1, 0644, 0, 0, "mirror-3", 1, new long[0]));
    String disk = DiskName.id(servers.getFirst().disk);
    c.call(new AdminRequest.ChangeDisk(AdminRequest.DiskChange.FAIL, disk));
    silent = servers.getLast();
    await("the disk's remedy", () -> remedy("DISK_FAILED").contains("ashlar disk remove " + disk));
    await("the server's remedy", () -> remedy("SERVER_DOWN").contains("ashlar server remove s3"));
    c.call(new AdminRequest.ChangeDisk(AdminRequest.DiskChange.REMOVE, disk));
    c.call(new AdminRequest.ChangeServer(AdminRequest.ServerChange.REMOVE, "s3"));
    await("both to end", () -> (remedy("DISK_FAILED") + remedy("SERVER_DOWN")).isEmpty());
    assertEquals(3, status().disks().size());
  }

  @Test
  void drainAndRemovalSpareAnotherHostOfTheName() throws Exception {
    KnownHost earlier = new KnownHost("s3", List.of(DiskName.id(987_654)));
    for (var change : List.of(AdminRequest.ServerChange.DRAIN, AdminRequest.ServerChange.REMOVE)) {
      AshlarException e =
          assertThrows(
              AshlarException.class,
              () -> c.call(new AdminRequest.ChangeServer(change, "s3", false, 0, earlier)));
      assertTrue(e.getMessage().contains("Another host has joined as s3"), e::getMessage);
    }
    KnownHost present = new KnownHost("s3", List.of(DiskName.id(servers.getLast().disk)));
    c.call(
        new AdminRequest.ChangeServer(AdminRequest.ServerChange.REMOVE, "s3", false, 0, present));
    c.call(
        new AdminRequest.ChangeServer(
            AdminRequest.ServerChange.REMOVE, "s3", false, 0, present)); // a retry
  }

  /** The file is replaced continually, even between the lookups of a single request. */
  @Test
  void openNeverMissesAFileThatIsBeingReplaced() throws Exception {
    TestCluster.Client client = c.new Client(9);
    client.submit(new Command.Mknod(1, "f", 0644, 0, 0, ""));
    CompletableFuture<Void> over = new CompletableFuture<>();
    Thread replacing =
        Thread.ofPlatform()
            .name("replacing")
            .start(() -> {
              try {
                while (!over.isDone()) {
                  client.submit(new Command.Mknod(1, "g", 0644, 0, 0, ""));
                  client.submit(new Command.Rename(1, "g", 1, "f", false, false));
                }
              } catch (AshlarException e) {
                over.completeExceptionally(e);
              }
            });
    Set<Long> seen = new HashSet<>();
    while (seen.size() < 1_000 && !over.isDone()) {
      MasterRequest open = new ExtentRequest.OpenExtents("/f", true, 1, 8);
      seen.add(Objects.requireNonNull(((ExtentReply.Extents) c.call(open)).attr()).inode());
    }
    assertTrue(over.complete(null), "the file could not be replaced");
    replacing.join();
  }

  @Test
  void onlyTheServerWithTheFailedDiskMayBeEvicted() throws Exception {
    TestCluster.Client client = c.new Client(6);
    MasterReply.Opened o = staged(client);
    commit(client, o, "f");
    await("all servers to pass", () -> holdingEvictions().isEmpty());
    FakeServer failed = holder(o.chunks().getFirst().blocks().getFirst().disk());
    failed.lists = false;
    await("one server to hold evictions", () -> holdingEvictions().equals(List.of(failed)));
  }

  private List<FakeServer> holdingEvictions() throws AshlarException {
    List<FakeServer> holding = new ArrayList<>();
    for (FakeServer s : servers) {
      var reply = (MasterReply.Text) c.call(new MonitorRequest.GetEvictionObstacle(s.name));
      if (!reply.text().isEmpty()) {
        holding.add(s);
      }
    }
    return holding;
  }

  @Test
  void commandsThatOnlyOldLogsContainAreRefused() throws Exception {
    TestCluster.Client client = c.new Client(3);
    MasterReply.Opened o = staged(client);
    long inode = o.attr().inode();
    var link = new Command.Link(1, "f", false);
    var none = ExtentCommand.Allocation.NONE;
    var chunk = new CommittedChunk(0, 1, 1, 100, 1, 1, 3, 0, ROOTS);
    for (Command old :
        List.of(
            new Command.Allocate(inode, o.epoch(), 1, 1, false, new long[0], new long[0]),
            new Command.Commit(inode, o.epoch(), List.of(), 0, 1, link, true),
            new Command.CommitPack(0, 0, List.of(), List.of(), List.of(), false, new long[0]),
            new ExtentCommand.CommitExtents(
                inode, o.epoch(), 0, 0, List.of(), List.of(), 0, 1, link, true, none),
            new PosixCommand.CommitSmallFiles(inode, o.epoch(), chunk, List.of(), none))) {
      assertEquals(
          FeatureLevel.tooOld("This client").getMessage(),
          assertThrows(AshlarException.class, () -> client.submit(old)).getMessage());
    }
  }

  @Test
  void placesHaveAddressesAndTokens() throws Exception {
    ChunkPlace place = staged(c.new Client(1)).chunks().getFirst();
    assertEquals(2, place.blocks().size());
    place.blocks().forEach(b -> assertEquals(holder(b.disk()).address, b.server()));
    assertEquals(32, place.token().mac().length);
    Orders orders = servers.getFirst().beat(c);
    assertTrue(orders.keys().stream().anyMatch(k -> k.id() == place.token().keyId()));
  }

  @Test
  void aSilentWritersBlocksAreDeletedOnceItsLeaseIsClosed() throws Exception {
    TestCluster.Client silent = c.new Client(2);
    MasterReply.Opened o = staged(silent);
    ChunkPlace p = o.chunks().getFirst();
    for (int i = 0; i < 2; i++) {
      int index = i;
      FakeServer s = holder(p.blocks().get(i).disk());
      await(
          "a deletion",
          () ->
              tasks(s, Task.Delete.class)
                  .anyMatch(t -> t.blocks().contains(new BlockKey(p.chunk(), p.version(), index))));
    }
    assertEquals(1, status().rebuild().pendingDeletions());
    servers.forEach(FakeServer::finishTasks);
    await("the deletion to be done", () -> status().rebuild().pendingDeletions() == 0);
    MasterReply.Alive alive =
        (MasterReply.Alive) c.call(new ExtentRequest.Renew(2, new long[] {o.epoch()}, List.of()));
    assertEquals(List.of(o.epoch()), Arrays.stream(alive.lost()).boxed().toList());
    AshlarException e =
        assertThrows(
            AshlarException.class,
            () ->
                silent.submit(
                    new ExtentCommand.AllocateChunks(
                        o.attr().inode(),
                        o.epoch(),
                        ExtentCommand.Allocation.of("mirror-2", 1, 1, false),
                        new int[0],
                        null)));
    assertEquals(ErrorCode.LEASE_LOST, e.code(), "not that its file is gone");
  }

  @Test
  void aLostDiskIsRebuiltElsewhere() throws Exception {
    TestCluster.Client client = c.new Client(6);
    MasterReply.Opened o = staged(client);
    commit(client, o, "f");
    ChunkPlace p = o.chunks().getFirst();
    FakeServer lost = holder(p.blocks().getFirst().disk());
    FakeServer spare =
        servers.stream()
            .filter(s -> p.blocks().stream().noneMatch(b -> b.disk() == s.disk))
            .findFirst()
            .orElseThrow();
    lost.lists = false;
    BlockKey block = new BlockKey(p.chunk(), p.version(), 0);
    await(
        "a rebuild on the third server",
        () -> tasks(spare, Task.Rebuild.class).anyMatch(t -> t.block().equals(block)));
    Task.Rebuild task = tasks(spare, Task.Rebuild.class).findFirst().orElseThrow();
    assertTrue(servers.getFirst().beat(c).rebuilding(), "The scrubs of all servers yield");
    assertFalse(task.sources().getFirst().exists());
    assertEquals(p.blocks().get(1).disk(), task.sources().get(1).disk());
    assertEquals(1, status().redundancy().degraded());
    assertEquals(
        "failed",
        status().disks().stream()
            .filter(d -> d.id() == lost.disk)
            .findFirst()
            .orElseThrow()
            .state());
    spare.finishTasks();
    await(
        "wholeness",
        () ->
            status().redundancy().whole() == 1
                && status().groups().stream()
                    .allMatch(g -> g.missing() == 0 || g.id() != p.group()));
    var extents = (ExtentReply.Extents) c.call(new ExtentRequest.OpenExtents("/f", true, 1, 0));
    assertEquals(spare.disk, extents.chunks().getFirst().place().blocks().getFirst().disk());
  }

  @Test
  void aBlockThatIsRebuiltTooLateIsLookedFor() throws Exception {
    TestCluster.Client client = c.new Client(6);
    MasterReply.Opened o = staged(client);
    commit(client, o, "f");
    ChunkPlace p = o.chunks().getFirst();
    FakeServer lost = holder(p.blocks().getFirst().disk());
    FakeServer spare =
        servers.stream()
            .filter(s -> p.blocks().stream().noneMatch(b -> b.disk() == s.disk))
            .findFirst()
            .orElseThrow();
    lost.lists = false;
    await("a rebuild", () -> tasks(spare, Task.Rebuild.class).findAny().isPresent());
    answerDigestRequests(spare);
    client.submit(new Command.Unlink(1, "f"));
    await("the chunk's removal", () -> status().rebuild().pendingBlocks() == 0);
    answerDigestRequests(spare);
    spare.finishTasks();
    await("another comparison", () -> spare.wanted.contains(spare.disk));
  }

  @Test
  void garbageThatFsckFindsLeadsToAComparison() throws Exception {
    FakeServer server = servers.getFirst();
    await("the first comparison", () -> server.wanted.contains(server.disk));
    answerDigestRequests(server);
    MasterRequest.BlockEntry stray =
        new MasterRequest.BlockEntry(new BlockKey(77, 1, 0), 1, 100, 11, 1, true);

    c.call(new MasterRequest.ExplainBlocks(server.disk, List.of(stray)));

    await("another comparison", () -> server.wanted.contains(server.disk));
  }

  private void answerDigestRequests(FakeServer empty) throws AshlarException {
    while (empty.wanted.remove(empty.disk)) {
      c.call(new MasterRequest.BlockDigests(empty.name, empty.disk, List.of()));
      empty.beat(c);
    }
  }

  @Test
  void aBatchedRebuildResultDoesNotOverrideALaterReportOfDamage() throws Exception {
    TestCluster.Client client = c.new Client(7);
    List<BadBlock> damaged = new ArrayList<>();
    for (String name : List.of("f", "g")) {
      MasterReply.Opened o = staged(client);
      commit(client, o, name);
      ChunkPlace p = o.chunks().getFirst();
      FakeServer s = holder(p.blocks().getFirst().disk());
      BlockKey block = new BlockKey(p.chunk(), p.version(), 0);
      damaged.add(new BadBlock(block, s.disk, "does not match its checksum"));
      s.bad.add(damaged.getLast());
      await("a rebuild", () -> tasks(s, Task.Rebuild.class).anyMatch(t -> t.block().equals(block)));
    }
    // The second rebuild keeps running, so the result of the first waits for a batch.
    BadBlock again = damaged.getFirst();
    FakeServer s = holder(again.disk());
    Task first = tasks(s, Task.Rebuild.class).findFirst().orElseThrow();
    s.tasks.remove(first);
    s.results.add(new MasterRequest.TaskResult(first.id(), "", 1));
    s.bad.add(again);
    await(
        "a second rebuild",
        () -> tasks(s, Task.Rebuild.class).anyMatch(t -> t.block().equals(again.block())));
    assertEquals(2, status().redundancy().missingBlocks());
  }

  @Test
  void lostRebuildOrderIsSentAgain() throws Exception {
    TestCluster.Client client = c.new Client(7);
    MasterReply.Opened o = staged(client);
    commit(client, o, "f");
    ChunkPlace p = o.chunks().getFirst();
    BlockKey block = new BlockKey(p.chunk(), p.version(), 0);
    FakeServer s = holder(p.blocks().getFirst().disk());
    s.bad.add(new BadBlock(block, s.disk, "does not match its checksum"));
    await("an order", () -> tasks(s, Task.Rebuild.class).anyMatch(t -> t.block().equals(block)));
    long lost = tasks(s, Task.Rebuild.class).findFirst().orElseThrow().id();
    s.tasks.clear();
    await("the order once more", () -> tasks(s, Task.Rebuild.class).findAny().isPresent());
    assertTrue(tasks(s, Task.Rebuild.class).noneMatch(t -> t.id() == lost));
    s.finishTasks();
    await("wholeness", () -> status().redundancy().whole() == 1);
    assertEquals(1, status().rebuild().doneBlocks());
  }

  /** Otherwise, the block would not be assigned to another server for minutes. */
  @Test
  void aRebuildEndsWhenItsServerFallsSilent() throws Exception {
    c.close();
    Timing timing = with(Timing.DEFAULT, "suspectAfter", Duration.ofSeconds(2));
    c =
        new TestCluster(
            dir.resolve("other"), 1, m -> with(with(m, "policy", "mirror-2"), "timing", timing));
    await("all disks to be registered", () -> status().disks().size() == 3);
    TestCluster.Client client = c.new Client(7);
    MasterReply.Opened o = staged(client);
    commit(client, o, "f");
    ChunkPlace p = o.chunks().getFirst();
    FakeServer s = holder(p.blocks().getFirst().disk());
    s.bad.add(new BadBlock(new BlockKey(p.chunk(), p.version(), 0), s.disk, "is gone"));
    await("an order", () -> tasks(s, Task.Rebuild.class).findAny().isPresent());
    assertEquals(1, status().rebuild().runningBlocks());
    silent = s;
    await("its end", () -> status().rebuild().runningBlocks() == 0);
  }

  @Test
  void unverifiedReaderReportChangesNothing() throws Exception {
    TestCluster.Client client = c.new Client(8);
    MasterReply.Opened o = staged(client);
    commit(client, o, "f");
    ChunkPlace p = o.chunks().getFirst();
    BlockKey block = new BlockKey(p.chunk(), p.version(), 0);
    FakeServer s = holder(p.blocks().getFirst().disk());
    c.call(new MasterRequest.ReportBad(block, s.disk, "I say so"));
    await(
        "a verification",
        () -> tasks(s, Task.Verify.class).anyMatch(t -> t.blocks().contains(block)));
    s.finishTasks();
    s.beat(c);
    assertEquals(0, status().redundancy().missingBlocks());

    c.call(new MasterRequest.ReportBad(block, s.disk, "again"));
    await("a verification", () -> tasks(s, Task.Verify.class).findAny().isPresent());
    s.finishTasks();
    s.bad.add(new BadBlock(block, s.disk, "does not match its checksum"));
    await(
        "a rebuild in place",
        () -> tasks(s, Task.Rebuild.class).anyMatch(t -> t.block().equals(block)));
    s.finishTasks();
    await(
        "wholeness",
        () -> status().redundancy().whole() == 1 && status().redundancy().missingBlocks() == 0);
    assertEquals(1, status().rebuild().doneBlocks());
  }

  /** A committed chunk, and the server of its first block, which reports a differing digest. */
  private final class Differing {
    final ChunkPlace chunk;
    final FakeServer server;
    final long epoch;

    Differing() throws Exception {
      TestCluster.Client client = c.new Client(9);
      MasterReply.Opened o = staged(client);
      commit(client, o, "f");
      epoch = o.epoch();
      chunk = o.chunks().getFirst();
      server = holder(chunk.blocks().getFirst().disk());
    }

    MasterReply.ReportWanted digests() throws Exception {
      List<GroupDigest> other = List.of(new GroupDigest(chunk.group(), 1, 1));
      return (MasterReply.ReportWanted)
          c.call(new MasterRequest.BlockDigests(server.name, server.disk, other));
    }

    /** Reports one block, and returns the blocks that the master wants deleted. */
    List<BlockKey> report(long number, BlockKey block) throws Exception {
      return report(number, block, 0, 0);
    }

    List<BlockKey> report(long number, BlockKey block, long from, long to) throws Exception {
      MasterRequest.BlockEntry entry =
          new MasterRequest.BlockEntry(block, chunk.group(), 100, 11, epoch, true);
      MasterRequest.BlockReport report =
          new MasterRequest.BlockReport(
              server.name, server.disk, chunk.group(), List.of(entry), number, from, to);
      return ((MasterReply.Verdict) c.call(report)).delete();
    }
  }

  @Test
  void differingDigestsAreJudged() throws Exception {
    Differing d = new Differing();
    MasterReply.ReportWanted wanted = d.digests();
    assertTrue(Arrays.stream(wanted.groups()).anyMatch(g -> g == d.chunk.group()));
    BlockKey here = new BlockKey(d.chunk.chunk(), d.chunk.version(), 0);
    BlockKey later = new BlockKey(d.chunk.chunk(), d.chunk.version() + 5, 0);
    assertFalse(d.report(wanted.number(), later).contains(here));
    await(
        "the absent block to be verified",
        () -> tasks(d.server, Task.Verify.class).anyMatch(t -> t.blocks().contains(here)));
  }

  /**
   * A report may arrive twice or late. The verdict on its first delivery may have deleted its
   * blocks, so they must not count as present.
   */
  @Test
  void replayedReportIsIgnored() throws Exception {
    Differing d = new Differing();
    BlockKey garbage = new BlockKey(d.chunk.chunk(), d.chunk.version(), 99);
    long first = d.digests().number();
    assertEquals(List.of(garbage), d.report(first, garbage));
    assertEquals(List.of(), d.report(first, garbage));
    long second = d.digests().number();
    assertEquals(List.of(), d.report(first, garbage));
    assertEquals(List.of(garbage), d.report(second, garbage));
  }

  @Test
  void onlyTheNextPartOfAReportIsAccepted() throws Exception {
    Differing d = new Differing();
    BlockKey garbage = new BlockKey(d.chunk.chunk(), d.chunk.version(), 99);
    long number = d.digests().number();
    long next = d.chunk.chunk() + 1;
    assertEquals(List.of(), d.report(number, garbage, next, 0), "the first part is not here");
    assertEquals(List.of(garbage), d.report(number, garbage, 0, next));
    assertEquals(List.of(), d.report(number, garbage, 0, next), "it comes again");
    assertEquals(List.of(garbage), d.report(number, garbage, next, 0));
    assertEquals(List.of(), d.report(number, garbage, next, 0), "it comes again");
  }

  /** A report comes from the disk's index, which still lists a block that was found damaged. */
  @Test
  void aMissingBlockThatIsReportedCountsOnceItWasVerified() throws Exception {
    Differing d = new Differing();
    FakeServer s = d.server;
    BlockKey block = new BlockKey(d.chunk.chunk(), d.chunk.version(), 0);
    BadBlock bad = new BadBlock(block, s.disk, "does not match its checksum");
    s.bad.add(bad);
    await("the damage to be known", () -> status().redundancy().missingBlocks() == 1);

    d.report(d.digests().number(), block);
    await("a verification", () -> verified(s, block));
    s.bad.add(bad);
    s.end(Task.Verify.class, "CORRUPT: 1 of 1 blocks are damaged");
    s.beat(c);

    d.report(d.digests().number(), block);
    await("another verification", () -> verified(s, block));
    assertEquals(1, status().redundancy().missingBlocks());
    s.bad.add(bad); // found by the scrub after the verification passed the block
    s.end(Task.Verify.class, "");
    s.beat(c);

    d.report(d.digests().number(), block);
    await("a third verification", () -> verified(s, block));
    assertEquals(1, status().redundancy().missingBlocks());
    s.end(Task.Verify.class, "");
    await("the block to count again", () -> status().redundancy().missingBlocks() == 0);
  }

  private static boolean verified(FakeServer s, BlockKey block) {
    return tasks(s, Task.Verify.class).anyMatch(t -> t.blocks().contains(block));
  }

  @Test
  void everyDiskIsAskedForDigestsOnce() throws Exception {
    FakeServer s = servers.getFirst();
    s.boot++;
    await("a wish for digests", () -> s.wanted.contains(s.disk));
    c.call(new MasterRequest.BlockDigests(s.name, s.disk, List.of()));
    assertEquals(0, s.beat(c).wanted().length);
  }
}
