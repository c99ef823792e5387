package dev.ashlar.cluster;

import static org.junit.jupiter.api.Assertions.assertDoesNotThrow;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static org.junit.jupiter.api.Assertions.fail;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.AttrChange;
import dev.ashlar.client.OpenFile;
import dev.ashlar.client.Owner;
import dev.ashlar.client.PosixFileSystem;
import dev.ashlar.client.StageOptions;
import dev.ashlar.client.transfer.Change;
import dev.ashlar.client.transfer.Replica;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.RealWorld;
import dev.ashlar.protocol.internal.names.ReceiveMarker;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.TreeReply;
import dev.ashlar.replication.DirectoryReplica;
import dev.ashlar.replication.Replicator;
import dev.ashlar.replication.Restorer;
import dev.ashlar.replication.SnapshotDiff;
import dev.ashlar.replication.StreamReader;
import dev.ashlar.replication.StreamWriter;
import dev.ashlar.testing.Seed;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Random;
import java.util.concurrent.CancellationException;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;

/** Streams and restores of randomly changed trees, through the library. */
@Tag("extended")
@ExtendWith(SharedCluster.class)
class TreeReplicationTest {
  private static AshlarFileSystem fs;
  private static PosixFileSystem posix;
  private static int tests;

  private final Random random = Seed.random();
  private final String top = "/t" + ++tests;
  private RandomTree tree;
  private Replica source;
  private Replica copy;

  @BeforeAll
  static void start(LocalCluster cluster) throws IOException {
    fs = cluster.connect();
    posix = new PosixFileSystem(fs);
  }

  @AfterAll
  static void stop() throws IOException {
    try (var _ = fs) {
      posix.close();
    }
  }

  @BeforeEach
  void createTree() throws IOException {
    tree = new RandomTree(fs, posix, fs.mkdirs(top + "/source", 0755).inode(), random);
    source = replica("/source");
    copy = replica("/copy");
    tree.change(60);
  }

  private Replica replica(String path) {
    return new DirectoryReplica(fs, RealWorld.INSTANCE, top + path, _ -> {});
  }

  private List<String> describe(String path) throws IOException {
    return RandomTree.describe(fs, fs.resolve(top + path).attr().inode());
  }

  private static void put(long directory, String name, int length) throws IOException {
    try (OpenFile file = posix.create(directory, name, 0644, new Owner(0, 0), true)) {
      file.append(ByteBuffer.wrap(FixtureFiles.bytes(1, length)));
    }
  }

  private List<Change> changes(Replica.Point base, Replica.Point snapshot) throws IOException {
    List<Change> changes = new ArrayList<>(List.of(source.header(base, snapshot)));
    source.send(base, snapshot, changes::add);
    return changes;
  }

  private static byte[] encode(List<Change> changes) throws IOException {
    ByteArrayOutputStream bytes = new ByteArrayOutputStream();
    StreamWriter writer = new StreamWriter(bytes);
    for (Change change : changes) {
      writer.accept(change);
    }
    return bytes.toByteArray();
  }

  private void receive(byte[] stream, boolean force) throws IOException {
    copy.receive(new StreamReader(new ByteArrayInputStream(stream)), force, _ -> {});
  }

  private Replica.Point transfer(Replica.Point base, String name) throws IOException {
    Replica.Point snapshot = source.snapshot(name, true);
    receive(encode(changes(base, snapshot)), false);
    return snapshot;
  }

  @Test
  void aCopyFollowsEveryChange() throws IOException {
    List<List<String>> states = new ArrayList<>();
    Replica.Point base = null;
    for (int round = 0; round < Seed.rounds(4); round++) {
      states.add(describe("/source"));
      base = transfer(base, "s" + round);
      assertEquals(states.getLast(), describe("/copy"));
      tree.change(30);
    }
    for (int round = 0; round < states.size(); round++) {
      assertEquals(states.get(round), describe("/source/.snapshots/s" + round));
      assertEquals(states.get(round), describe("/copy/.snapshots/s" + round));
    }
  }

  @Test
  void restoreReachesAnySnapshotAndKeepsTheReplacedState() throws IOException {
    List<TreeReply.Snapshot> snapshots = new ArrayList<>();
    for (int round = 0; round < Seed.rounds(3); round++) {
      snapshots.add(fs.snapshots().create(tree.root(), "s" + round));
      tree.change(30);
      List<String> before = describe("/source");
      TreeReply.Snapshot wanted = snapshots.get(random.nextInt(snapshots.size()));
      Restorer.restore(fs, RealWorld.INSTANCE, wanted, List.of(), snapshots::add);
      assertEquals(RandomTree.describe(fs, wanted.root()), describe("/source"));
      assertEquals(before, RandomTree.describe(fs, snapshots.getLast().root()));
    }
  }

