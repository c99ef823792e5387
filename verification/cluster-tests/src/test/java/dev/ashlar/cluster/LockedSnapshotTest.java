package dev.ashlar.cluster;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.FileHandle;
import dev.ashlar.client.FileWriter;
import dev.ashlar.client.Snapshots;
import dev.ashlar.client.StageOptions;
import dev.ashlar.maintenance.ScheduledSnapshots;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.ErrorReason;
import dev.ashlar.protocol.Policy;
import dev.ashlar.protocol.RealWorld;
import dev.ashlar.protocol.internal.event.EventFilter;
import dev.ashlar.protocol.internal.event.HistoryEntry;
import dev.ashlar.protocol.message.AlertReply;
import dev.ashlar.protocol.message.AlertRequest;
import dev.ashlar.protocol.message.TreeCommand;
import dev.ashlar.protocol.message.TreeReply;
import dev.ashlar.protocol.security.IdentityRole;
import dev.ashlar.protocol.security.PeerIdentity;
import dev.ashlar.volume.attachment.AttachedVolume;
import dev.ashlar.volume.catalog.VolumeRef;
import dev.ashlar.volume.engine.VolumeConfig;
import dev.ashlar.volume.lifecycle.VolumeService;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.function.Executable;
import org.junit.jupiter.api.io.TempDir;

/** Locks and holds through the library, in a secure cluster. */
@Tag("extended")
class LockedSnapshotTest {
  private static final Duration MONTH = Duration.ofDays(30);
  private static final byte[] CONTENT = FixtureFiles.bytes(1, 8_192);

  @TempDir static Path dir;
  private static InProcessCluster cluster;
  private static AshlarFileSystem fs;
  private static VolumeService volumes;

  @BeforeAll
  static void start() throws IOException {
    cluster = new InProcessCluster(dir, 1, 3);
    cluster.secure();
    cluster.maxLockedVolume(3 << 20);
    cluster.start();
    fs = cluster.connect();
    volumes = volumes(fs);
  }

  @AfterAll
  static void stop() {
    fs.close();
    cluster.close();
  }

  private static VolumeService volumes(AshlarFileSystem client) {
    return new VolumeService(client, RealWorld.INSTANCE, "the test", Duration.ofSeconds(30));
  }

  private static AshlarException fails(Executable call) {
    return assertThrows(AshlarException.class, call);
  }

  private static VolumeRef createVolume(String name) throws IOException {
    VolumeRef volume = new VolumeRef(name, "");
    volumes.create(
        volume,
        "",
        device -> {
          device.write(0, ByteBuffer.wrap(CONTENT));
          return 1 << 20;
        });
    return volume;
  }

  private static void assertContent(VolumeRef name) throws IOException {
    try (AttachedVolume volume =
        volumes.attachReadOnly(name, () -> VolumeConfig.DEFAULT_MEMORY_BYTES)) {
      ByteBuffer read = ByteBuffer.allocate(CONTENT.length);
      volume.read(0, read);
      assertArrayEquals(CONTENT, read.array());
    }
  }

  @Test
  void lockOfADirectorySnapshotIsListedAndExpires() throws Exception {
    Snapshots snapshots = fs.snapshots();
    long directory = fs.mkdirs("/ends", 0755).inode();
    assertEquals(
        ErrorCode.INVALID,
        fails(() -> snapshots.create(directory, "s", Duration.ofDays(400))).code());
    assertEquals(List.of(), snapshots.list(directory));

    long createdMs = snapshots.create(directory, "long", MONTH).createdNs() / 1_000_000;
    assertEquals(
        ErrorReason.SNAPSHOT_LOCKED, fails(() -> snapshots.delete(directory, "long")).reason());
    assertEquals(
        30,
        Math.round(
            (snapshots.protections(directory).get("long").lockedUntilMs() - createdMs)
                / 86_400_000.0));

    snapshots.create(directory, "short", Duration.ofSeconds(1));
    InProcessCluster.await(
        "the end of the lock", () -> !snapshots.protections(directory).containsKey("short"));
    snapshots.delete(directory, "short");
  }

