package dev.ashlar.cluster;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;

import dev.ashlar.client.AccessKeys;
import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.http.HttpServer;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.KeyLimits;
import dev.ashlar.s3.S3Gateway;
import dev.ashlar.s3.rules.StorageClasses;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.file.Path;
import java.time.Duration;
import java.time.InstantSource;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.function.Executable;
import org.junit.jupiter.api.io.TempDir;
import software.amazon.awssdk.core.sync.RequestBody;
import software.amazon.awssdk.services.s3.S3Client;
import software.amazon.awssdk.services.s3.model.S3Exception;

/** A cluster with a gateway for each test class, and a bucket for each test. */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@Tag("extended")
abstract class S3Fixture {
  final Queue<String> accessLog = new ConcurrentLinkedQueue<>();
  InProcessCluster cluster;
  private S3Gateway gateway;
  private int tests;
  AshlarFileSystem fs;
  S3Client s3;
  String endpoint;
  AccessKeys.Created key;
  String bucket;

  @BeforeAll
  void start(@TempDir Path dir) throws IOException {
    cluster = new InProcessCluster(dir, 1, 3);
    cluster.start();
    fs = cluster.connect();
    InetSocketAddress address = new InetSocketAddress(InetAddress.getLoopbackAddress(), 0);
    gateway =
        new S3Gateway(
            fs,
            new S3Gateway.Settings(
                address,
                "/buckets",
                "",
                null,
                Duration.ofHours(1),
                HttpServer.Limits.DEFAULT,
                true,
                new StorageClasses(
                    new TreeMap<>(
                        Map.of(
                            "STANDARD_IA",
                            "mirror-3",
                            "ONEZONE_IA",
                            "mirror-1",
                            "WIDE",
                            "rs-6-3")))),
            InstantSource.system(),
            (_, _, _, _) -> {},
            accessLog::add);
    endpoint = "127.0.0.1:" + gateway.port();
    key = fs.accessKeys().create("all", List.of(), false, KeyLimits.NONE);
    s3 = S3GatewayTest.connect(endpoint, key);
  }

  @AfterAll
  void stop() {
    s3.close();
    gateway.close();
    fs.close();
    cluster.close();
  }

  @BeforeEach
  void createBucket() {
    bucket = "bucket-" + ++tests;
    s3.createBucket(b -> b.bucket(bucket));
  }

  void versioning(String status) {
    s3.putBucketVersioning(b -> b.bucket(bucket).versioningConfiguration(v -> v.status(status)));
  }

  /** Returns the version id. */
  String put(String key, String text) {
    return s3.putObject(b -> b.bucket(bucket).key(key), RequestBody.fromString(text)).versionId();
  }

  String get(String key, String version) {
    return s3.getObjectAsBytes(b -> b.bucket(bucket).key(key).versionId(version)).asUtf8String();
  }

  /** Returns the id of the deleted version, or of the new delete marker. */
  String delete(String key, String version) {
    return s3.deleteObject(b -> b.bucket(bucket).key(key).versionId(version)).versionId();
  }

  Attr attr(String key) throws AshlarException {
    return fs.resolve("/buckets/" + bucket + "/" + key).attr();
  }

  static void fails(String code, Executable request) {
    assertEquals(code, assertThrows(S3Exception.class, request).awsErrorDetails().errorCode());
  }
}
