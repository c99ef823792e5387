package dev.ashlar.cluster;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.client.AccessKeys;
import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.http.HttpServer;
import dev.ashlar.protocol.security.SignatureV4;
import dev.ashlar.s3.S3Gateway;
import dev.ashlar.s3.rules.StorageClasses;
import io.netty.handler.ssl.SslContext;
import io.netty.handler.ssl.SslContextBuilder;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.net.URI;
import java.nio.file.Path;
import java.security.KeyStore;
import java.security.MessageDigest;
import java.time.Duration;
import java.time.Instant;
import java.time.LocalDate;
import java.time.ZoneOffset;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.Base64;
import java.util.HexFormat;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.Consumer;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import javax.net.ssl.KeyManagerFactory;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.function.Executable;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;
import software.amazon.awssdk.auth.credentials.AwsBasicCredentials;
import software.amazon.awssdk.awscore.retry.AwsRetryStrategy;
import software.amazon.awssdk.core.SdkBytes;
import software.amazon.awssdk.core.checksums.RequestChecksumCalculation;
import software.amazon.awssdk.core.sync.RequestBody;
import software.amazon.awssdk.http.ExecutableHttpRequest;
import software.amazon.awssdk.http.HttpExecuteRequest;
import software.amazon.awssdk.http.SdkHttpClient;
import software.amazon.awssdk.http.SdkHttpConfigurationOption;
import software.amazon.awssdk.http.apache5.Apache5HttpClient;
import software.amazon.awssdk.regions.Region;
import software.amazon.awssdk.services.s3.S3Client;
import software.amazon.awssdk.services.s3.model.CORSRule;
import software.amazon.awssdk.services.s3.model.CompletedPart;
import software.amazon.awssdk.services.s3.model.DeleteObjectsResponse;
import software.amazon.awssdk.services.s3.model.DeletedObject;
import software.amazon.awssdk.services.s3.model.ObjectIdentifier;
import software.amazon.awssdk.services.s3.model.S3Exception;
import software.amazon.awssdk.services.s3.model.S3Object;
import software.amazon.awssdk.services.s3.presigner.S3Presigner;
import software.amazon.awssdk.utils.AttributeMap;

/**
 * Tests the gateway's HTTP handling: presigned URLs, browser forms, slow clients and corrupted
 * payloads.
 */
@Tag("extended")
class S3HttpTest {
  private static final String DOMAIN = "s3.test";
  private static final Duration HOUR = Duration.ofHours(1);
  private static final byte[] DATA = FixtureFiles.bytes(1, 300_000);

  @TempDir static Path dir;
  private static InProcessCluster cluster;
  private static AshlarFileSystem fs;
  private static AccessKeys.Created key;
  private static S3Gateway gateway;
  private static S3Client s3;
  private static volatile Duration clockOffset = Duration.ZERO;
  private static int tests;
  private String bucket;

  @BeforeAll
  static void start() throws IOException {
    cluster = new InProcessCluster(dir, 1, 3);
    cluster.start();
    fs = cluster.connect();
    key = fs.accessKeys().create("all", List.of(), false);
    gateway = gateway(null, HOUR, new HttpServer.Limits(512, HOUR));
    s3 = S3GatewayTest.connect("127.0.0.1:" + gateway.port(), key);
  }

  private static S3Gateway gateway(SslContext tls, Duration expiry, HttpServer.Limits limits)
      throws IOException {
    return gateway("/buckets", tls, expiry, limits);
  }

  private static S3Gateway gateway(
      String root, SslContext tls, Duration expiry, HttpServer.Limits limits) throws IOException {
    InetSocketAddress address = new InetSocketAddress(InetAddress.getLoopbackAddress(), 0);
    return new S3Gateway(
        fs,
        new S3Gateway.Settings(
            address,
            root,
            DOMAIN,
            tls == null ? null : () -> tls,
            expiry,
            limits,
            false,
            StorageClasses.NONE),
        () -> Instant.now().plus(clockOffset),
        (_, _, _, _) -> {});
  }

  @AfterAll
  static void stop() {
    s3.close();
    gateway.close();
    fs.close();
    cluster.close();
  }

