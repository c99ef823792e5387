package dev.ashlar.cluster;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.internal.event.EventFilter;
import dev.ashlar.protocol.internal.event.HistoryEntry;
import dev.ashlar.protocol.message.AccessKey;
import dev.ashlar.protocol.message.AlertReply;
import dev.ashlar.protocol.message.AlertRequest;
import dev.ashlar.protocol.message.KeyLimits;
import java.io.IOException;
import java.net.HttpURLConnection;
import java.net.Proxy;
import java.net.URI;
import java.net.URLEncoder;
import java.security.GeneralSecurityException;
import java.time.Duration;
import java.time.Instant;
import java.util.Base64;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import javax.crypto.Mac;
import javax.crypto.spec.SecretKeySpec;
import org.junit.jupiter.api.Test;
import software.amazon.awssdk.core.sync.RequestBody;
import software.amazon.awssdk.services.s3.S3Client;
import software.amazon.awssdk.services.s3.model.CompletedPart;
import software.amazon.awssdk.services.s3.model.S3Exception;

@SuppressWarnings("unchecked") // the SDK takes builders as varargs
class S3AccessTest extends S3Fixture {
  private static final RequestBody TEXT = RequestBody.fromString("text");

  private S3Client connect(KeyLimits limits) throws AshlarException {
    return S3GatewayTest.connect(
        endpoint, fs.accessKeys().create(bucket, List.of(), false, limits));
  }

  private int status(String method, String target) throws IOException {
    return statusOfPath(method, "/" + bucket + target);
  }

  private int statusOfPath(String method, String path) throws IOException {
    HttpURLConnection http =
        (HttpURLConnection)
            URI.create("http://" + endpoint + path).toURL().openConnection(Proxy.NO_PROXY);
    try {
      http.setRequestMethod(method);
      return http.getResponseCode();
    } finally {
      http.disconnect();
    }
  }

  private void policy(String statement) {
    s3.putBucketPolicy(b ->
        b.bucket(bucket)
            .policy(
                ("{'Statement': [{" + statement + "}]}")
                    .replace('\'', '"')
                    .replace("ARN", "arn:aws:s3:::" + bucket)));
  }

  @Test
  void keyWithPrefixReachesNothingElseAndOwnsItsFiles() throws IOException {
    put("other", "text");
    try (S3Client limited = connect(new KeyLimits("mine/", false, 0, "1000:1001", false))) {
      limited.putObject(b -> b.bucket(bucket).key("mine/k"), TEXT);
      limited.putObject(b -> b.bucket(bucket).key("mine/folder/"), RequestBody.empty());
      assertEquals(2, limited.listObjectsV2(b -> b.bucket(bucket).prefix("mine/")).keyCount());
      fails("AccessDenied", () -> limited.listObjectsV2(b -> b.bucket(bucket)));
      fails("AccessDenied", () -> limited.getObjectAsBytes(b -> b.bucket(bucket).key("other")));
      fails(
          "AccessDenied",
          () ->
              limited.copyObject(b ->
                  b.sourceBucket(bucket)
                      .sourceKey("other")
                      .destinationBucket(bucket)
                      .destinationKey("mine/c")));
      fails("AccessDenied", () -> limited.deleteBucketCors(b -> b.bucket(bucket)));
      assertEquals(
          1,
          limited
              .deleteObjects(b -> b.bucket(bucket).delete(d -> d.objects(o -> o.key("other"))))
              .errors()
              .size());
    }
    for (String path : List.of("mine", "mine/k", "mine/folder")) {
      assertEquals(List.of(1000, 1001), List.of(attr(path).uid(), attr(path).gid()), path);
    }
  }

  @Test
  void keyThatCannotDeleteOverwritesOnlyWithVersioning() throws IOException {
    try (S3Client limited = connect(new KeyLimits("", true, 0, "", false))) {
      limited.putObject(b -> b.bucket(bucket).key("k"), TEXT);
      fails("AccessDenied", () -> limited.putObject(b -> b.bucket(bucket).key("k"), TEXT));
      fails("AccessDenied", () -> limited.deleteObject(b -> b.bucket(bucket).key("k")));
      versioning("Enabled");
      limited.putObject(b -> b.bucket(bucket).key("k"), TEXT);
      fails(
          "AccessDenied",
          () ->
              limited.putBucketVersioning(
                  b -> b.bucket(bucket).versioningConfiguration(v -> v.status("Suspended"))));
    }
  }

