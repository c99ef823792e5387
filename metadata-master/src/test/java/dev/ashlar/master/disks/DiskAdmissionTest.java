package dev.ashlar.master.disks;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNotNull;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.master.placement.ClusterView;
import dev.ashlar.master.placement.Health;
import dev.ashlar.master.placement.Topology;
import dev.ashlar.master.state.MetadataState;
import dev.ashlar.master.state.log.LogCommand;
import dev.ashlar.master.state.table.DiskSite;
import dev.ashlar.master.state.table.SnapshotView;
import dev.ashlar.master.store.Applied;
import dev.ashlar.master.store.MemoryStore;
import dev.ashlar.master.store.WriteTxn;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.message.BlankDisk;
import dev.ashlar.protocol.message.DiskHold;
import dev.ashlar.protocol.message.FileSystemReport;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.MasterRequest.DiskReport;
import dev.ashlar.protocol.message.MasterRequest.DiskState;
import dev.ashlar.protocol.message.MasterRequest.Heartbeat;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.stream.IntStream;
import java.util.stream.LongStream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Servers s1 to s9 with one disk each, at /d, form one rs-6-3 placement group. */
class DiskAdmissionTest {
  private final Map<String, DiskSite> replicated = new HashMap<>();
  private final Set<Long> up = new HashSet<>();
  private final Map<Integer, DiskHold> answers = new HashMap<>();
  private final MemoryStore store = new MemoryStore();
  private boolean replicating = true;
  private DiskAdmission admission;
  private Topology topology;

  @BeforeEach
  void formCluster() {
    apply(new LogCommand.InitCluster(7, "rs-6-3", 1, new byte[] {1}));
    for (int i = 1; i <= 9; i++) {
      apply(new LogCommand.RegisterServer("s" + i, "s" + i + ":1", "", 0));
      apply(new LogCommand.RegisterDisk(i, "s" + i, "/d", "", 1L << 40, false));
    }
    apply(new LogCommand.CreateGroup("rs-6-3", LongStream.rangeClosed(1, 9).toArray()));
    newLeader();
  }

  @Test
  void replacedDiskIsFormatted() {
    serve(1, 9, "/d");
    assertNull(blank(1, "/d"));
  }

  @Test
  void newServerIsFormattedWhileOthersAreAway() {
    assertNull(blank(10, "/"));
  }

  @Test
  void bareMountPointIsHeldAfterAColdStartUntilADiskIsMounted() {
    serve(1, 9, "/d");
    newLeader();
    serve(2, 9, "/d");
    assertEquals("/d is no longer a mount point", blank(1, "/").reason());
    DiskReport absent = admission.withAbsentDisks(blankBeat(1, "/"), topology).disks().getFirst();
    assertEquals(1, absent.disk());
    assertEquals(DiskState.OPENING, absent.state());
    assertEquals("DISK_HELD_BACK", admission.healthReasons(topology).getFirst().code());
    assertNull(blank(1, "/d"));
    assertEquals(List.of(), admission.held());
  }

  @Test
  void aContainerIsHeldIfItsHostHasNotMountedTheDisk() {
    serve(1, 3, "/d");
    serve(4, 6, "/d[/ashlar]");
    serve(7, 9, "/d[/claim-1]");
    assertEquals(
        "the file system of /d is not mounted on its host", blank(1, "/d[/mnt/a]").reason());
    assertNotNull(blank(4, "/d[/mnt/a/ashlar]"));
    assertNull(blank(4, "/d[/ashlar]"));
    assertNull(blank(7, "/d[/claim-22]"));
  }

  @Test
  void diskThatHangsBeforeItsIdIsReadIsAway() {
    DiskReport silent = new DiskReport(0, "/d", DiskState.OPENING, 0, 0, 0, 0, "");
    List<DiskReport> disks =
        admission.withAbsentDisks(beat(2, List.of(silent), List.of()), topology).disks();
    assertEquals(List.of(2L), disks.stream().map(DiskReport::disk).toList());
    assertEquals(DiskState.OPENING, disks.getFirst().state());
  }

