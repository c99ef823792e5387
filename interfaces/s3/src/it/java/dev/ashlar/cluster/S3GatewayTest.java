package dev.ashlar.cluster;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;

import dev.ashlar.client.AccessKeys;
import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.AttrChange;
import dev.ashlar.client.FileHandle;
import dev.ashlar.client.OpenMode;
import dev.ashlar.http.HttpServer;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.TreeCommand;
import dev.ashlar.protocol.security.IdentityRole;
import dev.ashlar.protocol.security.PeerIdentity;
import dev.ashlar.s3.S3Gateway;
import dev.ashlar.s3.rules.StorageClasses;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.URI;
import java.nio.file.Path;
import java.time.Duration;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.NavigableSet;
import java.util.Random;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.function.Executable;
import org.junit.jupiter.api.io.TempDir;
import software.amazon.awssdk.auth.credentials.AwsBasicCredentials;
import software.amazon.awssdk.auth.credentials.StaticCredentialsProvider;
import software.amazon.awssdk.core.sync.RequestBody;
import software.amazon.awssdk.regions.Region;
import software.amazon.awssdk.services.s3.S3Client;
import software.amazon.awssdk.services.s3.S3ClientBuilder;
import software.amazon.awssdk.services.s3.model.CommonPrefix;
import software.amazon.awssdk.services.s3.model.CompletedPart;
import software.amazon.awssdk.services.s3.model.S3Exception;
import software.amazon.awssdk.services.s3.model.S3Object;

/** The AWS SDK for Java against two gateways of a secure cluster. */
@Tag("extended")
class S3GatewayTest {
  @TempDir static Path dir;
  private static InProcessCluster cluster;
  private static AshlarFileSystem admin;
  private static AshlarFileSystem host;
  private static final List<S3Gateway> GATEWAYS = new ArrayList<>();
  private static S3Client s3;
  private static S3Client other;
  private static int tests;
  private String bucket;

  @BeforeAll
  static void start() throws IOException {
    cluster = new InProcessCluster(dir, 1, 3);
    cluster.secure();
    cluster.start();
    admin = cluster.connect(cluster.issue(PeerIdentity.of("boss", IdentityRole.ADMIN)));
    host = cluster.connect(cluster.issue(PeerIdentity.of("host", IdentityRole.CLIENT)));
    S3Gateway.Settings settings =
        new S3Gateway.Settings(
            new InetSocketAddress(InetAddress.getLoopbackAddress(), 0),
            "/buckets",
            "",
            null,
            Duration.ofDays(1),
            HttpServer.Limits.DEFAULT,
            false,
            StorageClasses.NONE);
    for (int i = 0; i < 2; i++) {
      GATEWAYS.add(new S3Gateway(host, settings, InstantSource.system(), (_, _, _, _) -> {}));
    }
    AccessKeys.Created key = admin.accessKeys().create("all", List.of(), false);
    s3 = client(0, key);
    other = client(1, key);
  }

  private static S3Client client(int gateway, AccessKeys.Created key) {
    return connect("127.0.0.1:" + GATEWAYS.get(gateway).port(), key);
  }

  static S3Client connect(String address, AccessKeys.Created key) {
    return builder("http://" + address, key).build();
  }

  static S3ClientBuilder builder(String url, AccessKeys.Created key) {
    return S3Client.builder()
        .endpointOverride(URI.create(url))
        .forcePathStyle(true)
        .region(Region.US_EAST_1)
        .credentialsProvider(
            StaticCredentialsProvider.create(
                AwsBasicCredentials.create(key.key().id(), key.secret())));
  }

  @AfterAll
  static void stop() {
    s3.close();
    other.close();
    GATEWAYS.forEach(S3Gateway::close);
    admin.close();
    host.close();
    cluster.close();
  }

  @BeforeEach
  void createBucket() {
    bucket = "bucket-" + ++tests;
    s3.createBucket(b -> b.bucket(bucket));
  }

  private String put(String key, String text) {
    return s3.putObject(b -> b.bucket(bucket).key(key), RequestBody.fromString(text)).eTag();
  }

  private byte[] get(String key) {
    return other
        .getObjectAsBytes(b -> b.bucket(bucket).key(key).checksumMode("ENABLED"))
        .asByteArray();
  }

