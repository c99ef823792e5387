package dev.ashlar.cluster;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.transfer.Change;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.RealWorld;
import dev.ashlar.replication.site.SiteAccess;
import dev.ashlar.replication.site.SiteReplication;
import dev.ashlar.torture.Await;
import dev.ashlar.volume.attachment.AttachedVolume;
import dev.ashlar.volume.catalog.Catalog;
import dev.ashlar.volume.catalog.VolumeRef;
import dev.ashlar.volume.lifecycle.VolumeService;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** A job for the 30 volumes of a site, as the processes of two hosts run it. */
@Tag("slow")
class SiteServiceTest {
  private static final int VOLUMES = 30;

  private static LocalCluster first;
  private static LocalCluster second;

  @BeforeAll
  static void start() throws IOException {
    first = LocalCluster.startEmpty(1, 3, "rs-2-1");
    second = LocalCluster.startEmpty(1, 3, "rs-2-1");
    try (AshlarFileSystem fs = first.connect()) {
      fs.mkdirs("/home", 0755);
      for (int i = 0; i < VOLUMES; i++) {
        volumes(fs).create(VolumeRef.parse("vm" + i), 4L << 40, "");
        write(fs, "vm" + i, i);
      }
    }
    first
        .run("replicate", "--job", "site", "/home", "--volumes", "--to", second.address())
        .mustSucceed();
  }

  @AfterAll
  static void stop() throws IOException {
    try (var _ = first) {
      second.close();
    }
  }

  private static VolumeService volumes(AshlarFileSystem fs) {
    return new VolumeService(fs, RealWorld.INSTANCE, "the test", Duration.ofSeconds(30));
  }

  private static void write(AshlarFileSystem fs, String name, int value) throws IOException {
    try (AttachedVolume volume = volumes(fs).attach(VolumeRef.parse(name), () -> 8 << 20)) {
      volume.write(3L << 40, ByteBuffer.allocate(64 << 10).putInt(0, value));
      volume.flush();
    }
  }

  private static int read(AshlarFileSystem fs, String name) throws IOException {
    ByteBuffer bytes = ByteBuffer.allocate(4_096);
    try (AttachedVolume volume = volumes(fs).attachReadOnly(VolumeRef.parse(name), () -> 8 << 20)) {
      volume.read(3L << 40, bytes);
    }
    return bytes.getInt(0);
  }

  @Test
  void idleRoundReadsNoDataAndNeedsFewLogEntries() throws IOException {
    try (AshlarFileSystem here = first.connect();
        AshlarFileSystem there = second.connect()) {
      SiteReplication job =
          new SiteReplication(
              new SiteAccess(here, RealWorld.INSTANCE, "the test", _ -> {}),
              new SiteAccess(there, RealWorld.INSTANCE, "the test", _ -> {}),
              "site",
              new SiteReplication.Listener() {
                @Override
                public void notice(String line) {}

                @Override
                public void progress(Change change) {}
              });
      // Both clusters first absorb the new snapshots, after which each volume is compared once
      // more.
      Await.until(
          "the clusters' own jobs have ended",
          VolumeRig.LIMIT,
          () -> isAbsorbed(here) && isAbsorbed(there));
      var _ = job.round(false, false);
      long reads = here.stats().blockReads() + there.stats().blockReads();
      long entries = Long.MAX_VALUE;
      for (int i = 0; i < 3; i++) { // the clusters' own jobs add entries at times
        long before = applied(here) + applied(there);
        var _ = job.round(false, false);
        entries = Math.min(entries, applied(here) + applied(there) - before);
      }
      System.out.println("An idle round takes " + entries + " log entries at both sites");
      assertEquals(reads, here.stats().blockReads() + there.stats().blockReads());
      assertTrue(entries < 2 * VOLUMES, entries + " entries");
    }
  }

  private static boolean isAbsorbed(AshlarFileSystem fs) throws AshlarException {
    return StoreFixture.isAbsorbed(new Catalog(fs, RealWorld.INSTANCE));
  }

  private static long applied(AshlarFileSystem fs) throws AshlarException {
    return fs.admin().status().masters().getFirst().applied();
  }

  @Test
  void secondProcessTakesOverFromAFrozenOneAndHealthNamesWhatIsNotCopied(@TempDir Path dir)
      throws IOException {
    String command = "exec ./ashlar replicate --job site --every 1s --to " + second.address();
    try (VolumeRig rig = VolumeShell.rig(first, dir);
        AshlarFileSystem here = first.connect();
        AshlarFileSystem there = second.connect()) {
      VolumeRig.Job one = rig.background(command);
      one.awaitOutput("Replicated");
      VolumeRig.Job two = rig.background(command);
      two.awaitOutput("standing by");
      one.signal("STOP");
      write(here, "vm7", 70);
      volumes(here).create(VolumeRef.parse("added"), 4L << 40, "");
      write(here, "added", 71);
      Await.until(
          "the second process has sent both volumes",
          VolumeRig.LIMIT,
          () ->
              there.snapshots().siteJobs().getFirst().member("added").isPresent()
                  && read(there, "added") == 71);
      assertEquals(70, read(there, "vm7"));
      one.signal("CONT");
      one.awaitOutput("standing by");

      here.mkdirs("/forgotten/inner", 0755);
      Await.until(
          "health names it",
          VolumeRig.LIMIT,
          () -> first.run("health").out().contains("No job copies /forgotten"));
      first.run("acknowledge", "DATA_NOT_COPIED").mustSucceed();
      System.out.println(
          Files.readString(Path.of("/proc/" + two.process().pid() + "/status"))
              .lines()
              .filter(line -> line.startsWith("VmHWM"))
              .findFirst()
              .orElseThrow());
    }
  }
}
