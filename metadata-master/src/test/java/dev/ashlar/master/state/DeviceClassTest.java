package dev.ashlar.master.state;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.master.lifecycle.LifecycleActions;
import dev.ashlar.master.placement.ClusterView;
import dev.ashlar.master.placement.ClusterView.DiskView;
import dev.ashlar.master.placement.FreeSpace;
import dev.ashlar.master.placement.Health;
import dev.ashlar.master.placement.Placement;
import dev.ashlar.master.placement.Topology;
import dev.ashlar.master.state.lease.Journals.JournalRow;
import dev.ashlar.master.state.log.JournalLogCommand;
import dev.ashlar.master.state.log.LogCommand;
import dev.ashlar.master.state.table.Rows.DiskRow;
import dev.ashlar.master.state.table.Rows.GroupRow;
import dev.ashlar.master.state.table.SnapshotView;
import dev.ashlar.master.store.ReadTxn;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.DiskName;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.Policy;
import dev.ashlar.protocol.codec.DecodeException;
import dev.ashlar.protocol.codec.RecordCodec;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.ChunkPlace;
import dev.ashlar.protocol.message.Command;
import dev.ashlar.protocol.message.CommittedChunk;
import dev.ashlar.protocol.message.ErrorReply;
import dev.ashlar.protocol.message.ExtentCommand;
import dev.ashlar.protocol.message.JournalCommand;
import dev.ashlar.protocol.message.JournalReply;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.MasterRequest.DiskState;
import dev.ashlar.protocol.message.Message;
import java.util.HexFormat;
import java.util.List;
import java.util.Random;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** Three hosts with two hard disks and one SSD each. */
class DeviceClassTest {
  private static final Policy ON_SSDS = Policy.parse("mirror-3@ssd");

  private final PlannedCluster cluster = PlannedCluster.of("rs-4-2", 3, 2);
  private final StateFixture w = cluster.world;
  private final long[] ssds = Stream.of("h1", "h2", "h3").mapToLong(cluster::addSsd).toArray();

  private static ErrorCode refusal(Message reply) {
    return ((ErrorReply) reply).code();
  }

  private Placement onSsds(ClusterView view) {
    return new Placement(cluster.topology(), view).of(ON_SSDS);
  }

  private void assertClassesAreApart() {
    Topology topology = cluster.topology();
    for (GroupRow group : topology.groups().values()) {
      for (int i = 0; i < group.members().length; i++) {
        assertEquals(Policy.parse(group.policy()).ssd(), topology.isSsd(group.target(i)));
      }
    }
  }

  @Test
  void neitherRebalancingNorRebuildsCrossClasses() throws AshlarException {
    onSsds(cluster.view()).missingGroups(ON_SSDS, true).forEach(w::apply);
    cluster.write(20);
    cluster.settle();
    cluster.health.put(cluster.topology().disks().firstKey(), Health.LOST);
    cluster.health.put(ssds[0], Health.LOST);
    cluster.settle();
    assertEquals(List.of(), cluster.completed);

    cluster.addDisks("h1", "", 1, 4 * PlannedCluster.GIB);
    long spare = cluster.addSsd("h1");
    cluster.settle();
    assertFalse(cluster.completed.isEmpty());
    assertTrue(cluster.topology().groups().values().stream().anyMatch(group -> group.has(spare)));
    assertClassesAreApart();
  }

  @Test
  void fullClassHasNoSpaceWhileTheOtherHas() {
    onSsds(cluster.view()).missingGroups(ON_SSDS, true).forEach(w::apply);
    Topology topology = cluster.topology();
    ClusterView view =
        disk -> new DiskView(Health.UP, "address", 1L << 32, topology.isSsd(disk) ? 0 : 1L << 32);
    AshlarException e =
        assertThrows(
            AshlarException.class,
            () -> onSsds(view).choose(ON_SSDS, 1, new long[0], new Random(1)));
    assertEquals(ErrorCode.NO_SPACE, e.code());
    assertEquals(0, FreeSpace.space(topology, view, ON_SSDS.toString()).usableFreeBytes());
    assertEquals(6L << 32, FreeSpace.space(topology, view).rawFreeBytes());
  }

  @Test
  void failingADiskWarnsIfWritesToSsdsWouldStop() throws AshlarException {
    onSsds(cluster.view()).missingGroups(ON_SSDS, true).forEach(w::apply);
    long group = cluster.topology().ofClass(true).groups().firstKey();
    MasterReply.Opened file =
        StateFixture.opened(
            w.client(
                StateFixture.CLIENT,
                new Command.Create(Attr.ROOT, "f", 0644, 0, 0, true, ON_SSDS.toString())));
    ChunkPlace p = w.allocate(file, 0, 1, true, group).getFirst();
    w.commit(
        file,
        1,
        true,
        new CommittedChunk(0, p.chunk(), p.version(), 1, group, p.groupEpoch(), 7, 0, new int[3]));
    cluster.health.put(ssds[0], Health.LOST);
    try (ReadTxn txn = w.store.read()) {
      String message =
          new LifecycleActions(SnapshotView.tables(txn), cluster.view(), false)
              .failDisk(DiskName.id(ssds[1]))
              .message();
      assertTrue(message.contains("mirror-3@ssd need 2 SSDs and will fail"), message);
    }
  }