  @Test
  void lockedVolumeSnapshotOutlivesTheContentOfItsVolume() throws IOException {
    VolumeRef volume = createVolume("db");
    VolumeRef snapshot = new VolumeRef("db", "s");
    volumes.snapshot(snapshot, MONTH);
    assertTrue(Snapshots.isProtected(fails(() -> volumes.remove(snapshot))));
    assertTrue(
        Snapshots.isProtected(fails(() -> volumes.rename(volume, new VolumeRef("new", "")))));
    assertContent(volume);

    long directory = fs.resolve("/.volumes").attr().inode();
    assertEquals(ErrorCode.CONFLICT, fails(() -> fs.unlink(directory, "db")).code());
    assertTrue(Snapshots.isProtected(fails(() -> volumes.removeWithSnapshots(volume))));
    long largest = Policy.parse("rs-2-1").chunkBytes() * Integer.MAX_VALUE;
    for (long length : new long[] {0, 5, largest, largest / 3}) {
      try (FileHandle log = StoreFixture.leaseLog(fs, volume)) {
        fs.truncate(log, length);
      }
      assertEquals("s", volumes.info(volume).snapshots().getFirst().name());
      volumes.rollback(snapshot);
      assertContent(volume);
    }
    try (var _ = new RunningJob(cluster)) {
      volumes.cloneSnapshot(snapshot, new VolumeRef("clone", ""));
    }
    assertContent(new VolumeRef("clone", ""));
  }

  @Test
  void limitedCredentialsHaveAShorterMaxLockAndARefusalLeavesNoSnapshot() throws Exception {
    VolumeRef volume = createVolume("tenant");
    VolumeRef snapshot = new VolumeRef("tenant", "s");
    PeerIdentity limited = PeerIdentity.of("tenant", IdentityRole.CLIENT).withVolume("tenant");
    try (AshlarFileSystem tenant = cluster.connect(cluster.issue(limited));
        AshlarFileSystem user = cluster.connect(cluster.issue(limited.withUser(7, 7)))) {
      assertTrue(
          fails(() -> volumes(tenant).snapshot(snapshot, Duration.ofDays(32)))
              .getMessage()
              .contains("--max-limited-lock"));
      assertEquals(
          ErrorCode.PERMISSION, fails(() -> volumes(user).snapshot(snapshot, MONTH)).code());
      assertEquals(List.of(), volumes.info(volume).snapshots());
      volumes(tenant).snapshot(snapshot, MONTH);
      assertTrue(volumes(tenant).protections(volume).containsKey("s"));
    }
  }

  @Test
  void limitedCredentialsLockABoundedAmountOfAVolume() throws Exception {
    VolumeRef volume = createVolume("churn");
    PeerIdentity limited = PeerIdentity.of("churn", IdentityRole.CLIENT).withVolume("churn");
    try (AshlarFileSystem tenant = cluster.connect(cluster.issue(limited))) {
      volumes.snapshot(new VolumeRef("churn", "empty"));
      for (int i = 0; i < 3; i++) {
        volumes.rollback(new VolumeRef("churn", "empty")); // each snapshot alone is below the bound
        try (AttachedVolume device =
            volumes.attach(volume, () -> VolumeConfig.DEFAULT_MEMORY_BYTES)) {
          device.write(0, ByteBuffer.wrap(FixtureFiles.bytes(i, 1 << 20)));
          device.flush();
        }
        for (int same = 0; i < 2 && same < 3; same++) {
          volumes(tenant).snapshot(new VolumeRef("churn", i + "-" + same), MONTH);
        }
      }
      VolumeRef last = new VolumeRef("churn", "last");
      assertTrue(
          fails(() -> volumes(tenant).snapshot(last, MONTH))
              .getMessage()
              .contains("--max-locked-volume"));
      volumes.snapshot(last, MONTH);
    }
  }

