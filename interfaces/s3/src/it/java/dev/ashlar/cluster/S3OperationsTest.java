package dev.ashlar.cluster;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.protocol.AshlarException;
import java.io.IOException;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import software.amazon.awssdk.awscore.retry.AwsRetryStrategy;
import software.amazon.awssdk.core.checksums.RequestChecksumCalculation;
import software.amazon.awssdk.core.sync.RequestBody;
import software.amazon.awssdk.services.s3.S3Client;
import software.amazon.awssdk.services.s3.model.Bucket;
import software.amazon.awssdk.services.s3.model.S3Exception;
import software.amazon.awssdk.services.s3.model.S3Object;
import software.amazon.awssdk.services.s3.model.Tag;

/** The operations and checksums that no other test uses. */
@SuppressWarnings("unchecked") // the SDK takes builders as varargs
class S3OperationsTest extends S3Fixture {
  @Test
  void onlyNamesThatClientsAcceptAreListed() throws IOException {
    for (String name : List.of("Old_Style", "two words", "lost+found", ".hidden")) {
      fs.mkdirs("/buckets/" + name, 0755);
    }
    assertEquals(
        Set.of("Old_Style"),
        s3.listBuckets().buckets().stream()
            .map(Bucket::name)
            .filter(name -> !name.matches("[a-z0-9][a-z0-9.-]*"))
            .collect(Collectors.toSet()));
  }

  @Test
  void bucketIsListedAndDescribed() {
    assertTrue(s3.listBuckets().buckets().stream().anyMatch(found -> found.name().equals(bucket)));
    assertEquals("us-east-1", s3.headBucket(b -> b.bucket(bucket)).bucketRegion());
    assertEquals("", s3.getBucketLocation(b -> b.bucket(bucket)).locationConstraintAsString());
    assertNull(s3.getBucketVersioning(b -> b.bucket(bucket)).status());
    versioning("Suspended");
    assertEquals("Suspended", s3.getBucketVersioning(b -> b.bucket(bucket)).statusAsString());
  }

  @Test
  void tagsAndCorsRulesCanBeSetAndRemoved() {
    put("k", "text");
    List<Tag> tags = List.of(Tag.builder().key("a").value("b c").build());
    s3.putBucketTagging(b -> b.bucket(bucket).tagging(t -> t.tagSet(tags)));
    s3.putObjectTagging(b -> b.bucket(bucket).key("k").tagging(t -> t.tagSet(tags)));
    s3.putBucketCors(b ->
        b.bucket(bucket)
            .corsConfiguration(c -> c.corsRules(r -> r.allowedMethods("GET").allowedOrigins("*"))));
    assertEquals(tags, s3.getBucketTagging(b -> b.bucket(bucket)).tagSet());
    assertEquals(tags, s3.getObjectTagging(b -> b.bucket(bucket).key("k")).tagSet());
    assertEquals(1, s3.getBucketCors(b -> b.bucket(bucket)).corsRules().size());
    s3.deleteBucketTagging(b -> b.bucket(bucket));
    s3.deleteObjectTagging(b -> b.bucket(bucket).key("k"));
    s3.deleteBucketCors(b -> b.bucket(bucket));
    fails("NoSuchTagSet", () -> s3.getBucketTagging(b -> b.bucket(bucket)));
    assertEquals(List.of(), s3.getObjectTagging(b -> b.bucket(bucket).key("k")).tagSet());
    fails("NoSuchCORSConfiguration", () -> s3.getBucketCors(b -> b.bucket(bucket)));
  }

  @Test
  void aclsAndPoliciesAreReturned() {
    put("k", "text");
    s3.putBucketAcl(b -> b.bucket(bucket).acl("public-read"));
    assertEquals(2, s3.getBucketAcl(b -> b.bucket(bucket)).grants().size());
    assertEquals(1, s3.getObjectAcl(b -> b.bucket(bucket).key("k")).grants().size());
    s3.putObjectAcl(b -> b.bucket(bucket).key("k").acl("public-read"));
    assertEquals(2, s3.getObjectAcl(b -> b.bucket(bucket).key("k")).grants().size());
    String policy =
        """
        {"Statement": {"Effect": "Allow", "Principal": "*", "Action": "s3:GetObject", "Resource": "arn:aws:s3:::%s/*"}}
        """
            .formatted(bucket);
    s3.putBucketPolicy(b -> b.bucket(bucket).policy(policy));
    assertEquals(policy, s3.getBucketPolicy(b -> b.bucket(bucket)).policy());
    s3.deleteBucketPolicy(b -> b.bucket(bucket));
    fails("NoSuchBucketPolicy", () -> s3.getBucketPolicy(b -> b.bucket(bucket)));
  }

  @Test
  void version1ListingContinuesAtItsMarker() {
    List.of("a", "b/x", "b/y", "c").forEach(key -> put(key, "text"));
    var first = s3.listObjects(b -> b.bucket(bucket).delimiter("/").maxKeys(2));
    assertEquals("b/", first.nextMarker());
    var second = s3.listObjects(b -> b.bucket(bucket).delimiter("/").marker(first.nextMarker()));
    assertEquals(List.of("c"), second.contents().stream().map(S3Object::key).toList());
    assertEquals(List.of(), second.commonPrefixes());
  }

