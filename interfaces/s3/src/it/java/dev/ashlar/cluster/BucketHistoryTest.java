package dev.ashlar.cluster;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.AttrChange;
import dev.ashlar.client.PosixFileSystem;
import dev.ashlar.client.StageOptions;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.RealWorld;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.TreeReply;
import dev.ashlar.replication.Change;
import dev.ashlar.replication.DirectoryReplica;
import dev.ashlar.replication.Replica;
import dev.ashlar.replication.internal.JobSettings;
import dev.ashlar.replication.internal.ReplicationJob;
import dev.ashlar.replication.internal.TreeLock;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.LongStream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.function.Executable;
import org.junit.jupiter.api.io.TempDir;
import software.amazon.awssdk.core.sync.RequestBody;

/** What file commands, restores and a second site do to the versions and settings of buckets. */
@Tag("extended")
@SuppressWarnings("unchecked") // the SDK takes builders as varargs
class BucketHistoryTest {
  private final Instant tomorrow =
      Instant.now().plus(Duration.ofDays(1)).truncatedTo(ChronoUnit.SECONDS);

  @TempDir static Path dir;
  private static S3Site first;
  private static S3Site second;
  private static int names;

  private final String bucket = "bucket-" + ++names;
  private final String path = "/buckets/" + bucket;

  @BeforeAll
  static void start() throws IOException {
    first = new S3Site(dir.resolve("first"));
    second = new S3Site(dir.resolve("second"));
  }

  @AfterAll
  static void stop() {
    try (var _ = first) {
      second.close();
    }
  }

  private void createWithLock() {
    first.s3.createBucket(b -> b.bucket(bucket).objectLockEnabledForBucket(true));
  }

  private String replicate(String options) {
    return "replicate " + path + second.site.target() + " " + options;
  }

  private static long inode(S3Site at, String path) throws IOException {
    return at.site.fs.resolve(path).attr().inode();
  }

  private List<Long> sizes(S3Site at) {
    return at.versions(bucket).stream().map(S3Site.Version::size).sorted().toList();
  }

  @Test
  void restoreAddsToTheHistoryAndKeepsThePresentSettings() throws IOException {
    first.s3.createBucket(b -> b.bucket(bucket));
    first.put(bucket, "k", 1);
    first.publish(bucket);
    first.site.run("snapshot create " + path + "@monday");
    first.s3.deleteBucketPolicy(b -> b.bucket(bucket));
    first.createVersioned(bucket);
    first.put(bucket, "k", 2);
    first.put(bucket, "d/new", 3);

    first.site.run("snapshot restore " + path + "@monday");
    assertFalse(first.isPublic(bucket));
    assertEquals("Enabled", first.s3.getBucketVersioning(b -> b.bucket(bucket)).statusAsString());
    assertEquals(Map.of("k", 1L), first.objects(bucket));
    assertEquals(List.of(1L, 1L, 2L, 3L), sizes(first));
  }

  @Test
  void removedBucketComesBackWithItsVersionsButPrivate() {
    first.createVersioned(bucket);
    first.put(bucket, "k", 1);
    first.put(bucket, "k", 2);
    first.publish(bucket);
    first.site.run("snapshot create /buckets@" + bucket);
    first.site.run("rm -r " + path);

    CommandRun restore = first.site.run("snapshot restore /buckets@" + bucket + " " + bucket);
    assertTrue((restore.text() + restore.err()).contains("Public access"));
    assertFalse(first.isPublic(bucket));
    assertEquals(Map.of("k", 2L), first.objects(bucket));
    assertEquals(List.of(1L, 2L), sizes(first));
  }

  @Test
  void restoreKeepsTheHistoryOfABucketThatTheSnapshotLacks() throws IOException {
    first.site.fs.mkdirs("/" + bucket, 0755);
    first.site.run("snapshot create /" + bucket + "@empty");
    first.createVersioned(bucket);
    first.put(bucket, "d/k", 1);
    first.put(bucket, "d/k", 2);
    first.site.run("mv " + path + " /" + bucket + "/later");
    first.site.run("snapshot restore /" + bucket + "@empty");
    first.site.run("mv /" + bucket + "/later " + path);
    assertEquals(Map.of(), first.objects(bucket));
    assertEquals(List.of(1L, 2L), sizes(first));
  }

