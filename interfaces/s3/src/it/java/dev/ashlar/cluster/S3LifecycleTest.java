package dev.ashlar.cluster;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;

import dev.ashlar.client.AttrChange;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.s3.expiry.LifecycleJob;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Consumer;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import software.amazon.awssdk.core.sync.RequestBody;
import software.amazon.awssdk.services.s3.model.DeleteMarkerEntry;
import software.amazon.awssdk.services.s3.model.LifecycleRule;
import software.amazon.awssdk.services.s3.model.MultipartUpload;
import software.amazon.awssdk.services.s3.model.ObjectVersion;
import software.amazon.awssdk.services.s3.model.S3Object;
import software.amazon.awssdk.services.s3.model.Tag;

@SuppressWarnings("unchecked") // the SDK takes builders as varargs
class S3LifecycleTest extends S3Fixture {
  @AfterEach
  void removeRules() {
    s3.deleteBucketLifecycle(b -> b.bucket(bucket));
  }

  private void rule(Consumer<LifecycleRule.Builder> rule) {
    s3.putBucketLifecycleConfiguration(b ->
        b.bucket(bucket)
            .lifecycleConfiguration(c ->
                c.rules(LifecycleRule.builder().status("Enabled").applyMutation(rule).build())));
  }

  /** Runs one pass as if this many days had passed. */
  private void after(int days) throws IOException {
    assertEquals(Map.of(), pass(() -> Instant.now().plus(Duration.ofDays(days))));
  }

  private Map<String, Exception> pass(Calls.Call<Instant, AshlarException> time)
      throws IOException {
    LifecycleJob job = new LifecycleJob(fs, () -> 0, time);
    job.run();
    return job.failures();
  }

  private List<String> keys() {
    return s3.listObjectsV2Paginator(b -> b.bucket(bucket)).contents().stream()
        .map(S3Object::key)
        .toList();
  }

  private List<String> versions() {
    var page = s3.listObjectVersions(b -> b.bucket(bucket));
    return Stream.concat(
            page.versions().stream().map(ObjectVersion::versionId),
            page.deleteMarkers().stream().map(DeleteMarkerEntry::versionId))
        .toList();
  }

  @Test
  void onlyDueObjectsThatMatchTheWholeFilterExpire() throws IOException {
    for (String key : List.of("logs/a/due", "logs/small", "other")) {
      s3.putObject(
          b -> b.bucket(bucket).key(key).tagging("t=1&u=2"),
          RequestBody.fromString(key.endsWith("small") ? "" : "text"));
    }
    put("logs/untagged", "text");
    rule(r ->
        r.expiration(e -> e.days(3))
            .filter(f ->
                f.and(a ->
                    a.prefix("logs/")
                        .objectSizeGreaterThan(1L)
                        .tags(Tag.builder().key("t").value("1").build()))));
    after(2);
    assertEquals(4, keys().size());
    after(4);
    assertEquals(List.of("logs/small", "logs/untagged", "other"), keys());
    assertThrows(AshlarException.class, () -> attr("logs/a"));
  }

  @Test
  void oldModificationTimeOfACopiedFileDoesNotCount() throws IOException {
    put("k", "text");
    fs.setattr(attr("k").inode(), AttrChange.NONE.modifiedNs(1));
    rule(r -> r.expiration(e -> e.days(1)));
    after(0);
    assertEquals(List.of("k"), keys());
    after(2);
    assertEquals(List.of(), keys());
  }

  @Test
  void ageStartsAgainWithAMoveButNotWithATransition() throws IOException {
    put("k", "text");
    long top = attr("").inode();
    fs.rename(top, "k", top, "moved", false, false);
    long movedNs = attr("moved").changedNs();
    rule(r -> r.transitions(t -> t.days(0).storageClass("STANDARD_IA")));
    pass(() -> Instant.EPOCH.plusNanos(movedNs).minusMillis(1));
    assertEquals("rs-2-1", attr("moved").policy());
    after(1);
    assertEquals("mirror-3", attr("moved").policy());
    assertEquals(movedNs + 1, attr("moved").changedNs());
  }

  @Test
  void ageCountsFromTheMoveOfADirectoryButNotFromTagging() throws IOException {
    String large = "x".repeat(200_000);
    put("work/a/b/moved", large);
    put("trash/tagged", large);
    Instant written = Instant.EPOCH.plusNanos(attr("trash/tagged").changedNs());
    InProcessCluster.await("a later time", () -> Instant.now().isAfter(written.plusMillis(5)));
    fs.rename(attr("work").inode(), "a", attr("trash").inode(), "a", true, false);
    s3.putObjectTagging(b ->
        b.bucket(bucket)
            .key("trash/tagged")
            .tagging(t -> t.tagSet(Tag.builder().key("k").value("v").build())));

    rule(r ->
        r.filter(f -> f.tag(t -> t.key("k").value("v")))
            .transitions(t -> t.days(0).storageClass("STANDARD_IA")));
    pass(() -> written);
    assertEquals("rs-2-1", attr("trash/tagged").policy());
    rule(r ->
        r.filter(f -> f.prefix("trash/")).transitions(t -> t.days(0).storageClass("STANDARD_IA")));
    pass(() -> written);
    assertEquals("mirror-3", attr("trash/tagged").policy());
    assertEquals("rs-2-1", attr("trash/a/b/moved").policy());
    after(1);
    assertEquals("mirror-3", attr("trash/a/b/moved").policy());
  }

