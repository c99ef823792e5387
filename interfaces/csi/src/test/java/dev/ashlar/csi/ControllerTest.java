package dev.ashlar.csi;

import static dev.ashlar.csi.Driver.MIB;
import static dev.ashlar.csi.Driver.RAW;
import static dev.ashlar.csi.Driver.SHARED;
import static dev.ashlar.csi.Driver.fails;
import static dev.ashlar.csi.Driver.request;
import static dev.ashlar.csi.Driver.with;
import static dev.ashlar.csi.v1.VolumeCapability.Mode.MULTI_NODE_MULTI_WRITER;
import static dev.ashlar.csi.v1.VolumeCapability.Mode.MULTI_NODE_READER_ONLY;
import static dev.ashlar.csi.v1.VolumeCapability.Mode.SINGLE_NODE_WRITER;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.ClientConfig;
import dev.ashlar.client.FileWriter;
import dev.ashlar.client.StageOptions;
import dev.ashlar.csi.v1.CapacityRange;
import dev.ashlar.csi.v1.CapacityRequest;
import dev.ashlar.csi.v1.CreateVolumeRequest;
import dev.ashlar.csi.v1.ListRequest;
import dev.ashlar.csi.v1.Volume;
import dev.ashlar.csi.v1.VolumeCapability;
import dev.ashlar.csi.v1.VolumePage;
import dev.ashlar.linux.Programs;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.Command;
import dev.ashlar.protocol.message.TreeCommand;
import dev.ashlar.testing.ProcessCluster;
import dev.ashlar.torture.Await;
import dev.ashlar.volume.catalog.VolumeRef;
import dev.ashlar.volume.engine.VolumeConfig;
import dev.ashlar.volume.hosting.Attachments;
import dev.ashlar.volume.hosting.Client;
import dev.ashlar.volume.hosting.VolumeConnection;
import dev.ashlar.volume.hosting.VolumeHost;
import dev.ashlar.volume.lease.LeasedLog;
import io.grpc.Status;
import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests the CSI controller service against a real cluster. */
@Tag("extended")
class ControllerTest {
  private static final Duration LIMIT = Duration.ofMinutes(2);

  @TempDir static Path dir;
  private static ProcessCluster cluster;
  private static AshlarFileSystem fs;
  private static Driver csi;

  @BeforeAll
  static void start() throws IOException {
    cluster = new ProcessCluster(dir);
    fs = AshlarFileSystem.connect(ClientConfig.of(cluster.address()));
    csi = new Driver(cluster, dir.resolve("a"), "--controller");
  }

  @AfterAll
  static void stop() throws IOException {
    try (ProcessCluster _ = cluster;
        AshlarFileSystem _ = fs) {
      csi.close();
    }
  }

  @AfterEach
  void assertNothingIsLeft() throws IOException {
    for (String name :
        List.of("volumes", "snapshots", "deleted", "attachments", "directories", "unfinished")) {
      assertEquals(List.of(), new Records(fs, name).keys("", 10), name);
    }
    assertEquals(List.of(VolumeRef.parse("busy")), new BlockStorage(fs).volumes().names());
    Await.until(
        "the job has deleted the stores",
        LIMIT,
        () -> new Records(fs, "../.volumes").keys("", 10).equals(List.of("busy")));
  }

  private static String pathOf(String id) {
    Id parsed = Id.parse(id).orElseThrow();
    return parsed.kind() == Id.Kind.BLOCK
        ? "/.volumes/" + parsed.name()
        : DirectoryStorage.path(parsed);
  }