  /** The checksums of "123456789". */
  @ParameterizedTest
  @CsvSource({
    "crc32, y/Q5Jg==",
    "crc32c, 4waSgw==",
    "crc64nvme, rosUhgp5mIg=",
    "md5, JfnnlDI7RTiF9RgfG2JNCw==",
    "sha1, 98O8HYCOBHMq32eZZczDTKeuNEE=",
    "sha256, FeKw08M4keuw8e9gnsQZQgwg4yDOlMZfvIwzEkSOsiU=",
    "sha512, 2eZ2LdHI6vbWGzxhkvxAjU1tXxF20MKRabwk5xw/J0rSf81YEbMT1oH35V7ALXPUmclUVba1u1A6z1dPuo/+hQ==",
    "xxhash64, jLhB20DmroM=",
    "xxhash3, ctyxi2ehff8=",
    "xxhash128, MxGUd+3l3NXpcWQnaB1YYA=="
  })
  void checksumIsVerifiedAndReturned(String algorithm, String value) {
    String header = "x-amz-checksum-" + algorithm;
    try (S3Client plain =
        S3GatewayTest.builder("http://" + endpoint, key)
            .requestChecksumCalculation(RequestChecksumCalculation.WHEN_REQUIRED)
            .build()) {
      Consumer<String> upload =
          text ->
              plain.putObject(
                  b ->
                      b.bucket(bucket)
                          .key("k")
                          .overrideConfiguration(o -> o.putHeader(header, value)),
                  RequestBody.fromString(text));
      upload.accept("123456789");
      fails("BadDigest", () -> upload.accept("123456780"));
    }
    assertEquals(
        List.of(value),
        s3.headObject(b -> b.bucket(bucket).key("k").checksumMode("ENABLED"))
            .sdkHttpResponse()
            .matchingHeaders(header));
  }

  @Test
  void copiedPartKeepsTheChecksumTypeOfItsUpload() {
    put("source", "0123456789");
    String id =
        s3.createMultipartUpload(b -> b.bucket(bucket).key("k").checksumAlgorithm("CRC64NVME"))
            .uploadId();
    var part =
        s3.uploadPartCopy(b ->
                b.sourceBucket(bucket)
                    .sourceKey("source")
                    .copySourceRange("bytes=1-9")
                    .destinationBucket(bucket)
                    .destinationKey("k")
                    .uploadId(id)
                    .partNumber(1))
            .copyPartResult();
    assertEquals(
        "FULL_OBJECT",
        s3.listMultipartUploads(b -> b.bucket(bucket)).uploads().getFirst().checksumTypeAsString());
    assertEquals(
        "FULL_OBJECT",
        s3.listParts(b -> b.bucket(bucket).key("k").uploadId(id)).checksumTypeAsString());
    Consumer<String> complete =
        type ->
            s3.completeMultipartUpload(b ->
                b.bucket(bucket)
                    .key("k")
                    .uploadId(id)
                    .checksumType(type)
                    .multipartUpload(u -> u.parts(p -> p.partNumber(1).eTag(part.eTag()))));
    fails("BadDigest", () -> complete.accept("COMPOSITE"));
    complete.accept("FULL_OBJECT");
    var attributes =
        s3.getObjectAttributes(
            b -> b.bucket(bucket).key("k").objectAttributesWithStrings("Checksum"));
    assertEquals("rosUhgp5mIg=", attributes.checksum().checksumCRC64NVME());
    fails(
        "PreconditionFailed",
        () ->
            s3.getObjectAttributes(b ->
                b.bucket(bucket)
                    .key("k")
                    .objectAttributesWithStrings("ETag")
                    .overrideConfiguration(o -> o.putHeader("If-Match", "other"))));
  }

  @Test
  void encryptionIsRefusedWithItsRemedyOnPlainDisks() {
    S3Exception refusal =
        assertThrows(
            S3Exception.class,
            () ->
                s3.putBucketEncryption(b ->
                    b.bucket(bucket)
                        .serverSideEncryptionConfiguration(c ->
                            c.rules(r ->
                                r.applyServerSideEncryptionByDefault(
                                    d -> d.sseAlgorithm("AES256"))))));
    assertTrue(refusal.getMessage().contains("--require-encryption"), refusal.getMessage());
    s3.deleteBucketEncryption(b -> b.bucket(bucket));
    fails(
        "ServerSideEncryptionConfigurationNotFoundError",
        () -> s3.getBucketEncryption(b -> b.bucket(bucket)));
  }

  @Test
  void gatewayWithoutAMasterGivesUpAfterEightSeconds() throws IOException {
    cluster.stopMasters();
    try (S3Client once =
        S3GatewayTest.builder("http://" + endpoint, key)
            .overrideConfiguration(c -> c.retryStrategy(AwsRetryStrategy.doNotRetry()))
            .build()) {
      var gatewayCall =
          CompletableFuture.supplyAsync(
              () -> assertThrows(S3Exception.class, () -> once.headBucket(b -> b.bucket(bucket))));
      String message = assertThrows(AshlarException.class, () -> attr("")).getMessage();
      assertTrue(message.contains(" 8 s"), message);
      assertEquals(503, gatewayCall.join().statusCode());
    } finally {
      cluster.start();
    }
  }
}
