package dev.ashlar.cluster;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.ClientConfig;
import dev.ashlar.client.StageOptions;
import dev.ashlar.protocol.message.KeyLimits;
import dev.ashlar.s3.S3Gateway;
import dev.ashlar.s3.expiry.LifecycleJob;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import software.amazon.awssdk.core.sync.RequestBody;
import software.amazon.awssdk.services.s3.S3Client;

/**
 * The fixture {@code level-5-s3}: versions, locks, the rules of a bucket, and a key with limits.
 */
@SuppressWarnings("unchecked") // the SDK takes builders as varargs
final class FixtureVersions {
  private static final String BUCKET = "bucket";
  private static final Instant UNTIL = Instant.parse("2200-01-01T00:00:00Z");
  private static final KeyLimits LIMITS =
      new KeyLimits("a/", true, UNTIL.toEpochMilli(), "7:8", false);

  private FixtureVersions() {}

  private static S3Client connect(AshlarFileSystem fs, S3Gateway gateway, String key)
      throws IOException {
    return S3GatewayTest.connect(
        "127.0.0.1:" + gateway.port(),
        fs.accessKeys().create(key, List.of(), false, KeyLimits.NONE));
  }

  /** Takes the cluster's address. */
  public static void main(String[] args) throws IOException {
    try (AshlarFileSystem fs = AshlarFileSystem.connect(ClientConfig.of(args[0]));
        S3Gateway gateway = FixtureObjects.gateway(fs);
        S3Client s3 = connect(fs, gateway, "writer")) {
      fs.accessKeys().create("limited", List.of(), false, LIMITS);
      s3.createBucket(b -> b.bucket(BUCKET));
      s3.putObject(b -> b.bucket(BUCKET).key("a/k"), RequestBody.fromString("null"));
      s3.putBucketVersioning(
          b -> b.bucket(BUCKET).versioningConfiguration(v -> v.status("Enabled")));
      s3.putObjectLockConfiguration(b ->
          b.bucket(BUCKET)
              .objectLockConfiguration(c ->
                  c.objectLockEnabled("Enabled")
                      .rule(r -> r.defaultRetention(d -> d.mode("GOVERNANCE").days(3)))));
      s3.putObject(
          b ->
              b.bucket(BUCKET)
                  .key("a/k")
                  .acl("public-read")
                  .objectLockLegalHoldStatus("ON")
                  .objectLockMode("GOVERNANCE")
                  .objectLockRetainUntilDate(UNTIL),
          RequestBody.fromString("locked"));
      s3.deleteObject(b -> b.bucket(BUCKET).key("a/k"));
      s3.putBucketLifecycleConfiguration(b ->
          b.bucket(BUCKET)
              .lifecycleConfiguration(c ->
                  c.rules(r ->
                      r.id("r")
                          .status("Enabled")
                          .noncurrentVersionTransitions(
                              t -> t.noncurrentDays(60_000).storageClass("COLD")))));
      s3.putObject(b -> b.bucket(BUCKET).key("open"), RequestBody.fromString("text"));
      long directory = fs.resolve("/buckets/" + BUCKET).attr().inode();
      long file =
          fs.cloneFile(
                  fs.lookup(directory, "open").inode(), directory, "file", StageOptions.DEFAULT)
              .inode();
      fs.setxattr(
          directory,
          "user.etag",
          s3.headObject(b -> b.bucket(BUCKET).key("file")).eTag().getBytes(UTF_8),
          false,
          false);
      fs.setPolicy(file, "mirror-3");
    }
  }

  static void verify(AshlarFileSystem fs) throws IOException {
    assertEquals(List.of(LIMITS), List.copyOf(fs.accessKeys().limits().values()));
    try (S3Gateway gateway = FixtureObjects.gateway(fs);
        S3Client s3 = connect(fs, gateway, "reader")) {
      var listed = s3.listObjectVersions(b -> b.bucket(BUCKET).prefix("a/"));
      assertTrue(listed.deleteMarkers().getFirst().isLatest());
      assertEquals(
          "null",
          s3.getObjectAsBytes(b -> b.bucket(BUCKET).key("a/k").versionId("null")).asUtf8String());
      String id = listed.versions().getFirst().versionId();
      var locked = s3.getObjectAsBytes(b -> b.bucket(BUCKET).key("a/k").versionId(id));
      assertEquals("locked", locked.asUtf8String());
      assertEquals(UNTIL, locked.response().objectLockRetainUntilDate());
      assertEquals(
          2, s3.getObjectAcl(b -> b.bucket(BUCKET).key("a/k").versionId(id)).grants().size());
      S3Fixture.fails(
          "AccessDenied",
          () ->
              s3.deleteObject(
                  b -> b.bucket(BUCKET).key("a/k").versionId(id).bypassGovernanceRetention(true)));
      assertEquals(
          3,
          s3.getObjectLockConfiguration(b -> b.bucket(BUCKET))
              .objectLockConfiguration()
              .rule()
              .defaultRetention()
              .days());
      long directory = fs.resolve("/buckets/" + BUCKET).attr().inode();
      assertEquals(
          new String(fs.getxattr(directory, "user.etag"), UTF_8),
          s3.headObject(b -> b.bucket(BUCKET).key("file")).eTag());
    }
    new LifecycleJob(fs, () -> 0, () -> UNTIL.plus(Duration.ofDays(1))).run();
    assertEquals(
        "mirror-2",
        fs.objects("/buckets")
            .versions()
            .find(BUCKET, "a/k", "null", List.of())
            .found()
            .object()
            .attr()
            .policy());
  }
}
