package dev.ashlar.cluster;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertDoesNotThrow;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.ClientConfig;
import dev.ashlar.client.DirectoryQuotas;
import dev.ashlar.client.FileHandle;
import dev.ashlar.client.FileWriter;
import dev.ashlar.client.OpenMode;
import dev.ashlar.client.StageOptions;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.RealWorld;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.TreeCommand;
import dev.ashlar.protocol.message.TreeReply;
import dev.ashlar.protocol.message.VolumeCommand;
import dev.ashlar.protocol.security.Credentials;
import dev.ashlar.protocol.security.IdentityRole;
import dev.ashlar.protocol.security.PeerIdentity;
import dev.ashlar.replication.DirectoryReplica;
import dev.ashlar.replication.Replicator;
import dev.ashlar.replication.Restorer;
import dev.ashlar.replication.Trees;
import dev.ashlar.volume.catalog.VolumeRef;
import dev.ashlar.volume.lifecycle.VolumeService;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.function.Executable;
import org.junit.jupiter.api.io.TempDir;

/**
 * Writes, restores and removals in directories with quotas, schedules and policies, in a secure
 * cluster.
 */
@Tag("extended")
class QuotaTest {
  private static final int MIB = 1 << 20;
  private static final String SMALL_CHUNKS = "rs-2-1-16k-256k";

  @TempDir static Path dir;
  private static InProcessCluster cluster;
  private static AshlarFileSystem fs;
  private static AshlarFileSystem host;
  private static int tests;

  private final String top = "/t" + ++tests;
  private long root;

  @BeforeAll
  static void start() throws IOException {
    cluster = new InProcessCluster(dir, 1, 3);
    cluster.secure();
    cluster.start();
    fs = cluster.connect();
    host = cluster.connect(cluster.issue(PeerIdentity.of("host", IdentityRole.CLIENT)));
  }

  @AfterAll
  static void stop() {
    host.close();
    fs.close();
    cluster.close();
  }

  @BeforeEach
  void createRoot() throws IOException {
    root = mkdirs("");
  }

  private long mkdirs(String path) throws IOException {
    return fs.mkdirs(top + path, 0777).inode();
  }

  private Attr put(String path, int bytes) throws IOException {
    try (FileWriter writer = fs.stage(top + path, StageOptions.DEFAULT.withPolicy(SMALL_CHUNKS))) {
      writer.write(ByteBuffer.allocate(bytes));
      return writer.commit();
    }
  }

  private List<String> describe(long directory) throws IOException {
    return RandomTree.describe(fs, directory);
  }

  private static void assertQuotaExceeded(Executable call) {
    AshlarException e = assertThrows(AshlarException.class, call);
    assertTrue(DirectoryQuotas.isExceeded(e), e::toString);
  }

  private TreeReply.Quota quota(long directory) throws IOException {
    return fs.quotas().usage(directory, false).quotas().getFirst();
  }

  private void awaitUsed(long bytes) {
    InProcessCluster.await(
        "the quota usage to settle", () -> quota(root).used().allocatedBytes() == bytes);
  }

  private static List<String> restore(
      AshlarFileSystem as, TreeReply.Snapshot snapshot, String... path) throws IOException {
    List<String> notices = new ArrayList<>();
    Restorer.restore(as, RealWorld.INSTANCE, snapshot, List.of(path), _ -> {}, notices::add);
    return notices;
  }

  @Test
  void stagedFileStopsNearTheQuotaButMayReplaceAnother() throws IOException {
    fs.quotas().set(root, 2 * MIB, 0);
    try (FileWriter endless = fs.stage(root, "f", StageOptions.DEFAULT.withPolicy(SMALL_CHUNKS))) {
      endless.write(ByteBuffer.allocate(2 * MIB));
      assertTrue(fs.quotas().pending(List.of(quota(root))).getFirst().unnamedBytes() > MIB);
      assertQuotaExceeded(() -> endless.write(ByteBuffer.allocate(MIB)));
    }
    awaitUsed(0);
    put("/f", 2 * MIB);
    put("/f", 2 * MIB);
    try (FileWriter known = fs.stage(root, "g", StageOptions.DEFAULT)) {
      assertQuotaExceeded(() -> known.reserve(MIB));
    }
  }

  @Test
  void handleStopsBeforeItsFsyncButMayOverwrite() throws IOException {
    fs.quotas().set(root, 20 * MIB, 0);
    FileHandle file = fs.create(root, "f", 0644, true, "");
    for (int pass = 0; pass < 2; pass++) {
      fs.write(file, 0, ByteBuffer.allocate(20 * MIB));
      fs.fsync(file);
    }
    assertQuotaExceeded(() -> fs.write(file, 20 * MIB, ByteBuffer.allocate(128 * MIB)));
    fs.abort(file);
    awaitUsed(20 * MIB);
  }