  @Test
  void expiredKeyIsRefused() throws IOException {
    try (S3Client limited = connect(new KeyLimits("", false, 1, "", false))) {
      fails("AccessDenied", limited::listBuckets);
    }
  }

  @Test
  void policyAndAclMakeOnlyTheirObjectsPublic() throws IOException {
    put("public/k", "text");
    put("private", "text");
    s3.putObject(b -> b.bucket(bucket).key("shared").acl("public-read"), TEXT);
    fs.snapshots().create(attr("").inode(), "s");
    assertEquals(403, status("GET", "/public/k"));
    policy(
        "'Effect': 'Allow', 'Principal': {'AWS': ['*']}, 'Action': 's3:GetObject', 'Resource': 'ARN/public/*'");
    assertEquals(200, status("GET", "/public/k"));
    assertEquals(200, status("GET", "/shared"));
    assertEquals(404, status("GET", "/public/missing"));
    assertEquals(403, status("DELETE", "/public/k"));
    for (String target :
        List.of(
            "",
            "/private",
            "/missing",
            "/.snapshots/s/shared",
            "/public/k?tagging",
            "/public/k?versionId=null",
            "/shared?response-content-type=a",
            "?policy")) {
      assertEquals(403, status("GET", target), target);
    }
    put("shared", "replaced");
    assertEquals(403, status("GET", "/shared"));
    s3.putBucketAcl(b -> b.bucket(bucket).acl("public-read"));
    assertEquals(List.of(404, 403), List.of(status("GET", "/missing"), status("GET", "/private")));
  }

  @Test
  void leadingSlashesAreNoPartOfAKey() {
    put("/d/a", "text");
    s3.copyObject(b ->
        b.sourceBucket(bucket).sourceKey("//d/a").destinationBucket(bucket).destinationKey("/d/b"));
    assertEquals(List.of("text", "text"), List.of(get("d/a", null), get("/d/b", null)));
    for (String prefix : List.of("d/", "/d/")) {
      List<String> keys = List.of(prefix + "a", prefix + "b");
      assertEquals(
          keys,
          s3
              .listObjectsV2Paginator(b -> b.bucket(bucket).prefix(prefix).maxKeys(1))
              .contents()
              .stream()
              .limit(3)
              .map(o -> o.key())
              .toList());
      assertEquals(
          keys,
          s3
              .listObjectVersionsPaginator(b -> b.bucket(bucket).prefix(prefix).maxKeys(1))
              .versions()
              .stream()
              .limit(3)
              .map(o -> o.key())
              .toList());
      String next = s3.listObjects(b -> b.bucket(bucket).prefix(prefix).maxKeys(1)).nextMarker();
      assertEquals(
          keys,
          List.of(
              next,
              s3.listObjects(b -> b.bucket(bucket).prefix(prefix).marker(next))
                  .contents()
                  .getFirst()
                  .key()));
    }
    String upload = s3.createMultipartUpload(b -> b.bucket(bucket).key("/u")).uploadId();
    assertEquals(
        "/u",
        s3.listMultipartUploads(b -> b.bucket(bucket).prefix("/u")).uploads().getFirst().key());
    s3.abortMultipartUpload(b -> b.bucket(bucket).key("u").uploadId(upload));
    assertEquals(0, s3.listObjectsV2(b -> b.bucket(bucket).prefix("/")).keyCount());

    s3.deleteObjects(b -> b.bucket(bucket).delete(d -> d.objects(o -> o.key("/d/a"))));
    delete("/d/b", null);
    fails("InvalidKey", () -> delete("/", null));
    assertEquals(0, s3.listObjectsV2(b -> b.bucket(bucket)).keyCount());
  }

