package dev.ashlar.cluster;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.protocol.FeatureLevel;
import dev.ashlar.protocol.RealWorld;
import dev.ashlar.volume.attachment.AttachedVolume;
import dev.ashlar.volume.catalog.VolumeRef;
import dev.ashlar.volume.files.LogHead;
import dev.ashlar.volume.lifecycle.VolumeService;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Map;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Opens the cluster that {@code compat/make-level-7.sh} has stored, with all that it holds. */
@Tag("extended")
final class WholeClusterTest {
  @TempDir Path dir;
  private final Map<String, int[]> states = FixtureVolumes.family().states;
  private InProcessCluster cluster;
  private AshlarFileSystem fs;
  private VolumeService volumes;

  @BeforeEach
  void unpack() throws IOException {
    StoredCluster.unpack("level-7", dir, true);
    states.put("copy", states.get("vm").clone());
    cluster = new InProcessCluster(dir, 1, 3).empty();
    fs = cluster.connect();
    volumes = new VolumeService(fs, RealWorld.INSTANCE, "test", Duration.ofSeconds(30));
  }

  @AfterEach
  void stop() {
    fs.close();
    cluster.close();
  }

  @Test
  void opensWholeBeforeAndAfterTheUpgrade() throws IOException {
    // Without its store, the master must read its snapshot and the increments.
    LocalCluster.deleteTree(cluster.masterDir(1).resolve("live"));
    cluster.startMaster(1); // it cannot recover the journal before the servers run
    assertEquals(1, fs.admin().journals().size());
    cluster.start();
    verifyAndGoOn(FeatureLevel.PREVIOUS);

    run("upgrade");
    verifyAll();
    VolumeSite.settle(cluster);
    verifyAndGoOn(FeatureLevel.LATEST);
    verifyAll();
  }

  @Test
  void disksAloneRestoreIt() throws IOException {
    LocalCluster.deleteTree(dir.resolve("masters"));
    StoredCluster.recoverFromDisks(cluster);
    cluster.start();
    run("metadata accept --yes");
    verifyAndGoOn(FeatureLevel.PREVIOUS);
  }

  private void verifyAndGoOn(int level) throws IOException {
    assertEquals(level, fs.featureLevel());
    verifyAll();

    FixtureFiles.put(fs, "added", FixtureFiles.bytes(level, 150_000), "");
    run("cp /added /a/added-" + level);
    run("replicate /a --as=/replica --to=" + cluster.address());
    FixtureFiles.expect(fs, "replica/added-" + level, FixtureFiles.bytes(level, 150_000));
    for (String name : new String[] {"vm", "clone"}) {
      try (AttachedVolume volume = volumes.attach(VolumeRef.parse(name), StoreFixture.MEMORY)) {
        StoreFixture.write(volume, states.get(name), level, 2, 1_000 + level);
      }
    }
    run("replicate --volume=vm --as=copy --to=" + cluster.address());
    states.put("copy", states.get("vm").clone());
    verifyVolumes();
  }

  private void verifyAll() throws IOException {
    InProcessCluster.await("the journal's recovery", () -> fs.admin().journals().isEmpty());
    FixtureJournal.verify(fs);
    FixtureFiles.expect(fs, "journaled-before", FixtureJournal.content());
    FixtureFiles.verify(fs, 6);
    assertEquals("stolen", fs.admin().revocations().getFirst().name());
    for (String copy : new String[] {"a/.snapshots/first", "replica"}) {
      FixtureFiles.expect(fs, copy + "/b/hard", FixtureFiles.bytes(6, 160_000));
    }
    assertTrue(cluster.run("mkdir", "/replica/new").err().contains("read-only"));
    assertTrue(run("quota list").contains("/a"));
    verifyVolumes();

    assertThrows(IOException.class, () -> FixtureFiles.expect(fs, "lost", new byte[0]));
    String fsck = run("fsck --verify");
    assertTrue(fsck.contains("/lost") && fsck.contains("accepted"), fsck);
    String health = cluster.run("health").out();
    assertFalse(health.contains("DATA_LOST"), health);
  }

  private void verifyVolumes() throws IOException {
    for (Map.Entry<String, int[]> state : states.entrySet()) {
      VolumeRef name = VolumeRef.parse(state.getKey());
      assertTrue(
          LogHead.read(volumes.attacher().catalog().access(name, volumes.identity(name)))
              .base()
              .hasStore());
      try (AttachedVolume volume = volumes.attachReadOnly(name, StoreFixture.MEMORY)) {
        StoreFixture.verify(volume, state.getValue(), state.getKey());
      }
    }
  }

  private String run(String line) {
    return StoredCluster.run(cluster, line);
  }
}