  @ParameterizedTest
  @ValueSource(strings = {"raw", "shared"})
  void aSnapshotOutlivesItsVolume(String kind) throws IOException {
    VolumeCapability capability = Driver.capability(kind);
    String id = csi.create("a name/with é " + kind, capability, 8 * MIB, "");
    String snapshot = csi.snapshot(id, "s");
    assertEquals(16 * MIB, csi.expand(id, 16 * MIB));
    assertEquals(16 * MIB, csi.expand(id, MIB));
    String clone = csi.create("clone", capability, 20 * MIB, id);
    fails(Status.Code.ALREADY_EXISTS, () -> csi.snapshot(clone, "s"));
    csi.delete(id);
    fails(Status.Code.NOT_FOUND, () -> csi.expand(id, 32 * MIB));
    Volume restored =
        csi.call(
                Rpc.CREATE_VOLUME,
                request("restored", capability, 0, snapshot)
                    .putParameters("policy", "mirror-2")
                    .build())
            .getVolume();
    assertEquals(8 * MIB, restored.getCapacityBytes());
    assertEquals("mirror-2", fs.resolve(pathOf(restored.getVolumeId())).attr().policy());
    List.of(snapshot, clone, restored.getVolumeId()).forEach(csi::delete);
  }

  @ParameterizedTest
  @ValueSource(strings = {"raw", "shared"})
  void heldSnapshotIsNotDeletedAndKeepsItsDeletedVolume(String kind) throws IOException {
    String id = csi.create("v", Driver.capability(kind), MIB, "");
    String snapshot = csi.snapshot(id, "s");
    Id parsed = Id.ofSnapshot(snapshot).orElseThrow();
    boolean block = parsed.kind() == Id.Kind.BLOCK;
    long directory = fs.resolve(block ? "/.volumes" : pathOf(id)).attr().inode();
    String name = block ? parsed.volumeName().toString() : parsed.snapshot();
    fs.snapshots().hold(directory, name, "job", "");
    csi.delete(id);
    fails(Status.Code.FAILED_PRECONDITION, () -> csi.delete(snapshot));
    assertEquals(1, new Records(fs, "snapshots").keys("", 10).size());
    assertTrue(fs.snapshots().release(directory, name, "job"));
    csi.delete(snapshot);
  }

  @Test
  void badRequestsAreRefusedAndLeaveNothing() {
    String id = csi.create("v", RAW, MIB, "");
    fails(Status.Code.ALREADY_EXISTS, () -> csi.create("v", RAW, 2 * MIB, ""));
    fails(Status.Code.ALREADY_EXISTS, () -> csi.create("v", SHARED, MIB, ""));
    fails(Status.Code.INVALID_ARGUMENT, () -> csi.create("w", SHARED, MIB, id));
    fails(Status.Code.INVALID_ARGUMENT, () -> csi.create("w", Driver.capability("ntfs"), MIB, ""));
    fails(Status.Code.OUT_OF_RANGE, () -> csi.create("w", RAW, Long.MAX_VALUE, ""));
    fails(Status.Code.NOT_FOUND, () -> csi.create("w", RAW, MIB, id + "@none"));
    CreateVolumeRequest onSsds =
        request("w", SHARED, MIB, "").putParameters("policy", "mirror-2@ssd").build();
    fails(Status.Code.RESOURCE_EXHAUSTED, () -> csi.call(Rpc.CREATE_VOLUME, onSsds));
    for (String name : List.of("policy", "kind", "other")) {
      fails(
          Status.Code.INVALID_ARGUMENT,
          () ->
              csi.call(
                  Rpc.CREATE_VOLUME, request("w", RAW, MIB, "").putParameters(name, "x").build()));
    }
    List.of("directory:..", "block:../.csi", "block:none@none", id).forEach(csi::delete);
  }

  @Test
  void aBlockVolumeIsAttachedToOneNode() throws IOException {
    Cluster records = new Cluster(fs);
    records.nodes().putIfAbsent("a", "a");
    records.nodes().putIfAbsent("b", "b");
    String id = csi.create("v", RAW, MIB, "");
    fails(Status.Code.NOT_FOUND, () -> csi.attach(id, "unknown", RAW));
    csi.attach(id, "a", RAW);
    csi.detach(id, "b");
    fails(Status.Code.FAILED_PRECONDITION, () -> csi.attach(id, "b", RAW));
    fails(Status.Code.FAILED_PRECONDITION, () -> csi.delete(id));
    csi.detach(id, "a");
    csi.attach(id, "b", RAW);
    csi.detach(id, "");
    csi.delete(id);
  }