  @Test
  void copyHasTheCurrentObjectsWithTheirHeadersButNoSettings() {
    first.createVersioned(bucket);
    first.put(bucket, "gone", 1);
    first.s3.deleteObject(b -> b.bucket(bucket).key("gone"));
    first.s3.putObject(
        b -> b.bucket(bucket).key("k").contentType("text/html").acl("public-read"),
        RequestBody.fromString("ab"));
    first.publish(bucket);
    first.site.run("cp -r " + path + " " + path + "-copy");

    String copy = bucket + "-copy";
    assertEquals(Map.of("k", 2L), first.objects(copy));
    assertEquals("text/html", first.s3.headObject(b -> b.bucket(copy).key("k")).contentType());
    assertEquals(1, first.s3.getObjectAcl(b -> b.bucket(copy).key("k")).grants().size());
    assertFalse(first.isPublic(copy));
    first.createVersioned(copy);
  }

  @Test
  void fileCommandsNeitherSeeNorChangeOldVersions() throws IOException {
    first.createVersioned(bucket);
    String old = ".s3-version-" + first.put(bucket, "k", 1);
    first.put(bucket, "k", 2);
    AshlarFileSystem fs = first.site.fs;
    long top = inode(first, path);
    long directory = inode(first, path + "/.s3-versions/k");
    long file = fs.lookup(directory, old).inode();
    try (PosixFileSystem posix = new PosixFileSystem(fs)) {
      assertEquals("k", posix.readdir(top, "", 1).entries().getFirst().name());
      assertEquals(List.of(), posix.xattrs().list(top));
      List<Executable> changes =
          List.of(
              () -> posix.xattrs().set(top, "user.s3.acl", new byte[0], false, false),
              () -> fs.removexattr(top, "user.s3.versioning"),
              () -> fs.unlink(directory, old),
              () -> fs.truncate(file, 0),
              () -> fs.link(file, top, "link"),
              () -> fs.setattr(directory, AttrChange.NONE.mode(0777)),
              () -> fs.rename(top, ".s3-versions", top, "moved", false, false),
              () -> fs.rename(top, "k", directory, old, false, false),
              () ->
                  fs.cloneFile(fs.lookup(top, "k").inode(), directory, old, StageOptions.DEFAULT));
      for (Executable change : changes) {
        assertEquals(ErrorCode.PERMISSION, assertThrows(AshlarException.class, change).code());
      }
    }
    assertEquals(List.of(1L, 2L), sizes(first));
  }

  @Test
  void emptyDirectoriesAmongTheOldVersionsDoNotKeepABucket() throws IOException {
    first.createVersioned(bucket);
    try (TreeLock _ = new TreeLock(first.site.fs, inode(first, path))) {
      first.site.fs.mkdirs(path + "/.s3-versions/d/k", 0755);
    }
    first.s3.deleteBucket(b -> b.bucket(bucket));
    assertTrue(S3Site.fails(() -> first.s3.headBucket(b -> b.bucket(bucket)), 404));
  }

  @Test
  void lockedObjectStopsARemovalBeforeItBeginsButNoChangeOfPolicy() throws IOException {
    createWithLock();
    first.put(bucket, "a", 1);
    first.hold(
        bucket,
        "z",
        first.put(bucket, "z", 0),
        true); // empty: only a master re-encodes locked data
    first.site.refused("rm -r " + path);
    first.site.refused("rm " + path + "/a " + path + "/z");
    assertEquals(List.of(0L, 1L), sizes(first));

    first.site.run("policy set -r " + path + " mirror-3");
    first.site.refused("policy set -r " + path + " mirror-2");
    assertEquals("mirror-2", first.site.fs.resolve(path + "/a").attr().policy());
    assertEquals("mirror-3", first.site.fs.resolve(path + "/z").attr().policy());
  }

  @Test
  void lockedFolderTakesObjectsAndStaysOnBothSites() {
    createWithLock();
    first.s3.putObject(
        b ->
            b.bucket(bucket)
                .key("job/")
                .objectLockMode("GOVERNANCE")
                .objectLockRetainUntilDate(tomorrow),
        RequestBody.empty());
    String id = first.put(bucket, "job/k", 1);
    first.s3.deleteObject(b -> b.bucket(bucket).key("job/k").versionId(id));
    first.site.run(replicate(""));
    for (S3Site at : List.of(first, second)) {
      assertTrue(
          S3Site.fails(
              () -> at.s3.deleteObject(b -> b.bucket(bucket).key("job/").versionId("null")), 403));
      at.site.refused("rmdir " + path + "/job");
    }
    first.s3.deleteObject(
        b -> b.bucket(bucket).key("job/").versionId("null").bypassGovernanceRetention(true));
    first.site.run(replicate(""));
    assertEquals(Map.of(), second.objects(bucket));
  }