  @Test
  void limitsAndPoliciesHoldForBothSpellingsOfAKey() throws IOException {
    put("other", "text");
    try (S3Client limited = connect(new KeyLimits("mine/", true, 0, "", false))) {
      limited.putObject(b -> b.bucket(bucket).key("/mine/k"), TEXT);
      assertEquals(1, limited.listObjectsV2(b -> b.bucket(bucket).prefix("/mine/")).keyCount());
      fails("AccessDenied", () -> limited.putObject(b -> b.bucket(bucket).key("//mine/k"), TEXT));
      fails("AccessDenied", () -> limited.getObjectAsBytes(b -> b.bucket(bucket).key("/other")));
      fails("AccessDenied", () -> limited.listObjectsV2(b -> b.bucket(bucket).prefix("/o")));
    }
    policy(
        "'Effect': 'Allow', 'Principal': '*', 'Action': 's3:GetObject', 'Resource': ['ARN//mine/*', 'ARN//*']}, {'Effect': 'Allow', 'Principal': '*', 'Action': 's3:ListBucket', 'Resource': 'ARN', 'Condition': {'StringLike': {'s3:prefix': ['/mine/*', '/*']}}");
    for (String target : List.of("/mine/k", "//mine/k", "?prefix=mine/", "?prefix=/mine/")) {
      assertEquals(200, status("GET", target), target);
    }
    for (String target : List.of("/other", "//other", "", "?prefix=/o")) {
      assertEquals(403, status("GET", target), target);
    }
  }

  @Test
  void eachActionOfAPolicyOpensOnlyItsOwnRequests() throws IOException {
    versioning("Enabled");
    String old = "versionId=" + put("p/k", "old");
    put("p/k", "new");
    String other = "versionId=" + put("other", "text");
    Map<String, List<String>> opened = new TreeMap<>();
    opened.put("'s3:GetObject'", List.of("/p/k"));
    opened.put("'s3:GetObjectVersion'", List.of("/p/k?" + old));
    opened.put("'s3:GetObjectTagging'", List.of("/p/k?tagging"));
    opened.put("'s3:GetObjectVersionTagging'", List.of("/p/k?tagging&" + old));
    opened.put("'s3:GetObjectAcl'", List.of("/p/k?acl"));
    opened.put("'s3:GetObjectVersionAcl'", List.of("/p/k?acl&" + old));
    opened.put("'s3:GetObjectAttributes', 's3:GetObjectVersionAttributes'", List.of());
    opened.put("'s3:GetObjectAttributes', 's3:GetObject'", List.of("/p/k", "/p/k?attributes"));
    opened.put(
        "'s3:GetObjectVersionAttributes', 's3:GetObjectVersion'",
        List.of("/p/k?" + old, "/p/k?attributes&" + old));
    opened.put("'s3:ListBucketVersions'", List.of("?versions"));
    opened.put("'s3:GetBucketVersioning'", List.of("?versioning"));
    Set<String> targets =
        new TreeSet<>(List.of("", "/other?" + other, "/p/missing?" + old, "/p/missing?tagging"));
    opened.values().forEach(targets::addAll);
    for (var entry : opened.entrySet()) {
      policy(
          "'Effect': 'Allow', 'Principal': '*', 'Resource': ['ARN', 'ARN/p/*'], 'Action': ["
              + entry.getKey()
              + "]");
      for (String target : targets) {
        assertEquals(
            entry.getValue().contains(target) ? 200 : 403,
            status("GET", target),
            entry.getKey() + " " + target);
      }
    }
    policy(
        "'Effect': 'Allow', 'Principal': '*', 'Resource': 'ARN', 'Action': 's3:ListBucketVersions', 'Condition': {'StringLike': {'s3:prefix': 'p/*'}}");
    assertEquals(
        List.of(200, 403),
        List.of(status("GET", "?versions&prefix=p/"), status("GET", "?versions")));
    assertTrue(s3.getBucketPolicyStatus(b -> b.bucket(bucket)).policyStatus().isPublic());
  }

