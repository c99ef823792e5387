package dev.ashlar.cluster;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.client.Compactor;
import dev.ashlar.s3.S3Gateway;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import software.amazon.awssdk.services.s3.S3Client;
import software.amazon.awssdk.services.s3.model.S3Exception;

/** Clients and jobs do not keep trying to read bytes that are known to be lost. */
@Tag("extended")
class KnownLossTest extends DamageFixture {
  private static final String OLD_VERSION = "/.s3-versions/key/.s3-version-67046be0a4c1d2e3";

  @Test
  void s3NamesTheLossAndAnotherSiteHealsAnOldVersion() throws Exception {
    start(1, "mirror-2");
    byte[] content = bytes(3 << 20);
    put(fs, "/buckets/b/key", "mirror-2", content);
    put(fs, "/copy" + OLD_VERSION, "mirror-2", content);
    fs.mkdirs("/buckets/b/.s3-versions/key", 0755);
    cluster.run("cp", "/buckets/b/key", "/buckets/b" + OLD_VERSION).mustSucceed();
    spoil(chunkOf("/buckets/b/key"), List.of(0, 1), 160);

    try (S3Gateway gateway = FixtureObjects.gateway(fs);
        S3Client s3 =
            S3GatewayTest.connect(
                "127.0.0.1:" + gateway.port(), fs.accessKeys().create("k", List.of("b"), false))) {
      for (String range : List.of("bytes=" + 160 * SLICE + "-", "bytes=0-")) {
        S3Exception refusal =
            assertThrows(
                S3Exception.class,
                () -> s3.getObjectAsBytes(b -> b.bucket("b").key("key").range(range)));
        assertEquals("DataLost", refusal.awsErrorDetails().errorCode());
        assertTrue(refusal.numAttempts() <= 2, refusal::toString);
      }

      fs.unlink(fs.resolve("/buckets/b").attr().inode(), "key");
      cluster
          .run("repair", "--from", cluster.address(), "--as", "/copy/key", "/buckets/b/key")
          .mustSucceed();
      assertArrayEquals(content, read("/buckets/b" + OLD_VERSION));
    }
  }

  @Test
  void theCompactorLeavesALostChunkAlone() throws Exception {
    start(1, "mirror-2");
    put(fs, "/f", "mirror-2", bytes(SLICE));
    spoil(chunkOf("/f"), List.of(0, 1), 0);
    fs.setPolicy(fs.resolve("/f").attr().inode(), "mirror-3");

    assertEquals(0, new Compactor(fs).round(() -> true));
    assertNull(read("/f"));
  }
}
