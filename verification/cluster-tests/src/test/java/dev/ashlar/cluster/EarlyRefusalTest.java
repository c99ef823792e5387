package dev.ashlar.cluster;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.cli.ExitCode;
import dev.ashlar.cli.Terminal;
import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.DirectoryQuotas;
import dev.ashlar.client.FileHandle;
import dev.ashlar.client.FileWriter;
import dev.ashlar.client.OpenMode;
import dev.ashlar.client.PosixFileSystem;
import dev.ashlar.client.StageOptions;
import dev.ashlar.client.transfer.Change;
import dev.ashlar.client.transfer.Replica;
import dev.ashlar.launcher.Commands;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.RealWorld;
import dev.ashlar.protocol.SnapshotIds;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.TreeCommand;
import dev.ashlar.protocol.message.TreeReply;
import dev.ashlar.replication.DirectoryReplica;
import dev.ashlar.replication.Replicator;
import dev.ashlar.replication.Restorer;
import dev.ashlar.replication.StreamReader;
import dev.ashlar.replication.StreamWriter;
import dev.ashlar.testing.Seed;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.FileInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.PrintStream;
import java.io.RandomAccessFile;
import java.nio.ByteBuffer;
import java.nio.channels.Channels;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.function.Executable;
import org.junit.jupiter.api.io.TempDir;

/**
 * A command whose failure is predictable, such as by a quota, fails before it changes anything or
 * takes a snapshot.
 */
@Tag("extended")
class EarlyRefusalTest {
  private static final String QUOTA = "would have";

  @TempDir static Path dir;
  private static InProcessCluster cluster;
  private static AshlarFileSystem fs;
  private static int tests;

  private final String top = "/t" + ++tests;
  private long source;
  private long copy;

  /** Each round takes one snapshot of its source, and removes it again after a refusal. */
  private int rounds;

  @BeforeAll
  static void start() throws IOException {
    cluster = new InProcessCluster(dir, 1, 3);
    cluster.start();
    fs = cluster.connect();
  }

  @AfterAll
  static void stop() {
    fs.close();
    cluster.close();
  }

  @BeforeEach
  void createSourceAndCopy() throws IOException {
    source = mkdirs("/source");
    copy = mkdirs("/copy");
  }

  private long mkdirs(String path) throws IOException {
    return fs.mkdirs(top + path, 0755).inode();
  }

  private long put(String path, int bytes) throws IOException {
    try (FileWriter writer = fs.stage(top + path, StageOptions.DEFAULT)) {
      writer.write(ByteBuffer.allocate(bytes));
      return writer.commit().inode();
    }
  }

  private static void write(long file, long offset, int bytes) throws IOException {
    FileHandle handle = fs.open(file, OpenMode.WRITE);
    fs.write(handle, offset, ByteBuffer.allocate(bytes));
    fs.release(handle);
  }

  private Replica replica(String path) {
    return new DirectoryReplica(fs, RealWorld.INSTANCE, top + path, _ -> {});
  }

  private Replica.Point round(String to, boolean force, Consumer<Change> progress)
      throws IOException {
    rounds++;
    return new Replicator(
            RealWorld.INSTANCE, replica("/source"), replica(to), to.replace("/", ""), 2, progress)
        .round(force, true);
  }

  private Replica.Point round() throws IOException {
    return round("/copy", false, _ -> {});
  }

  private static void restore(TreeReply.Snapshot snapshot, String... path) throws IOException {
    Restorer.restore(fs, RealWorld.INSTANCE, snapshot, List.of(path), _ -> {});
  }

  /** Runs a command, in which each '~' stands for the directory of the test. */
  private void run(String line) throws IOException {
    ByteArrayOutputStream out = new ByteArrayOutputStream();
    PrintStream text = new PrintStream(out, true, UTF_8);
    Terminal terminal =
        new Terminal(
            InputStream.nullInputStream(),
            text,
            Channels.newChannel(out),
            text,
            false,
            false,
            Map.of("ASHLAR_CLUSTER", cluster.address()));
    int exit = Commands.program(terminal).run(line.replace("~", top).split(" ", -1));
    if (exit != ExitCode.GOOD) {
      assertEquals(ExitCode.FAILED, exit);
      throw new IOException(out.toString(UTF_8));
    }
  }

  /**
   * Snapshot slots are assigned in sequence, so the next slot also reveals snapshots that were
   * created and deleted.
   */
  private static int nextSlot() throws IOException {
    int slot = SnapshotIds.slot(fs.snapshots().create(Attr.ROOT, "probe").root());
    fs.snapshots().delete(Attr.ROOT, "probe");
    return slot;
  }

  private void assertRefusedEarly(String reason, Executable command) throws IOException {
    List<String> before = RandomTree.describe(fs, mkdirs(""));
    int slot = nextSlot() - rounds;
    List<TreeReply.Snapshot> snapshots = fs.snapshots().list(source);
    IOException e = assertThrows(IOException.class, command);
    assertEquals(before, RandomTree.describe(fs, mkdirs("")));
    assertEquals(slot + rounds + 1, nextSlot(), "a snapshot was taken");
    assertEquals(snapshots.size(), fs.snapshots().list(source).size());
    assertTrue(e.getMessage().contains(reason), e::toString);
  }

