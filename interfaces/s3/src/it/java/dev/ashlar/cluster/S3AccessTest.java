package dev.ashlar.cluster;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertEquals;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.message.KeyLimits;
import java.io.IOException;
import java.net.HttpURLConnection;
import java.net.Proxy;
import java.net.URI;
import java.net.URLEncoder;
import java.security.GeneralSecurityException;
import java.time.Instant;
import java.util.Base64;
import java.util.List;
import javax.crypto.Mac;
import javax.crypto.spec.SecretKeySpec;
import org.junit.jupiter.api.Test;
import software.amazon.awssdk.core.sync.RequestBody;
import software.amazon.awssdk.services.s3.S3Client;

@SuppressWarnings("unchecked") // the SDK takes builders as varargs
class S3AccessTest extends S3Fixture {
  private static final RequestBody TEXT = RequestBody.fromString("text");

  private S3Client connect(KeyLimits limits) throws AshlarException {
    return S3GatewayTest.connect(
        endpoint, fs.accessKeys().create(bucket, List.of(), false, limits));
  }

  private int status(String method, String target) throws IOException {
    HttpURLConnection http =
        (HttpURLConnection)
            URI.create("http://" + endpoint + "/" + bucket + target)
                .toURL()
                .openConnection(Proxy.NO_PROXY);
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
    try (S3Client limited = connect(new KeyLimits("mine/", false, 0, "1000:1001"))) {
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
    try (S3Client limited = connect(new KeyLimits("", true, 0, ""))) {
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
    try (S3Client limited = connect(new KeyLimits("", false, 1, ""))) {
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
  void unsupportedStatementsAreRefused() {
    String valid =
        "'Effect': 'Allow', 'Principal': '*', 'Action': 's3:GetObject', 'Resource': 'ARN/*'";
    policy(valid);
    for (String statement :
        List.of(
            valid.replace("Allow", "Deny"),
            valid.replace("'*'", "'someone'"),
            valid.replace("GetObject", "PutObject"),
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
}