  @Test
  void bareMountPointStaysHeldWhenItsDiskMovesToAnotherServer() {
    serve(1, 9, "/d");
    blank(1, "/");
    admission.review(beat(10, List.of(report(1, "/d")), List.of()), topology);
    assertEquals(List.of(), admission.withAbsentDisks(blankBeat(1, "/"), topology).disks());
    apply(new LogCommand.RegisterDisk(1, "s10", "/d", "", 1L << 40, false));
    assertNotNull(blank(1, "/"));
  }

  @Test
  void firstServerToStartWaitsForTheOthers() {
    assertFalse(blank(1, "/").needsOperator());
    serve(2, 6, "/");
    assertNotNull(blank(1, "/"));
    serve(7, 7, "/");
    assertNull(blank(1, "/"));
  }

  @Test
  void tooManyVanishedDisksAreHeldInAnyStartOrder() {
    Random random = new Random(1);
    List<Integer> order = new ArrayList<>(IntStream.rangeClosed(1, 9).boxed().toList());
    for (int round = 0; round < 50; round++) {
      serve(1, 9, "/");
      newLeader();
      Collections.shuffle(order, random);
      for (int i : order) {
        if (i <= 4) {
          assertNotNull(blank(i, "/"), order.toString());
        } else {
          serve(i, i, "/");
        }
      }
    }
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void holdOutlivesTheLeaderAndTheReturnOfOtherDisksUntilAccepted(boolean levelTwo)
      throws Exception {
    replicating = levelTwo;
    for (int i = 4; i >= 1; i--) {
      blank(i, "/");
    }
    newLeader();
    if (levelTwo) {
      answers.clear(); // the chunk servers restart too
    }
    serve(2, 9, "/");
    assertTrue(blank(1, "/").needsOperator());
    assertThrows(AshlarException.class, () -> admission.accept("s2", "/d"));
    admission.accept("s1", "/d");
    assertNull(blank(1, "/"));
  }

  private void newLeader() {
    up.clear();
    DiskAdmission.SiteStore sites =
        new DiskAdmission.SiteStore() {
          @Override
          public DiskSite get(String server, String path) {
            return replicated.get(server + path);
          }

          @Override
          public void put(DiskSite site) {
            if (replicating) {
              replicated.put(site.server() + site.path(), site);
            }
          }
        };
    admission =
        new DiskAdmission(
            sites,
            d -> new ClusterView.DiskView(up.contains(d) ? Health.UP : Health.SUSPECT, "", 1, 1));
  }

  private void serve(int first, int last, String mount) {
    for (int i = first; i <= last; i++) {
      up.add((long) i);
      answers.remove(i);
      admission.review(beat(i, List.of(report(i, mount)), List.of()), topology);
    }
  }

  private DiskHold blank(int server, String mount) {
    up.remove((long) server);
    answers.put(
        server,
        admission.review(blankBeat(server, mount), topology).stream().findFirst().orElse(null));
    return answers.get(server);
  }

  private Heartbeat blankBeat(int server, String mount) {
    return beat(server, List.of(), List.of(new BlankDisk("/d", mount, answers.get(server))));
  }

  private static DiskReport report(long disk, String mount) {
    return new DiskReport(
        disk,
        "/d",
        DiskState.UP,
        1,
        0,
        1,
        0,
        "",
        null,
        new FileSystemReport(disk, mount, 1, 1),
        null,
        false,
        null);
  }

  private static Heartbeat beat(int server, List<DiskReport> disks, List<BlankDisk> blank) {
    return new Heartbeat(
        "s" + server,
        "",
        "",
        1,
        disks,
        List.of(),
        List.of(),
        0,
        1,
        new long[0],
        0,
        2,
        "",
        blank,
        List.of(),
        0,
        false,
        "");
  }

  private void apply(LogCommand command) {
    try (WriteTxn txn = store.write()) {
      assertEquals(new MasterReply.Done(), new MetadataState().apply(txn, command, 1));
      topology = Topology.load(SnapshotView.tables(txn));
      txn.setApplied(new Applied(1, 1));
      txn.commit();
    }
  }
}