  private long inode(String path) throws IOException {
    return host.resolve("/buckets/" + bucket + path).attr().inode();
  }

  @Test
  void bucketWithSettingsThatAKeyCannotSetIsNotDeleted() throws IOException {
    long inode = inode("");
    Executable delete = () -> s3.deleteBucket(b -> b.bucket(bucket));
    admin.quotas().set(inode, 1, 0);
    fails("AccessDenied", delete);
    admin.quotas().set(inode, 0, 0);
    admin.snapshots().schedule(new TreeCommand.SetSchedule(inode, "", 3_600_000, 1));
    fails("AccessDenied", delete);
    admin.snapshots().schedule(new TreeCommand.SetSchedule(inode, "", 0, 1));
    admin.setxattr(inode, "ashlar.policy", "mirror-3".getBytes(UTF_8), false, false);
    fails("AccessDenied", delete);
    admin.removexattr(inode, "ashlar.policy");
    s3.deleteBucket(b -> b.bucket(bucket));
  }

  private static void fails(String code, Executable call) {
    assertEquals(code, assertThrows(S3Exception.class, call).awsErrorDetails().errorCode());
  }

  @Test
  void changedFileGetsANewEtagEvenIfItsMtimeIsRestored() throws IOException {
    String etag = put("a/b", "text");
    assertEquals("\"1cb251ec0d568de6a929b520c4aed8d1\"", etag);
    assertEquals(etag, other.headObject(b -> b.bucket(bucket).key("a/b")).eTag());
    Attr before = host.getattr(inode("/a/b"));
    FileHandle file = host.open(before.inode(), OpenMode.WRITE);
    host.write(file, 0, UTF_8.encode("n"));
    host.release(file);
    host.setattr(before.inode(), AttrChange.NONE.modifiedNs(before.modifiedNs()));
    assertEquals("next", new String(get("a/b"), UTF_8));
    assertNotEquals(etag, other.headObject(b -> b.bucket(bucket).key("a/b")).eTag());
    fails(
        "PreconditionFailed",
        () -> s3.deleteObject(b -> b.bucket(bucket).key("a/b").ifMatch(etag)));
  }

  @Test
  void pagesFollowTheOrderOfKeysForAnyPrefixAndDelimiter() {
    Random random = new Random(1);
    List<String> letters = List.of("a", "a", "-", "!", "0", "é", "a/", "-/");
    NavigableSet<String> keys = new TreeSet<>();
    for (int i = 0; i < 120; i++) {
      String key =
          random
              .ints(1 + random.nextInt(4), 0, letters.size())
              .mapToObj(letters::get)
              .collect(Collectors.joining());
      if (keys.stream().anyMatch(old -> old.startsWith(key + "/") || key.startsWith(old + "/"))) {
        fails("KeyConflict", () -> put(key, ""));
      } else {
        put(key, "");
        keys.add(key);
      }
    }
    for (String prefix : List.of("", "a", "a/", "-", "a/a")) {
      for (String delimiter : List.of("", "/", "-", "/a")) {
        List<String> expected =
            keys.stream()
                .filter(key -> key.startsWith(prefix))
                .map(key -> {
                  int cut = delimiter.isEmpty() ? -1 : key.indexOf(delimiter, prefix.length());
                  return cut < 0 ? key : key.substring(0, cut + delimiter.length());
                })
                .distinct()
                .toList();
        List<String> listed =
            other
                .listObjectsV2Paginator(b ->
                    b.bucket(bucket)
                        .prefix(prefix)
                        .delimiter(delimiter)
                        .maxKeys(1 + random.nextInt(3)))
                .stream()
                .flatMap(page ->
                    Stream.concat(
                            page.contents().stream().map(S3Object::key),
                            page.commonPrefixes().stream().map(CommonPrefix::prefix))
                        .sorted())
                .toList();
        assertEquals(expected, listed, prefix + " " + delimiter);
      }
    }
  }