  @BeforeEach
  void createBucket() {
    clockOffset = Duration.ZERO;
    bucket = "bucket-" + ++tests;
    s3.createBucket(b -> b.bucket(bucket));
  }

  private byte[] get(String name) {
    return s3.getObjectAsBytes(b -> b.bucket(bucket).key(name)).asByteArray();
  }

  private List<String> keys() {
    return s3.listObjectsV2(b -> b.bucket(bucket)).contents().stream().map(S3Object::key).toList();
  }

  /**
   * Returns the path and query of a presigned URL with the bucket in its host name. That name is
   * never resolved.
   */
  private String presign(String method, String name) {
    try (S3Presigner signer =
        S3Presigner.builder()
            .endpointOverride(URI.create("http://" + DOMAIN))
            .region(Region.EU_WEST_1)
            .credentialsProvider(() -> AwsBasicCredentials.create(key.key().id(), key.secret()))
            .build()) {
      return (method.equals("PUT")
              ? signer.presignPutObject(
                  p -> p.signatureDuration(HOUR).putObjectRequest(b -> b.bucket(bucket).key(name)))
              : signer.presignGetObject(
                  p -> p.signatureDuration(HOUR).getObjectRequest(b -> b.bucket(bucket).key(name))))
          .url()
          .getFile();
    }
  }

  private static Socket connect(S3Gateway to) throws IOException {
    Socket socket = new Socket(InetAddress.getLoopbackAddress(), to.port());
    socket.setSoTimeout(60_000);
    return socket;
  }

  private Socket begin(S3Gateway to, String method, String target, long length, String... headers)
      throws IOException {
    Socket socket = connect(to);
    String head =
        "%s %s HTTP/1.1\nHost: %s.%s\nConnection: close\nContent-Length: %d\n%s\n"
            .formatted(
                method,
                target,
                bucket,
                DOMAIN,
                length,
                Stream.of(headers).map(line -> line + "\n").collect(Collectors.joining()));
    socket.getOutputStream().write(head.replace("\n", "\r\n").getBytes(UTF_8));
    return socket;
  }

  private static String response(Socket socket) throws IOException {
    try (socket) {
      return new String(socket.getInputStream().readAllBytes(), ISO_8859_1);
    }
  }

  private String send(String method, String target, byte[] body, String... headers)
      throws IOException {
    Socket socket = begin(gateway, method, target, body.length, headers);
    socket.getOutputStream().write(body);
    return response(socket);
  }

  private static void expect(String part, String response) {
    assertTrue(
        response.contains(part), () -> response.substring(0, Math.min(response.length(), 600)));
  }

  @Test
  void presignedUrlAllowsOnlyItsRequestUntilItExpires() throws IOException {
    String put = presign("PUT", "p q+é");
    String get = presign("GET", "p q+é");
    expect("200 OK", send("PUT", put, DATA));
    expect(new String(DATA, ISO_8859_1), send("GET", get, new byte[0]));
    expect("SignatureDoesNotMatch", send("DELETE", get, new byte[0]));
    expect("SignatureDoesNotMatch", send("PUT", put.replace("p%20q", "x"), DATA));
    expect("must be signed", send("PUT", put, DATA, "x-amz-meta-a: b"));
    expect("AccessDenied", send("GET", get.substring(0, get.indexOf('?')), new byte[0]));
    clockOffset = HOUR;
    expect("expired", send("GET", get, new byte[0]));
  }

  @Test
  void aFormMustMeetItsPolicy() throws IOException {
    expect("204", post(Map.of("key", "up/${filename}"), DATA));
    assertArrayEquals(DATA, get("up/f é"));
    expect("EntityTooLarge", post(Map.of("key", "up/large"), new byte[DATA.length + 1]));
    expect("AccessDenied", post(Map.of("key", "elsewhere"), DATA));
    expect("AccessDenied", post(Map.of("key", "up/a", "x-amz-meta-a", "1"), DATA));
    expect("SignatureDoesNotMatch", post(Map.of("key", "up/b", "x-amz-signature", "0"), DATA));
    expect("KeyTooLong", post(Map.of("key", "${filename}".repeat(1000), "policy", ""), DATA));
    assertEquals(List.of("up/f é"), keys());
    clockOffset = Duration.ofDays(9);
    expect("a week", post(Map.of("key", "up/late"), DATA));
  }