  /**
   * Asserts that the command fails with a quota just below these values, and succeeds with exactly
   * these.
   */
  private void assertNeedsQuota(long directory, long bytes, long files, Executable command)
      throws Throwable {
    fs.quotas().set(directory, bytes - 1, 0);
    assertRefusedEarly(QUOTA + " " + bytes + " bytes", command);
    if (files != 0) {
      fs.quotas().set(directory, 0, files - 1);
      assertRefusedEarly(QUOTA + " " + files + " files", command);
    }
    fs.quotas().set(directory, bytes, files);
    command.execute();
    fs.quotas().set(directory, 0, 0);
  }

  @Test
  void restoreOfATreeOrAPart() throws Throwable {
    mkdirs("/source/sub");
    write(put("/source/sub/sparse", 100), 1 << 20, 900);
    long log = put("/source/log", 500);
    TreeReply.Snapshot old = fs.snapshots().create(source, "old");
    run("rm -r ~/source/sub");
    FileHandle handle = fs.open(log, OpenMode.WRITE);
    fs.truncate(handle, 20);
    fs.release(handle);
    assertNeedsQuota(source, 1_020, 3, () -> restore(old, "sub", "sparse"));
    assertNeedsQuota(source, 1_500, 0, () -> restore(old, "log"));
    run("rm -r ~/source/sub");
    put("/source/new", 7);
    assertNeedsQuota(source, 1_500, 3, () -> restore(old));
  }

  @Test
  void firstRoundIntoANewDirectory() throws Throwable {
    fs.link(put("/source/a", 100), source, "b");
    assertNeedsQuota(copy, 100, 3, () -> round("/copy/new/deep", false, _ -> {}));
  }

  @Test
  void roundThatMovesDataIntoAnInnerQuota() throws Throwable {
    mkdirs("/source/anna");
    mkdirs("/source/old/project");
    long grown = put("/source/old/project/grown", 100);
    put("/source/old/file", 20);
    put("/source/old/removed", 5_000);
    round();
    write(grown, 50, 250);
    run("mv ~/source/old/project ~/source/old/file ~/source/anna");
    run("mv ~/source/anna ~/source/renamed");
    run("rm -r ~/source/old");
    assertNeedsQuota(mkdirs("/copy/anna"), 320, 3, this::round);
  }

  @Test
  void forcedRoundWithAndWithoutABase() throws Throwable {
    put("/source/a", 100);
    put("/copy/a", 30);
    put("/copy/local", 40);
    assertNeedsQuota(copy, 100, 0, () -> round("/copy", true, _ -> {}));
    run("replicate ~/copy --end"); // makes it writable
    put("/copy/local", 40);
    put("/source/b", 50);
    fs.quotas().set(copy, 149, 0);
    assertEquals(ErrorCode.CONFLICT, assertThrows(AshlarException.class, this::round).code());
    assertNeedsQuota(copy, 150, 0, () -> round("/copy", true, _ -> {}));
  }

  @Test
  void roundThatWouldRemoveADirectoryWithSnapshots() throws IOException {
    mkdirs("/source/outer/inner");
    round();
    fs.snapshots().create(mkdirs("/copy/outer/inner"), "own");
    run("mv ~/source/outer/inner ~/source/moved");
    run("rm -r ~/source/outer");
    round();
    run("rm -r ~/source/moved");
    assertRefusedEarly("has the snapshot 'own'", this::round);
  }

  private byte[] stream(Replica.Point base, Replica.Point snapshot) throws IOException {
    ByteArrayOutputStream bytes = new ByteArrayOutputStream();
    StreamWriter writer = new StreamWriter(bytes);
    writer.accept(replica("/source").header(base, snapshot));
    replica("/source").send(base, snapshot, writer);
    return bytes.toByteArray();
  }

  private void receive(InputStream stream) throws IOException {
    try (stream) {
      replica("/copy").receive(new StreamReader(stream), false, _ -> {});
    }
  }

  @Test
  void receiveFromAShortPipeOrAFile() throws Throwable {
    put("/source/a", 100);
    Replica.Point first = replica("/source").snapshot("first", true);
    byte[] small = stream(null, first);
    assertNeedsQuota(copy, 100, 0, () -> receive(new ByteArrayInputStream(small)));

    put("/source/b", 10 << 20);
    byte[] large = stream(first, replica("/source").snapshot("second", true));
    fs.unlink(source, "b");
    fs.quotas().set(copy, 10 << 20, 0);
    List<String> before = RandomTree.describe(fs, copy);
    assertTrue(
        DirectoryQuotas.isExceeded(
            assertThrows(IOException.class, () -> receive(new ByteArrayInputStream(large)))));
    assertEquals(
        before,
        RandomTree.describe(fs, copy)); // too long to check in advance, so it is rolled back

    Path file = Files.write(dir.resolve("stream"), large);
    assertNeedsQuota(copy, (10 << 20) + 100, 0, () -> receive(new FileInputStream(file.toFile())));
  }