  @Test
  void aRenameSendsNoData() throws IOException {
    long directory = fs.mkdirs(top + "/source/old", 0755).inode();
    put(directory, "large", 2_000_000);
    Replica.Point base = transfer(null, "a");
    fs.rename(directory, "large", tree.root(), "moved", true, false);
    fs.rename(tree.root(), "old", tree.root(), "new", true, false);
    byte[] stream = encode(changes(base, source.snapshot("b", true)));
    assertTrue(stream.length < 1_000, stream.length + " bytes");
    receive(stream, false);
    assertEquals(describe("/source"), describe("/copy"));
  }

  private byte[] withClones(Replica.Point base, Replica.Point snapshot) throws IOException {
    ByteArrayOutputStream bytes = new ByteArrayOutputStream();
    StreamWriter writer = new StreamWriter(bytes, true);
    writer.accept(source.header(base, snapshot));
    source.send(base, snapshot, writer);
    return bytes.toByteArray();
  }

  @Test
  void clonesOfOldAndNewFilesSendTheirDataOnce() throws IOException {
    put(tree.root(), "old", 1_000_000);
    long old = fs.lookup(tree.root(), "old").inode();
    fs.cloneFile(old, tree.root(), "twin", StageOptions.DEFAULT);
    Replica.Point base = source.snapshot("a", true);
    byte[] full = withClones(null, base);
    assertTrue(full.length < encode(changes(null, base)).length - 999_000);
    receive(full, false);

    fs.cloneFile(old, tree.root(), "moved", StageOptions.DEFAULT);
    fs.unlink(tree.root(), "old");
    fs.unlink(tree.root(), "twin");
    put(tree.root(), "small", 50_000);
    for (int i = 0; i < 4; i++) {
      fs.cloneFile(
          fs.lookup(tree.root(), "small").inode(), tree.root(), "s" + i, StageOptions.DEFAULT);
    }
    byte[] changes = withClones(base, source.snapshot("b", true));
    assertTrue(changes.length < 55_000, changes.length + " bytes");
    receive(changes, false);
    assertEquals(describe("/source"), describe("/copy"));
  }

  @Test
  void jobCannotEndWhileItsCopyIsPartlyUpdated() throws IOException {
    Replicator job = new Replicator(RealWorld.INSTANCE, source, copy, "test", 2, _ -> {});
    Replica.Point base = job.round(false, true);
    List<String> complete = describe("/copy");
    tree.change(30);
    List<Change> changes = changes(base, source.snapshot("next", true));
    try (Replica.Receiver receiver = copy.receive((Change.Header) changes.getFirst(), false)) {
      receiver.accept(changes.get(1));
    }
    assertEquals(ErrorCode.CONFLICT, assertThrows(AshlarException.class, job::end).code());
    assertTrue(source.snapshots().contains(base));

    long directory = fs.resolve(top + "/copy").attr().inode();
    Restorer.restore(
        fs,
        RealWorld.INSTANCE,
        fs.snapshots().get(directory, ReceiveMarker.NAME),
        List.of(),
        _ -> {});
    job.end();
    assertEquals(complete, describe("/copy"));
  }

  @Test
  void storedStreamsWithClonesAreReceived() throws IOException {
    for (String name : List.of("full", "changes")) {
      try (InputStream stream =
          getClass().getResourceAsStream("/compat/clones-" + name + ".stream")) {
        receive(stream.readAllBytes(), false);
      }
    }
    for (String name : List.of("first", "second", "third")) {
      FixtureFiles.expect(
          fs,
          top.substring(1) + "/copy/" + name,
          "shared by all clones".getBytes(StandardCharsets.UTF_8));
    }
  }

  @Test
  void randomClonesArriveIntact() throws IOException {
    Replica.Point base = null;
    for (int round = 0; round < Seed.rounds(2); round++) {
      put(tree.root(), "new" + round, 30_000);
      tree.cloneSome(8);
      tree.change(15);
      Replica.Point next = source.snapshot("s" + round, true);
      receive(withClones(base, next), false);
      assertEquals(describe("/source"), describe("/copy"));
      base = next;
    }
  }

