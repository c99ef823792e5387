package dev.ashlar.master.state;

import static dev.ashlar.master.state.ExtentWorld.UNIT;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.master.query.TreeQueries;
import dev.ashlar.master.state.log.ContentLogCommand;
import dev.ashlar.master.state.table.Changes;
import dev.ashlar.master.state.table.Keys;
import dev.ashlar.master.state.table.Keys.Table;
import dev.ashlar.master.state.table.Rows;
import dev.ashlar.master.state.table.SnapshotRow;
import dev.ashlar.master.state.table.SnapshotView;
import dev.ashlar.master.state.table.UsageLedger;
import dev.ashlar.master.store.MemoryStore;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.SnapshotIds;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.Command;
import dev.ashlar.protocol.message.ExtentCommand;
import dev.ashlar.protocol.message.ExtentCommand.Edit;
import dev.ashlar.protocol.message.ExtentReply;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.Message;
import dev.ashlar.protocol.message.TreeCommand;
import dev.ashlar.protocol.message.TreeReply;
import dev.ashlar.protocol.message.TreeReply.Difference;
import dev.ashlar.protocol.message.TreeReply.Snapshot;
import dev.ashlar.protocol.message.TreeRequest;
import java.util.Arrays;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/** Random changes of a tree with snapshots, compared with copies of a model. */
class SnapshotModelTest {
  private static final int SEEDS = Integer.getInteger("ashlar.seeds", 2);
  private static final int STEPS = 400;

  /** Some are prefixes of others, because names end the keys of the history. */
  private static final List<String> NAMES = List.of("a", "aa", "ab", "b", "c", "d", "e");

  private final ExtentWorld x = new ExtentWorld(new MemoryStore());
  private final StateFixture w = x.w;
  private final TreeModel root = new TreeModel(Attr.ROOT, true);
  private final Map<Snapshot, TreeModel> snapshots = new LinkedHashMap<>();
  private Random random;

  static IntStream seeds() {
    return IntStream.range(0, SEEDS);
  }

  @ParameterizedTest
  @MethodSource("seeds")
  void snapshotsAndCountersFollowTheModel(int seed) {
    random = new Random(seed * 0x9E3779B97F4A7C15L);
    x.upgradeToSteps(seed % 2 == 0 ? 4 : Changes.ENTRY_BUDGET);
    for (int i = 0; i < 40; i++) {
      change();
    }
    while (w.tables(UsageLedger::cursor) != UsageLedger.COUNTED) {
      StateFixture.done(w.apply(new ContentLogCommand.CountUsage()));
      change();
    }
    for (int step = 1; step <= STEPS; step++) {
      switch (random.nextInt(24)) {
        case 0, 1 -> createSnapshot();
        case 2 -> pick(snapshots.keySet()).ifPresent(this::deleteSnapshot);
        case 3 -> x.reclaim();
        case 4 -> w.settle();
        default -> change();
      }
      if (step % 20 == 0) {
        verify();
      }
    }
    removeEverything(seed % 4 < 2);
  }

  private <T> Optional<T> pick(Collection<T> items) {
    return items.stream().skip(random.nextInt(Math.max(1, items.size()))).findFirst();
  }

  private Optional<TreeModel> pickNode(TreeModel tree, boolean directory) {
    return pick(tree.nodes().values().stream().filter(n -> n.directory == directory).toList());
  }

  private void change() {
    w.nowNs += 1_000;
    TreeModel directory = pickNode(root, true).orElseThrow();
    String name = pick(NAMES).orElseThrow();
    Optional<TreeModel> file = pickNode(root, false);
    boolean free = !directory.entries.containsKey(name);
    switch (random.nextInt(16)) {
      case 0, 1, 2 -> {
        if (free) {
          boolean isDirectory = random.nextInt(3) == 0;
          long inode =
              isDirectory ? w.mkdir(directory.inode, name) : w.touch(directory.inode, name);
          directory.entries.put(name, new TreeModel(inode, isDirectory));
        }
      }
      case 3, 4, 5 -> file.ifPresent(this::write);
      case 6 -> file.ifPresent(this::truncate);
      case 7 ->
          file.filter(_ -> free)
              .ifPresent(f -> {
                StateFixture.attr(w.ask(new Command.HardLink(f.inode, directory.inode, name)));
                directory.entries.put(name, f);
              });
      case 8, 9, 10 -> rename(directory, name);
      case 11, 12 -> pick(directory.entries.keySet()).ifPresent(n -> remove(directory, n));
      case 13 -> file.ifPresent(this::cloneFromSnapshot);
      case 14 -> file.ifPresent(this::compact);
      default -> changeXattr(pick(root.nodes().values()).orElseThrow(), "user." + name);
    }
  }

  private MasterReply.Opened lease(TreeModel file) {
    return StateFixture.opened(w.ask(new Command.AcquireLease(file.inode)));
  }

  private void release(MasterReply.Opened lease) {
    StateFixture.done(w.ask(new Command.ReleaseLease(lease.attr().inode(), lease.epoch())));
  }