  private String post(Map<String, String> own, byte[] file) throws IOException {
    String scope =
        LocalDate.now(ZoneOffset.UTC).toString().replace("-", "") + "/us-east-1/s3/aws4_request";
    String document =
        """
        {"expiration": "%s", "conditions": [{"bucket": "%s"}, ["starts-with", "$key", "up/"],
         ["content-length-range", 1, %d], ["starts-with", "$x-amz-algorithm", ""],
         ["starts-with", "$x-amz-credential", ""]]}
        """
            .formatted(Instant.now().plus(Duration.ofDays(30)), bucket, DATA.length);
    String policy = Base64.getEncoder().encodeToString(document.getBytes(UTF_8));
    Map<String, String> fields = new TreeMap<>();
    fields.put("policy", policy);
    fields.put("x-amz-algorithm", "AWS4-HMAC-SHA256");
    fields.put("x-amz-credential", key.key().id() + "/" + scope);
    fields.put(
        "x-amz-signature", SignatureV4.sign(SignatureV4.signingKey(key.secret(), scope), policy));
    fields.putAll(own);
    ByteArrayOutputStream body = new ByteArrayOutputStream();
    String part = "--edge\r\nContent-Disposition: form-data; name=\"%s\"%s\r\n\r\n";
    fields.forEach((name, value) ->
        body.writeBytes((part.formatted(name, "") + value + "\r\n").getBytes(UTF_8)));
    body.writeBytes(part.formatted("file", "; filename=\"f é\"").getBytes(UTF_8));
    body.writeBytes(file);
    body.writeBytes("\r\n--edge--\r\n".getBytes(UTF_8));
    return send(
        "POST", "/", body.toByteArray(), "Content-Type: multipart/form-data; boundary=edge");
  }

  @Test
  void presignedUrlIsValidOnlyInTheSpellingThatWasSigned() throws IOException {
    String url = presign("PUT", "/k");
    expect("SignatureDoesNotMatch", send("PUT", url.replaceFirst("^/(/|%2F)", "/"), DATA));
    expect("200 OK", send("PUT", url, DATA));
    assertEquals(List.of("k"), keys());
  }

  @Test
  void headerCannotOverrideThePayloadHashOfAPresignedUrl() throws Exception {
    String hash = HexFormat.of().formatHex(MessageDigest.getInstance("SHA-256").digest(DATA));
    String time = Instant.now().truncatedTo(ChronoUnit.SECONDS).toString().replaceAll("[-:]", "");
    String scope = time.substring(0, 8) + "/r/s3/aws4_request";
    String query =
        "X-Amz-Algorithm=AWS4-HMAC-SHA256&X-Amz-Content-Sha256=%s&X-Amz-Credential=%s&X-Amz-Date=%s&X-Amz-Expires=3600&X-Amz-SignedHeaders=host"
            .formatted(hash, (key.key().id() + "/" + scope).replace("/", "%2F"), time);
    String canonical =
        String.join("\n", "PUT", "/k", query, "host:" + bucket + "." + DOMAIN, "", "host", hash);
    String text =
        String.join(
            "\n",
            "AWS4-HMAC-SHA256",
            time,
            scope,
            HexFormat.of()
                .formatHex(MessageDigest.getInstance("SHA-256").digest(canonical.getBytes(UTF_8))));
    String url =
        "/k?"
            + query
            + "&X-Amz-Signature="
            + SignatureV4.sign(SignatureV4.signingKey(key.secret(), scope), text);
    expect("Mismatch", send("PUT", url, new byte[1], "x-amz-content-sha256: UNSIGNED-PAYLOAD"));
    expect("200 OK", send("PUT", url, DATA));
  }

