package dev.ashlar.csi;

import static dev.ashlar.csi.Driver.MIB;
import static dev.ashlar.csi.Driver.RAW;
import static dev.ashlar.csi.Driver.SHARED;
import static dev.ashlar.csi.Driver.fails;
import static dev.ashlar.csi.Driver.with;
import static dev.ashlar.csi.v1.VolumeCapability.Mode.MULTI_NODE_MULTI_WRITER;
import static dev.ashlar.csi.v1.VolumeCapability.Mode.MULTI_NODE_READER_ONLY;
import static dev.ashlar.csi.v1.VolumeCapability.Mode.SINGLE_NODE_SINGLE_WRITER;
import static dev.ashlar.csi.v1.VolumeCapability.Mode.SINGLE_NODE_WRITER;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import dev.ashlar.cli.process.PidFile;
import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.ClientConfig;
import dev.ashlar.csi.v1.CreateVolumeRequest;
import dev.ashlar.csi.v1.Empty;
import dev.ashlar.csi.v1.PathRequest;
import dev.ashlar.csi.v1.PublishRequest;
import dev.ashlar.csi.v1.StageRequest;
import dev.ashlar.csi.v1.VolumeCapability;
import dev.ashlar.linux.Libc;
import dev.ashlar.linux.MountEntry;
import dev.ashlar.linux.ProcFs;
import dev.ashlar.linux.Programs;
import dev.ashlar.testing.ProcessCluster;
import dev.ashlar.volume.hosting.Attachments;
import io.grpc.MethodDescriptor;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Comparator;
import java.util.Deque;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.function.Executable;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Tests the CSI node service with two nodes on this machine and real mounts. The second has a
 * separate mounter process.
 */
@Tag("extended")
class NodeTest {
  /** XFS needs 300 MiB. */
  private static final long BYTES = 320 * MIB;

  @TempDir static Path dir;
  private static ProcessCluster cluster;
  private static AshlarFileSystem fs;
  private static Driver a;
  private static Driver mounter;
  private static Driver b;
  private final Deque<Pod> pods = new ArrayDeque<>();

  /** Each call starts processes, so only some tests check that it can be repeated. */
  private boolean repeatsCalls;

  @BeforeAll
  static void start() throws IOException {
    assumeTrue(
        System.getenv("CI") != null
            || (Libc.isRoot()
                && Stream.of("/dev/fuse", "/dev/loop-control", "/sbin/mkfs.xfs")
                    .allMatch(path -> Files.exists(Path.of(path)))),
        "needs root, FUSE, loop devices and xfsprogs");
    cluster = new ProcessCluster(dir);
    fs = AshlarFileSystem.connect(ClientConfig.of(cluster.address()));
    a = new Driver(cluster, dir.resolve("a"), "--controller", "--node=a");
    mounter = new Driver(cluster, dir.resolve("m"), "--serve-mounter");
    b = new Driver(cluster, dir.resolve("b"), "--node=b", "--mounter=" + mounter.endpoint());
  }

  @AfterAll
  static void stop() throws IOException {
    try (ProcessCluster _ = cluster;
        AshlarFileSystem _ = fs;
        Driver _ = a;
        Driver _ = mounter) {
      if (b != null) {
        b.close();
      }
    }
  }

  @AfterEach
  void stopPods() {
    pods.forEach(Pod::stop);
  }

  /** Stages and publishes a volume on a node, as the kubelet does. */
  private final class Pod {
    final Driver node;
    final String id;
    final VolumeCapability capability;
    final Map<String, String> context;
    final Path staging = Files.createTempDirectory(dir, "staging");
    final Path target = Path.of(staging + " target");

    Pod(Driver node, String id, VolumeCapability capability) throws IOException {
      this.node = node;
      this.id = id;
      this.capability = capability;
      context = a.attach(id, node == a ? "a" : "b", capability);
      pods.push(this);
    }

    private <Q> void send(MethodDescriptor<Q, ?> method, Q request) {
      var _ = repeatsCalls ? node.call(method, request) : node.once(method, request);
    }

