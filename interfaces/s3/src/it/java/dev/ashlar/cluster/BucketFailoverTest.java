package dev.ashlar.cluster;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.transfer.Change;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.RealWorld;
import dev.ashlar.protocol.message.TreeReply;
import dev.ashlar.replication.job.JobSettings;
import dev.ashlar.replication.job.Promotion;
import dev.ashlar.replication.job.ReplicationJob;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import software.amazon.awssdk.core.sync.RequestBody;

/** What a promotion and a failback do to the versions, locks and settings of buckets. */
@Tag("extended")
@SuppressWarnings("unchecked") // the SDK takes builders as varargs
class BucketFailoverTest extends BucketSites {
  private void expireAfterADay() {
    first.s3.putBucketLifecycleConfiguration(b ->
        b.bucket(bucket)
            .lifecycleConfiguration(c ->
                c.rules(r ->
                    r.status("Enabled").filter(f -> f.prefix("")).expiration(e -> e.days(1)))));
  }

  @Test
  void currentVersionKeepsItsIdBesideANewerOneOfTheOtherSite() throws IOException {
    createWithLock();
    first.put(bucket, "k", 1);
    first.site.run(replicate(""));
    second.site.administer("promote " + path);
    String current = second.put(bucket, "k", 2);
    String stray = first.put(bucket, "k", 3);
    first.retain(bucket, "k", stray, "COMPLIANCE", tomorrow);
    second.site.run("replicate " + path + first.site.target() + " --force");
    for (S3Site at : List.of(first, second)) {
      assertTrue(
          at.versions(bucket)
              .containsAll(
                  List.of(
                      new S3Site.Version("k", current, 2, true),
                      new S3Site.Version("k", stray, 3, false))),
          () -> at.versions(bucket).toString());
    }
  }

  @Test
  void promotionOfASiteUndoesABucketThatIsAheadAndKeepsItsLockedVersions() throws IOException {
    createWithLock();
    String kept = first.put(bucket, "k", 1);
    first.retain(bucket, "k", kept, "COMPLIANCE", tomorrow);
    String job = "replicate --job " + bucket + second.site.target();
    String later = "/later-" + bucket;
    first.site.run("mkdir " + later);
    first.site.run(job + " " + path + " " + later);
    String ahead = first.put(bucket, "k", 2);
    first.retain(bucket, "k", ahead, "COMPLIANCE", tomorrow);
    first.put(bucket, "unlocked", 3);
    first.site.run("mkdir " + later + "/a " + later + "/b");
    second.site.administer("quota set " + later + " --files 1");
    assertTrue(first.site.refused(job).contains(later));

    second.site.administer("replication promote " + bucket);
    Set<S3Site.Version> wanted =
        Set.of(new S3Site.Version("k", kept, 1, true), new S3Site.Version("k", ahead, 2, false));
    assertEquals(wanted, Set.copyOf(second.versions(bucket)));
    first.site.run(job + " --back");
    assertEquals(wanted, Set.copyOf(first.versions(bucket)));
    assertTrue(
        S3Site.fails(
            () -> first.s3.deleteObject(b -> b.bucket(bucket).key("k").versionId(ahead)), 403));
    assertTrue(S3Site.fails(() -> second.hold(bucket, "k", kept, true), 403));
  }

  @Test
  void failbackCopiesWhatObjectLockKeepsFromMovingBack() throws IOException {
    String top = moveIntoLockBucket("replicate TOP" + second.site.target());
    second.site.administer("promote " + top);
    second.site.run("replicate " + top + first.site.target() + " --force");
    for (S3Site at : List.of(first, second)) {
      assertEquals(List.of("/d/a:3", "/d/e/b:5", "/d/gone:6", "/f:1"), files(at, top + "/plain"));
      assertEquals(List.of("/.s3-versions/d/a:3", "/.s3-versions/f:1"), files(at, top + "/vault"));
    }
    second.site.run("mv " + top + "/plain/f " + top + "/vault/f");
    second.site.fs.objects("/").versions().move(inode(second, top + "/vault/f"), 0);
  }

  @Test
  void promotionStopsARoundThatHasNotBegunItsTransfer() throws IOException {
    first.s3.createBucket(b -> b.bucket(bucket));
    round(job(path, _ -> {}), false);
    first.put(bucket, "late", 1);
    ReplicationJob sides = job(path, _ -> {});
    assertThrows(AshlarException.class, () -> Promotion.requirePromoted(sides.to()));
    // The notice about this name comes after the checks of the round, and before its transfer.
    List.of(first, second).forEach(at -> at.site.run("snapshot create " + path + "@same"));
    ReplicationJob job =
        new ReplicationJob(
            RealWorld.INSTANCE,
            sides.from(),
            sides.to(),
            _ -> {},
            _ -> second.site.administer("promote " + path));

    assertThrows(
        Promotion.JobStopped.class,
        () -> job.round(new JobSettings.Options(null, null, null, true), false, true));

    assertEquals(Map.of(), second.objects(bucket));
    Promotion.requirePromoted(job.to());
  }

  @Test
  void failbackKeepsALockedFolderThatOnlyTheFirstSiteHas() {
    createWithLock();
    first.site.run(replicate(""));
    first.s3.putObject(
        b ->
            b.bucket(bucket)
                .key("d/job/")
                .objectLockMode("COMPLIANCE")
                .objectLockRetainUntilDate(tomorrow),
        RequestBody.empty());
    second.site.administer("promote " + path);

    second.site.run("replicate " + path + first.site.target() + " --force");

    for (S3Site at : List.of(first, second)) {
      assertEquals(Map.of("d/job/", 0L), at.objects(bucket));
      assertEquals(
          tomorrow,
          at.s3.headObject(b -> b.bucket(bucket).key("d/job/")).objectLockRetainUntilDate());
    }
  }