  @ParameterizedTest
  @ValueSource(strings = {"raw", "shared"})
  void neitherAnAbandonedCloneNorAScheduleKeepsADeletedVolume(String kind) throws IOException {
    Id id = Id.parse(csi.create("v", Driver.capability(kind), MIB, "")).orElseThrow();
    Id clone = Id.fresh(id.kind(), "abandoned-" + kind, 1);
    var _ = new Cluster(fs).volumes().putIfAbsent(clone.key(), clone.toString());
    new Cluster(fs).storage(id).createSnapshot(id.at("_for-" + clone.name()));
    String ofUser = "_for-release-20270109";
    new Cluster(fs).storage(id).createSnapshot(id.at(ofUser));
    boolean block = id.kind() == Id.Kind.BLOCK;
    long directory = fs.resolve(block ? "/.volumes" : DirectoryStorage.path(id)).attr().inode();
    fs.snapshots()
        .schedule(new TreeCommand.SetSchedule(directory, block ? id.name() : "", 86_400_000, 1));
    Storage storage = new Cluster(fs).storage(id);
    Await.until("the first scheduled snapshot", LIMIT, () -> storage.snapshots(id).size() == 3);
    csi.delete(id.toString());
    new Cluster(fs).volumes().remove(clone.key());
    assertTrue(storage.snapshots(id).containsKey(ofUser));
    storage.deleteSnapshot(id.at(ofUser));
    assertEquals(List.of(), fs.snapshots().schedules());
    for (String name : storage.snapshots(id).keySet()) {
      assertTrue(name.startsWith("auto"), name);
      storage.deleteSnapshot(id.at(name));
    }
    new Cluster(fs).collectAll();
  }

  @Test
  void volumeInUseOutsideOfKubernetesIsNotDeleted() throws IOException {
    String id = csi.create("v", RAW, MIB, "");
    VolumeRef name = Id.parse(id).orElseThrow().volumeName();
    VolumeHost gateway =
        new VolumeHost(new BlockStorage(fs).volumes(), VolumeConfig.DEFAULT_MEMORY_BYTES, true);
    try (VolumeConnection _ = gateway.connect(name, false, new Client("guest", "guest:1"))) {
      fails(Status.Code.FAILED_PRECONDITION, () -> csi.delete(id));
    }
    try (var _ =
        new BlockStorage(fs).volumes().attach(name, () -> VolumeConfig.DEFAULT_MEMORY_BYTES)) {
      fails(Status.Code.FAILED_PRECONDITION, () -> csi.delete(id));
    }
    new Cluster(fs).collectAll();
    assertEquals(2 * MIB, csi.expand(id, 2 * MIB));
    csi.delete(id);
  }

  @Test
  void claimWithSnapshotsOfASubdirectoryIsNotDeleted() throws IOException {
    String id = csi.create("v", Driver.capability("shared"), MIB, "");
    long inner = fs.mkdirs(pathOf(id) + "/inner", 0755).inode();
    fs.snapshots().create(inner, "s");
    fails(Status.Code.FAILED_PRECONDITION, () -> csi.delete(id));
    fs.snapshots().delete(inner, "s");
    new Cluster(fs).collectAll();
    assertEquals(2 * MIB, csi.expand(id, 2 * MIB));
    csi.delete(id);
  }