  @Test
  void readerHoldsASnapshotUntilItDisconnects() throws Exception {
    VolumeRef volume = createVolume("sent");
    VolumeRef snapshot = new VolumeRef("sent", "s");
    volumes.snapshot(snapshot);
    long directory = fs.resolve("/.volumes").attr().inode();
    fs.snapshots().create(directory, "all");
    try (AshlarFileSystem reader =
        cluster.connect(
            cluster.issue(PeerIdentity.of("reader", IdentityRole.CLIENT).withReadOnly(true)))) {
      try (var _ = volumes(reader).holdWhileOpen(new VolumeRef("sent", "all"))) {
        assertEquals(
            ErrorReason.SNAPSHOT_HELD,
            fails(() -> fs.snapshots().delete(directory, "all")).reason());
      }
      var _ = volumes(reader).holdWhileOpen(snapshot);
      assertEquals(ErrorReason.SNAPSHOT_HELD, fails(() -> volumes.remove(snapshot)).reason());
    }
    InProcessCluster.await(
        "the end of the holds",
        () ->
            volumes.protections(volume).isEmpty()
                && !fs.snapshots().protections(directory).containsKey("all"));
    fs.snapshots().delete(directory, "all");

    volumes.hold(snapshot, "job", "note");
    assertEquals(
        List.of(new TreeReply.Hold("job", "note", null)),
        volumes.protections(volume).get("s").holds());
    assertTrue(volumes.release(snapshot, "job"));
    assertFalse(volumes.release(snapshot, "job"));
    volumes.remove(snapshot);
  }

  private static void store(AshlarFileSystem client, String path) throws IOException {
    try (FileWriter writer = client.stage(path, StageOptions.DEFAULT.withReplace(true))) {
      writer.write(ByteBuffer.wrap(CONTENT));
      writer.commit();
    }
  }

  @Test
  void tenantAndItsScheduleLockNothingOnceSnapshotsKeepMoreThanTheQuota() throws Exception {
    long directory = fs.mkdirs("/bounded/sub", 0755).inode();
    fs.quotas().set(fs.resolve("/bounded").attr().inode(), CONTENT.length * 3L / 2, 0);
    try (AshlarFileSystem tenant =
            cluster.connect(
                cluster.issue(
                    PeerIdentity.of("bounded", IdentityRole.CLIENT).withPath("/bounded")));
        AshlarFileSystem master =
            cluster.connect(cluster.issue(PeerIdentity.of("scheduler", IdentityRole.MASTER)))) {
      store(tenant, "/bounded/sub/f");
      tenant.snapshots().create(directory, "a", MONTH);
      tenant.unlink(directory, "f");
      InProcessCluster.await("the count", () -> fs.snapshots().get(directory, "a").heldBytes() > 0);
      store(tenant, "/bounded/sub/f");
      tenant.snapshots().create(directory, "b", MONTH);
      try (var _ = fs.reader("/bounded/sub/f")) { // keeps the deleted file from being counted
        tenant.unlink(directory, "f");
        assertEquals(
            ErrorCode.TOO_LARGE,
            fails(() -> tenant.snapshots().create(directory, "c", MONTH)).code());
        assertEquals(
            ErrorCode.TOO_LARGE,
            fails(() -> tenant.snapshots().lock(directory, "a", MONTH.plusDays(1))).code());
      }
      var schedule =
          new TreeCommand.ConfigureSchedule(directory, "", 86_400_000, 9, "none", 86_400_000);
      tenant.snapshots().configure(schedule);
      new ScheduledSnapshots(() -> true, master, RealWorld.INSTANCE).run();
      assertEquals(3, fs.snapshots().list(directory).size());
      assertEquals(2, fs.snapshots().protections(directory).size());
      fs.snapshots().configure(schedule);
      new ScheduledSnapshots(() -> true, master, RealWorld.INSTANCE).run();
      assertEquals(3, fs.snapshots().protections(directory).size());
    }
  }

