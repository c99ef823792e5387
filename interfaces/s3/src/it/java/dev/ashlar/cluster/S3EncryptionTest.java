package dev.ashlar.cluster;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.s3.S3Gateway;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import software.amazon.awssdk.core.sync.RequestBody;
import software.amazon.awssdk.services.s3.S3Client;

@Tag("extended")
class S3EncryptionTest {
  @Test
  void aes256IsAcceptedUntilAServerWithPlainDisksJoins(@TempDir Path dir) throws IOException {
    try (InProcessCluster cluster = new InProcessCluster(dir, 1, 3).empty()) {
      cluster.claimEncryption();
      cluster.startMaster(1).awaitStarted(Duration.ofMinutes(1));
      try (AshlarFileSystem fs = cluster.connect();
          S3Gateway gateway = FixtureObjects.gateway(fs);
          S3Client s3 =
              S3GatewayTest.connect(
                  "127.0.0.1:" + gateway.port(), fs.accessKeys().create("all", List.of(), false))) {
        s3.createBucket(b -> b.bucket("bucket"));
        var put =
            s3.putObject(
                b -> b.bucket("bucket").key("folder/").serverSideEncryption("AES256"),
                RequestBody.empty());
        assertEquals("AES256", put.serverSideEncryptionAsString());
        assertEquals(
            "AES256",
            s3.headObject(b -> b.bucket("bucket").key("folder/")).serverSideEncryptionAsString());
        var stored =
            s3.getBucketEncryption(b -> b.bucket("bucket")).serverSideEncryptionConfiguration();
        assertEquals(
            "AES256",
            stored.rules().getFirst().applyServerSideEncryptionByDefault().sseAlgorithmAsString());
        s3.putBucketEncryption(b -> b.bucket("bucket").serverSideEncryptionConfiguration(stored));
        S3Fixture.fails(
            "NotImplemented",
            () ->
                s3.putObject(
                    b -> b.bucket("bucket").key("k").serverSideEncryption("aws:kms"),
                    RequestBody.empty()));

        cluster.start();
        assertFalse(fs.objects("/buckets").versions().isEncrypted());
      }
    }
  }
}
