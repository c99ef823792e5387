package dev.ashlar.cluster;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.client.transfer.Change;
import dev.ashlar.client.tree.TreeLock;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.BucketSettings.DefaultRetention;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.ObjectLock;
import dev.ashlar.protocol.message.ObjectReply;
import dev.ashlar.protocol.message.TreeReply;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import software.amazon.awssdk.core.sync.RequestBody;

/** What the rounds of a replication do to the versions, locks and settings of buckets. */
@Tag("extended")
class BucketReplicationTest extends BucketSites {
  @Test
  void resumedRoundKeepsADirectoryThatItHasMovedIntoALockBucket() throws IOException {
    createWithLock();
    first.put(bucket, "d/k", 1);
    String top = "/" + bucket;
    first.site.fs.mkdirs(top + "/vault", 0755);
    first.site.fs.objects("/").versions().setVersioning(inode(first, top + "/vault"), true);
    first
        .site
        .fs
        .objects("/")
        .versions()
        .setBucketLock(inode(first, top + "/vault"), DefaultRetention.NONE);
    first.site.run("cp -r " + path + "/d " + top + "/d");
    round(job(top, _ -> {}), false);
    moveAsARestore(top, "d", top + "/vault", "d");
    interruptRound(top, Change.Attach.class);

    round(job(top, _ -> {}), false);

    assertEquals(List.of("/vault/d/k:1"), files(second, top));
  }

  /** Only the holder of a tree lock can move a directory with objects. */
  private void moveAsARestore(String from, String name, String to, String newName)
      throws IOException {
    try (TreeLock _ = new TreeLock(first.site.fs, inode(first, from))) {
      first.site.fs.rename(inode(first, from), name, inode(first, to), newName, true, false);
    }
  }

  @Test
  void roundRenamesADirectoryThatOnlyTheCopyHasUnderObjectLock() throws IOException {
    first.createVersioned(bucket);
    first.put(bucket, "d/k", 1);
    first.site.run(replicate(""));
    second
        .site
        .fs
        .objects("/")
        .versions()
        .setBucketLock(inode(second, path), DefaultRetention.NONE);
    moveAsARestore(path, "d", path, "e");

    first.site.run(replicate(""));

    assertEquals(Map.of("e/k", 1L), second.objects(bucket));
  }

  @Test
  void copyBecomesPrivateBeforeItGetsNewObjects() throws IOException {
    first.s3.createBucket(b -> b.bucket(bucket));
    first.publish(bucket);
    round(job(path, _ -> {}), false);
    first.s3.deleteBucketPolicy(b -> b.bucket(bucket));
    first.put(bucket, "secret", 1);

    interruptRound(path, Change.Create.class);

    assertFalse(second.isPublic(bucket));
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
    first.s3.deleteObject(b -> b.bucket(bucket).key("job/"));
    first.site.run(replicate(""));
    for (S3Site at : List.of(first, second)) {
      assertEquals(Map.of(), at.objects(bucket));
      assertTrue(
          S3Site.fails(
              () -> at.s3.deleteObject(b -> b.bucket(bucket).key("job/").versionId("null")), 403));
      at.site.refused("rm -r " + path + "/job");
    }
    first.s3.deleteObject(
        b -> b.bucket(bucket).key("job/").versionId("null").bypassGovernanceRetention(true));
    first.site.run(replicate(""));
    assertEquals(List.of(), second.versions(bucket));
  }

  @Test
  void restoredObjectAndPlainFileHaveTheSameIdsOnTheCopy() throws IOException {
    second.site.fs.mkdirs("/" + bucket + "/shifts/the/inodes", 0755);
    first.s3.createBucket(b -> b.bucket(bucket));
    List.of("restored", "plain").forEach(key -> first.put(bucket, key, 1));
    first.site.run("snapshot create " + path + "@monday");
    first.createVersioned(bucket);
    List.of("restored", "plain").forEach(key -> first.put(bucket, key, 2));
    first.site.run("snapshot restore " + path + "@monday");
    first.site.run("put - " + path + "/plain", S3Site.content(3));

    first.site.run(replicate(""));

    assertEquals(first.versions(bucket), second.versions(bucket));
  }

  @Test
  void defaultRetentionOfALimitedKeyStaysLimitedOnTheCopy() throws IOException {
    createWithLock();
    var retention = new DefaultRetention(ObjectLock.Mode.COMPLIANCE, 1, 0);
    first.site.fs.objects("/").versions().setBucketLock(inode(first, path), retention, true);
    first.site.run(replicate(""));
    assertEquals(
        List.of(new ObjectReply.LockBucket(inode(second, path), retention, true)),
        second.site.fs.objects("/").versions().lockBuckets(inode(second, path)));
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
    second
        .site
        .fs
        .objects("/")
        .versions()
        .setRetention(
            inode(second, path + "/k"), ObjectLock.Mode.COMPLIANCE, tomorrow.toEpochMilli(), false);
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
    first.site.fs.mkdirs(path + "/.s3-uploads/mine", 0755);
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
    assertTrue(first.site.refused(replicate("--keep 1")).contains("At the copy"));
    assertEquals(1, second.site.fs.snapshots().list(inode(second, path)).size());
  }

  @Test
  void sourceWarnsAboutACopyThatLacksLocks() throws Exception {
    createWithLock();
    Instant far = tomorrow.plus(Duration.ofDays(99));
    first.retain(bucket, "k", first.put(bucket, "k", 1), "COMPLIANCE", far);
    Thread job =
        Thread.ofPlatform()
            .daemon()
            .start(() -> first.site.attempt(replicate("--every 1s"), new byte[0]));

    InProcessCluster.await(
        "the warning",
        () ->
            first.site.fs.admin().health().reasons().stream()
                .anyMatch(reason ->
                    reason.code().equals("JOB_FAILING")
                        && reason.message().contains(path + ": the copy lacks some object locks")));

    job.interrupt();
    assertTrue(job.join(Duration.ofMinutes(1)));
  }

  @Test
  void bothSitesWarnAboutAnOverdueCopy() throws IOException {
    first.s3.createBucket(b -> b.bucket(bucket));
    round(job(path, _ -> {}), false);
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

  private boolean isOverdue(S3Site at) throws IOException {
    return at.site.fs.admin().health().reasons().stream()
        .anyMatch(reason ->
            reason.code().equals("COPY_OVERDUE") && reason.message().contains(path + " "));
  }
}