  @Test
  void forceComparesUnrelatedTreesAndResumes() throws IOException {
    RandomTree other = new RandomTree(fs, posix, fs.mkdirs(top + "/copy", 0700).inode(), random);
    other.change(80);
    for (long root : List.of(tree.root(), other.root())) {
      put(root, "same", 2_000_000);
      put(root, "linked", 2_000_000);
      fs.link(fs.lookup(root, "linked").inode(), root, "link");
      try (OpenFile file = posix.create(root, "same", 0644, new Owner(0, 0), false)) {
        file.write(500_000, ByteBuffer.allocate(8).putLong(0, root));
      }
      fs.setattr(fs.lookup(root, "same").inode(), AttrChange.NONE.modifiedNs(7));
    }
    List<String> replaced = describe("/copy");
    int[] left = {0};
    long[] sent = {0};
    Replicator replicator =
        new Replicator(
            RealWorld.INSTANCE,
            source,
            copy,
            "test",
            2,
            change -> {
              sent[0] += change.dataBytes();
              if (--left[0] == 0) {
                throw new CancellationException();
              }
            });
    assertEquals(
        ErrorCode.NOT_EMPTY,
        assertThrows(AshlarException.class, () -> replicator.round(false, true)).code());
    assertEquals(List.of(), source.snapshots());
    assertEquals(List.of(), copy.snapshots());

    left[0] = 1 + random.nextInt(12);
    assertThrows(CancellationException.class, () -> replicator.round(true, true));
    replicator.round(false, true);
    assertEquals(describe("/source"), describe("/copy"));
    assertTrue(sent[0] < 1_000_000, sent[0] + " bytes");
    assertEquals(replaced, describe("/copy/.snapshots/" + copy.snapshots().getFirst().name()));
    tree.change(30);
    replicator.round(false, true);
    assertEquals(describe("/source"), describe("/copy"));
  }

  @Test
  void refusedReceiveChangesNothing() throws IOException {
    Replica.Point base = source.snapshot("a", true);
    byte[] full = encode(changes(null, base));
    assertThrows(
        AshlarException.class,
        () ->
            replica("/new/copy")
                .receive(
                    new StreamReader(new ByteArrayInputStream(full, 0, full.length - 1)),
                    false,
                    _ -> {}));
    assertEquals(
        List.of("source"),
        fs.stream(fs.resolve(top).attr().inode()).map(MasterReply.Entry::name).toList());

    receive(full, false);
    tree.change(10);
    byte[] next = encode(changes(base, source.snapshot("b", true)));
    long local = fs.mkdirs(top + "/copy/local", 0755).inode();
    put(local, "file", 9);
    fs.snapshots().create(local, "own");
    List<String> changed = describe("/copy");
    List<Replica.Point> snapshots = copy.snapshots();
    assertEquals(
        ErrorCode.NOT_EMPTY, assertThrows(AshlarException.class, () -> receive(next, true)).code());
    assertEquals(changed, describe("/copy"));
    fs.snapshots().delete(local, "own");
    assertThrows(AshlarException.class, () -> receive(Arrays.copyOf(next, next.length - 1), true));
    assertEquals(changed, describe("/copy"));
    assertEquals(snapshots, copy.snapshots());
    assertTrue(copy.interrupted().isEmpty());
  }

  @Test
  void roundIsUndoneIfTheQuotaOfTheCopyIsLoweredMeanwhile() throws IOException {
    Replica.Point base =
        new Replicator(RealWorld.INSTANCE, source, copy, "test", 2, _ -> {}).round(false, true);
    List<String> good = describe("/copy");
    long limited = fs.resolve(top + "/copy").attr().inode();
    fs.quotas().set(limited, 1 << 30, 0);
    Replicator replicator =
        new Replicator(
            RealWorld.INSTANCE,
            source,
            copy,
            "test",
            2,
            _ -> assertDoesNotThrow(() -> fs.quotas().set(limited, 1_000_000, 0)));
    tree.change(10);
    put(tree.root(), "large", 2_000_000);
    assertEquals(
        ErrorCode.NO_SPACE,
        assertThrows(AshlarException.class, () -> replicator.round(false, true)).code());
    assertEquals(good, describe("/copy"));
    assertEquals(List.of(base), source.snapshots());
    assertTrue(copy.interrupted().isEmpty());
  }

  private boolean isAbandoned() throws IOException {
    return fs.admin().health().reasons().stream()
        .anyMatch(reason ->
            reason.code().equals("RECEIVE_ABANDONED") && reason.message().contains(top + "/copy "));
  }

  @Test
  void healthReportsAnAbandonedReceive() throws IOException {
    Replica.Point snapshot = source.snapshot("a", true);
    try (var _ = copy.receive(source.header(null, snapshot), false)) {
      assertFalse(isAbandoned());
    }
    assertTrue(isAbandoned());
    receive(encode(changes(null, snapshot)), false);
    assertFalse(isAbandoned());
  }