  @Test
  void controllerThatResumesLateFencesNoOtherNode() throws IOException {
    String id = csi.create("v", RAW, MIB, "");
    Attachments attachments = new Cluster(fs).attachments(Id.parse(id).orElseThrow());
    Attachments.Attachment read = attachments.attach("a", Attachments.Access.EXCLUSIVE);
    csi.detach(id, "a");
    var _ = attachments.attach("b", Attachments.Access.EXCLUSIVE);
    long inode = fs.resolve(pathOf(id)).attr().inode();
    VolumeRef name = attachments.volume();
    Attachments.Attachment stale = read;
    try (VolumeConnection guest =
        new VolumeHost(attachments.volumes(), VolumeConfig.DEFAULT_MEMORY_BYTES, true)
            .connect(name, false, new Client("b", "b:1"))) {
      attachments.detach(stale);
      Command.Unlink link = new Command.Unlink(stale.directory(), stale.name());
      AshlarException late =
          assertThrows(
              AshlarException.class,
              () -> attachments.volumes().fences().revoke(name, inode, link, stale.inode(), true));
      assertEquals(ErrorCode.CONFLICT, late.code());
      guest.beforeChange();
    }
    assertTrue(attachments.of("b").isPresent());
    csi.detach(id, "b");

    var _ = attachments.attach("b", Attachments.Access.WRITE);
    read = attachments.attach("a", Attachments.Access.WRITE);
    csi.detach(id, "a");
    var _ = attachments.attach("a", Attachments.Access.WRITE);
    attachments.detach(read);
    assertTrue(attachments.of("a").isPresent());
    csi.detach(id, "");
    csi.delete(id);
  }

  @Test
  void damagedVolumeIsDetachedRestoredAndDeleted() throws IOException {
    String id = csi.create("v", RAW, MIB, "");
    String snapshot = csi.snapshot(id, "intact");
    Attachments attachments = new Cluster(fs).attachments(Id.parse(id).orElseThrow());
    var _ = attachments.attach("a", Attachments.Access.EXCLUSIVE);
    try (LeasedLog log =
        attachments.volumes().attacher().leases().acquireAfterWriter(attachments.volume())) {
      log.formatIfEmpty();
      log.write(log.size(), ByteBuffer.allocate(4096));
      log.sync();
      log.endChunk();
    }

    csi.detach(id, "a");
    assertEquals(List.of(), attachments.some());
    List.of(csi.create("restored", RAW, MIB, snapshot), id, snapshot).forEach(csi::delete);
  }

  @Test
  void sharedAndExclusiveAttachmentsExcludeEachOther() throws IOException {
    for (String node : List.of("a", "b", "c")) {
      new Cluster(fs).nodes().putIfAbsent(node, node);
    }
    VolumeCapability writers = with(RAW, MULTI_NODE_MULTI_WRITER);
    String id = csi.create("v", writers, MIB, "");
    csi.attach(id, "a", writers);
    csi.attach(id, "b", with(RAW, MULTI_NODE_READER_ONLY));
    fails(Status.Code.ALREADY_EXISTS, () -> csi.attach(id, "b", writers));
    fails(Status.Code.FAILED_PRECONDITION, () -> csi.attach(id, "c", RAW));
    csi.detach(id, "a");
    fails(Status.Code.FAILED_PRECONDITION, () -> csi.delete(id));
    csi.detach(id, "b");
    csi.attach(id, "c", RAW);
    fails(Status.Code.FAILED_PRECONDITION, () -> csi.attach(id, "a", writers));
    csi.detach(id, "");
    csi.delete(id);
  }

  @Test
  void forcedDetachReleasesTheAttachmentsOfLostNodes() throws Exception {
    new Cluster(fs).nodes().putIfAbsent("a", "a");
    Id id = Id.parse(csi.create("v", RAW, MIB, "")).orElseThrow();
    for (Attachments.Access access : Attachments.Access.values()) {
      var _ = new Cluster(fs).attachments(id).attach("lost", access);
      fails(Status.Code.FAILED_PRECONDITION, () -> csi.attach(id.toString(), "a", RAW));
      var _ =
          Programs.output(
              cluster.program().toString(),
              "volume",
              "detach",
              "--force",
              id.name(),
              "--cluster=" + cluster.address());
      csi.attach(id.toString(), "a", RAW);
      csi.detach(id.toString(), "a");
    }
    csi.delete(id.toString());
  }

