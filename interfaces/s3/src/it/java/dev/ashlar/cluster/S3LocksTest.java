package dev.ashlar.cluster;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.client.AttrChange;
import dev.ashlar.client.OpenMode;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.ErrorReason;
import dev.ashlar.protocol.RealWorld;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.ObjectLock;
import dev.ashlar.replication.Restorer;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.function.Executable;
import software.amazon.awssdk.core.sync.RequestBody;
import software.amazon.awssdk.services.s3.S3Client;
import software.amazon.awssdk.services.s3.model.ObjectLockMode;
import software.amazon.awssdk.services.s3.model.S3Exception;

@SuppressWarnings("unchecked") // the SDK takes builders as varargs
class S3LocksTest extends S3Fixture {
  private final Instant tomorrow =
      Instant.now().plus(Duration.ofDays(1)).truncatedTo(ChronoUnit.SECONDS);

  @BeforeEach
  void enableLock() {
    s3.createBucket(b -> b.bucket(bucket).objectLockEnabledForBucket(true));
  }

  private String putLocked(String key, String mode, Instant until) {
    return s3.putObject(
            b -> b.bucket(bucket).key(key).objectLockMode(mode).objectLockRetainUntilDate(until),
            RequestBody.fromString("locked"))
        .versionId();
  }

  private void retain(String mode, Instant until, boolean bypass) {
    s3.putObjectRetention(b ->
        b.bucket(bucket)
            .key("k")
            .retention(r -> r.mode(mode).retainUntilDate(until))
            .bypassGovernanceRetention(bypass));
  }

  private void deleteWithBypass(String version) {
    s3.deleteObject(
        b -> b.bucket(bucket).key("k").versionId(version).bypassGovernanceRetention(true));
  }

  @Test
  void fileCommandsCannotChangeALockedVersion() throws IOException {
    String old = putLocked("d/k", "GOVERNANCE", tomorrow);
    putLocked("d/k", "COMPLIANCE", tomorrow);
    put("other", "text");
    long top = attr("").inode();
    long root = fs.resolve("/buckets").attr().inode();
    for (var place : Map.of("d", "k", ".s3-versions/d/k", ".s3-version-" + old).entrySet()) {
      long directory = attr(place.getKey()).inode();
      String name = place.getValue();
      long file = fs.lookup(directory, name).inode();
      List<Executable> changes =
          List.of(
              () -> fs.unlink(directory, name),
              () -> fs.rename(directory, name, top, "moved", false, false),
              () -> fs.rename(top, "other", directory, name, false, true),
              () -> fs.rename(top, "d", top, "moved", false, false),
              () -> fs.rename(top, ".s3-versions", top, "moved", false, false),
              () -> fs.rename(root, bucket, root, "moved", false, false),
              () -> fs.rename(Attr.ROOT, "buckets", Attr.ROOT, "moved", false, false),
              () -> fs.link(file, top, "link"),
              () -> fs.open(file, OpenMode.WRITE),
              () -> fs.truncate(file, 0),
              () -> fs.setPolicy(file, "mirror-1"),
              () -> fs.setattr(file, AttrChange.NONE.mode(0)),
              () -> fs.setxattr(file, "user.s3.metadata", new byte[0], false, false),
              () -> fs.removexattr(file, "user.s3.version"),
              () -> fs.removexattr(file, ObjectLock.XATTR),
              () -> fs.objects("/buckets").remove(directory, name, null));
      for (int i = 0; i < changes.size(); i++) {
        AshlarException refusal =
            assertThrows(AshlarException.class, changes.get(i), "change " + i);
        assertEquals(ErrorCode.PERMISSION, refusal.code(), "change " + i);
        if (!refusal.getMessage().contains("old versions")) {
          assertEquals(ErrorReason.OBJECT_LOCKED, refusal.reason(), "change " + i);
        }
      }
      assertEquals(
          List.of("user.s3.digest", "user.s3.metadata", "user.s3.version"), fs.listxattrs(file));
    }
    s3.putObjectTagging(
        b -> b.bucket(bucket).key("d/k").tagging(t -> t.tagSet(tag -> tag.key("a").value("b"))));
    delete("d/k", delete("d/k", null));
    assertEquals("locked", get("d/k", null));
    assertEquals("locked", get("d/k", old));

    String current = s3.headObject(b -> b.bucket(bucket).key("d/k")).versionId();
    fs.rename(top, "other", attr("d").inode(), "k", false, false);
    assertEquals("text", get("d/k", null));
    assertEquals("locked", get("d/k", current));
  }