  @Test
  void aTruncatedOrDamagedStreamLeavesTheLastGoodState() throws IOException {
    Replica.Point base = transfer(null, "a");
    List<String> good = describe("/copy");
    tree.change(50);
    byte[] stream = encode(changes(base, source.snapshot("b", true)));
    for (int round = 0; round < Seed.rounds(4); round++) {
      int at = random.nextInt(stream.length);
      byte[] bad = Arrays.copyOf(stream, round % 2 == 0 ? at : stream.length);
      if (at < bad.length) {
        bad[at] ^= (byte) (1 << random.nextInt(8));
      }
      assertThrows(AshlarException.class, () -> receive(bad, false));
      assertEquals(good, describe("/copy"));
      assertEquals(
          List.of("a"),
          fs.snapshots().list(fs.resolve(top + "/copy").attr().inode()).stream()
              .map(TreeReply.Snapshot::name)
              .toList());
    }
    receive(stream, false);
    assertEquals(describe("/source"), describe("/copy"));
  }

  @Test
  void aWrongBaseOrAChangedCopyIsRefused() throws IOException {
    Replica.Point first = transfer(null, "a");
    tree.change(20);
    Replica.Point second = source.snapshot("b", true);
    byte[] skipping = encode(changes(second, source.snapshot("c", true)));
    assertEquals(
        ErrorCode.CONFLICT,
        assertThrows(AshlarException.class, () -> receive(skipping, true)).code());

    fs.mkdirs(top + "/copy/local", 0755);
    List<String> changed = describe("/copy");
    byte[] next = encode(changes(first, second));
    assertEquals(
        ErrorCode.CONFLICT, assertThrows(AshlarException.class, () -> receive(next, false)).code());
    assertEquals(changed, describe("/copy"));
    receive(next, true);
    assertEquals(describe("/source"), describe("/copy"));
    assertEquals(changed, describe("/copy/.snapshots/" + copy.snapshots().get(1).name()));
  }

  @Test
  void replicationResumesAfterAnInterruptionAtAnyRecord() throws IOException {
    int interruptions = 0;
    for (int round = 0; round < Seed.rounds(2); round++) {
      for (boolean done = false; !done; ) {
        int[] left = {random.nextInt(40) + 10 * interruptions};
        try {
          new Replicator(
                  RealWorld.INSTANCE,
                  source,
                  copy,
                  "test",
                  2,
                  _ -> {
                    if (left[0]-- == 0) {
                      throw new CancellationException();
                    }
                  })
              .round(false, true);
          done = true;
        } catch (CancellationException e) {
          interruptions++;
        }
      }
      assertEquals(describe("/source"), describe("/copy"));
      assertEquals(1, source.snapshots().size());
      assertTrue(copy.snapshots().size() <= 2);
      tree.change(40);
      put(tree.root(), "new" + round, 9_000);
      tree.cloneSome(4);
    }
    assertTrue(interruptions > 0);
  }

  /** These malicious streams have valid checksums, so that their records reach the receiver. */
  @Test
  void noStreamWritesOutsideItsDirectory() throws IOException {
    put(fs.mkdirs(top + "/outside", 0755).inode(), "file", 9);
    fs.symlink(tree.root(), "out", top + "/outside");
    fs.symlink(tree.root(), "outfile", "../outside/file");
    Replica.Point base = transfer(null, "a");
    tree.change(30);
    List<Change> valid = changes(base, source.snapshot("b", true));
    List<String> outside = describe("/outside");
    List<String> good = describe("/copy");
    for (int round = 0; round < Seed.rounds(12); round++) {
      List<Change> mutated = new ArrayList<>(valid);
      mutated.set(0, new Change.Header("f" + round, round, "a", base.guid(), 0));
      for (int i = random.nextInt(3); i >= 0; i--) {
        mutated.addAll(1 + random.nextInt(mutated.size() - 1), strayRecords(valid));
      }
      try {
        receive(encode(mutated), true);
        good = describe("/copy");
      } catch (AshlarException e) {
        assertNotEquals(ErrorCode.INTERNAL, e.code(), e::toString);
        List<String> now = describe("/copy");
        assertTrue(now.equals(good) || now.equals(describe("/copy/.snapshots/a")), e::toString);
        good = now;
      }
      assertEquals(outside, describe("/outside"));
    }
    assertEquals(
        List.of("copy", "outside", "source"),
        fs.stream(fs.resolve(top).attr().inode()).map(MasterReply.Entry::name).toList());
  }