    void stage() {
      send(
          Rpc.NODE_STAGE_VOLUME,
          StageRequest.newBuilder()
              .setVolumeId(id)
              .putAllPublishContext(context)
              .setStagingTargetPath(staging.toString())
              .setVolumeCapability(capability)
              .build());
    }

    void publish(Path at, boolean readOnly) {
      send(
          Rpc.NODE_PUBLISH_VOLUME,
          PublishRequest.newBuilder()
              .setVolumeId(id)
              .putAllPublishContext(context)
              .setStagingTargetPath(staging.toString())
              .setTargetPath(at.toString())
              .setVolumeCapability(capability)
              .setReadonly(readOnly)
              .build());
    }

    Pod start() {
      stage();
      publish(target, false);
      return this;
    }

    PathRequest at(Path path) {
      return PathRequest.newBuilder().setVolumeId(id).setPath(path.toString()).build();
    }

    Path file() {
      return capability.hasBlock() ? target : target.resolve("file");
    }

    void write(String text) throws IOException {
      Files.writeString(
          file(),
          text,
          StandardOpenOption.CREATE,
          StandardOpenOption.WRITE,
          StandardOpenOption.SYNC);
    }

    String read() throws IOException {
      try (InputStream in = Files.newInputStream(file())) {
        return new String(in.readNBytes(3), UTF_8);
      }
    }

    long totalBytes() {
      return node.once(Rpc.NODE_GET_VOLUME_STATS, at(target)).getUsage(0).getTotal();
    }

    boolean isAbnormal() {
      return node.once(Rpc.NODE_GET_VOLUME_STATS, at(target)).getVolumeCondition().getAbnormal();
    }

    void unstage() {
      send(Rpc.NODE_UNPUBLISH_VOLUME, at(target));
      send(Rpc.NODE_UNSTAGE_VOLUME, at(staging));
    }

    void stop() {
      unstage();
      a.detach(id, node == a ? "a" : "b");
      assertFalse(Files.exists(target));
    }
  }

  @Test
  @Tag("slow")
  void ext4ServesThroughARestartGrowsAndIsRestored() throws IOException {
    restartGrowAndRestore("ext4");
  }

  @ParameterizedTest
  @ValueSource(strings = {"raw", "xfs", "shared"})
  @Tag("slow")
  void aVolumeServesThroughARestartGrowsAndIsRestored(String kind) throws IOException {
    repeatsCalls = true;
    restartGrowAndRestore(kind);
  }

  private void restartGrowAndRestore(String kind) throws IOException {
    VolumeCapability capability = Driver.capability(kind);
    Pod pod = new Pod(b, a.create(kind, capability, BYTES, ""), capability).start();
    a.expand(pod.id, 2 * BYTES); // for a raw device, before its first write
    try {
      b.call(Rpc.NODE_EXPAND_VOLUME, pod.at(pod.target));
    } catch (StatusRuntimeException e) {
      assertTrue(
          kind.equals("ext4") && e.getMessage().contains("CAP_SYS_RESOURCE"), e.getMessage());
      pod.unstage();
      pod.start();
    }
    if (capability.hasBlock()) {
      try (FileChannel device = FileChannel.open(pod.target)) {
        assertEquals(512, device.read(ByteBuffer.allocate(512), 2 * BYTES - 512));
      }
    }
    assertEquals(2.0, (double) pod.totalBytes() / BYTES, 0.3);
    pod.write("old");
    String snapshot = a.snapshot(pod.id, kind);
    b.killAndRestart();
    pod.write("new");
    fails(Status.Code.ALREADY_EXISTS, () -> pod.publish(pod.target, true));
    b.call(Rpc.NODE_UNPUBLISH_VOLUME, pod.at(pod.target));
    pod.publish(pod.target, true);
    assertEquals("new", pod.read());
    assertThrows(IOException.class, () -> pod.write("bad"));

    Pod restored =
        new Pod(a, a.create(kind + "2", capability, 4 * BYTES, snapshot), capability).start();
    assertEquals("old", restored.read());
    assertEquals(4.0, (double) restored.totalBytes() / BYTES, 0.4);
  }