  @Test
  void unsetSettingsAnswerAsOnS3() {
    assertEquals(null, s3.getBucketAccelerateConfiguration(b -> b.bucket(bucket)).status());
    assertEquals(null, s3.getBucketLogging(b -> b.bucket(bucket)).loggingEnabled());
    assertEquals("BucketOwner", s3.getBucketRequestPayment(b -> b.bucket(bucket)).payerAsString());
    assertEquals(
        List.of(),
        s3.getBucketNotificationConfiguration(b -> b.bucket(bucket)).queueConfigurations());
    assertEquals(false, s3.listBucketMetricsConfigurations(b -> b.bucket(bucket)).isTruncated());
    fails(
        "NoSuchConfiguration",
        () -> s3.getBucketInventoryConfiguration(b -> b.bucket(bucket).id("i")));
    fails("NoSuchWebsiteConfiguration", () -> s3.getBucketWebsite(b -> b.bucket(bucket)));
    fails(
        "ReplicationConfigurationNotFoundError",
        () -> s3.getBucketReplication(b -> b.bucket(bucket)));
    fails(
        "OwnershipControlsNotFoundError",
        () -> s3.getBucketOwnershipControls(b -> b.bucket(bucket)));
    fails("NoSuchBucketPolicy", () -> s3.getBucketPolicyStatus(b -> b.bucket(bucket)));
    fails("NoSuchBucket", () -> s3.getBucketWebsite(b -> b.bucket("missing")));
    fails("NoSuchBucket", () -> s3.getBucketLogging(b -> b.bucket("missing")));
  }

  @Test
  void healthProbesOfMinioNeedNoKeyAndHideNoObject() throws IOException {
    for (String probe : List.of("live", "ready", "cluster", "cluster/read")) {
      assertEquals(200, statusOfPath("GET", "/minio/health/" + probe), probe);
    }
    bucket = "minio";
    s3.createBucket(b -> b.bucket(bucket));
    put("health/live", "text");
    assertEquals("text", get("health/live", null));
  }

  @Test
  void unsupportedStatementsAreRefused() {
    String valid =
        "'Effect': 'Allow', 'Principal': '*', 'Action': 's3:GetObject', 'Resource': 'ARN/*'";
    policy(valid);
    for (String statement :
        List.of(
            valid.replace("Allow", "Deny"),
            valid.replace("'*'", "'someone'"),
            valid.replace("GetObject", "PutObject"),
            valid.replace("GetObject", "DeleteObjectVersion"),
            valid.replace("/*", "/*.jpg"),
            valid.replace("ARN", "ARN2"),
            valid.replace("Action", "NotAction"),
            valid + ", 'Effect': 'Allow'",
            valid + ", 'Condition': {'IpAddress': {}}")) {
      fails("MalformedPolicy", () -> policy(statement));
    }
  }

  @Test
  void version2UrlIsValidOnlyForItsRequest() throws IOException, GeneralSecurityException {
    put("a b", "text");
    long expires = Instant.now().getEpochSecond() + 3_600;
    Mac mac = Mac.getInstance("HmacSHA1");
    mac.init(new SecretKeySpec(key.secret().getBytes(UTF_8), "HmacSHA1"));
    byte[] signature =
        mac.doFinal(("GET\n\n\n" + expires + "\n/" + bucket + "/a%20b").getBytes(UTF_8));
    String query =
        "?AWSAccessKeyId="
            + key.key().id()
            + "&Expires="
            + expires
            + "&Signature="
            + URLEncoder.encode(Base64.getEncoder().encodeToString(signature), UTF_8);
    assertEquals(200, status("GET", "/a%20b" + query));
    assertEquals(403, status("DELETE", "/a%20b" + query));
    assertEquals(403, status("GET", "/a%20b" + query + "&tagging"));

    signature = mac.doFinal(("GET\n\n\n" + expires + "\n/" + bucket + "/").getBytes(UTF_8));
    query =
        query.replaceFirst(
            "[^=]*$", URLEncoder.encode(Base64.getEncoder().encodeToString(signature), UTF_8));
    assertEquals(200, status("GET", query));
  }

  private List<String> eventsOfKey() throws AshlarException {
    return fs
        .admin()
        .monitor(
            new AlertRequest.FindEvents(EventFilter.ALL, Long.MAX_VALUE, 100),
            AlertReply.FoundEvents.class)
        .entries()
        .stream()
        .map(HistoryEntry::event)
        .toList()
        .reversed()
        .stream()
        .filter(event -> event.actor().startsWith("S3 key '" + bucket + "'"))
        .map(event -> event.message().split(" ", 2)[0])
        .toList();
  }

  private void enableLock() {
    versioning("Enabled");
    s3.putObjectLockConfiguration(
        b -> b.bucket(bucket).objectLockConfiguration(c -> c.objectLockEnabled("Enabled")));
  }