  private List<Change> strayRecords(List<Change> valid) {
    List<String> paths =
        List.of(
            "..",
            "/..",
            "/../outside",
            "/../outside/file",
            "/out",
            "/out/file",
            "/outfile",
            "out/x",
            "/.snapshots",
            "/.snapshots/a/out",
            ".",
            "",
            "/",
            "x\0",
            top + "/outside");
    String path = paths.get(random.nextInt(paths.size()));
    Change.Metadata file = new Change.Metadata(0100666, 7, 7, 1, 3, 0, "", "", List.of());
    Change data = new Change.Data(0, new byte[] {1, 2, 3});
    return switch (random.nextInt(8)) {
      case 0 ->
          List.of(
              new Change.Enter(path),
              new Change.Create("planted", file, 0),
              data,
              new Change.Close());
      case 1 -> List.of(new Change.Create(path, file, 0), data, new Change.Close());
      case 2 -> List.of(new Change.Update(path, file), data, new Change.Close());
      case 3 -> List.of(new Change.Detach(path, random.nextBoolean()));
      case 4 -> List.of(new Change.Attach("taken", path));
      case 6 ->
          List.of(
              new Change.Enter("/"),
              new Change.Create("cloned", file, 0),
              new Change.Clone(0, 3, path, random.nextInt(3), 0),
              new Change.Close());
      case 5 -> List.of(new Change.Link(path, random.nextInt(3)));
      default -> List.of(valid.get(1 + random.nextInt(valid.size() - 1)));
    };
  }

  @Test
  void aRestoreFitsIntoAQuotaAndSparesOtherSnapshots() throws IOException {
    long root = fs.mkdirs(top + "/limited", 0755).inode();
    long site = fs.mkdirs(top + "/limited/site", 0755).inode();
    put(site, "old", 600_000);
    TreeReply.Snapshot snapshot = fs.snapshots().create(root, "s");
    fs.unlink(site, "old");
    fs.rmdir(root, "site");
    site = fs.mkdirs(top + "/limited/site", 0755).inode();
    put(site, "new", 600_000);
    fs.quotas().set(root, 1_000_000, 0);
    fs.snapshots().create(site, "own");
    List<String> before = describe("/limited");
    assertEquals(
        ErrorCode.NOT_EMPTY,
        assertThrows(
                AshlarException.class,
                () -> Restorer.restore(fs, RealWorld.INSTANCE, snapshot, List.of(), _ -> {}))
            .code());
    assertEquals(before, describe("/limited"));
    fs.snapshots().delete(site, "own");
    Restorer.restore(fs, RealWorld.INSTANCE, snapshot, List.of(), _ -> {});
    assertEquals(describe("/limited/.snapshots/s"), describe("/limited"));
  }

  @Test
  void aCopyThatIsBrieflyAbsentKeepsItsBase() throws IOException {
    Replicator replicator = new Replicator(RealWorld.INSTANCE, source, copy, "test", 2, _ -> {});
    Replica.Point base = replicator.round(false, true);
    long parent = fs.resolve(top).attr().inode();
    fs.rename(parent, "copy", parent, "away", true, false);
    fs.mkdirs(top + "/copy/other", 0755);
    for (int round = 0; round < 3; round++) {
      assertThrows(AshlarException.class, () -> replicator.round(false, true));
    }
    assertEquals(List.of(base), source.snapshots());
    fs.rename(parent, "copy", parent, "away", false, true);
    assertEquals(base.guid(), replicator.newestCommon().orElseThrow().guid());
  }

  @Test
  void repeatedRestoreKeepsRestoredFilesAndLeavesNoDifference() throws IOException {
    long root = fs.mkdirs(top + "/again", 0755).inode();
    long inner = fs.mkdirs(top + "/again/outer/inner", 0755).inode();
    put(inner, "kept", 9);
    put(inner, "missing", 9);
    TreeReply.Snapshot snapshot = fs.snapshots().create(root, "s");
    fs.unlink(inner, "kept");
    fs.unlink(inner, "missing");
    fs.rmdir(fs.lookup(root, "outer").inode(), "inner");
    fs.rmdir(root, "outer");
    Restorer.restore(fs, RealWorld.INSTANCE, snapshot, List.of(), _ -> {});
    inner = fs.resolve(top + "/again/outer/inner").attr().inode();
    long kept = fs.lookup(inner, "kept").inode();
    fs.unlink(inner, "missing");
    Restorer.restore(fs, RealWorld.INSTANCE, snapshot, List.of(), _ -> {});
    assertEquals(kept, fs.resolve(top + "/again/outer/inner/kept").attr().inode());
    assertEquals(describe("/again/.snapshots/s/outer"), describe("/again/outer"));
    SnapshotDiff.compare(fs, snapshot.root(), root, item -> fail(item.toString()));
  }
}