  @Test
  void versionsExpireAndThenTheirMarker() throws IOException {
    versioning("Enabled");
    put("k", "1");
    String second = put("k", "2");
    String third = put("k", "3");
    rule(r -> r.noncurrentVersionExpiration(e -> e.noncurrentDays(1).newerNoncurrentVersions(1)));
    after(2);
    assertEquals(List.of(third, second), versions());

    rule(r -> r.expiration(e -> e.days(1)));
    after(2);
    after(9);
    assertEquals(List.of(), keys());
    assertEquals(3, versions().size());

    rule(r ->
        r.expiration(e -> e.expiredObjectDeleteMarker(true))
            .noncurrentVersionExpiration(e -> e.noncurrentDays(1)));
    after(2);
    after(2);
    assertEquals(List.of(), versions());
    assertEquals(0, attr("").size());
  }

  @Test
  void versionThatWasRestoredAfterTheListingStays() throws IOException {
    versioning("Enabled");
    String old = put("k", "wanted");
    Attr listed = attr("k");
    delete("k", put("k", "mistake"));
    assertEquals(
        ErrorCode.EXISTS,
        assertThrows(
                AshlarException.class,
                () ->
                    fs.objects("/buckets").versions().deleteOld(attr("").inode(), "k", old, listed))
            .code());
    assertEquals("wanted", get("k", null));
  }

  @Test
  void lockedVersionStaysAndGetsNoLessParity() throws IOException {
    s3.createBucket(b -> b.bucket(bucket).objectLockEnabledForBucket(true));
    String id =
        s3.putObject(
                b -> b.bucket(bucket).key("k").objectLockLegalHoldStatus("ON"),
                RequestBody.fromString("held"))
            .versionId();
    String marker = delete("k", null);
    for (String storageClass : List.of("STANDARD_IA", "ONEZONE_IA")) {
      rule(r ->
          r.expiration(e -> e.expiredObjectDeleteMarker(true))
              .noncurrentVersionExpiration(e -> e.noncurrentDays(1))
              .noncurrentVersionTransitions(t -> t.noncurrentDays(0).storageClass(storageClass)));
      after(2);
      assertEquals(List.of(id, marker), versions());
      assertEquals("mirror-3", attr(".s3-versions/k/.s3-version-" + id).policy());
    }
    assertEquals("held", get("k", id));
  }

  @Test
  void transitionChangesThePolicyAndKeepsEveryEtag() throws IOException {
    put("edited", "text");
    put("object", "text");
    fs.truncate(attr("edited").inode(), 2);
    Supplier<List<String>> etags =
        () ->
            s3.listObjectsV2(b -> b.bucket(bucket)).contents().stream()
                .map(S3Object::eTag)
                .toList();
    List<String> before = etags.get();
    rule(r -> r.transitions(t -> t.days(1).storageClass("STANDARD_IA")));
    after(2);
    assertEquals("mirror-3", attr("object").policy());
    var head = s3.headObject(b -> b.bucket(bucket).key("edited"));
    assertEquals(
        List.of("STANDARD_IA", before.getFirst()),
        List.of(head.storageClassAsString(), head.eTag()));
    fs.reencode(attr("edited").inode(), "mirror-2", (_, _) -> {});
    assertEquals(before, etags.get());

    Attr edited = attr("edited");
    fs.truncate(edited.inode(), 1);
    fs.setattr(edited.inode(), AttrChange.NONE.modifiedNs(edited.modifiedNs()));
    assertNotEquals(before.getFirst(), etags.get().getFirst());
  }

  @Test
  void requestsChooseAStorageClass() throws IOException {
    s3.putObject(
        b -> b.bucket(bucket).key("k").storageClass("STANDARD_IA"), RequestBody.fromString("text"));
    assertEquals("mirror-3", attr("k").policy());
    s3.copyObject(b ->
        b.sourceBucket(bucket)
            .sourceKey("k")
            .destinationBucket(bucket)
            .destinationKey("k")
            .storageClass("STANDARD"));
    assertEquals("rs-2-1", attr("k").policy());
    fails(
        "InvalidStorageClass",
        () -> s3.createMultipartUpload(b -> b.bucket(bucket).key("k").storageClass("UNKNOWN")));
    for (String name : List.of("REDUCED_REDUNDANCY", "GLACIER")) {
      s3.putObject(
          b -> b.bucket(bucket).key(name).storageClass(name), RequestBody.fromString("text"));
      assertEquals("rs-2-1", attr(name).policy());
    }
  }