  @Test
  void oneOfManyConditionalPutsWins() {
    String etag = put("lock", "old");
    List<CompletableFuture<Integer>> racers =
        IntStream.range(0, 8)
            .mapToObj(i ->
                CompletableFuture.supplyAsync(
                    () -> {
                      try {
                        (i % 2 == 0 ? s3 : other)
                            .putObject(
                                b -> b.bucket(bucket).key("lock").ifMatch(etag),
                                RequestBody.fromString("" + i));
                        return i;
                      } catch (S3Exception e) {
                        return -e.statusCode();
                      }
                    },
                    Thread::startVirtualThread))
            .toList();
    List<Integer> others =
        racers.stream().map(CompletableFuture::join).filter(result -> result != -412).toList();
    assertEquals(List.of(Integer.parseInt(new String(get("lock"), UTF_8))), others);
  }

  @Test
  void partsBecomeOneObjectAndCompletionCanBeRepeated() throws IOException {
    byte[] data = new byte[(5 << 20) + 1234];
    new Random(2).nextBytes(data);
    String id =
        s3.createMultipartUpload(b ->
                b.bucket(bucket).key("big").checksumAlgorithm("CRC32").checksumType("FULL_OBJECT"))
            .uploadId();
    List<byte[]> pieces =
        List.of(Arrays.copyOf(data, 5 << 20), Arrays.copyOfRange(data, 5 << 20, data.length));
    List<CompletedPart> parts =
        IntStream.of(1, 2)
            .mapToObj(n ->
                CompletedPart.builder()
                    .partNumber(n)
                    .eTag(
                        other
                            .uploadPart(
                                b -> b.bucket(bucket).key("big").uploadId(id).partNumber(n),
                                RequestBody.fromBytes(pieces.get(n - 1)))
                            .eTag())
                    .build())
            .toList();
    for (S3Client client : List.of(s3, other)) {
      client.completeMultipartUpload(
          b -> b.bucket(bucket).key("big").uploadId(id).multipartUpload(u -> u.parts(parts)));
    }
    s3.copyObject(b ->
        b.sourceBucket(bucket).sourceKey("big").destinationBucket(bucket).destinationKey("copy"));
    s3.deleteObject(b -> b.bucket(bucket).key("big"));
    assertArrayEquals(data, get("copy")); // the SDK verifies the combined CRC
    assertEquals(0, host.resolve("/buckets/.s3-uploads").attr().size());
  }

  @Test
  void wrongDigestsAndUnsupportedFeaturesStoreNothing() {
    fails(
        "BadDigest",
        () ->
            s3.putObject(
                b -> b.bucket(bucket).key("k").contentMD5("A".repeat(22) + "=="),
                RequestBody.fromString("x")));
    fails(
        "BadDigest",
        () ->
            s3.putObject(
                b -> b.bucket(bucket).key("k").checksumCRC32C("AAAAAA=="),
                RequestBody.fromString("x")));
    fails(
        "NotImplemented",
        () ->
            s3.putObject(
                b -> b.bucket(bucket).key("k").serverSideEncryption("AES256"),
                RequestBody.fromString("x")));
    fails("NotImplemented", () -> s3.deleteBucketWebsite(b -> b.bucket(bucket)));
    fails("InvalidKey", () -> put("a//b", "x"));
    fails("InvalidKey", () -> put("a/.s3-uploads/b", "x"));
    assertEquals(0, s3.listObjectsV2(b -> b.bucket(bucket)).keyCount());
  }

  @Test
  void symlinksCannotEscapeABucket() throws IOException {
    put("secret", "x");
    String first = bucket;
    createBucket();
    host.symlink(inode(""), "dir", "../" + first);
    host.symlink(inode(""), "file", "../" + first + "/secret");
    fails("NoSuchKey", () -> get("dir/secret"));
    fails("NoSuchKey", () -> get("file"));
    fails("KeyConflict", () -> put("dir/new", "x"));
    s3.deleteObject(b -> b.bucket(bucket).key("dir/secret"));
    assertEquals(0, s3.listObjectsV2(b -> b.bucket(bucket).prefix("dir/")).keyCount());
    assertEquals(1, s3.listObjectsV2(b -> b.bucket(first)).keyCount());
  }

  @Test
  void onlyImplicitDirectoriesAreRemovedWithTheirLastObject() throws IOException {
    long own = host.mkdir(inode(""), "own", 0755).inode();
    put("own/a/b/c", "x");
    s3.deleteObject(b -> b.bucket(bucket).key("own/a/b/c"));
    assertEquals(0, host.getattr(own).size());
  }