  @Test
  void anUnsupportedSettingInTheQueryIsNotIgnored() {
    S3Exception refusal =
        assertThrows(
            S3Exception.class,
            () ->
                s3.putObject(
                    b ->
                        b.bucket(bucket)
                            .key("k")
                            .overrideConfiguration(
                                c -> c.putRawQueryParameter("x-amz-acl", "public-read")),
                    RequestBody.empty()));
    assertEquals(501, refusal.statusCode());
  }

  @Test
  void corsRulesDecidePreflightsAndAnnotateResponses() throws IOException {
    CORSRule rule = CORSRule.builder().allowedMethods("PUT").allowedOrigins("http://*.a").build();
    s3.putBucketCors(b -> b.bucket(bucket).corsConfiguration(c -> c.corsRules(rule)));
    String allowed = "Access-Control-Allow-Origin: http://b.a";
    String wanted = "Access-Control-Request-Method: ";
    expect(allowed, send("OPTIONS", "/k", new byte[0], "Origin: http://b.a", wanted + "PUT"));
    expect("403", send("OPTIONS", "/k", new byte[0], "Origin: http://b.c", wanted + "PUT"));
    expect("403", send("OPTIONS", "/k", new byte[0], "Origin: http://b.a", wanted + "GET"));
    expect(allowed, send("PUT", presign("PUT", "k"), DATA, "Origin: http://b.a"));
  }

  @ParameterizedTest
  @CsvSource({
    "http, false, WHEN_REQUIRED, [0-9a-f]{64}, XAmzContentSHA256Mismatch",
    "http, true, WHEN_REQUIRED, STREAMING-AWS4-HMAC-SHA256-PAYLOAD, SignatureDoesNotMatch",
    "http, true, WHEN_SUPPORTED, STREAMING-AWS4-HMAC-SHA256-PAYLOAD-TRAILER, SignatureDoesNotMatch",
    "https, true, WHEN_SUPPORTED, STREAMING-UNSIGNED-PAYLOAD-TRAILER, BadDigest",
    "https, false, WHEN_SUPPORTED, UNSIGNED-PAYLOAD, BadDigest"
  })
  void everyPayloadFormIsStoredUnlessItIsDamaged(
      String scheme,
      boolean chunked,
      RequestChecksumCalculation checksums,
      String form,
      String error)
      throws Exception {
    try (S3Gateway own =
            gateway(scheme.equals("https") ? tls() : null, HOUR, HttpServer.Limits.DEFAULT);
        CorruptingHttpClient wire = new CorruptingHttpClient();
        S3Client client =
            S3GatewayTest.builder(scheme + "://127.0.0.1:" + own.port(), key)
                .httpClient(wire)
                .requestChecksumCalculation(checksums)
                .serviceConfiguration(c -> c.chunkedEncodingEnabled(chunked))
                .overrideConfiguration(c -> c.retryStrategy(AwsRetryStrategy.doNotRetry()))
                .build()) {
      client.putObject(b -> b.bucket(bucket).key("whole"), RequestBody.fromBytes(DATA));
      assertTrue(wire.form.matches(form), wire.form);
      S3Exception refusal =
          assertThrows(
              S3Exception.class,
              () ->
                  client.putObject(
                      b -> b.bucket(bucket).key("damaged"), RequestBody.fromBytes(DATA)));
      assertEquals(error, refusal.awsErrorDetails().errorCode());
    }
    assertArrayEquals(DATA, get("whole"));
    assertEquals(List.of("whole"), keys());
  }

  /** Changes one byte of the object named {@code damaged}, after it has been signed. */
  private static final class CorruptingHttpClient implements SdkHttpClient {
    private final SdkHttpClient wire =
        Apache5HttpClient.builder()
            .buildWithDefaults(
                AttributeMap.builder()
                    .put(SdkHttpConfigurationOption.TRUST_ALL_CERTIFICATES, true)
                    .build());
    private String form;