  @Test
  void restoreSucceedsIfItsResultFits() throws IOException {
    mkdirs("/a/kept");
    put("/data", 60_000);
    long log = put("/log", 10).inode();
    fs.quotas().set(root, 60_010, 4);
    TreeReply.Snapshot good = fs.snapshots().create(root, "good");
    fs.unlink(root, "data");
    fs.rename(root, "a", mkdirs("/job"), "moved", true, false);
    FileHandle file = fs.open(log, OpenMode.WRITE);
    fs.write(file, 0, ByteBuffer.allocate(60_000));
    fs.release(file);
    assertEquals(List.of(), restore(host, good));
    assertEquals(describe(good.root()), describe(root));
    assertQuotaExceeded(() -> host.mkdir(root, "more", 0755));
  }

  @Test
  void restoreIsUndoneIfTheQuotaIsLoweredMeanwhile() throws IOException {
    long sub = mkdirs("/sub");
    put("/sub/big", 60_000);
    TreeReply.Snapshot big = fs.snapshots().create(root, "big");
    fs.unlink(sub, "big");
    fs.rmdir(root, "sub");
    put("/small", 10);
    for (String[] part : new String[][] {{}, {"sub", "big"}}) {
      fs.quotas().set(root, 100_000, 0);
      assertQuotaExceeded(() ->
          Restorer.restore(
              fs,
              RealWorld.INSTANCE,
              big,
              List.of(part),
              _ -> assertDoesNotThrow(() -> fs.quotas().set(root, 1_000, 0))));
      assertEquals(List.of("small"), fs.stream(root).map(MasterReply.Entry::name).toList());
      List<TreeReply.Snapshot> left = fs.snapshots().list(root);
      assertEquals(2, left.size()); // the safety snapshot stays: it may hold concurrent writes
      fs.snapshots().delete(root, left.getLast().name());
    }
  }

  private static VolumeService volumes(AshlarFileSystem as) {
    return new VolumeService(as, RealWorld.INSTANCE, "test", Duration.ofSeconds(30));
  }

  private static Credentials limitedTo(String volume) throws IOException {
    return cluster.issue(PeerIdentity.of(volume, IdentityRole.CLIENT).withVolume(volume));
  }

  /** Creates a volume of 2 MiB, and returns its snapshot of 1 MiB. */
  private static VolumeRef grownVolume(VolumeService volumes, String name) throws IOException {
    VolumeRef old = new VolumeRef(name, "old");
    volumes.create(old.withoutSnapshot(), MIB, "");
    volumes.snapshot(old);
    volumes.resize(old.withoutSnapshot(), 2 * MIB, false);
    return old;
  }

  @Test
  void volumeRestoreWorksWithVolumeCredentialsUnderAnExceededQuota() throws IOException {
    try (AshlarFileSystem limited = cluster.connect(limitedTo("db"))) {
      VolumeService volumes = volumes(limited);
      VolumeRef old = grownVolume(volumes, "db");
      fs.quotas().set(Attr.ROOT, 1, 1);
      assertQuotaExceeded(() -> mkdirs("/more"));
      VolumeRef safety = volumes.restore(old).orElseThrow();
      assertEquals(2 * MIB, volumes.info(safety).sizeBytes());
      assertEquals(MIB, volumes.info(old.withoutSnapshot()).sizeBytes());
    } finally {
      fs.quotas().set(Attr.ROOT, 0, 0);
    }
  }

  @Test
  void failedVolumeRestoreChangesNothing() throws IOException {
    try (InterceptedClient client =
        new InterceptedClient(ClientConfig.of(cluster.address()), limitedTo("vm"))) {
      VolumeService volumes = volumes(client.files());
      VolumeRef old = grownVolume(volumes, "vm");
      client.once(
          VolumeCommand.RollBackVolume.class,
          (_, _) -> InterceptedClient.failure(ErrorCode.NO_SPACE, "planted"));
      assertEquals(
          "planted", assertThrows(AshlarException.class, () -> volumes.restore(old)).getMessage());
      assertEquals(List.of(old.withoutSnapshot(), old), volumes.names());
      assertEquals(2 * MIB, volumes.info(old.withoutSnapshot()).sizeBytes());
    }
  }