  private static void put(TreeModel file, int offset, long[] units) {
    file.content =
        Arrays.copyOf(file.content, Math.max(file.content.length, offset + units.length));
    System.arraycopy(units, 0, file.content, offset, units.length);
    file.edits++;
  }

  private void write(TreeModel file) {
    MasterReply.Opened lease = lease(file);
    long[] units = x.units(1 + random.nextInt(6));
    int offset = random.nextInt(12);
    put(file, offset, units);
    x.ask(
        ExtentReply.FilesCommitted.class,
        ExtentWorld.commit(
            lease,
            file.content.length * UNIT,
            List.of(x.write(lease, ExtentWorld.MIRROR, 0, units)),
            List.of(new Edit(offset * UNIT, units.length * UNIT, 0, 0)),
            null));
    release(lease);
  }

  private void truncate(TreeModel file) {
    int length = random.nextInt(12);
    if (length != file.content.length) {
      StateFixture.attr(w.ask(new Command.Truncate(file.inode, 0, length * UNIT, 0)));
      file.content = Arrays.copyOf(file.content, length);
      file.edits++;
    }
  }

  private void cloneFromSnapshot(TreeModel file) {
    pick(snapshots.keySet())
        .ifPresent(snapshot ->
            pickNode(snapshots.get(snapshot), false)
                .filter(source -> source.content.length > 0)
                .ifPresent(source -> {
                  MasterReply.Opened lease = lease(file);
                  long id = SnapshotIds.of(SnapshotIds.slot(snapshot.root()), source.inode);
                  x.ask(
                      ExtentReply.Cloned.class,
                      new ExtentCommand.CloneRange(
                          file.inode,
                          lease.epoch(),
                          0,
                          id,
                          ExtentCommand.LATEST,
                          0,
                          source.content.length * UNIT,
                          true));
                  put(file, 0, source.content);
                  release(lease);
                }));
  }

  private void compact(TreeModel file) {
    if (!x.extents(file.inode).extents().isEmpty()) {
      ExtentCommand.Relocate relocate = x.compact(file.inode, 0);
      x.ask(ExtentReply.Relocated.class, relocate);
      StateFixture.done(w.ask(new Command.ReleaseLease(relocate.inode(), relocate.epoch())));
    }
  }

  private void changeXattr(TreeModel node, String name) {
    if (node.xattrs.containsKey(name) && random.nextBoolean()) {
      StateFixture.done(w.ask(new Command.RemoveXattr(node.inode, name)));
      node.xattrs.remove(name);
    } else {
      String value = "v" + random.nextInt(3);
      StateFixture.done(
          w.ask(new Command.SetXattr(node.inode, name, value.getBytes(UTF_8), false, false)));
      node.xattrs.put(name, value);
    }
  }

  private boolean isRemovable(TreeModel node) {
    return node.entries.isEmpty()
        && snapshots.keySet().stream().noneMatch(s -> s.directory() == node.inode);
  }

  private void rename(TreeModel to, String newName) {
    TreeModel from = pickNode(root, true).orElseThrow();
    String name = pick(from.entries.keySet()).orElse("");
    TreeModel moved = from.entries.get(name);
    TreeModel target = to.entries.get(newName);
    if (moved == null || moved == target) {
      return;
    }
    boolean exchange = target != null && random.nextInt(3) == 0;
    boolean possible =
        !moved.nodes().containsKey(to.inode)
            && (exchange
                ? !target.nodes().containsKey(from.inode)
                : target == null || (target.directory == moved.directory && isRemovable(target)));
    Message reply = w.ask(new Command.Rename(from.inode, name, to.inode, newName, false, exchange));
    assertEquals(possible, reply instanceof MasterReply.Done, reply::toString);
    if (possible) {
      from.entries.compute(name, (_, _) -> exchange ? target : null);
      to.entries.put(newName, moved);
    }
  }

  private void remove(TreeModel directory, String name) {
    TreeModel node = directory.entries.get(name);
    Message reply =
        w.ask(
            node.directory
                ? new Command.Rmdir(directory.inode, name)
                : new Command.Unlink(directory.inode, name));
    if (isRemovable(node)) {
      StateFixture.done(reply);
      directory.entries.remove(name);
    } else {
      StateFixture.refused(ErrorCode.NOT_EMPTY, reply);
    }
  }

  private void createSnapshot() {
    TreeModel directory =
        random.nextBoolean() || snapshots.isEmpty()
            ? pickNode(root, true).orElseThrow()
            : root.nodes().get(pick(snapshots.keySet()).orElseThrow().directory());
    Command create =
        new TreeCommand.CreateSnapshot(directory.inode, "s" + w.log.size(), 1, true, 0);
    snapshots.put(
        x.ask(TreeReply.SnapshotPage.class, create).snapshots().getFirst(), directory.copy());
  }

  private void deleteSnapshot(Snapshot snapshot) {
    StateFixture.done(w.ask(new TreeCommand.DeleteSnapshot(snapshot.directory(), snapshot.name())));
    snapshots.remove(snapshot);
  }