    @Override
    public ExecutableHttpRequest prepareRequest(HttpExecuteRequest request) {
      form = request.httpRequest().firstMatchingHeader("x-amz-content-sha256").orElseThrow();
      byte[] body =
          SdkBytes.fromInputStream(request.contentStreamProvider().orElseThrow().newStream())
              .asByteArray();
      if (request.httpRequest().encodedPath().endsWith("damaged")) {
        body[1000]++;
      }
      return wire.prepareRequest(
          HttpExecuteRequest.builder()
              .request(request.httpRequest())
              .contentStreamProvider(() -> new ByteArrayInputStream(body))
              .build());
    }

    @Override
    public void close() {
      wire.close();
    }
  }

  private SslContext tls() throws Exception {
    Path store = dir.resolve(bucket + ".p12");
    List<String> command =
        new ArrayList<>(List.of(System.getProperty("java.home") + "/bin/keytool"));
    command.addAll(List.of("-genkeypair", "-keyalg", "EC", "-dname", "CN=test"));
    command.addAll(List.of("-storepass", "secret", "-keystore", store.toString()));
    Shell.run(Duration.ofMinutes(1), command).mustSucceed();
    KeyManagerFactory keys = KeyManagerFactory.getInstance("PKIX");
    keys.init(KeyStore.getInstance(store.toFile(), "secret".toCharArray()), "secret".toCharArray());
    return SslContextBuilder.forServer(keys).build();
  }

  /** The stalled uploads together declare several times the memory that all writers share. */
  @Test
  void stalledUploadsDoNotBlockOthersAndCanResume() throws IOException {
    byte[] large = FixtureFiles.bytes(2, 8 << 20);
    List<Socket> stalled = new ArrayList<>();
    try {
      for (int i = 0; i < 40; i++) {
        stalled.add(begin(gateway, "PUT", presign("PUT", "slow" + i), large.length));
        stalled.getLast().getOutputStream().write(large, 0, 1 + i * 16_384);
      }
      for (int i = 0; i < 40; i++) {
        stalled.add(begin(gateway, "PUT", presign("PUT", "dead" + i), 1 << 30));
        stalled.getLast().getOutputStream().write(large, 0, 1 << (i % 16));
      }
      expect("200 OK", send("PUT", presign("PUT", "fast"), large));
      for (int i = 0; i < 40; i += 8) {
        int sent = 1 + i * 16_384;
        stalled.get(i).getOutputStream().write(large, sent, large.length - sent);
        expect("200 OK", response(stalled.get(i)));
        assertArrayEquals(large, get("slow" + i));
      }
    } finally {
      for (Socket socket : stalled) {
        socket.close();
      }
    }
  }

  @Test
  void connectionsIdleTimeAndSizesAreBounded() throws IOException {
    try (S3Gateway single = gateway(null, HOUR, new HttpServer.Limits(1, HOUR));
        Socket first = begin(single, "PUT", presign("PUT", "k"), 1, "Expect: 100-continue")) {
      assertEquals('H', first.getInputStream().read());
      assertEquals("", response(connect(single)));
    }
    try (S3Gateway impatient =
        gateway(null, HOUR, new HttpServer.Limits(1, Duration.ofSeconds(1)))) {
      Socket silent = begin(impatient, "PUT", presign("PUT", "k"), 1);
      expect("400", new String(silent.getInputStream().readNBytes(12), UTF_8));
      silent.close();
    }
    try (Socket huge = begin(gateway, "PUT", presign("PUT", "k"), 6L << 30)) {
      expect("400", new String(huge.getInputStream().readNBytes(12), UTF_8));
    }
    assertEquals(List.of(), keys());
  }

  @Test
  void anAbandonedUploadExpires() throws IOException {
    String id = s3.createMultipartUpload(b -> b.bucket(bucket).key("k")).uploadId();
    s3.uploadPart(
        b -> b.bucket(bucket).key("k").uploadId(id).partNumber(1), RequestBody.fromBytes(DATA));
    assertEquals(1, s3.listMultipartUploads(b -> b.bucket(bucket)).uploads().size());
    try (S3Gateway _ = gateway(null, Duration.ofMillis(100), HttpServer.Limits.DEFAULT)) {
      InProcessCluster.await(
          "the parts are gone", () -> fs.resolve("/buckets/.s3-uploads").attr().size() == 0);
    }
    assertEquals(List.of(), s3.listMultipartUploads(b -> b.bucket(bucket)).uploads());
  }