  @Test
  void keyThatCannotDeleteAddsMarkersOnlyWhileVersioningIsEnabled() throws IOException {
    put("folder/", "");
    put("k", "null version");
    try (S3Client limited = connect(new KeyLimits("", true, 0, "", false))) {
      versioning("Suspended");
      fails("AccessDenied", () -> limited.deleteObject(b -> b.bucket(bucket).key("k")));
      versioning("Enabled");
      fails("AccessDenied", () -> limited.deleteObject(b -> b.bucket(bucket).key("folder/")));
      assertTrue(limited.deleteObject(b -> b.bucket(bucket).key("k")).deleteMarker());
      var both =
          limited.deleteObjects(b ->
              b.bucket(bucket)
                  .delete(d -> d.objects(o -> o.key("k"), o -> o.key("k").versionId("null"))));
      assertEquals(List.of(1, 1), List.of(both.deleted().size(), both.errors().size()));
    }
    assertEquals("null version", get("k", "null"));
  }

  @Test
  void keyWithLimitsExtendsLocksUpToTheLowerMaximum() throws IOException {
    enableLock();
    Instant month = Instant.now().plus(Duration.ofDays(30));
    Instant later = month.plus(Duration.ofDays(2));
    var created =
        fs.accessKeys()
            .add(
                new AccessKey("given-id", bucket, List.of(bucket), false, 0),
                "given/secret",
                KeyLimits.NONE);
    try (S3Client limited = S3GatewayTest.connect(endpoint, created)) {
      limited.putObject(b -> b.bucket(bucket).key("k"), TEXT);
      limited.putObjectRetention(b ->
          b.bucket(bucket).key("k").retention(r -> r.mode("COMPLIANCE").retainUntilDate(month)));
      var refusal =
          assertThrows(
                  S3Exception.class,
                  () ->
                      limited.putObjectRetention(b ->
                          b.bucket(bucket)
                              .key("k")
                              .retention(r -> r.mode("COMPLIANCE").retainUntilDate(later))))
              .awsErrorDetails();
      assertEquals("InvalidRequest", refusal.errorCode());
      assertTrue(
          refusal.errorMessage().matches(".*--bucket.*raise --max-limited-lock.*"),
          refusal.errorMessage());
      fails(
          "InvalidRequest",
          () ->
              limited.putObject(
                  b ->
                      b.bucket(bucket)
                          .key("k")
                          .objectLockMode("COMPLIANCE")
                          .objectLockRetainUntilDate(later),
                  TEXT));
      fails(
          "InvalidRequest",
          () ->
              limited.createMultipartUpload(b ->
                  b.bucket(bucket)
                      .key("k")
                      .objectLockMode("COMPLIANCE")
                      .objectLockRetainUntilDate(later)));
      fails(
          "InvalidRequest",
          () ->
              limited.putObjectLockConfiguration(b ->
                  b.bucket(bucket)
                      .objectLockConfiguration(c ->
                          c.objectLockEnabled("Enabled")
                              .rule(r -> r.defaultRetention(d -> d.mode("COMPLIANCE").days(32))))));
      limited.putObjectLockConfiguration(
          b -> b.bucket(bucket).objectLockConfiguration(c -> c.objectLockEnabled("Enabled")));
      String upload =
          s3.createMultipartUpload(b ->
                  b.bucket(bucket)
                      .key("k")
                      .objectLockMode("COMPLIANCE")
                      .objectLockRetainUntilDate(later))
              .uploadId();
      String etag =
          s3.uploadPart(b -> b.bucket(bucket).key("k").uploadId(upload).partNumber(1), TEXT).eTag();
      fails(
          "InvalidRequest",
          () ->
              limited.completeMultipartUpload(b ->
                  b.bucket(bucket)
                      .key("k")
                      .uploadId(upload)
                      .multipartUpload(
                          m -> m.parts(CompletedPart.builder().partNumber(1).eTag(etag).build()))));
      assertTrue(fs.objects("/").versions().lockBuckets(attr("").inode()).getFirst().limited());
    }
    s3.putObjectRetention(
        b -> b.bucket(bucket).key("k").retention(r -> r.mode("COMPLIANCE").retainUntilDate(later)));
  }

  @Test
  void oldVersionsFillTheQuotaOfTheirBucketForGood() throws IOException {
    versioning("Enabled");
    fs.quotas().set(attr("").inode(), 6, 0);
    put("k", "text");
    delete("k", null);
    var refusal = assertThrows(S3Exception.class, () -> put("k", "text"));
    assertEquals("QuotaExceeded", refusal.awsErrorDetails().errorCode());
    assertTrue(refusal.getMessage().contains("old S3 versions"), refusal.getMessage());
    fails("AccessDenied", () -> s3.deleteBucket(b -> b.bucket(bucket)));
  }