  @Test
  void prefixWithLeadingSlashExpiresItsKeysButOneOfOnlySlashesNone() throws IOException {
    put("/tmp/k", "text");
    put("/k", "text");
    for (String prefix : List.of("/", "/tmp/")) {
      rule(r -> r.filter(f -> f.prefix(prefix)).expiration(e -> e.days(1)));
      after(2);
      assertEquals(prefix.equals("/") ? 2 : 1, s3.listObjectsV2(b -> b.bucket(bucket)).keyCount());
    }
    assertEquals("text", get("k", null));
  }

  @Test
  void unfinishedUploadsAreAborted() throws IOException {
    List.of("tmp/k", "k").forEach(key -> s3.createMultipartUpload(b -> b.bucket(bucket).key(key)));
    rule(r ->
        r.filter(f -> f.prefix("tmp/"))
            .abortIncompleteMultipartUpload(a -> a.daysAfterInitiation(2)));
    after(1);
    assertEquals(2, s3.listMultipartUploads(b -> b.bucket(bucket)).uploads().size());
    after(3);
    assertEquals(
        List.of("k"),
        s3.listMultipartUploads(b -> b.bucket(bucket)).uploads().stream()
            .map(MultipartUpload::key)
            .toList());
  }

  @Test
  void rulesAreReturnedAndInvalidOnesChangeNothing() {
    fails(
        "NoSuchLifecycleConfiguration",
        () -> s3.getBucketLifecycleConfiguration(b -> b.bucket(bucket)));
    LifecycleRule valid =
        LifecycleRule.builder()
            .id("<a>")
            .status("Disabled")
            .filter(f -> f.prefix(" a&"))
            .transitions(t -> t.days(0).storageClass("STANDARD_IA"))
            .build();
    s3.putBucketLifecycleConfiguration(
        b -> b.bucket(bucket).lifecycleConfiguration(c -> c.rules(valid)));
    fails("InvalidArgument", () -> rule(r -> r.expiration(e -> e.days(0))));
    fails("InvalidArgument", () -> rule(r -> r.expiration(e -> e.date(Instant.ofEpochSecond(1)))));
    fails("MalformedXML", () -> rule(r -> r.expiration(e -> e.days(1).date(Instant.EPOCH))));
    fails("InvalidRequest", () -> rule(r -> r.id("no action")));
    fails(
        "MalformedXML",
        () -> rule(r -> r.noncurrentVersionExpiration(e -> e.newerNoncurrentVersions(1))));
    fails(
        "InvalidStorageClass",
        () -> rule(r -> r.transitions(t -> t.days(1).storageClass("GLACIER"))));
    assertEquals(List.of(valid), s3.getBucketLifecycleConfiguration(b -> b.bucket(bucket)).rules());
  }

  @Test
  void bucketThatIsMovedAwayStopsExpiring() throws IOException {
    put("k", "text");
    rule(r -> r.expiration(e -> e.date(Instant.EPOCH)));
    long root = fs.resolve("/buckets").attr().inode();
    fs.rename(root, bucket, Attr.ROOT, bucket, false, false);
    after(0);
    fs.rename(Attr.ROOT, bucket, root, bucket, false, false);
    assertEquals(List.of("k"), keys());
    after(0);
    assertEquals(List.of(), keys());
  }

  @Test
  void keyWithMoreVersionsThanAPageKeepsItsNewestOnes() throws IOException {
    versioning("Enabled");
    put("k", "text");
    long inode = attr("").inode();
    for (int i = 0; i < 1_010; i++) {
      fs.objects("/buckets").versions().delete(inode, "k", "", null, false);
    }
    rule(r -> r.noncurrentVersionExpiration(e -> e.noncurrentDays(1).newerNoncurrentVersions(2)));
    after(2);
    assertEquals(3, versions().size());
  }

  @Test
  void transitionThatLacksDisksStopsNoExpiry() throws IOException {
    List.of("a", "z").forEach(key -> put(key, "text"));
    s3.putBucketLifecycleConfiguration(b ->
        b.bucket(bucket)
            .lifecycleConfiguration(c ->
                c.rules(
                    r ->
                        r.status("Enabled")
                            .filter(f -> f.prefix("a"))
                            .transitions(t -> t.date(Instant.EPOCH).storageClass("WIDE")),
                    r ->
                        r.status("Enabled")
                            .filter(f -> f.prefix("z"))
                            .expiration(e -> e.date(Instant.EPOCH)))));
    assertEquals(Set.of("/buckets/" + bucket + "/a"), pass(Instant::now).keySet());
    assertEquals(List.of("a"), keys());
  }
}