  @Test
  void legalHoldTravelsAndSoDoesItsEnd() {
    createWithLock();
    String id = first.put(bucket, "k", 1);
    for (boolean on : List.of(false, true, false)) {
      first.hold(bucket, "k", id, on);
      first.site.run(replicate(""));
      assertEquals(
          on ? "ON" : "OFF",
          second
              .s3
              .getObjectLegalHold(b -> b.bucket(bucket).key("k"))
              .legalHold()
              .statusAsString());
    }
  }

  @Test
  void roundThatWouldRemoveALockedVersionChangesNothing() throws IOException {
    createWithLock();
    String id = first.put(bucket, "k", 1);
    first.site.run(replicate(""));
    second.retain(bucket, "k", id, "COMPLIANCE", tomorrow);
    first.s3.deleteObject(b -> b.bucket(bucket).key("k").versionId(id));
    first.put(bucket, "k", 2);
    Attr before = second.site.fs.resolve(path).attr();

    assertTrue(first.site.refused(replicate("")).contains(tomorrow.toString()));
    assertEquals(before, second.site.fs.resolve(path).attr());
    first.site.run(replicate("--force"));
    for (S3Site at : List.of(first, second)) {
      assertEquals(Map.of("k", 2L), at.objects(bucket));
      assertTrue(
          S3Site.fails(
              () -> at.s3.deleteObject(b -> b.bucket(bucket).key("k").versionId(id)), 403));
    }
  }

  @Test
  void settingsPauseOnTheCopyUntilItIsPromoted() throws IOException {
    createWithLock();
    first.s3.putObjectLockConfiguration(b ->
        b.bucket(bucket)
            .objectLockConfiguration(c ->
                c.objectLockEnabled("Enabled")
                    .rule(r -> r.defaultRetention(d -> d.mode("GOVERNANCE").days(2)))));
    first.s3.putBucketLifecycleConfiguration(b ->
        b.bucket(bucket)
            .lifecycleConfiguration(c ->
                c.rules(r ->
                    r.status("Enabled").filter(f -> f.prefix("")).expiration(e -> e.days(1)))));
    first.put(bucket, "k", 1);
    first.site.administer("quota set " + path + " --bytes 1m");
    first.site.run("snapshot schedule " + path + " --every 1d");
    first.site.run(replicate(""));
    AshlarFileSystem copy = second.site.fs;
    second.applyRules(Duration.ofDays(3));
    assertEquals(Map.of("k", 1L), second.objects(bucket));
    TreeReply.ScheduleDetails schedule =
        copy.snapshots().scheduleDetails().stream()
            .filter(s -> s.path().equals(path))
            .findAny()
            .orElseThrow();
    assertTrue(copy.snapshots().copies().contains(schedule));
    assertTrue(copy.quotas().list().stream().noneMatch(quota -> quota.path().equals(path)));

    second.site.refused("promote " + path);
    second.site.administer("promote " + path);
    assertFalse(copy.snapshots().copies().contains(schedule));
    assertTrue(
        copy.quotas().list().stream()
            .anyMatch(quota -> quota.path().equals(path) && quota.maxBytes() == 1 << 20));
    second.applyRules(Duration.ofDays(3));
    assertEquals(Map.of(), second.objects(bucket));
    String id = second.put(bucket, "k", 2);
    assertTrue(
        S3Site.fails(
            () -> second.s3.deleteObject(b -> b.bucket(bucket).key("k").versionId(id)), 403));
    assertFalse(first.site.refused(replicate("--every 1s")).contains("--force"));

    second.s3.deleteBucketLifecycle(b -> b.bucket(bucket));
    second.site.run("replicate " + path + first.site.target() + " --force");
    assertTrue(
        S3Site.fails(() -> first.s3.getBucketLifecycleConfiguration(b -> b.bucket(bucket)), 404));
    first.site.refused(replicate(""));
    first.site.administer("promote " + path);
    first.site.run(replicate(""));
    assertTrue(copy.snapshots().copies().contains(schedule));
    assertFalse(first.site.fs.snapshots().copies().contains(path));
  }