  @Test
  void historyNamesTheKeyAndCountsRepetitions() throws IOException {
    enableLock();
    List<String> versions = List.of(put("k", "1"), put("k", "2"), put("k", "3"));
    s3.putObjectLegalHold(b -> b.bucket(bucket).key("k").legalHold(h -> h.status("ON")));
    try (S3Client other = connect(KeyLimits.NONE)) {
      fails(
          "AccessDenied",
          () -> other.deleteObject(b -> b.bucket(bucket).key("k").versionId(versions.getLast())));
      other.putObjectLegalHold(b -> b.bucket(bucket).key("k").legalHold(h -> h.status("OFF")));
      versions.forEach(id -> other.deleteObject(b -> b.bucket(bucket).key("k").versionId(id)));
      other.putBucketAcl(b -> b.bucket(bucket).acl("public-read"));
      other.deleteBucketLifecycle(b -> b.bucket(bucket));
    }
    assertEquals(List.of("was", "lifted", "deleted", "set", "changed"), eventsOfKey());
  }

  @Test
  void accessLogEscapesWhatUsersSend() throws IOException {
    versioning("Enabled");
    String version = put("a b\n", "text");
    assertEquals(403, status("GET", "/-?X-Amz-Signature=secret"));
    InProcessCluster.await(
        "both lines",
        () ->
            accessLog.stream().filter(line -> line.contains("Object " + bucket + " ")).count()
                == 2);
    for (String end :
        List.of(
            " 127.0.0.1 all PutObject " + bucket + " a%20b%0A " + version + " 200 4",
            " 127.0.0.1 - GetObject " + bucket + " %2D - 403 0")) {
      assertTrue(accessLog.stream().anyMatch(line -> line.endsWith(end)), end);
    }
  }

  @Test
  void unknownParameterIsIgnoredUnlessItNamesAnOperation() throws IOException {
    s3.putObject(
        b ->
            b.bucket(bucket)
                .key("k")
                .acl("public-read")
                .overrideConfiguration(c -> c.putRawQueryParameter("any", "1")),
        TEXT);
    assertEquals(200, status("GET", "/k?download&session=1&website=a"));
    assertEquals(501, status("GET", "/k?torrent"));
    fails("NotImplemented", () -> s3.deleteBucketWebsite(b -> b.bucket(bucket)));
    fails(
        "NotImplemented", () -> s3.deleteBucketMetricsConfiguration(b -> b.bucket(bucket).id("i")));
    fails(
        "NotImplemented",
        () ->
            s3.putObject(
                b ->
                    b.bucket(bucket)
                        .key("k")
                        .overrideConfiguration(c -> c.putRawQueryParameter("partNumber", "2")),
                TEXT));
    fails(
        "NotImplemented",
        () ->
            s3.deleteObject(b ->
                b.bucket(bucket)
                    .key("k")
                    .overrideConfiguration(c -> c.putHeader("x-minio-force-delete", "true"))));
  }