  @Test
  void deleteBucketRemovesEmptyDirectoriesUnlessOneHasAQuota() throws IOException {
    long limited = host.mkdirs("/buckets/" + bucket + "/a/b", 0755).inode();
    admin.quotas().set(limited, 1 << 20, 0);
    long other = host.mkdir(inode(""), "other", 0755).inode();
    fails("BucketNotEmpty", () -> s3.deleteBucket(b -> b.bucket(bucket)));
    assertEquals(other, inode("/other"));
    admin.quotas().set(limited, 0, 0);
    s3.deleteBucket(b -> b.bucket(bucket));
    fails("NoSuchBucket", () -> put("k", ""));
  }

  @Test
  void partsCountAgainstTheQuotaOnceAndUntilTheirUploadEnds() throws IOException {
    admin.quotas().set(inode(""), 3 << 20, 0);
    RequestBody data = RequestBody.fromBytes(new byte[2 << 20]);
    for (String ending : List.of("abort", "complete", "complete")) {
      String id = s3.createMultipartUpload(b -> b.bucket(bucket).key("a b+é")).uploadId();
      String etag =
          s3.uploadPart(b -> b.bucket(bucket).key("a b+é").uploadId(id).partNumber(1), data).eTag();
      fails(
          "QuotaExceeded",
          () -> s3.uploadPart(b -> b.bucket(bucket).key("a b+é").uploadId(id).partNumber(2), data));
      fails("QuotaExceeded", () -> s3.putObject(b -> b.bucket(bucket).key("other"), data));
      if (ending.equals("abort")) {
        s3.abortMultipartUpload(b -> b.bucket(bucket).key("a b+é").uploadId(id));
      } else {
        CompletedPart part = CompletedPart.builder().partNumber(1).eTag(etag).build();
        s3.completeMultipartUpload(
            b -> b.bucket(bucket).key("a b+é").uploadId(id).multipartUpload(m -> m.parts(part)));
      }
    }
    s3.putObject(b -> b.bucket(bucket).key("a b+é"), data);
    assertEquals(
        2 << 20, admin.quotas().usage(inode(""), true).quotas().getFirst().used().allocatedBytes());
  }

  @Test
  void snapshotsCanBeReadButNotChanged() throws IOException {
    put("k", "old");
    admin.snapshots().create(inode(""), "s");
    put("k", "new");
    for (String key : List.of(".snapshots/s/k", ".snapshots/new", ".snapshots/s/d/")) {
      fails("AccessDenied", () -> put(key, ""));
      fails("AccessDenied", () -> s3.deleteObject(b -> b.bucket(bucket).key(key)));
    }
    assertEquals("old", new String(get(".snapshots/s/k"), UTF_8));
    assertEquals(1, s3.listObjectsV2(b -> b.bucket(bucket)).keyCount());
    assertEquals(1, s3.listObjectsV2(b -> b.bucket(bucket).prefix(".snapshots/s/")).keyCount());
  }

  @Test
  void accessKeysAreScopedHiddenFromClientsAndRemovable() throws IOException {
    put("k", "x");
    assertEquals(
        ErrorCode.PERMISSION, assertThrows(AshlarException.class, host.accessKeys()::list).code());
    AccessKeys.Created key = admin.accessKeys().create("reader", List.of(bucket), true);
    try (S3Client reader = client(0, key);
        S3Client forger = client(0, new AccessKeys.Created(key.key(), "wrong"))) {
      assertEquals(1, reader.listBuckets().buckets().size());
      fails("SignatureDoesNotMatch", forger::listBuckets);
      fails("AccessDenied", () -> reader.deleteObject(b -> b.bucket(bucket).key("k")));
      fails("AccessDenied", () -> reader.listObjectsV2(b -> b.bucket("another")));
      admin.accessKeys().remove(key.key().id());
      InProcessCluster.await(
          "the key is refused",
          () -> {
            try {
              return reader.listBuckets() == null;
            } catch (S3Exception e) {
              return e.awsErrorDetails().errorCode().equals("InvalidAccessKeyId");
            }
          });
    }
  }
}
