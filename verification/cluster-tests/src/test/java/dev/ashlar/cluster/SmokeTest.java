package dev.ashlar.cluster;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.http.HttpServer;
import dev.ashlar.protocol.RealWorld;
import dev.ashlar.s3.S3Gateway;
import dev.ashlar.s3.rules.StorageClasses;
import dev.ashlar.testing.Seed;
import dev.ashlar.volume.attachment.AttachedVolume;
import dev.ashlar.volume.catalog.VolumeRef;
import dev.ashlar.volume.lifecycle.VolumeService;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.InstantSource;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import software.amazon.awssdk.core.sync.RequestBody;
import software.amazon.awssdk.services.s3.S3Client;

/** The one cluster of the default suite, with real sockets, disks and fsync. */
class SmokeTest {
  private static final int BYTES = 3 << 20;
  private static final long VOLUME_MEMORY = 32 << 20;
  private static final VolumeRef VOLUME = new VolumeRef("volume", "");

  @Test
  void fileObjectAndVolumeSurviveTwoLossesWithARebuildBetween(@TempDir Path dir)
      throws IOException {
    byte[] content = new byte[BYTES];
    Seed.random().nextBytes(content);
    try (InProcessCluster cluster = new InProcessCluster(dir, 1, 3)) {
      cluster.start();
      try (AshlarFileSystem fs = cluster.connect();
          S3Gateway gateway = gateway(fs);
          S3Client s3 =
              S3GatewayTest.connect(
                  "127.0.0.1:" + gateway.port(), fs.accessKeys().create("key", List.of(), false))) {
        VolumeService volumes =
            new VolumeService(fs, RealWorld.INSTANCE, "test", Duration.ofMinutes(1));
        cluster
            .run("put", Files.write(dir.resolve("in"), content).toString(), "/file")
            .mustSucceed();
        s3.createBucket(b -> b.bucket("bucket"));
        s3.putObject(b -> b.bucket("bucket").key("object"), RequestBody.fromBytes(content));
        volumes.create(VOLUME, BYTES, "");
        try (AttachedVolume volume = volumes.attach(VOLUME, () -> VOLUME_MEMORY)) {
          volume.write(0, ByteBuffer.wrap(content));
        }

        // Every chunk has a block on each of the three servers, and survives the loss of one.
        cluster.stopServer(1);
        LocalCluster.deleteTree(dir.resolve("servers/server-1"));
        cluster.start();
        cluster.run("wait-healthy", "--data-only").mustSucceed();
        cluster.stopServer(2);

        cluster.run("get", "/file", dir.resolve("out").toString()).mustSucceed();
        assertArrayEquals(content, Files.readAllBytes(dir.resolve("out")));
        assertArrayEquals(
            content, s3.getObjectAsBytes(b -> b.bucket("bucket").key("object")).asByteArray());
        try (AttachedVolume volume = volumes.attachReadOnly(VOLUME, () -> VOLUME_MEMORY)) {
          ByteBuffer read = ByteBuffer.allocate(BYTES);
          volume.read(0, read);
          assertArrayEquals(content, read.array());
        }
      }
    }
  }

  private static S3Gateway gateway(AshlarFileSystem fs) throws IOException {
    S3Gateway.Settings settings =
        new S3Gateway.Settings(
            new InetSocketAddress(InetAddress.getLoopbackAddress(), 0),
            "/buckets",
            "",
            null,
            Duration.ofHours(1),
            HttpServer.Limits.DEFAULT,
            false,
            StorageClasses.NONE);
    return new S3Gateway(fs, settings, InstantSource.system(), (_, _, _, _) -> {});
  }
}