  @Test
  void publicAccessBlockRefusesAndOverridesPoliciesAndAcls() throws IOException {
    String statement =
        "'Effect': 'Allow', 'Principal': '*', 'Action': 's3:GetObject', 'Resource': 'ARN/policy'";
    fails(
        "NoSuchPublicAccessBlockConfiguration",
        () -> s3.getPublicAccessBlock(b -> b.bucket(bucket)));
    put("policy", "text");
    put("acl", "text");
    policy(statement);
    s3.putBucketAcl(b -> b.bucket(bucket).acl("public-read"));
    var grants = s3.getBucketAcl(b -> b.bucket(bucket)).grants();
    s3.putObjectAcl(b -> b.bucket(bucket).key("acl").accessControlPolicy(p -> p.grants(grants)));

    s3.putPublicAccessBlock(b ->
        b.bucket(bucket)
            .publicAccessBlockConfiguration(
                c -> c.blockPublicAcls(true).restrictPublicBuckets(true)));
    assertEquals(
        List.of(403, 200, 200),
        List.of(status("GET", "/policy"), status("GET", "/acl"), status("GET", "")));
    fails(
        "AccessDenied",
        () -> s3.putObject(b -> b.bucket(bucket).key("k").acl("public-read"), TEXT));
    fails(
        "AccessDenied",
        () ->
            s3.putObjectAcl(
                b -> b.bucket(bucket).key("policy").accessControlPolicy(p -> p.grants(grants))));

    s3.putPublicAccessBlock(b ->
        b.bucket(bucket)
            .publicAccessBlockConfiguration(c -> c.ignorePublicAcls(true).blockPublicPolicy(true)));
    assertEquals(
        List.of(200, 403, 403),
        List.of(status("GET", "/policy"), status("GET", "/acl"), status("GET", "")));
    fails("AccessDenied", () -> policy(statement));
    assertTrue(
        s3.getPublicAccessBlock(b -> b.bucket(bucket))
            .publicAccessBlockConfiguration()
            .ignorePublicAcls());
    s3.deletePublicAccessBlock(b -> b.bucket(bucket));
    assertEquals(200, status("GET", "/acl"));
  }

  @Test
  void storedPolicyWithAStatementWithoutEffectStillApplies() throws IOException {
    put("k", "text");
    String start =
        "'Effect': 'Allow', 'Principal': '*', 'Action': 's3:GetObject', 'Resource': 'arn:aws:s3:::"
            + bucket;
    fails("MalformedPolicy", () -> policy(start + "'"));
    String old = "{'Statement': [{" + start + "'}, {" + start + "/*'}]}";
    fs.setxattr(
        attr("").inode(), "user.s3.policy", old.replace('\'', '"').getBytes(UTF_8), false, false);
    assertEquals(200, status("GET", "/k"));
  }

  @Test
  void repeatedCreationCompletesOnlyAnEmptyBucket() throws IOException {
    put("k", "text");
    s3.createBucket(b -> b.bucket(bucket).acl("public-read"));
    assertEquals(403, status("GET", ""));
    delete("k", null);
    s3.createBucket(b -> b.bucket(bucket).acl("public-read"));
    assertEquals(200, status("GET", ""));
    bucket += "-owned";
    try (S3Client owner = connect(new KeyLimits("", false, 0, "1000:1001", false))) {
      owner.createBucket(b -> b.bucket(bucket));
    }
    assertEquals(List.of(1000, 1001), List.of(attr("").uid(), attr("").gid()));
  }

  @Test
  void deleteMarkersAnswerAsOnS3() {
    versioning("Enabled");
    put("k", "text");
    String marker = delete("k", null);
    fails("PreconditionFailed", () -> s3.deleteObject(b -> b.bucket(bucket).key("k").ifMatch("*")));
    fails(
        "InvalidArgument",
        () -> s3.listObjectVersions(b -> b.bucket(bucket).versionIdMarker(marker)));
    var refusal =
        assertThrows(
            S3Exception.class,
            () -> s3.headObject(b -> b.bucket(bucket).key("k").versionId(marker)));
    assertTrue(
        refusal
            .awsErrorDetails()
            .sdkHttpResponse()
            .firstMatchingHeader("Last-Modified")
            .isPresent());
  }

  @Test
  void expirationNamesTheEarliestRule() {
    put("kept", "text");
    Instant date = Instant.parse("2200-01-01T00:00:00Z");
    s3.putBucketLifecycleConfiguration(b ->
        b.bucket(bucket)
            .lifecycleConfiguration(c ->
                c.rules(
                    r ->
                        r.id("a b")
                            .status("Enabled")
                            .filter(f -> f.prefix("tmp"))
                            .expiration(e -> e.date(date)),
                    r ->
                        r.id("late")
                            .status("Enabled")
                            .filter(f -> f.prefix("t"))
                            .expiration(e -> e.days(100_000)))));
    String expected = "expiry-date=\"Wed, 01 Jan 2200 00:00:00 GMT\", rule-id=\"a%20b\"";
    assertEquals(expected, s3.putObject(b -> b.bucket(bucket).key("tmp"), TEXT).expiration());
    assertEquals(expected, s3.headObject(b -> b.bucket(bucket).key("tmp")).expiration());
    assertEquals(null, s3.headObject(b -> b.bucket(bucket).key("kept")).expiration());
  }
}