  @Test
  @Tag("slow")
  void limitedCredentialsLockNoVolumeInANearlyFullCluster(@TempDir Path own) throws Exception {
    try (InProcessCluster small = new InProcessCluster(own, 1, 3)) {
      small.secure();
      small.diskBytes(64 << 20);
      small.start();
      try (AshlarFileSystem admin = small.connect();
          AshlarFileSystem tenant =
              small.connect(
                  small.issue(PeerIdentity.of("vm", IdentityRole.CLIENT).withVolume("vm")))) {
        volumes(admin).create(new VolumeRef("vm", ""), "", _ -> 1 << 20);
        volumes(tenant).snapshot(new VolumeRef("vm", "early"), MONTH);
        byte[] filler = FixtureFiles.bytes(1, 4 << 20);
        long usable = admin.statfs().usableFreeBytes();
        for (long used = 0; used < usable * 0.82; used += filler.length) {
          FixtureFiles.put(admin, "filler-" + used, filler, "");
        }
        InProcessCluster.await(
            "the use to be reported",
            () -> admin.statfs().usableFreeBytes() < admin.statfs().usableBytes() / 5);
        VolumeRef late = new VolumeRef("vm", "late");
        assertEquals(
            ErrorCode.TOO_LARGE, fails(() -> volumes(tenant).snapshot(late, MONTH)).code());
        volumes(admin).snapshot(late, MONTH);
      }
    }
  }

  @Test
  void historyNamesWhoRemovedTheOldVersionsOfABucket() throws Exception {
    long bucket = fs.mkdirs("/erased", 0755).inode();
    fs.objects("/").versions().setVersioning(bucket, true);
    store(fs, "/erased/k");
    fs.objects("/").versions().move(fs.lookup(bucket, "k").inode(), 0);
    Path eraser = cluster.issueDirectory(PeerIdentity.of("eraser", IdentityRole.CLIENT));
    cluster
        .run(
            "rm",
            "-r",
            "--versions",
            "--no-snapshot",
            "/erased",
            "--credentials",
            eraser.toString())
        .mustSucceed();
    assertEvent("eraser", "/erased/");
  }

  @Test
  void historyNamesWhoRemovedAVolumeSnapshot() throws Exception {
    createVolume("audited");
    VolumeRef snapshot = new VolumeRef("audited", "s");
    volumes.snapshot(snapshot);
    try (AshlarFileSystem owner =
        cluster.connect(
            cluster.issue(PeerIdentity.of("remover", IdentityRole.CLIENT).withVolume("audited")))) {
      volumes(owner).remove(snapshot);
    }
    assertEvent("remover", "audited@s");
  }

  private static void assertEvent(String actor, String subject) throws AshlarException {
    assertTrue(
        fs
            .admin()
            .monitor(
                new AlertRequest.FindEvents(EventFilter.ALL, Long.MAX_VALUE, 100),
                AlertReply.FoundEvents.class)
            .entries()
            .stream()
            .map(HistoryEntry::event)
            .toList()
            .stream()
            .anyMatch(event -> event.actor().contains(actor) && event.message().contains(subject)));
  }

  @Test
  void ownSnapshotDoesNotSilentlyStandInForALockedOneOfAllVolumes() throws Exception {
    createVolume("hidden");
    long directory = fs.resolve("/.volumes").attr().inode();
    fs.snapshots().create(directory, "safe");
    volumes.snapshot(new VolumeRef("hidden", "safe"));
    String admin = " --credentials " + fs.credentials().directory();
    try (var _ = new RunningJob(cluster)) {
      cluster
          .run(("volume clone hidden@safe before-the-lock" + admin).split(" ", -1))
          .mustSucceed();
    }
    fs.snapshots().lock(directory, "safe", Duration.ofHours(1));
    for (String line :
        List.of(
            "volume clone hidden@safe copy",
            "volume rollback hidden@safe",
            "volume snapshot restore hidden@safe",
            "volume export hidden@safe " + dir.resolve("image"))) {
      Shell.Result refused = cluster.run((line + admin).split(" ", -1));
      assertTrue(
          refused.exit() == 1 && refused.err().contains("/.volumes/.snapshots/safe/hidden"),
          refused::toString);
    }
    cluster.run(("volume clone hidden@safe copy --own" + admin).split(" ", -1)).mustSucceed();
    try (var _ = new RunningJob(cluster)) {
      cluster
          .run(("cp /.volumes/.snapshots/safe/hidden /.volumes/rescued" + admin).split(" ", -1))
          .mustSucceed();
    }
    assertContent(new VolumeRef("rescued", ""));
  }
}