  @Test
  void claimThatNoNodeCouldMountIsEnlargedOrRefused() throws IOException {
    VolumeCapability xfs = Driver.capability("xfs");
    VolumeCapability ext4 = Driver.capability("ext4");
    Volume small = csi.call(Rpc.CREATE_VOLUME, request("small", xfs, MIB, "").build()).getVolume();
    assertEquals(300 * MIB, small.getCapacityBytes());
    CreateVolumeRequest limited =
        request("w", xfs, 0, "")
            .setCapacityRange(CapacityRange.newBuilder().setLimitBytes(100 * MIB))
            .build();
    fails(Status.Code.OUT_OF_RANGE, () -> csi.call(Rpc.CREATE_VOLUME, limited));
    for (VolumeCapability useless :
        List.of(
            with(xfs, SINGLE_NODE_WRITER, "noatime,data=ordered"),
            with(ext4, SINGLE_NODE_WRITER, "noload"),
            with(xfs, SINGLE_NODE_WRITER, "acl"),
            with(ext4, MULTI_NODE_READER_ONLY),
            with(ext4, MULTI_NODE_MULTI_WRITER))) {
      CreateVolumeRequest request =
          request("w", useless, MIB, "").putParameters("kind", "block").build();
      fails(Status.Code.INVALID_ARGUMENT, () -> csi.call(Rpc.CREATE_VOLUME, request));
    }
    fails(
        Status.Code.INVALID_ARGUMENT,
        () -> csi.create("w", with(SHARED, MULTI_NODE_MULTI_WRITER, "nfsvers=4"), MIB, ""));
    try (var volume =
        new BlockStorage(fs)
            .volumes()
            .attach(
                Id.parse(small.getVolumeId()).orElseThrow().volumeName(),
                () -> VolumeConfig.DEFAULT_MEMORY_BYTES)) {
      volume.write(0, UTF_8.encode("XFSB"));
    }
    fails(
        Status.Code.INVALID_ARGUMENT, () -> csi.create("w", ext4, 300 * MIB, small.getVolumeId()));
    csi.delete(csi.create("w", xfs, 300 * MIB, small.getVolumeId()));
    csi.delete(small.getVolumeId());
  }

  /** Each line of the fixture is the path of a link below /.csi, and its target. */
  @Test
  void usesTheRecordsOfLevel4() throws IOException {
    try (InputStream in = getClass().getResourceAsStream("/level-4-records.txt")) {
      for (String line : new String(in.readAllBytes(), UTF_8).lines().toList()) {
        String[] fields = line.split("[/ ]", 3);
        new Records(fs, fields[0]).putIfAbsent(fields[1], fields[2]);
      }
    }
    String data = "block:data-0badcafe";
    String shared = "_aafca8f3-739a-36e1-9d3d-959152b8c5a7-00000001";
    BlockStorage blocks = new BlockStorage(fs);
    blocks.volumes().create(new VolumeRef("data-0badcafe", ""), MIB, "mirror-2");
    blocks.volumes().create(new VolumeRef("old-00000003", ""), MIB, "");
    blocks.volumes().snapshot(new VolumeRef("data-0badcafe", "nightly"));
    blocks.volumes().resize(new VolumeRef("data-0badcafe", ""), 2 * MIB, false);
    fs.quotas().set(fs.mkdirs("/.csi/directories/" + shared, 0777).inode(), 3 * MIB, 0);

    CreateVolumeRequest again =
        request("data", RAW, MIB, "").putParameters("policy", "mirror-2").build();
    assertEquals(data, csi.call(Rpc.CREATE_VOLUME, again).getVolume().getVolumeId());
    assertEquals("directory:" + shared, csi.create("a name/with é", SHARED, 3 * MIB, ""));
    assertEquals(data + "@nightly", csi.snapshot(data, "nightly"));
    assertEquals("block:copy-00000002", csi.create("copy", RAW, MIB, data + "@nightly"));
    assertEquals(Optional.of("xfs"), new Cluster(fs).formatting().get("block:copy-00000002"));
    fails(Status.Code.FAILED_PRECONDITION, () -> csi.attach(data, "b", RAW));
    fails(Status.Code.NOT_FOUND, () -> csi.attach("block:old-00000003", "b", RAW));

    csi.detach(data, "a");
    new Cluster(fs).collectAll();
    List.of(data, data + "@nightly", "block:copy-00000002", "directory:" + shared)
        .forEach(csi::delete);
  }