  @Test
  void healthNamesEachUploadThatCannotExpire() throws IOException {
    String first = s3.createMultipartUpload(b -> b.bucket(bucket).key("a")).uploadId();
    String second = s3.createMultipartUpload(b -> b.bucket(bucket).key("b")).uploadId();
    long root = fs.resolve("/buckets").attr().inode();
    fs.snapshots().create(root, "frozen");
    try (S3Gateway _ =
        gateway(
            "/buckets/.snapshots/frozen",
            null,
            Duration.ofMillis(100),
            HttpServer.Limits.DEFAULT)) {
      InProcessCluster.await(
          "health names both", () -> healthMentions(first) && healthMentions(second));
      fs.snapshots().delete(root, "frozen");
      InProcessCluster.await("health recovers", () -> !healthMentions(first));
    }
  }

  private static boolean healthMentions(String text) throws IOException {
    return fs.admin().health().reasons().stream().anyMatch(r -> r.message().contains(text));
  }

  private String put(String name, String text) {
    return s3.putObject(b -> b.bucket(bucket).key(name), RequestBody.fromString(text)).eTag();
  }

  private static void fails(String code, Executable call) {
    assertEquals(code, assertThrows(S3Exception.class, call).awsErrorDetails().errorCode());
  }

  @Test
  void deleteObjectsDecidesEachKeyByItsCondition() {
    String stale = put("changed", "old");
    put("changed", "new");
    String current = put("same", "text");
    put("a/b/plain", "text");
    put("unnamed", "text");
    DeleteObjectsResponse result =
        s3.deleteObjects(b ->
            b.bucket(bucket)
                .delete(d ->
                    d.objects(
                        ObjectIdentifier.builder().key("changed").eTag(stale).build(),
                        ObjectIdentifier.builder().key("same").eTag(current).build(),
                        ObjectIdentifier.builder().key("a/b/plain").build(),
                        ObjectIdentifier.builder().key("missing").build())));
    assertEquals(List.of("changed", "unnamed"), keys());
    assertEquals(
        List.of("same", "a/b/plain", "missing"),
        result.deleted().stream().map(DeletedObject::key).toList());
    assertEquals(
        List.of("changed PreconditionFailed"),
        result.errors().stream().map(e -> e.key() + " " + e.code()).toList());
  }

  @Test
  void abortEndsOnlyItsOwnUpload() {
    Map<String, CompletedPart> uploads = new LinkedHashMap<>();
    for (String text : List.of("aborted", "completed")) {
      String id = s3.createMultipartUpload(b -> b.bucket(bucket).key("k")).uploadId();
      String etag =
          s3.uploadPart(
                  b -> b.bucket(bucket).key("k").uploadId(id).partNumber(1),
                  RequestBody.fromString(text))
              .eTag();
      uploads.put(id, CompletedPart.builder().partNumber(1).eTag(etag).build());
    }
    Consumer<String> complete =
        id ->
            s3.completeMultipartUpload(b ->
                b.bucket(bucket)
                    .key("k")
                    .uploadId(id)
                    .multipartUpload(m -> m.parts(uploads.get(id))));
    List<String> ids = List.copyOf(uploads.keySet());
    s3.abortMultipartUpload(b -> b.bucket(bucket).key("k").uploadId(ids.getFirst()));
    fails("NoSuchUpload", () -> complete.accept(ids.getFirst()));
    complete.accept(ids.getLast());
    assertEquals("completed", new String(get("k"), UTF_8));
  }

  @Test
  void ifNoneMatchLosesToAPutThatFinishesDuringItsUpload() throws IOException {
    Socket slow =
        begin(
            gateway,
            "PUT",
            presign("PUT", "lock"),
            DATA.length,
            "If-None-Match: *",
            "Expect: 100-continue");
    expect("HTTP/1.1 100", new String(slow.getInputStream().readNBytes(12), ISO_8859_1));
    put("lock", "winner");
    slow.getOutputStream().write(DATA);
    expect("PreconditionFailed", response(slow));
    assertEquals("winner", new String(get("lock"), UTF_8));
  }