  @Test
  void stateMachineKeepsTheClassesApart() {
    assertEquals(ErrorCode.INVALID, refusal(w.apply(new LogCommand.CreateGroup("mirror-3", ssds))));
    assertEquals(ErrorCode.INVALID, refusal(w.apply(new LogCommand.SetPolicy("mirror-3@ssd"))));
    GroupRow group = cluster.topology().groups().firstEntry().getValue();
    assertEquals(
        ErrorCode.INVALID,
        refusal(
            w.apply(new LogCommand.StartReplacement(group.id(), group.epoch(), 0, ssds[0], true))));
    w.apply(new LogCommand.RegisterDisk(ssds[0], "h1", "/moved", "", 1L << 40, false));
    assertTrue(cluster.topology().isSsd(ssds[0]));
  }

  @Test
  void threeReplicasSufficeOnlyOnSsds() {
    MasterReply.Opened file =
        (MasterReply.Opened)
            w.client(
                StateFixture.CLIENT,
                new Command.Create(Attr.ROOT, "f", 0644, 0, 0, true, "rs-3-3"));
    long[] mixed = {ssds[0], ssds[1], cluster.topology().disks().firstKey()};
    assertEquals(ErrorCode.CONFLICT, refusal(openJournal(file, mixed)));
    assertEquals(ErrorCode.CONFLICT, refusal(openJournal(file, ssds[0], ssds[1])));
    assertTrue(((JournalReply.JournalOpened) openJournal(file, ssds)).ssd());
  }

  private Message openJournal(MasterReply.Opened file, long... disks) {
    return w.client(
        StateFixture.CLIENT,
        new JournalCommand.OpenJournal(
            file.attr().inode(), file.epoch(), ExtentCommand.LATEST, 1, disks));
  }

  @Test
  void levelFourRefusesPoliciesOnSsds() {
    StateFixture old = new PlannedCluster("rs-4-2", 4).world;
    Command create = new Command.Create(Attr.ROOT, "f", 0644, 0, 0, true, "mirror-3@ssd");
    assertEquals(ErrorCode.UNSUPPORTED_VERSION, refusal(old.client(StateFixture.CLIENT, create)));
  }

  /** Disk 1 of server "s" at "/d" with 2 bytes, as levels 4 and 5 store it. */
  @Test
  void storedRowsKeepTheirClass() throws DecodeException {
    HexFormat hex = HexFormat.of();
    assertEquals(
        new DiskRow(1, "s", "/d", "", 2, DiskState.UP, false),
        RecordCodec.decode(DiskRow.class, hex.parseHex("09020173022f64000400")));
    assertEquals(
        new DiskRow(1, "s", "/d", "", 2, DiskState.UP, true),
        RecordCodec.decode(DiskRow.class, hex.parseHex("0a020173022f6400040001")));
  }

  @Test
  void journalRowsAndLogEntriesKeepTheirFormat() throws DecodeException {
    assertFormat(
        "0702040608010a0c", new JournalRow(1, 2, 3, 4, new long[] {5}, 6, false),
        "0802040608010a0c01", new JournalRow(1, 2, 3, 4, new long[] {5}, 6, true));
    assertFormat(
        "0402017004", new JournalLogCommand.StageFold(1, "p", 2, 0),
        "050201700406", new JournalLogCommand.StageFold(1, "p", 2, 3));
    assertFormat(
        "08020173022f640004", new LogCommand.RegisterDisk(1, "s", "/d", "", 2, false),
        "09020173022f64000401", new LogCommand.RegisterDisk(1, "s", "/d", "", 2, true));
    var first = new CommittedChunk(0, 5, 1, 9, 2, 1, 7, 0, new int[0]);
    var second = new CommittedChunk(1, 6, 1, 9, 2, 1, 7, 0, new int[0]);
    var edits = List.of(new ExtentCommand.Edit(0, 9, 0, 0));
    assertFormat(
        "1209000a021204020e00000104001200001206",
        new JournalLogCommand.FoldedContent(first, edits, 9, 3, List.of()),
        "1d09000a021204020e000001040012000012060109020c021204020e0000",
        new JournalLogCommand.FoldedContent(first, edits, 9, 3, List.of(second)));
  }

  /** Compares encodings, because the records contain arrays. */
  private static void assertFormat(String level4, Record old, String level5, Record current)
      throws DecodeException {
    HexFormat hex = HexFormat.of();
    Record decoded = RecordCodec.decode(old.getClass(), hex.parseHex(level4));
    assertArrayEquals(RecordCodec.encode(old), RecordCodec.encode(decoded));
    assertEquals(level5, hex.formatHex(RecordCodec.encode(current)));
  }
}
