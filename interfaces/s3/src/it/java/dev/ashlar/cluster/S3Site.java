package dev.ashlar.cluster;

import static org.junit.jupiter.api.Assertions.assertEquals;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.ClientConfig;
import dev.ashlar.http.HttpServer;
import dev.ashlar.protocol.message.KeyLimits;
import dev.ashlar.protocol.security.IdentityRole;
import dev.ashlar.s3.S3Gateway;
import dev.ashlar.s3.expiry.LifecycleJob;
import dev.ashlar.s3.rules.StorageClasses;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.Consumer;
import java.util.function.Function;
import software.amazon.awssdk.core.sync.RequestBody;
import software.amazon.awssdk.services.s3.S3Client;
import software.amazon.awssdk.services.s3.model.S3Exception;

/** A secure {@link Site} with an S3 gateway that allows public access. */
@SuppressWarnings("unchecked") // the SDK takes builders as varargs
final class S3Site implements AutoCloseable {
  /** A version as a listing shows it. The tests tell contents apart by their sizes. */
  record Version(String key, String id, long size, boolean latest) {
    String content() {
      return key + ":" + size;
    }
  }

  final Site site;
  final S3Client s3;
  private final S3Gateway gateway;
  private final Function<S3Gateway, S3Client> connector;

  S3Site(Path dir) throws IOException {
    this(dir, _ -> {});
  }

  S3Site(Path dir, Consumer<InProcessCluster> setUp) throws IOException {
    site = new Site(Files.createDirectory(dir), setUp);
    gateway = gateway(site.fs);
    try (AshlarFileSystem admin =
        site.cluster.connect(site.cluster.credentials("keys", IdentityRole.ADMIN))) {
      var key = admin.accessKeys().create("all", List.of(), false, KeyLimits.NONE);
      connector = to -> S3GatewayTest.connect("127.0.0.1:" + to.port(), key);
    }
    s3 = connector.apply(gateway);
  }

  static S3Gateway gateway(AshlarFileSystem fs) throws IOException {
    return new S3Gateway(
        fs,
        new S3Gateway.Settings(
            new InetSocketAddress(InetAddress.getLoopbackAddress(), 0),
            "/buckets",
            "",
            null,
            Duration.ofHours(1),
            HttpServer.Limits.DEFAULT,
            true,
            StorageClasses.NONE),
        InstantSource.system(),
        (_, _, _, _) -> {});
  }

  S3Client connect(S3Gateway to) {
    return connector.apply(to);
  }

  InterceptedClient intercepted(String name) throws IOException {
    return new InterceptedClient(
        ClientConfig.of(site.cluster.address()),
        site.cluster.credentials(name, IdentityRole.ADMIN));
  }

  static byte[] content(int size) {
    return FixtureFiles.bytes(size, size);
  }

  void createVersioned(String bucket) {
    s3.createBucket(b -> b.bucket(bucket));
    s3.putBucketVersioning(b -> b.bucket(bucket).versioningConfiguration(v -> v.status("Enabled")));
  }

  /** Returns the version id. */
  String put(String bucket, String key, int size) {
    return s3.putObject(b -> b.bucket(bucket).key(key), RequestBody.fromBytes(content(size)))
        .versionId();
  }

  void retain(String bucket, String key, String id, String mode, Instant until) {
    s3.putObjectRetention(b ->
        b.bucket(bucket)
            .key(key)
            .versionId(id)
            .retention(r -> r.mode(mode).retainUntilDate(until)));
  }

  void hold(String bucket, String key, String id, boolean on) {
    s3.putObjectLegalHold(
        b -> b.bucket(bucket).key(key).versionId(id).legalHold(h -> h.status(on ? "ON" : "OFF")));
  }

  void publish(String bucket) {
    s3.putBucketPolicy(b ->
        b.bucket(bucket)
            .policy(
                """
                {"Statement": [{"Effect": "Allow", "Principal": "*", "Action": "s3:GetObject", "Resource": "arn:aws:s3:::%s/*"}]}\
                """
                    .formatted(bucket)));
  }

  boolean isPublic(String bucket) {
    return !fails(() -> s3.getBucketPolicy(b -> b.bucket(bucket)), 404);
  }

  /** Whether a request gets this status. */
  static boolean fails(Runnable request, int status) {
    try {
      request.run();
      return false;
    } catch (S3Exception e) {
      assertEquals(status, e.statusCode(), e::getMessage);
      return true;
    }
  }

  /** The versions without the delete markers. */
  List<Version> versions(String bucket) {
    return s3.listObjectVersionsPaginator(b -> b.bucket(bucket)).versions().stream()
        .map(v -> new Version(v.key(), v.versionId(), v.size(), v.isLatest()))
        .toList();
  }

  Map<String, Long> objects(String bucket) {
    Map<String, Long> sizes = new TreeMap<>();
    s3.listObjectsV2Paginator(b -> b.bucket(bucket))
        .contents()
        .forEach(o -> sizes.put(o.key(), o.size()));
    return sizes;
  }

  /** Applies the lifecycle rules once, as at a later time. */
  void applyRules(Duration ahead) throws IOException {
    Instant then = Instant.now().plus(ahead);
    LifecycleJob job = new LifecycleJob(site.fs, () -> 0, () -> then);
    job.run();
    assertEquals(Map.of(), job.failures());
  }

  @Override
  public void close() {
    s3.close();
    gateway.close();
    site.close();
  }
}
