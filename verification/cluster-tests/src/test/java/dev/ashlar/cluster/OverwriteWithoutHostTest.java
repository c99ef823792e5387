package dev.ashlar.cluster;

import static dev.ashlar.cluster.FixtureOutage.awaitReportedFill;
import static dev.ashlar.cluster.FixtureOutage.reclaim;
import static dev.ashlar.cluster.FixtureOutage.resumeAndReencode;
import static dev.ashlar.cluster.FixtureOutage.startSmall;
import static dev.ashlar.cluster.FixtureOutage.stopForMaintenance;
import static dev.ashlar.cluster.FixtureOutage.storedBytes;
import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.Compactor;
import dev.ashlar.client.FileHandle;
import dev.ashlar.client.OpenMode;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.Policy;
import dev.ashlar.protocol.RealWorld;
import dev.ashlar.protocol.message.ClusterStatus;
import dev.ashlar.volume.attachment.AttachedVolume;
import dev.ashlar.volume.catalog.VolumeRef;
import dev.ashlar.volume.engine.VolumeConfig;
import dev.ashlar.volume.lifecycle.VolumeService;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Random;
import java.util.Set;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Clients of a well-filled cluster overwrite all their data, repeatedly, while a host is away. */
@Tag("slow")
class OverwriteWithoutHostTest {
  private static final int MIB = 1 << 20;
  private static final int FILE_BYTES = 8 * MIB;
  private static final int IMAGE_BYTES = 96 * MIB;
  private static final int PIECE_BYTES = 64 << 10;

  @TempDir Path dir;

  @Test
  void filesAreReplacedAndAVolumeAndAFileAreOverwrittenInPlace() throws Exception {
    try (InProcessCluster cluster = startSmall(dir, 4, 400);
        AshlarFileSystem fs = cluster.connect()) {
      VolumeService volumes =
          new VolumeService(fs, RealWorld.INSTANCE, "test", Duration.ofMinutes(1));
      VolumeRef name = new VolumeRef("disk", "");
      volumes.create(name, IMAGE_BYTES, "");
      byte[] image = FixtureFiles.bytes(-1, IMAGE_BYTES);
      long inode = FixtureFiles.put(fs, "image", image, "").inode();
      Compactor compactor = new Compactor(fs);
      int files = 0;
      try (AttachedVolume volume = volumes.attach(name, () -> VolumeConfig.DEFAULT_MEMORY_BYTES)) {
        volume.write(0, ByteBuffer.wrap(image));
        volume.flush();
        while (storedBytes(fs) < 0.75 * fs.statfs().usableBytes()) {
          FixtureFiles.put(fs, "f" + files++, FixtureFiles.bytes(-files, FILE_BYTES), "");
        }
        long free = fs.statfs().usableFreeBytes();
        long chunks = chunks(fs);
        stopForMaintenance(cluster, 3);

        for (int i = 0; i < files; i++) {
          FixtureFiles.put(fs, "f" + i, FixtureFiles.bytes(i, FILE_BYTES), "");
          awaitAtMostChunks(fs, chunks + 5);
          awaitReportedFill(cluster, fs);
        }
        Random random = new Random(91);
        for (long written = 0; written < free; written += 16 * MIB) {
          FileHandle file = fs.open(inode, OpenMode.WRITE);
          for (int i = 0; i < 16 * MIB / PIECE_BYTES; i++) {
            int at = random.nextInt(IMAGE_BYTES / PIECE_BYTES) * PIECE_BYTES;
            System.arraycopy(
                FixtureFiles.bytes(random.nextInt(), PIECE_BYTES), 0, image, at, PIECE_BYTES);
            fs.write(file, at, ByteBuffer.wrap(image, at, PIECE_BYTES));
            volume.write(at, ByteBuffer.wrap(image, at, PIECE_BYTES));
          }
          fs.release(file);
          volume.flush();
          reclaim(compactor);
          awaitReportedFill(cluster, fs);
        }
      }
      assertTrue(codesInUse(fs).stream().anyMatch(code -> Policy.parse(code).k() > 4));

      resumeAndReencode(cluster, 3, fs, compactor);
      for (int i = 0; i < files; i++) {
        FixtureFiles.expect(fs, "f" + i, FixtureFiles.bytes(i, FILE_BYTES));
      }
      FixtureFiles.expect(fs, "image", image);
      try (AttachedVolume volume =
          volumes.attachReadOnly(name, () -> VolumeConfig.DEFAULT_MEMORY_BYTES)) {
        ByteBuffer content = ByteBuffer.allocate(IMAGE_BYTES);
        volume.read(0, content);
        assertArrayEquals(image, content.array());
      }
    }
  }

  @Test
  void mirrorsGetOneParityBlockIfTwoCopiesDoNotFitAndReturnToTheirPolicy() throws Exception {
    try (InProcessCluster cluster = startSmall(dir, 4, 400);
        AshlarFileSystem fs = cluster.connect()) {
      int files = 0;
      while (storedBytes(fs) < 0.78 * fs.statfs().usableBytes()) {
        FixtureFiles.put(fs, "f" + files++, FixtureFiles.bytes(-files, FILE_BYTES), "mirror-2");
      }
      long free = fs.statfs().usableFreeBytes();
      stopForMaintenance(cluster, 3);

      for (int i = 0; i < 2 * files; i++) {
        FixtureFiles.put(fs, "f" + i % files, FixtureFiles.bytes(i, FILE_BYTES), "mirror-2");
        awaitAtMostChunks(fs, files + 5);
        awaitReportedFill(cluster, fs);
      }

      assertTrue(codesInUse(fs).contains("xor-7-1-64k-8128k"), codesInUse(fs).toString());
      assertTrue(fs.statfs().usableFreeBytes() <= 1.1 * free);
      resumeAndReencode(cluster, 3, fs, new Compactor(fs));
      assertEquals(Set.of("mirror-2"), codesInUse(fs));
      for (int i = 0; i < files; i++) {
        FixtureFiles.expect(fs, "f" + i, FixtureFiles.bytes(files + i, FILE_BYTES));
      }
    }
  }

  /** A writer could fill these small disks in the second that it takes to free replaced files. */
  private static void awaitAtMostChunks(AshlarFileSystem fs, long limit) {
    InProcessCluster.await("replaced files to be freed", () -> chunks(fs) <= limit);
  }

  private static long chunks(AshlarFileSystem fs) throws AshlarException {
    return fs.admin().status().groups().stream().mapToLong(ClusterStatus.Group::chunks).sum();
  }

  private static Set<String> codesInUse(AshlarFileSystem fs) throws AshlarException {
    return fs.admin().status().groups().stream()
        .filter(group -> group.chunks() > 0)
        .map(ClusterStatus.Group::policy)
        .collect(Collectors.toSet());
  }
}