  private void verify() {
    Map<Long, TreeModel> live = root.nodes();
    assertTree(root, Attr.ROOT);
    live.values().stream().filter(node -> node.directory).forEach(this::assertCounters);
    snapshots.forEach((snapshot, frozen) -> {
      assertTree(frozen, snapshot.root());
      assertInodes(frozen, SnapshotIds.slot(snapshot.root()), live.keySet());
      assertDifference(
          snapshot.root(), frozen, snapshot.directory(), live.get(snapshot.directory()));
      pick(snapshots.keySet().stream().filter(s -> s.directory() == snapshot.directory()).toList())
          .ifPresent(other ->
              assertDifference(other.root(), snapshots.get(other), snapshot.root(), frozen));
    });
  }

  private void assertTree(TreeModel node, long id) {
    assertEquals(node.inode, SnapshotIds.inode(id));
    Map<String, String> xattrs = new TreeMap<>();
    for (String name : w.query(q -> q.xattrs(id))) {
      xattrs.put(name, new String(w.query(q -> q.xattr(id, name)), UTF_8));
    }
    assertEquals(node.xattrs, xattrs);
    if (node.directory) {
      List<MasterReply.Entry> entries = w.query(q -> q.readDir(id, "", 100)).entries();
      assertEquals(
          List.copyOf(node.entries.keySet()),
          entries.stream().map(MasterReply.Entry::name).toList());
      for (MasterReply.Entry entry : entries) {
        assertEquals(entry.attr(), w.query(q -> q.lookup(id, entry.name())));
        assertTree(node.entries.get(entry.name()), entry.attr().inode());
      }
    } else {
      assertEquals(node.content.length * UNIT, w.query(q -> q.attr(id)).size());
      assertArrayEquals(node.content, x.read(id, ExtentCommand.LATEST, node.content.length, 3));
    }
  }

  /** A snapshot shows no inode that was outside of its directory. */
  private void assertInodes(TreeModel frozen, int slot, Set<Long> inodes) {
    Set<Long> inside = frozen.nodes().keySet();
    inodes.forEach(
        inode -> assertEquals(inside.contains(inode), w.exists(SnapshotIds.of(slot, inode))));
  }

  private void assertCounters(TreeModel directory) {
    assertEquals(
        directory.totals(this::isFirstName),
        w.tables(t -> UsageLedger.of(t, directory.inode)).totals());
  }

  private boolean isFirstName(TreeModel directory, String name) {
    Rows.InodeRow row = w.tables(t -> t.inode(directory.entries.get(name).inode));
    return row.parent() == directory.inode && row.name().equals(name);
  }

  private void assertDifference(long fromId, TreeModel from, long toId, TreeModel to) {
    assertEquals(
        from.changedEntries(to),
        compare(fromId, toId, true)
            .map(d -> find(from, d.oldPath()).inode + "/" + d.name())
            .collect(Collectors.toSet()));
    assertEquals(
        from.changedFiles(to),
        compare(fromId, toId, false)
            .filter(d -> !d.after().isDirectory())
            .map(d -> find(to, d.newPath()).inode)
            .collect(Collectors.toSet()));
  }

  private Stream<Difference> compare(long from, long to, boolean entries) {
    TreeRequest request = new TreeRequest.Compare(from, to, entries, new byte[0]);
    return ((TreeReply.Differences)
            w.read(txn -> new TreeQueries(SnapshotView.tables(txn), null).answer(request)))
        .differences().stream();
  }

  private static TreeModel find(TreeModel top, String path) {
    TreeModel node = top;
    for (String name : path.split("/", -1)) {
      node = name.isEmpty() ? node : node.entries.get(name);
    }
    return node;
  }

  private void removeEverything(boolean filesFirst) {
    if (filesFirst) {
      empty(root);
    }
    while (!snapshots.isEmpty()) {
      reclaim();
      verify();
      deleteSnapshot(pick(snapshots.keySet()).orElseThrow());
    }
    empty(root);
    reclaim();
    for (Table table :
        List.of(
            Table.HISTORY,
            Table.HISTORY_INDEX,
            Table.RETAINED_FILES,
            Table.REWRITTEN_FILES,
            Table.DELETED_FILES,
            Table.DELETED_ATTRS,
            Table.FILE_MAPS,
            Table.CHUNK_INDEX,
            Table.USAGE)) {
      assertEquals(0, w.rows(table.key()), table::name);
    }
    assertEquals(0, w.tables(SnapshotRow::head).heldBytes());
  }

  private void empty(TreeModel directory) {
    for (String name : List.copyOf(directory.entries.keySet())) {
      empty(directory.entries.get(name));
      remove(directory, name);
    }
  }

  /** Reclaims everything. Only files in the tree or in a snapshot may remain. */
  private void reclaim() {
    w.settle();
    x.reclaim();
    x.checkTables();
    Set<Long> files = new TreeSet<>(root.nodes().keySet());
    snapshots.values().forEach(frozen -> files.addAll(frozen.nodes().keySet()));
    w.tables(t -> t.keys(Table.FILE_MAPS.key(), Integer.MAX_VALUE))
        .forEach(key -> assertTrue(files.contains(Keys.number(key, 0)), "a deleted file is kept"));
  }
}