  @Test
  void keyWithoutTheRightCannotBypassGovernanceMode() throws IOException {
    String id = putLocked("k", "GOVERNANCE", tomorrow);
    S3Client privileged = s3;
    try (S3Client plain =
        S3GatewayTest.connect(endpoint, fs.accessKeys().create("plain", List.of(), false))) {
      s3 = plain;
      fails("AccessDenied", () -> deleteWithBypass(id));
      String refusal = assertThrows(S3Exception.class, () -> deleteWithBypass(id)).getMessage();
      assertTrue(refusal.contains("lacks the right"), refusal);
      fails("AccessDenied", () -> retain("GOVERNANCE", tomorrow.minusSeconds(60), true));
    } finally {
      s3 = privileged;
    }
    deleteWithBypass(id);
  }

  @Test
  void protectionThatTheGatewayLacksIsRefused() {
    put("k", "text");
    for (String header :
        List.of(
            "x-amz-object-lock-event-hold",
            "x-amz-mfa",
            "x-amz-future-protection",
            "If-Modified-Since")) {
      fails(
          "NotImplemented",
          () ->
              s3.putObject(
                  b ->
                      b.bucket(bucket)
                          .key("k")
                          .overrideConfiguration(c -> c.putHeader(header, "ON")),
                  RequestBody.empty()));
    }
    fails(
        "NotImplemented",
        () ->
            s3.deleteObjectTagging(b ->
                b.bucket(bucket)
                    .key("k")
                    .overrideConfiguration(c -> c.putHeader("If-Match", "other"))));
    fails(
        "NotImplemented",
        () ->
            s3.deleteObject(b ->
                b.bucket(bucket)
                    .key("k")
                    .overrideConfiguration(c -> c.putRawQueryParameter("event-hold", ""))));
    fails(
        "NotImplemented",
        () ->
            s3.getObject(b ->
                b.bucket(bucket)
                    .key("k")
                    .overrideConfiguration(c -> c.putRawQueryParameter("event-hold", ""))));
    String upload = s3.createMultipartUpload(b -> b.bucket(bucket).key("k")).uploadId();
    fails(
        "NotImplemented",
        () ->
            s3.uploadPart(
                b ->
                    b.bucket(bucket)
                        .key("k")
                        .uploadId(upload)
                        .partNumber(1)
                        .overrideConfiguration(
                            c -> c.putHeader("x-amz-object-lock-legal-hold", "ON")),
                RequestBody.empty()));
    assertEquals("text", get("k", null));
  }

  @Test
  void onlyGovernanceModeCanBeBypassed() {
    String id = putLocked("k", "GOVERNANCE", tomorrow);
    fails("AccessDenied", () -> delete("k", id));
    fails("AccessDenied", () -> retain("GOVERNANCE", tomorrow.minusSeconds(60), false));
    retain("GOVERNANCE", tomorrow.minusSeconds(60), true);
    deleteWithBypass(id);

    String strict = putLocked("k", "COMPLIANCE", tomorrow);
    fails("AccessDenied", () -> deleteWithBypass(strict));
    fails("AccessDenied", () -> retain("GOVERNANCE", tomorrow, true));
    retain("COMPLIANCE", tomorrow.plusSeconds(60), false);
    assertEquals(
        tomorrow.plusSeconds(60),
        s3.headObject(b -> b.bucket(bucket).key("k")).objectLockRetainUntilDate());
    Instant far = tomorrow.plus(Duration.ofDays(4_000));
    fails("InvalidRequest", () -> retain("COMPLIANCE", far, false));
    fails("InvalidRequest", () -> putLocked("k", "COMPLIANCE", far));
    fails("InvalidBucketState", () -> versioning("Suspended"));
  }

  @Test
  void restoreKeepsALockedObjectAsAnOldVersion() throws IOException {
    var snapshot = fs.snapshots().create(attr("").inode(), "s");
    String id = putLocked("d/k", "COMPLIANCE", tomorrow);
    Restorer.restore(fs, RealWorld.INSTANCE, snapshot, List.of(), _ -> {});
    fails("NoSuchKey", () -> get("d/k", null));
    assertEquals("locked", get("d/k", id));
    fails("AccessDenied", () -> delete("d/k", id));
  }