  @Test
  void aMovedPodGetsItsVolumeAndTheOldNodeIsFenced() throws IOException {
    Pod old = new Pod(a, a.create("moved", RAW, BYTES, ""), RAW).start();
    old.write("one");
    a.killAndRestart();
    a.detach(old.id, "a");
    assertThrows(IOException.class, () -> old.write("bad"));
    fails(Status.Code.FAILED_PRECONDITION, old::stage);
    Pod moved = new Pod(b, old.id, RAW).start();
    assertEquals("one", moved.read());
    old.stop();
    moved.write("two");
  }

  @Test
  @Tag("slow")
  void ext4GrowsBeyondItsReservedGroupDescriptors() throws IOException {
    VolumeCapability ext4 = Driver.capability("ext4");
    Pod pod = new Pod(a, a.create("tiny", ext4, 8 * MIB, ""), ext4).start();
    pod.write("one");
    pod.unstage();
    a.expand(pod.id, 20_000 * MIB);
    assertEquals("one", pod.start().read());
    assertTrue(pod.totalBytes() > 15_000 * MIB);
    assertEquals(Map.of(), new BlockStorage(fs).snapshots(Id.parse(pod.id).orElseThrow()));
  }

  @Test
  @Tag("slow")
  void expansionTooSmallForABlockGroupIsComplete() throws IOException {
    VolumeCapability ext4 = Driver.capability("ext4");
    Pod pod = new Pod(a, a.create("remainder", ext4, 10_368 * MIB, ""), ext4).start();
    a.expand(pod.id, 10_373 * MIB);
    assertEquals(
        10_373 * MIB, a.once(Rpc.NODE_EXPAND_VOLUME, pod.at(pod.target)).getCapacityBytes());
  }

  @Test
  @Tag("slow")
  void claimThatAGrowthHasDamagedNamesItsSnapshot() throws IOException {
    VolumeCapability ext4 = Driver.capability("ext4");
    Pod pod = new Pod(a, a.create("torn", ext4, 8 * MIB, ""), ext4).start();
    pod.write("one");
    pod.unstage();
    BlockStorage blocks = new BlockStorage(fs);
    Id id = Id.parse(pod.id).orElseThrow();
    Id before = id.at("_for-growth");
    blocks.createSnapshot(before);
    for (int offset : List.of(4096, 0)) { // the second round also destroys the superblock
      try (var volume = blocks.volumes().attach(id.volumeName(), () -> 16 * MIB)) {
        volume.trim(offset, MIB);
      }
      String message = assertThrows(StatusRuntimeException.class, pod::stage).getMessage();
      assertTrue(
          message.contains("'ashlar volume snapshot restore " + before.volumeName()), message);
      pod.unstage();
    }

    blocks.volumes().remove(blocks.volumes().restore(before.volumeName()).orElseThrow());
    assertEquals("one", pod.start().read());
    assertEquals(Map.of(), blocks.snapshots(id));
  }

  @Test
  @Tag("slow")
  void expansionDoesNotMapAVolumeThatAFenceHasJustRemoved() throws Exception {
    VolumeCapability ext4 = Driver.capability("ext4");
    Pod pod = new Pod(a, a.create("fenced", ext4, BYTES, ""), ext4).start();
    Id id = Id.parse(pod.id).orElseThrow();
    Mounter local =
        Mounter.local(() ->
            List.of(
                "env",
                "ASHLAR_CLUSTER=" + cluster.address(),
                "ASHLAR_MAPPINGS=" + dir.resolve("a/m"),
                "HOME=" + dir.resolve("a"),
                cluster.program().toString()));
    Mounter late =
        request -> {
          if (request.getArguments(1).equals("map")) {
            var _ = local.ashlar("volume", "unmap", id.name(), "--force");
          }
          return local.run(request);
        };
    // The first half of a detach: the mapping has not noticed it yet.
    Attachments.Attachment link = new Cluster(fs).attachments(id).of("a").orElseThrow();
    fs.unlink(link.directory(), link.name());

    NodeService node =
        new NodeService(new Cluster(fs), "a", new Mappings(late, Duration.ofMinutes(1), null), 0);
    fails(Status.Code.FAILED_PRECONDITION, () -> node.expand(pod.at(pod.target)));
    assertEquals(List.of(), node.mappings().of(id));
  }