  @Test
  void rangesAndConditionsSelectTheRightBytes() throws IOException {
    String stale = put("k", "an older version");
    String etag = put("k", "0123456789");
    String url = presign("GET", "k");
    Map<String, String> ranges =
        Map.of("2-4", "234", "7-", "789", "-2", "89", "8-99", "89", "-99", "0123456789");
    for (Map.Entry<String, String> range : ranges.entrySet()) {
      String response =
          send("GET", url, new byte[0], "Range: bytes=" + range.getKey(), "If-Range: " + etag);
      expect("HTTP/1.1 206", response);
      assertTrue(response.endsWith("\r\n\r\n" + range.getValue()), response);
    }
    expect("InvalidRange", send("GET", url, new byte[0], "Range: bytes=10-"));
    expect(
        "\r\n\r\n0123456789",
        send("GET", url, new byte[0], "Range: bytes=5-", "If-Range: " + stale));
    expect("HTTP/1.1 304", send("GET", url, new byte[0], "If-None-Match: " + etag));
    expect("HTTP/1.1 200", send("GET", url, new byte[0], "If-None-Match: " + stale));
    expect(
        "HTTP/1.1 200",
        send("GET", url, new byte[0], "If-Modified-Since: Sat, 01 Jan 2000 00:00:00 GMT"));
    expect(
        "HTTP/1.1 304",
        send("GET", url, new byte[0], "If-Modified-Since: Fri, 01 Jan 2100 00:00:00 GMT"));
    expect("PreconditionFailed", send("GET", url, new byte[0], "If-Match: " + stale));
  }

  /** The values are the checksums of "123456789". */
  @ParameterizedTest
  @CsvSource({
    "crc32c, 4waSgw==",
    "crc64nvme, rosUhgp5mIg=",
    "sha1, 98O8HYCOBHMq32eZZczDTKeuNEE=",
    "sha256, FeKw08M4keuw8e9gnsQZQgwg4yDOlMZfvIwzEkSOsiU="
  })
  void checksumInAHeaderIsVerified(String algorithm, String value) {
    Consumer<String> put =
        text ->
            s3.putObject(
                b ->
                    b.bucket(bucket)
                        .key("k")
                        .overrideConfiguration(
                            o -> o.putHeader("x-amz-checksum-" + algorithm, value)),
                RequestBody.fromString(text));
    put.accept("123456789");
    fails("BadDigest", () -> put.accept("123456780"));
    assertEquals("123456789", new String(get("k"), UTF_8));
  }

  @ParameterizedTest
  @ValueSource(ints = {-20, 20})
  void signatureFromAnotherTimeIsRefused(int minutes) {
    clockOffset = Duration.ofMinutes(minutes);
    try (S3Client once =
        S3GatewayTest.builder("http://127.0.0.1:" + gateway.port(), key)
            .overrideConfiguration(o -> o.retryStrategy(retries -> retries.maxAttempts(1)))
            .build()) {
      fails("RequestTimeTooSkewed", once::listBuckets);
    }
  }

  @Test
  void keyCannotCopyFromABucketThatItDoesNotCover() throws IOException {
    put("secret", "text");
    String own = bucket + "-own";
    s3.createBucket(b -> b.bucket(own));
    AccessKeys.Created limited = fs.accessKeys().create(own, List.of(own), false);
    try (S3Client tenant = S3GatewayTest.connect("127.0.0.1:" + gateway.port(), limited)) {
      fails(
          "AccessDenied",
          () ->
              tenant.copyObject(b ->
                  b.sourceBucket(bucket)
                      .sourceKey("secret")
                      .destinationBucket(own)
                      .destinationKey("k")));
      String id = tenant.createMultipartUpload(b -> b.bucket(own).key("k")).uploadId();
      fails(
          "AccessDenied",
          () ->
              tenant.uploadPartCopy(b ->
                  b.sourceBucket(bucket)
                      .sourceKey("secret")
                      .destinationBucket(own)
                      .destinationKey("k")
                      .uploadId(id)
                      .partNumber(1)));
    }
  }
}
