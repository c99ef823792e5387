package dev.ashlar.cluster;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNotNull;

import dev.ashlar.client.AccessKeys;
import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.ClientConfig;
import dev.ashlar.http.HttpServer;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.s3.S3Gateway;
import dev.ashlar.s3.rules.StorageClasses;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.time.Duration;
import java.time.InstantSource;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import software.amazon.awssdk.core.sync.RequestBody;
import software.amazon.awssdk.services.s3.S3Client;
import software.amazon.awssdk.services.s3.model.CORSRule;
import software.amazon.awssdk.services.s3.model.CompletedPart;

/** The fixture {@code level-4-s3}: a key, objects with their attributes, and an open upload. */
final class FixtureObjects {
  private static final String BUCKET = "bucket";
  private static final byte[] CONTENT = FixtureFiles.bytes(12, 3_000);
  private static final Map<String, String> METADATA = Map.of("color", "a=b&c");

  private FixtureObjects() {}

  static S3Gateway gateway(AshlarFileSystem fs) throws IOException {
    InetSocketAddress address = new InetSocketAddress(InetAddress.getLoopbackAddress(), 0);
    Duration never = Duration.ofDays(100_000);
    return new S3Gateway(
        fs,
        new S3Gateway.Settings(
            address,
            "/buckets",
            "",
            null,
            never,
            HttpServer.Limits.DEFAULT,
            true,
            new StorageClasses(new TreeMap<>(Map.of("COLD", "mirror-2")))),
        InstantSource.system(),
        (_, _, _, _) -> {});
  }

  /** Takes the cluster's address. */
  public static void main(String[] args) throws IOException {
    try (AshlarFileSystem fs = AshlarFileSystem.connect(ClientConfig.of(args[0]));
        S3Gateway gateway = gateway(fs)) {
      AccessKeys.Created key = fs.accessKeys().create("fixture", List.of(BUCKET), false);
      fs.setxattr(Attr.ROOT, "user.secret", key.secret().getBytes(UTF_8), false, false);
      try (S3Client s3 = S3GatewayTest.connect("127.0.0.1:" + gateway.port(), key)) {
        s3.createBucket(b -> b.bucket(BUCKET));
        CORSRule rule = CORSRule.builder().allowedMethods("GET").allowedOrigins("*").build();
        s3.putBucketCors(b -> b.bucket(BUCKET).corsConfiguration(c -> c.corsRules(rule)));
        s3.putObject(
            b -> b.bucket(BUCKET).key("a/b").metadata(METADATA).tagging("t=1"),
            RequestBody.fromBytes(CONTENT));
        s3.putObject(b -> b.bucket(BUCKET).key("directory/"), RequestBody.empty());
        for (String name : List.of("complete", "open")) {
          String id =
              s3.createMultipartUpload(b -> b.bucket(BUCKET).key(name).checksumAlgorithm("CRC32"))
                  .uploadId();
          s3.uploadPart(
              b -> b.bucket(BUCKET).key(name).uploadId(id).partNumber(1),
              RequestBody.fromBytes(CONTENT));
        }
        complete(s3, "complete");
      }
    }
  }

  private static void complete(S3Client s3, String name) {
    String id =
        s3.listMultipartUploads(b -> b.bucket(BUCKET).prefix(name)).uploads().getFirst().uploadId();
    var part = s3.listParts(b -> b.bucket(BUCKET).key(name).uploadId(id)).parts().getFirst();
    CompletedPart listed =
        CompletedPart.builder()
            .partNumber(1)
            .eTag(part.eTag())
            .checksumCRC32(part.checksumCRC32())
            .build();
    s3.completeMultipartUpload(
        b -> b.bucket(BUCKET).key(name).uploadId(id).multipartUpload(u -> u.parts(listed)));
  }

  static void verify(AshlarFileSystem fs) throws IOException, NoSuchAlgorithmException {
    AccessKeys.Created key =
        new AccessKeys.Created(
            fs.accessKeys().list().getFirst(),
            new String(fs.getxattr(Attr.ROOT, "user.secret"), UTF_8));
    assertEquals(List.of(BUCKET), key.key().buckets());
    try (S3Gateway gateway = gateway(fs);
        S3Client s3 = S3GatewayTest.connect("127.0.0.1:" + gateway.port(), key)) {
      var head = s3.headObject(b -> b.bucket(BUCKET).key("a/b"));
      String md5 = HexFormat.of().formatHex(MessageDigest.getInstance("MD5").digest(CONTENT));
      assertEquals('"' + md5 + '"', head.eTag());
      assertEquals(METADATA, head.metadata());
      assertEquals(
          "1", s3.getObjectTagging(b -> b.bucket(BUCKET).key("a/b")).tagSet().getFirst().value());
      assertEquals(
          List.of("*"),
          s3.getBucketCors(b -> b.bucket(BUCKET)).corsRules().getFirst().allowedOrigins());
      complete(s3, "open");
      for (String name : List.of("complete", "open")) {
        var part =
            s3.getObjectAsBytes(
                b -> b.bucket(BUCKET).key(name).partNumber(1).checksumMode("ENABLED"));
        assertArrayEquals(CONTENT, part.asByteArray());
        assertEquals(1, part.response().partsCount());
        assertNotNull(part.response().checksumCRC32());
      }
      s3.deleteObject(b -> b.bucket(BUCKET).key("a/b"));
      assertEquals(0, s3.headObject(b -> b.bucket(BUCKET).key("directory/")).contentLength());
      assertEquals(3, s3.listObjectsV2(b -> b.bucket(BUCKET).delimiter("/")).keyCount());
    }
  }
}