  @Test
  @Tag("slow")
  void newPodGetsAVolumeAfterItsProcessesDied() throws IOException {
    VolumeCapability ext4 = Driver.capability("ext4");
    Pod pod = new Pod(a, a.create("died", ext4, BYTES, ""), ext4).start();
    pod.write("one");
    try (Stream<Path> files = Files.walk(dir.resolve("a/m"), 2)) {
      for (Path file :
          files
              .filter(path -> path.toString().endsWith(".pid"))
              .sorted(Comparator.reverseOrder())
              .toList()) {
        new PidFile(file)
            .process()
            .ifPresent(process -> {
              process.destroyForcibly();
              process.onExit().join();
            });
      }
    }
    a.call(Rpc.NODE_UNPUBLISH_VOLUME, pod.at(pod.target));
    pod.publish(pod.target, false);
    assertEquals("one", pod.read());
    pod.write("two");
  }

  @ParameterizedTest
  @ValueSource(strings = {"ext4", "xfs"})
  @Tag("slow")
  void failedFileSystemIsReportedAndMountedAgainBesideItsOldPod(String type) throws Exception {
    VolumeCapability capability = Driver.capability(type);
    Pod pod = new Pod(b, a.create("failed-" + type, capability, BYTES, ""), capability).start();
    pod.write("one");
    assertFalse(pod.isAbnormal());
    var _ =
        Programs.output("xfs_io", "-x", "-c", "shutdown", pod.target.toString()); // ext4 has it too
    assertTrue(pod.isAbnormal());

    Path next = Path.of(pod.target + "2");
    pod.publish(next, false);
    assertEquals("one", Files.readString(next.resolve("file")));
    Files.writeString(next.resolve("file"), "two", StandardOpenOption.SYNC);
    assertTrue(pod.isAbnormal());
    pod.publish(pod.target, false);
    assertEquals("two", pod.read());
    b.call(Rpc.NODE_UNPUBLISH_VOLUME, pod.at(next));
  }

