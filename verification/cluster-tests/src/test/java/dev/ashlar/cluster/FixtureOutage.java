package dev.ashlar.cluster;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.Compactor;
import dev.ashlar.client.FileHandle;
import dev.ashlar.client.OpenMode;
import dev.ashlar.master.placement.Placement;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.NarrowPolicy;
import dev.ashlar.protocol.internal.health.HealthReason;
import dev.ashlar.protocol.message.ClusterStatus;
import dev.ashlar.protocol.message.MasterRequest.DiskReport;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;

/** The steps of tests that write while a server is away. */
final class FixtureOutage {
  private FixtureOutage() {}

  /** Starts an empty cluster of three servers with small disks, at rs-4-2. */
  static InProcessCluster startSmall(Path dir, int disksPerServer, int diskMib) throws IOException {
    InProcessCluster cluster = new InProcessCluster(dir, 1, 3).empty();
    cluster.layout(disksPerServer, "rs-4-2");
    cluster.diskBytes((long) diskMib << 20);
    cluster.start();
    return cluster;
  }

  /**
   * Waits until the leader knows roughly how full each disk is. It chooses codes by the last
   * heartbeats, and a writer can fill the last space of small disks between two of those.
   */
  static void awaitReportedFill(InProcessCluster cluster, AshlarFileSystem fs) {
    InProcessCluster.await(
        "the disks to report their fill",
        () -> {
          Map<Long, Long> reported =
              fs.admin().status().disks().stream()
                  .filter(disk -> !disk.state().equals("failed"))
                  .collect(Collectors.toMap(ClusterStatus.Disk::id, ClusterStatus.Disk::usedBytes));
          return cluster.servers().stream()
              .flatMap(server -> server.disks().stream())
              .filter(disk -> reported.containsKey(disk.disk()))
              .allMatch(disk -> disk.usedBytes() - reported.get(disk.disk()) <= toleratedLag(disk));
        });
  }

  private static long toleratedLag(DiskReport disk) {
    return Math.max(1 << 20, (disk.freeBytes() - Placement.MIN_FREE_BYTES) / 6);
  }

  static void stopForMaintenance(InProcessCluster cluster, int server) {
    cluster.run("server", "maintenance", "server-" + server).mustSucceed();
    cluster.stopServer(server);
  }

  /** Brings a server back, and returns all data to its policy. */
  static void resumeAndReencode(
      InProcessCluster cluster, int server, AshlarFileSystem fs, Compactor compactor)
      throws IOException {
    cluster.start();
    cluster.run("server", "resume", "server-" + server).mustSucceed();
    InProcessCluster.await(
        "all narrow data to be re-encoded",
        () -> {
          var _ = compactor.restorePolicies(() -> true);
          return !healthCodes(fs).contains("DATA_NARROW");
        });
  }

  /** Merging the extents of this file needs the exact policy, so it waits during an outage. */
  static void putFragmented(AshlarFileSystem fs, String name, byte[] content) throws IOException {
    long inode = FixtureFiles.put(fs, name, content, "").inode();
    for (int i = 0; i < 40; i++) {
      FileHandle piece = fs.open(inode, OpenMode.WRITE);
      fs.write(piece, i * 8_192L, ByteBuffer.wrap(content, 0, 4_096));
      fs.release(piece);
    }
  }

  /** Reclaims mostly dead chunks. Merging a file's extents waits for the policy, and fails. */
  static void reclaim(Compactor compactor) throws AshlarException {
    try {
      compactor.round(() -> true);
    } catch (AshlarException e) {
      if (NarrowPolicy.offeredBy(e).isEmpty()) {
        throw e;
      }
    }
  }

  static long storedBytes(AshlarFileSystem fs) throws AshlarException {
    var space = fs.statfs();
    return space.usableBytes() - space.usableFreeBytes();
  }

  static List<String> healthCodes(AshlarFileSystem fs) throws AshlarException {
    return fs.admin().health().reasons().stream().map(HealthReason::code).sorted().toList();
  }
}