  @Test
  void promotionUndoesAnUnfinishedRound() throws IOException {
    createWithLock();
    first.retain(bucket, "k", first.put(bucket, "k", 1), "COMPLIANCE", tomorrow);
    first.site.run(replicate(""));
    first.put(bucket, "k", 2);
    DirectoryReplica source =
        new DirectoryReplica(first.site.fs, RealWorld.INSTANCE, path, _ -> {});
    Replica.Point base = source.snapshots().getLast();
    Replica.Point next = source.snapshot("next", true);
    try (Replica.Receiver receiver =
        new DirectoryReplica(second.site.fs, RealWorld.INSTANCE, path, _ -> {})
            .receive(source.header(base, next), false)) {
      source.send(
          base,
          next,
          change -> {
            if (!(change instanceof Change.End)) {
              receiver.accept(change);
            }
          });
    }
    second.site.administer("promote " + path);
    assertEquals(Map.of("k", 1L), second.objects(bucket));
    assertEquals(List.of(1L), sizes(second));
  }

  @Test
  void noNameStopsARoundOrDropsOutOfIt() throws IOException {
    first.s3.createBucket(b -> b.bucket(bucket));
    first.site.run(replicate("--lock 1d --with-snapshots"));
    long top = inode(first, path);
    long lastId = second.site.fs.snapshots().list(inode(second, path)).getLast().id();
    List<String> chosen = new ArrayList<>(List.of(".snapshots", ".s3-versions"));
    LongStream.range(lastId, lastId + 30).forEach(id -> chosen.add(".ashlar-transfer-" + id));
    for (String name : chosen) {
      first.site.fs.mkdir(top, name, 0755);
    }
    first.site.fs.mkdir(top, ".s3-uploads", 0755);
    first.site.refused("snapshot create " + path + "@receive-in-progress");
    assertTrue(
        first
            .site
            .refused("replicate " + path + " --to " + second.site.cluster.address())
            .contains("--to-credentials"));
    first.site.fs.snapshots().create(top, "before-upgrade");
    first.site.fs.snapshots().create(top, "replica-of-prod");

    assertTrue(first.site.run(replicate("")).text().contains(".s3-uploads"));
    first.site.run(replicate(""));
    long copy = inode(second, path);
    assertEquals(
        Set.copyOf(chosen),
        second.site.fs.readdir(copy, "", 100).entries().stream()
            .map(MasterReply.Entry::name)
            .collect(Collectors.toSet()));
    assertTrue(
        second.site.fs.snapshots().list(copy).stream()
            .map(TreeReply.Snapshot::name)
            .toList()
            .containsAll(List.of("before-upgrade", "replica-of-prod")));
  }

  @Test
  void fullCopyPrunesBeforeTheNextTry() throws IOException {
    first.s3.createBucket(b -> b.bucket(bucket));
    for (int round = 0; round < 3; round++) {
      first.site.run(replicate("--keep 20"));
    }
    second.site.administer("quota set " + path + " --bytes 1k");
    first.put(bucket, "k", 100_000);
    first.site.refused(replicate("--keep 1"));
    assertEquals(1, second.site.fs.snapshots().list(inode(second, path)).size());
  }

  @Test
  void bothSitesWarnAboutAnOverdueCopy() throws IOException {
    first.s3.createBucket(b -> b.bucket(bucket));
    new ReplicationJob(
            RealWorld.INSTANCE,
            new ReplicationJob.Side(
                new DirectoryReplica(first.site.fs, RealWorld.INSTANCE, path, _ -> {}), "a", "a"),
            new ReplicationJob.Side(
                new DirectoryReplica(second.site.fs, RealWorld.INSTANCE, path, _ -> {}), "b", "b"),
            _ -> {},
            _ -> {})
        .round(new JobSettings.Options(null, null, null, null, Duration.ofHours(1)), false, true);
    for (S3Site at : List.of(first, second)) {
      assertFalse(isOverdue(at));
      long top = inode(at, path);
      TreeReply.Protection base =
          at.site.fs.snapshots().protections(top).values().iterator().next();
      TreeReply.Hold hold = base.holds().getFirst();
      long earlierMs = Instant.now().minus(Duration.ofHours(4)).toEpochMilli();
      at.site
          .fs
          .snapshots()
          .hold(
              top,
              base.name(),
              hold.holder(),
              hold.note().replaceFirst(" \\d+ ", " " + earlierMs + " "));
      InProcessCluster.await("the warning", () -> isOverdue(at));
    }
    second.site.administer("promote " + path);
    InProcessCluster.await("the end of the warning", () -> !isOverdue(second));
  }

  private static boolean isOverdue(S3Site at) throws IOException {
    return at.site.fs.admin().health().reasons().stream()
        .anyMatch(reason -> reason.code().equals("COPY_OVERDUE"));
  }
}