  private void collectDirectories(String path, List<String> found) throws IOException {
    found.add(path);
    for (MasterReply.Entry entry : fs.stream(mkdirs("/twin" + path)).toList()) {
      if (entry.attr().isDirectory()) {
        collectDirectories(path + "/" + entry.name(), found);
      }
    }
  }

  /**
   * Replicates each round to a twin without quotas first, and uses the twin's usage as the copy's
   * quota.
   */
  @Test
  @Tag("slow")
  void randomRoundsThatExactlyFitPassTheEarlyCheck() throws IOException {
    try (PosixFileSystem posix = new PosixFileSystem(fs)) {
      RandomTree tree = new RandomTree(fs, posix, source, Seed.random());
      mkdirs("/twin");
      Replica.Point base = null;
      for (int i = 0; i < 4; i++) {
        tree.change(25);
        List<String> paths = new ArrayList<>();
        collectDirectories("", paths);
        Map<Long, Long> twins = new HashMap<>();
        for (String path : paths) {
          twins.put(mkdirs("/twin" + path), mkdirs("/copy" + path));
        }
        round("/twin", false, _ -> {});
        long[] inodes = twins.keySet().stream().mapToLong(Long::longValue).toArray();
        twins.keySet().retainAll(fs.snapshots().locate(mkdirs("/twin"), inodes).keySet());
        for (Map.Entry<Long, Long> pair : twins.entrySet()) {
          TreeReply.Totals result = fs.quotas().usage(pair.getKey(), true).totals();
          fs.quotas()
              .set(
                  pair.getValue(),
                  Math.max(1, result.allocatedBytes()),
                  Math.max(1, result.inodes()));
        }
        Replica.Point state = replica("/source").snapshot("state", true);
        replica("/copy").checkTransfer(replica("/source"), base, state, false);
        replica("/source").remove(state);
        for (long limited : twins.values()) {
          fs.quotas().set(limited, 0, 0); // quotas would affect where hard links are charged
        }
        base = round();
      }
    }
  }

  @Test
  void cpOfTreesAndSeveralOperands() throws Throwable {
    mkdirs("/source/sub");
    put("/source/a", 100);
    write(put("/source/sub/sparse", 0), 1 << 20, 200);
    fs.snapshots().create(source, "s");
    assertNeedsQuota(copy, 300, 4, () -> run("cp -r ~/source ~/copy"));
    put("/source/sub/b", 50);
    assertNeedsQuota(copy, 350, 5, () -> run("cp -r ~/source ~/copy"));
    put("/source/sub/c", 1);
    assertNeedsQuota(
        mkdirs("/copy/source/sub"), 251, 3, () -> run("cp -r ~/source/. ~/copy/source"));
    assertNeedsQuota(copy, 651, 10, () -> run("cp -r ~/source/.snapshots/s ~/copy/old"));
    assertNeedsQuota(copy, 801, 12, () -> run("cp ~/source/a ~/source/sub/b ~/copy"));
  }

  @Test
  void putOfATree() throws Throwable {
    Path local = Files.createDirectories(dir.resolve("tree/sub")).getParent();
    Files.write(local.resolve("a"), new byte[100]);
    try (RandomAccessFile hole = new RandomAccessFile(local.resolve("hole").toFile(), "rw")) {
      hole.setLength(1 << 20);
    }
    assertNeedsQuota(copy, 100, 4, () -> run("put -r " + local + " ~/copy"));
    Files.write(local.resolve("sub/b"), new byte[50]);
    assertNeedsQuota(copy, 150, 5, () -> run("put -r " + local + " ~/copy"));
  }

  @Test
  void mkdirWithParents() throws IOException {
    fs.quotas().set(copy, 0, 2);
    assertRefusedEarly(QUOTA, () -> run("mkdir -p ~/copy/a/b/c"));
    assertRefusedEarly("too long", () -> run("mkdir -p ~/copy/a/" + "x".repeat(256)));
    run("mkdir -p ~/copy/a/b ~/copy/a/b");
  }

  @Test
  void roundCompletedByAnotherProcessReportsTheTakeover() throws IOException {
    put("/source/a", 1);
    Consumer<Change> other =
        change -> {
          try {
            if (change instanceof Change.Close) {
              Replica.Point sent = replica("/source").snapshots().getLast();
              long marker = fs.snapshots().list(copy).getLast().id();
              fs.snapshots()
                  .create(
                      new TreeCommand.CreateSnapshot(copy, sent.name(), sent.guid(), true, marker));
            }
          } catch (IOException e) {
            throw new AssertionError(e);
          }
        };
    AshlarException e = assertThrows(AshlarException.class, () -> round("/copy", false, other));
    assertTrue(e.getMessage().startsWith("Another process has taken over"), e::toString);
  }
}