  @Test
  void restoredFileGetsTheDefaultRetention() throws IOException {
    String id = put("k", "text");
    var snapshot = fs.snapshots().create(attr("").inode(), "s");
    fs.rename(attr("").inode(), "k", attr("").inode(), "moved", true, false);
    String moved = s3.headObject(b -> b.bucket(bucket).key("moved")).versionId();
    retainForADay("COMPLIANCE");
    Restorer.restore(fs, RealWorld.INSTANCE, snapshot, List.of(), _ -> {});
    assertEquals(
        ObjectLockMode.COMPLIANCE, s3.headObject(b -> b.bucket(bucket).key("k")).objectLockMode());
    assertEquals(List.of("text", "text"), List.of(get("k", id), get("moved", moved)));
  }

  @Test
  void legalHoldLastsUntilItIsRemoved() {
    String id = put("k", "text");
    s3.putObjectLegalHold(b -> b.bucket(bucket).key("k").legalHold(h -> h.status("ON")));
    assertEquals(
        "ON", s3.getObjectLegalHold(b -> b.bucket(bucket).key("k")).legalHold().statusAsString());
    fails("AccessDenied", () -> deleteWithBypass(id));
    s3.putObjectLegalHold(b -> b.bucket(bucket).key("k").legalHold(h -> h.status("OFF")));
    delete("k", id);
    s3.deleteBucket(b -> b.bucket(bucket));
  }

  private void retainForADay(String mode) {
    s3.putObjectLockConfiguration(b ->
        b.bucket(bucket)
            .objectLockConfiguration(c ->
                c.objectLockEnabled("Enabled")
                    .rule(r -> r.defaultRetention(d -> d.mode(mode).days(1)))));
  }

  @Test
  void folderGetsTheDefaultRetentionAndAPlainDeletionOnlyHidesIt() {
    retainForADay("COMPLIANCE");
    String id = put("d/", "");
    fails("AccessDenied", () -> delete("d/", id));

    delete("d/", null);

    fails("NoSuchKey", () -> get("d/", null));
    assertEquals(0, s3.listObjectsV2(b -> b.bucket(bucket).delimiter("/")).keyCount());
    assertFalse(s3.listObjectVersions(b -> b.bucket(bucket)).versions().getFirst().isLatest());
    assertEquals("", get("d/", id));
    fails("AccessDenied", () -> delete("d/", id));

    retainForADay("GOVERNANCE");
    put("d/", "");
    assertEquals(
        "COMPLIANCE", s3.headObject(b -> b.bucket(bucket).key("d/")).objectLockModeAsString());
  }

  @Test
  void defaultRetentionLocksObjectsOfAnySize() {
    retainForADay("COMPLIANCE");
    assertEquals(
        1,
        s3.getObjectLockConfiguration(b -> b.bucket(bucket))
            .objectLockConfiguration()
            .rule()
            .defaultRetention()
            .days());
    for (int size : List.of(0, 100, 3 << 20)) {
      String id = put("k", "x".repeat(size));
      fails("AccessDenied", () -> deleteWithBypass(id));
      var shown = s3.getObjectRetention(b -> b.bucket(bucket).key("k")).retention();
      s3.putObjectRetention(b -> b.bucket(bucket).key("k").retention(shown));
    }
    String copy =
        s3.copyObject(b ->
                b.sourceBucket(bucket)
                    .sourceKey("k")
                    .destinationBucket(bucket)
                    .destinationKey("copy"))
            .versionId();
    fails("AccessDenied", () -> delete("copy", copy));
  }

  /** {@code ObjectLocksTest} has the passing of time, which needs a manual clock. */
  @Test
  void versionWhoseDateHasPassedCanBeDeleted() throws IOException {
    String id = putLocked("k", "GOVERNANCE", tomorrow);
    fails("AccessDenied", () -> delete("k", id));
    Instant yesterday = tomorrow.minus(Duration.ofDays(2));
    fs.objects("/buckets")
        .versions()
        .setRetention(
            attr("k").inode(), ObjectLock.Mode.COMPLIANCE, yesterday.toEpochMilli(), true);
    assertEquals(
        yesterday,
        s3.getObjectRetention(b -> b.bucket(bucket).key("k")).retention().retainUntilDate());
    delete("k", id);
    fails("NoSuchVersion", () -> get("k", id));
  }

  @Test
  void lockedNullVersionCannotBeHidden() throws IOException {
    fs.mknod(attr("").inode(), "k", 0600, "");
    retain("COMPLIANCE", tomorrow, false);
    put("k", "newer");
    long archive = attr(".s3-versions/k").inode();
    assertThrows(AshlarException.class, () -> fs.removexattr(archive, "user.s3-null-version"));
    assertEquals("", get("k", "null"));
  }
}