  @Test
  void failbackBringsBackAHoldThatTheFirstSiteLiftedAfterItsLastRound() {
    createWithLock();
    String id = first.put(bucket, "k", 1);
    first.hold(bucket, "k", id, true);
    first.site.run(replicate(""));
    first.site.run(replicate("")); // the copy's snapshot of the first round has no locks yet
    first.hold(bucket, "k", id, false);
    second.site.administer("promote " + path);

    second.site.run("replicate " + path + first.site.target() + " --force");

    assertTrue(
        S3Site.fails(
            () -> first.s3.deleteObject(b -> b.bucket(bucket).key("k").versionId(id)), 403));
  }

  @Test
  void lowerMaximumOfTheCopyIsReportedAndWeakensNothingAtTheSource() throws IOException {
    createWithLock();
    first.retain(
        bucket,
        "long",
        first.put(bucket, "long", 1),
        "COMPLIANCE",
        tomorrow.plus(Duration.ofDays(99)));
    String id = first.put(bucket, "k", 1);
    first.s3.putObjectLockConfiguration(b ->
        b.bucket(bucket)
            .objectLockConfiguration(c ->
                c.objectLockEnabled("Enabled")
                    .rule(r -> r.defaultRetention(d -> d.mode("COMPLIANCE").days(100)))));
    for (boolean on : List.of(true, false)) {
      first.hold(bucket, "k", id, on);
      first.site.run(replicate(""));
    }

    assertEquals(2, job(path, _ -> {}).missingLocks().size());
    second.site.administer("promote " + path);
    second.s3.deleteObject(b -> b.bucket(bucket).key("k").versionId(id));
    second.put(bucket, "new", 1);
    second.site.run("replicate " + path + first.site.target() + " --force");

    for (String key : List.of("long", "new")) {
      Instant end =
          second.s3.headObject(b -> b.bucket(bucket).key(key)).objectLockRetainUntilDate();
      assertEquals(1, Duration.between(tomorrow, end).toDays() / 28, key);
    }
    assertEquals(
        100,
        first
            .s3
            .getObjectLockConfiguration(b -> b.bucket(bucket))
            .objectLockConfiguration()
            .rule()
            .defaultRetention()
            .days());
  }

  @Test
  void settingsPauseOnTheCopyUntilItIsPromoted() throws IOException {
    createWithLock();
    first.s3.putObjectLockConfiguration(b ->
        b.bucket(bucket)
            .objectLockConfiguration(c ->
                c.objectLockEnabled("Enabled")
                    .rule(r -> r.defaultRetention(d -> d.mode("GOVERNANCE").days(2)))));
    expireAfterADay();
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

    first.site.administer("quota rm " + path);
    first.site.run(replicate(""));
    first.site.run(replicate(""));
    second.site.administer("promote " + path);
    assertTrue(copy.quotas().list().stream().noneMatch(quota -> quota.path().equals(path)));
  }

  @Test
  void firstRoundAfterAFailbackUndoesWhatTheRulesDidButNoWrite() throws IOException {
    first.createVersioned(bucket);
    expireAfterADay();
    first.put(bucket, "k", 1);
    first.site.run(replicate(""));
    for (boolean writes : List.of(false, true)) {
      second.site.administer("promote " + path);
      second.site.run("replicate " + path + first.site.target() + " --force");
      if (writes) {
        second.put(bucket, "late", 2);
      }
      second.applyRules(Duration.ofDays(3));
      assertEquals(Map.of(), second.objects(bucket));
      first.site.administer("promote " + path);

      if (writes) {
        assertFalse(first.site.refused(replicate("")).contains("other direction"));
      }
      first.site.run(replicate(writes ? "--force" : ""));

      assertEquals(Map.of("k", 1L), second.objects(bucket));
    }
  }

  @Test
  void quotaOfAnEarlierPromotionStopsNoRound() throws IOException {
    first.s3.createBucket(b -> b.bucket(bucket));
    first.site.administer("quota set " + path + " --bytes 1k");
    first.site.run(replicate(""));
    second.site.administer("promote " + path);
    second.site.administer("quota set " + path + " --bytes 2k");
    second.site.run("replicate " + path + first.site.target() + " --force");
    first.site.administer("promote " + path);
    first.site.run(replicate(""));
    first.site.administer("quota set " + path + " --bytes 1m");
    first.put(bucket, "k", 100_000);

    first.site.run(replicate(""));

    second.site.administer("quota set " + path + " --bytes 200k");
    first.site.run(replicate(""));
    first.put(bucket, "large", 200_000);
    assertTrue(first.site.refused(replicate("")).contains("At the copy"), "its own quota stays");
  }

  @Test
  void promotionUndoesAnUnfinishedRound() throws IOException {
    createWithLock();
    first.retain(bucket, "k", first.put(bucket, "k", 1), "COMPLIANCE", tomorrow);
    first.site.run(replicate(""));
    first.put(bucket, "k", 2);
    interruptRound(path, Change.Close.class);

    second.site.administer("promote " + path);
    assertEquals(Map.of("k", 1L), second.objects(bucket));
    assertEquals(List.of(1L), sizes(second));
  }

  @Test
  void promotionSaysThatTheLocksOfTheLastRoundHaveNotArrived() throws IOException {
    createWithLock();
    round(job(path, _ -> {}), false);
    first.hold(bucket, "k", first.put(bucket, "k", 1), true);
    interruptRound(path, Change.End.class);

    assertTrue(second.site.administer("promote " + path).contains("object locks"));
  }
}
