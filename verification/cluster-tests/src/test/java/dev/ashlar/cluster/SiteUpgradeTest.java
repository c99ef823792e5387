package dev.ashlar.cluster;

import static dev.ashlar.cluster.StoreFixture.BLOCK;
import static dev.ashlar.cluster.StoreFixture.MEMORY;
import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.client.AccessKeys;
import dev.ashlar.http.HttpServer;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.message.KeyLimits;
import dev.ashlar.s3.S3Gateway;
import dev.ashlar.s3.rules.StorageClasses;
import dev.ashlar.volume.attachment.AttachedVolume;
import dev.ashlar.volume.catalog.VolumeRef;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.InstantSource;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import software.amazon.awssdk.core.sync.RequestBody;
import software.amazon.awssdk.services.s3.S3Client;

/**
 * Upgrades two sites of the last release in either order. The present program takes over a job for
 * a directory, a bucket with versions, its key and the volumes.
 */
@Tag("slow")
final class SiteUpgradeTest {
  private static final String RELEASE = "0.7.0";
  private static final String BUCKET = "bucket";
  private static final int BLOCKS = 256;

  @TempDir Path dir;
  private final int[] tags = new int[BLOCKS];
  private final Map<String, String> textsByVersion = new HashMap<>();
  private int changes;
  private ReleasedSite first;
  private ReleasedSite second;
  private AccessKeys.Created key;

  @BeforeEach
  void startAJobOfTheRelease() throws IOException {
    first = new ReleasedSite(RELEASE, dir.resolve("first"));
    second = new ReleasedSite(RELEASE, dir.resolve("second"));
    first.awaitDisks();
    second.awaitDisks();
    key = first.fs.accessKeys().create("all", List.of(), false, KeyLimits.NONE);
    withS3(
        first,
        s3 -> {
          s3.createBucket(b -> b.bucket(BUCKET));
          s3.putBucketVersioning(
              b -> b.bucket(BUCKET).versioningConfiguration(v -> v.status("Enabled")));
        });
    first.run("mkdir -p /data/d0");
    for (String volume : List.of("vm", "spare")) {
      first.volumes().create(VolumeRef.parse(volume), (long) BLOCKS * BLOCK, "");
    }
    try (AttachedVolume volume = first.volumes().attach(VolumeRef.parse("vm"), MEMORY)) {
      StoreFixture.write(volume, tags, 0, BLOCKS, 999);
    }
    change(first);
    first.released(replicate("/data /buckets --volumes --s3-keys --lock=1h"));
    assertContent(second);
  }

  @AfterEach
  void stopAll() {
    Stream.of(first, second).filter(Objects::nonNull).forEach(ReleasedSite::close);
  }

  @Test
  void copyIsUpgradedFirst() throws IOException {
    upgradeInTurn(second, first);
  }

  @Test
  void sourceIsUpgradedFirst() throws IOException {
    upgradeInTurn(first, second);
  }

  private void upgradeInTurn(ReleasedSite early, ReleasedSite late) throws IOException {
    early.upgrade();
    roundOfTheRelease();
    round();
    if (early.equals(first)) { // only an upgraded site keeps a removed volume
      first.run("volume rm spare");
      round();
      first.run("volume undelete spare");
    }
    first.run(replicate("--switch"));
    assertReadOnly(first);
    change(second);
    first.run(replicate("--back"));
    assertContent(first);
    round();

    late.upgrade();
    round();
    second.run("replication promote site");
    change(second);
    first.run(replicate("--back"));
    assertContent(first);
    round();
    first.run("fsck --verify");
    second.run("fsck --verify");
  }

  /** The release's program cannot copy converted volumes, and must leave them as they are. */
  private void roundOfTheRelease() throws IOException {
    int[] before = tags.clone();
    change(first);
    Shell.Result failed = first.attemptReleased(replicate(""));

    assertNotEquals(0, failed.exit(), failed::toString);
    verifyVolume(second, before);
  }

  private void round() throws IOException {
    change(first);
    String said = first.run(replicate(""));
    assertTrue(said.matches("(?s).*\\([.\\d]{1,4} KiB of data.*"), said); // not the volume's 1 MiB
    assertContent(second);
    assertReadOnly(second);
    first.settle();
    second.settle();
  }

  private static void verifyVolume(ReleasedSite site, int[] expected) throws AshlarException {
    try (AttachedVolume volume = site.volumes().attachReadOnly(VolumeRef.parse("vm"), MEMORY)) {
      StoreFixture.verify(volume, expected, "vm");
    }
  }

  private String replicate(String options) {
    return ("replicate --job=site --to=" + second.cluster.address() + " " + options).strip();
  }

  /** Replaces a directory and an object, deletes another object, and writes to the volume. */
  private void change(ReleasedSite site) throws IOException {
    site.run("rm -r /data/d" + changes++);
    site.run("mkdir /data/d" + changes);
    Path local = Files.write(dir.resolve("local"), FixtureFiles.bytes(changes, BLOCK));
    site.run("put " + local + " /data/d" + changes + "/file");
    try (AttachedVolume volume = site.volumes().attach(VolumeRef.parse("vm"), MEMORY)) {
      StoreFixture.write(volume, tags, changes, 1, changes);
    }
    withS3(
        site,
        s3 -> {
          for (String name : List.of("replaced", "only/" + changes)) {
            String text = name + changes;
            textsByVersion.put(
                s3.putObject(b -> b.bucket(BUCKET).key(name), RequestBody.fromString(text))
                    .versionId(),
                text);
          }
          s3.deleteObject(b -> b.bucket(BUCKET).key("only/" + (changes - 1)));
        });
  }

  private void assertContent(ReleasedSite site) throws IOException {
    assertEquals("d" + changes, site.run("ls /data").strip().replace("/", ""));
    assertArrayEquals(
        FixtureFiles.bytes(changes, BLOCK), site.attempt("cat /data/d" + changes + "/file").out());
    verifyVolume(site, tags);
    withS3(
        site,
        s3 -> {
          assertEquals(
              List.of("only/" + changes, "replaced"),
              s3.listObjectsV2(b -> b.bucket(BUCKET)).contents().stream()
                  .map(object -> object.key())
                  .toList());
          var versions = s3.listObjectVersions(b -> b.bucket(BUCKET));
          assertEquals(changes, versions.deleteMarkers().size());
          assertEquals(textsByVersion.size(), versions.versions().size());
          for (var version : versions.versions()) {
            assertEquals(
                textsByVersion.get(version.versionId()),
                s3.getObjectAsBytes(
                        b -> b.bucket(BUCKET).key(version.key()).versionId(version.versionId()))
                    .asUtf8String());
          }
        });
  }

  private static void assertReadOnly(ReleasedSite site) {
    String refusal = site.attempt("mkdir /data/new").err();
    assertTrue(refusal.contains("read-only"), refusal);
  }

  private void withS3(ReleasedSite site, Consumer<S3Client> requests) throws IOException {
    try (S3Gateway gateway =
            new S3Gateway(
                site.fs,
                new S3Gateway.Settings(
                    new InetSocketAddress(InetAddress.getLoopbackAddress(), 0),
                    "/buckets",
                    "",
                    null,
                    Duration.ofHours(1),
                    HttpServer.Limits.DEFAULT,
                    false,
                    StorageClasses.NONE),
                InstantSource.system(),
                (_, _, _, _) -> {});
        S3Client s3 = S3GatewayTest.connect("127.0.0.1:" + gateway.port(), key)) {
      requests.accept(s3);
    }
  }
}