  @Test
  void usesTheSharedAttachmentsOfLevel5() throws IOException {
    Id id = restore("/level-5-records.txt", "block:vm-0badcafe");
    Attachments attachments = new Cluster(fs).attachments(id);
    assertEquals(Attachments.Access.WRITE, attachments.of("a").orElseThrow().access());
    assertEquals(Attachments.Access.READ, attachments.of("node b").orElseThrow().access());
    csi.detach(id.toString(), "");
    csi.delete(id.toString());
  }

  @Test
  void usesTheMovableAttachmentsOfLevel6() throws IOException {
    Id id = restore("/level-6-records.txt", "block:vm-0badf00d");
    Attachments attachments = new Cluster(fs).attachments(id);
    assertEquals(Attachments.Access.MOVABLE, attachments.of("a").orElseThrow().access());
    csi.detach(id.toString(), "");
    csi.delete(id.toString());
  }

  private Id restore(String records, String volume) throws IOException {
    try (InputStream in = getClass().getResourceAsStream(records)) {
      for (String line : new String(in.readAllBytes(), UTF_8).lines().toList()) {
        String[] fields = line.split("[/ ]", 4);
        new Records(fs, fields[0] + "/" + fields[1]).putIfAbsent(fields[2], fields[3]);
      }
    }
    Id id = Id.parse(volume).orElseThrow();
    new BlockStorage(fs).volumes().create(id.volumeName(), MIB, "");
    return id;
  }

  @Test
  void listsArePaginated() {
    List<String> ids =
        Stream.of("a", "b", "c").map(name -> csi.create(name, SHARED, MIB, "")).toList();
    VolumePage first =
        csi.call(Rpc.LIST_VOLUMES, ListRequest.newBuilder().setMaxEntries(2).build());
    VolumePage rest =
        csi.call(
            Rpc.LIST_VOLUMES,
            ListRequest.newBuilder().setStartingToken(first.getNextToken()).build());
    assertEquals(
        ids,
        Stream.concat(first.getEntriesList().stream(), rest.getEntriesList().stream())
            .map(entry -> entry.getVolume().getVolumeId())
            .toList());
    assertEquals("", rest.getNextToken());
    assertTrue(
        csi.once(Rpc.GET_CAPACITY, CapacityRequest.getDefaultInstance()).getAvailableCapacity()
            > MIB);
    ids.forEach(csi::delete);
  }

  @Test
  @Tag("slow")
  void aCloneThatWasInterruptedStartsOver() throws IOException {
    String source = csi.create("source", SHARED, MIB, "");
    long directory = fs.mkdirs(pathOf(source) + "/d", 0750).inode();
    try (FileWriter file = fs.stage(directory, "f", StageOptions.DEFAULT)) {
      file.write(UTF_8.encode("text"));
      fs.link(file.commit().inode(), directory, "link");
    }
    new Cluster(fs).volumes().putIfAbsent("copy", "directory:copy-00000001 - " + source);
    fs.mkdirs("/.csi/unfinished/copy-00000001/half", 0755);
    fs.snapshots()
        .create(fs.resolve("/.csi/unfinished/copy-00000001").attr().inode(), "before-clone");
    csi.killAndRestart();
    String copy = csi.create("copy", SHARED, MIB, source);
    csi.delete(source);
    Attr top = fs.resolve(pathOf(copy)).attr();
    Attr file = fs.resolve(pathOf(copy) + "/d/link").attr();
    assertEquals(
        List.of(1L, 0777, 4L, 2), List.of(top.size(), top.mode(), file.size(), file.links()));
    csi.delete(copy);
  }
}