  @Test
  @Tag("slow")
  void volumeMovesWithItsCacheWhileAnotherNamespaceHasAFileOpen() throws IOException {
    VolumeCapability ext4 = Driver.capability("ext4");
    Pod pod = new Pod(a, a.create("watched", ext4, BYTES, ""), ext4).start();
    pod.write("one");
    Process monitor =
        new ProcessBuilder(
                "unshare",
                "--mount",
                "sh",
                "-c",
                "exec 3<\"$0\"; echo; read end",
                pod.file().toString())
            .start();
    try {
      assertEquals('\n', monitor.getInputStream().read());
      Files.writeString(pod.file(), "two", StandardOpenOption.WRITE);
      pod.stop();
      Pod moved = new Pod(b, pod.id, ext4).start();
      assertEquals("two", moved.read());
      moved.stop();
      new Pod(a, pod.id, ext4).start().write("new");
    } finally {
      monitor.destroyForcibly();
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {"raw", "ext4", "shared"})
  void pathsThatTheKubeletCreatedElsewhereAreRefused(String kind) throws IOException {
    VolumeCapability capability = Driver.capability(kind);
    CreateVolumeRequest request =
        Driver.request("elsewhere-" + kind, capability, BYTES, "").build();
    Pod pod = new Pod(a, a.call(Rpc.CREATE_VOLUME, request).getVolume().getVolumeId(), capability);
    Path unshared = dir.resolve("other-kubelet");
    assertNamesKubeletDir(() -> pod.publish(unshared.resolve("target"), false));
    Files.delete(pod.staging);
    assertNamesKubeletDir(pod::stage);
    assertFalse(Files.exists(unshared) || Files.exists(pod.staging));
  }

  private static void assertNamesKubeletDir(Executable call) {
    Status status = assertThrows(StatusRuntimeException.class, call).getStatus();
    assertEquals(Status.Code.FAILED_PRECONDITION, status.getCode());
    assertTrue(status.toString().contains("csi.kubeletDir"), status.toString());
  }

  @ParameterizedTest
  @ValueSource(strings = {"ext4", "shared"})
  @Tag("slow")
  void optionsHoldForReadersAndOneTargetMeansOne(String kind) throws IOException {
    VolumeCapability capability =
        with(
            Driver.capability(kind),
            SINGLE_NODE_SINGLE_WRITER,
            "noexec,nosuid",
            "nodev",
            "noatime");
    CreateVolumeRequest request =
        Driver.request("options-" + kind, capability, BYTES, "")
            .putParameters("kind", kind.equals("ext4") ? "block" : "directory")
            .build();
    Pod pod = new Pod(a, a.call(Rpc.CREATE_VOLUME, request).getVolume().getVolumeId(), capability);
    pod.stage();
    pod.publish(pod.target, true);
    assertEquals(
        List.of("ro", "nosuid", "nodev", "noexec", "noatime"),
        MountEntry.at(pod.target).orElseThrow().options());
    fails(Status.Code.FAILED_PRECONDITION, () -> pod.publish(Path.of(pod.target + "2"), false));
  }

  @Test
  @Tag("slow")
  void restartedPluginReleasesVolumesDuringAnOutageAndLosesNoCachedWrite() throws IOException {
    VolumeCapability ext4 = Driver.capability("ext4");
    Pod block = new Pod(b, a.create("outage", ext4, BYTES, ""), ext4).start();
    Pod shared = new Pod(b, a.create("outage-shared", SHARED, BYTES, ""), SHARED).start();
    block.write("one");
    Files.writeString(block.file(), "two", StandardOpenOption.WRITE);
    cluster.close();
    try {
      b.killAndRestart();
      assertEquals("b", b.once(Rpc.NODE_GET_INFO, Empty.getDefaultInstance()).getNodeId());
      var _ = cluster.run(List.of("stat", shared.staging.toString())); // as the kubelet does first
      shared.unstage();
      b.call(Rpc.NODE_UNPUBLISH_VOLUME, block.at(block.target));
      b.once(Rpc.NODE_UNSTAGE_VOLUME, block.at(block.staging));
    } finally {
      var _ =
          cluster.run(
              List.of(cluster.program().toString(), "up", "--detach", "--dir=" + cluster.data()));
    }
    a.detach(block.id, "b");
    assertEquals("two", new Pod(a, block.id, ext4).start().read());
  }

  @Test
  @Tag("slow")
  void deletedFilesFreeTheirSpace() throws IOException {
    VolumeCapability ext4 = with(Driver.capability("ext4"), SINGLE_NODE_WRITER);
    Pod pod = new Pod(a, a.create("freed", ext4, BYTES, ""), ext4).start();
    var _ =
        cluster.run(
            List.of("dd", "if=/dev/zero", "of=" + pod.file(), "bs=1M", "count=40", "conv=fsync"));
    Files.delete(pod.file());
    pod.unstage();
    long used = new BlockStorage(fs).info(Id.parse(pod.id).orElseThrow()).orElseThrow().usedBytes();
    assertTrue(used < 30 * MIB, used + " bytes");
  }

  @ParameterizedTest
  @ValueSource(strings = {"ext4", "xfs"})
  @Tag("slow")
  void twoNodesReadTheSnapshotOfAMountedVolume(String type) throws IOException {
    VolumeCapability writable = Driver.capability(type);
    Pod source = new Pod(a, a.create("live-" + type, writable, BYTES, ""), writable).start();
    source.write("one");
    VolumeCapability readers = with(writable, MULTI_NODE_READER_ONLY);
    String id = a.create("readers-" + type, readers, BYTES, a.snapshot(source.id, "live-" + type));
    for (Driver node : List.of(a, b)) {
      Pod reader = new Pod(node, id, readers).start();
      assertEquals("one", reader.read());
      assertThrows(IOException.class, () -> reader.write("bad"));
      assertFalse(reader.isAbnormal());
    }
  }

  @Test
  @Tag("slow")
  void rawDeviceMigratesWhileBothNodesHaveIt() throws IOException {
    repeatsCalls = true;
    VolumeCapability writers = with(RAW, MULTI_NODE_MULTI_WRITER);
    Pod source = new Pod(a, a.create("migrated", writers, BYTES, ""), writers).start();
    source.write("one");
    Pod target = new Pod(b, source.id, writers).start();
    assertEquals("one", target.read());
    target.write("two");
    try (FileChannel held =
        FileChannel.open(source.target, StandardOpenOption.WRITE, StandardOpenOption.SYNC)) {
      a.detach(source.id, "a");
      assertThrows(IOException.class, () -> held.write(ByteBuffer.allocate(4096)));
    }
    assertEquals("two", target.read());
    target.write("new");
  }

  @Test
  @Tag("slow")
  void movableDeviceFencesItsSourceAtTheFirstWrite() throws IOException {
    VolumeCapability writers = with(RAW, MULTI_NODE_MULTI_WRITER);
    var request = Driver.request("movable", writers, BYTES, "").putParameters("mapping", "roaming");
    fails(Status.Code.INVALID_ARGUMENT, () -> a.create(request));
    Pod source = new Pod(a, a.create(request.putParameters("mapping", "movable")), writers).start();
    String mapping = ProcFs.read(backingFile(source));
    new Pod(b, source.id, writers).start().stop(); // a migration that fails
    source.publish(source.target, false);
    assertEquals(mapping, ProcFs.read(backingFile(source)));
    try (FileChannel held =
        FileChannel.open(source.target, StandardOpenOption.WRITE, StandardOpenOption.SYNC)) {
      source.write("one");
      Pod target = new Pod(b, source.id, writers).start();
      assertEquals("one", target.read());
      target.write("two");
      assertThrows(IOException.class, () -> held.write(ByteBuffer.allocate(4096)));
      target.write("new");
    }
  }

  private static Path backingFile(Pod pod) throws IOException {
    Path device = Path.of(Targets.deviceOf(MountEntry.at(pod.target).orElseThrow()));
    return Path.of("/sys/block", device.getFileName().toString(), "loop/backing_file");
  }

  @Test
  void onlyAnInterruptedFormatIsRepeated() throws IOException {
    Pod raw = new Pod(a, a.create("used", RAW, BYTES, ""), RAW);
    new Cluster(fs).formatting().putIfAbsent(raw.id, "ext4"); // raw use makes this obsolete
    raw.start().write("one");
    raw.stop();
    Pod pod = new Pod(a, raw.id, Driver.capability("ext4"));
    fails(Status.Code.FAILED_PRECONDITION, pod::stage);
    new Cluster(fs).formatting().putIfAbsent(raw.id, "ext4");
    pod.start().write("two");
    pod.stop();
    new Cluster(fs).formatting().putIfAbsent(raw.id, "ext4");
    fails(Status.Code.FAILED_PRECONDITION, new Pod(a, raw.id, Driver.capability("xfs"))::stage);
    assertEquals("two", new Pod(a, raw.id, Driver.capability("")).start().read());
  }

  @Test
  void aSharedDirectoryIsOnBothNodesAndKeepsItsQuota() throws IOException {
    Pod first = new Pod(a, a.create("both", SHARED, MIB, ""), SHARED).start();
    Pod second = new Pod(b, first.id, SHARED).start();
    first.write("one");
    assertEquals("one", second.read());
    assertEquals(
        1, b.once(Rpc.NODE_GET_VOLUME_STATS, second.at(second.target)).getUsage(1).getUsed());
    assertThrows(IOException.class, () -> second.write("x".repeat(2 << 20)));
  }
}