  @Test
  void roundSucceedsOnlyIfItsResultFits() throws IOException {
    long source = mkdirs("/source");
    long copy = mkdirs("/copy");
    fs.quotas().set(copy, 100_000, 1);
    Replicator replicator =
        new Replicator(
            RealWorld.INSTANCE,
            new DirectoryReplica(fs, RealWorld.INSTANCE, top + "/source", _ -> {}),
            new DirectoryReplica(host, RealWorld.INSTANCE, top + "/copy", _ -> {}),
            "test",
            2,
            _ -> {});
    put("/source/a", 100_000);
    replicator.round(false, true);
    fs.unlink(source, "a");
    put("/source/b", 100_000);
    replicator.round(false, true);

    List<String> received = describe(source);
    fs.unlink(source, "b");
    put("/source/c", 100_001);
    assertQuotaExceeded(() -> replicator.round(false, true));
    assertEquals(received, describe(copy));

    fs.quotas().set(copy, 100_001, 1);
    replicator.round(false, true);
    assertEquals(describe(source), describe(copy));

    fs.quotas().set(copy, 0, 0);
    mkdirs("/source/anna");
    replicator.round(false, true);
    fs.quotas().set(mkdirs("/copy/anna"), MIB, 0);
    fs.rmdir(source, "anna");
    long changedNs = fs.getattr(copy).changedNs();
    assertEquals(
        ErrorCode.NOT_EMPTY,
        assertThrows(AshlarException.class, () -> replicator.round(false, true)).code());
    assertEquals(changedNs, fs.getattr(copy).changedNs());
  }

  @Test
  void restoreBringsBackMissingSettingsAndKeepsPresentOnes() throws IOException {
    long anna = mkdirs("/anna");
    fs.quotas().set(anna, MIB, 7);
    fs.snapshots().schedule(new TreeCommand.SetSchedule(anna, "", Long.MAX_VALUE / 2_000_000, 3));
    fs.setxattr(anna, "ashlar.policy", "mirror-2".getBytes(UTF_8), false, false);
    TreeReply.Snapshot monday = fs.snapshots().create(root, "monday");
    fs.rmdir(root, "anna");

    assertTrue(restore(host, monday, "anna").getFirst().contains("--bytes 1048576 --files 7"));
    long restored = fs.lookup(root, "anna").inode();
    assertEquals("mirror-2", fs.getattr(restored).policy());
    assertEquals(List.of(3), keepCounts(restored));
    assertEquals(List.of(top + "/anna has its quota again"), restore(fs, monday));
    assertEquals(7, quota(restored).maxFiles());

    fs.quotas().set(restored, MIB, 9);
    fs.snapshots()
        .schedule(new TreeCommand.SetSchedule(restored, "", Long.MAX_VALUE / 2_000_000, 50));
    assertTrue(restore(fs, monday).getFirst().contains("keeps its present quota"));
    assertEquals(List.of(50), keepCounts(restored));
    TreeReply.Snapshot tuesday = fs.snapshots().create(root, "tuesday");
    fs.snapshots().schedule(new TreeCommand.SetSchedule(restored, "", 0, 0));
    fs.snapshots().create(restored, "auto-20270101-000000");
    assertTrue(restore(fs, tuesday).getLast().contains("was not restored"));
    assertEquals(List.of(), keepCounts(restored));
  }

  private List<Integer> keepCounts(long directory) throws IOException {
    return fs.snapshots().schedules().stream()
        .filter(s -> s.directory() == directory)
        .map(TreeReply.Schedule::keep)
        .toList();
  }

  @Test
  void refusedRemovalRemovesNothing() throws Throwable {
    Path credentials =
        cluster.issueDirectory(PeerIdentity.of("user", IdentityRole.CLIENT).withUser(1000, 100));
    put("/file", 1);
    long deep = mkdirs("/tree/deep/er");
    put("/tree/deep/er/file", 1);
    List<String> before = describe(root);
    try (AshlarFileSystem user = cluster.connect(Credentials.load(credentials))) {
      Executable delete = () -> new Trees(user, RealWorld.INSTANCE).delete(root, "tree");
      fs.quotas().set(deep, MIB, 0);
      assertThrows(AshlarException.class, delete);
      assertThrows(
          AshlarException.class, () -> new Trees(host, RealWorld.INSTANCE).delete(root, "tree"));
      fs.quotas().set(deep, 0, 0);
      fs.snapshots().schedule(new TreeCommand.SetSchedule(deep, "", Long.MAX_VALUE / 2_000_000, 1));
      assertThrows(AshlarException.class, delete);
      fs.snapshots().schedule(new TreeCommand.SetSchedule(deep, "", 0, 0));
      fs.setxattr(deep, "ashlar.policy", "mirror-2".getBytes(UTF_8), false, false);
      assertThrows(AshlarException.class, delete);
      fs.removexattr(deep, "ashlar.policy");
      fs.snapshots().create(deep, "s");
      String error =
          cluster
              .run(
                  "rm", "-r", top + "/file", top + "/tree", "--credentials", credentials.toString())
              .err();
      assertTrue(error.contains("Nothing was removed"), error);
      assertEquals(before, describe(root));
      fs.snapshots().delete(deep, "s");
      delete.execute();
    }
  }
}
