package dev.ashlar.torture;

import dev.ashlar.cli.fill.SpacePromise;
import dev.ashlar.cli.fill.UsedData;
import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.protocol.DiskName;
import dev.ashlar.protocol.RealWorld;
import dev.ashlar.protocol.message.AdminRequest;
import dev.ashlar.protocol.message.ClusterStatus;
import java.io.IOException;
import java.io.PrintStream;
import java.util.List;
import java.util.Random;

/**
 * The start of a torture run with a used cluster. It writes the {@link UsedData}, and checks the
 * {@link SpacePromise} before the workload begins. Not thread-safe.
 */
record UsedStart(
    TortureCluster cluster, AshlarFileSystem files, Health health, Random random, PrintStream out) {

  void run(long seed) throws IOException {
    UsedData data =
        UsedData.prepare(files, RealWorld.INSTANCE, seed, () -> replaceDisk(pickServer()));
    log("the cluster is " + UsedData.percentFull(files.statfs()) + "% full");
    checkPromise(data);
    data.shrinkTo(UsedData.PERCENT);
  }

  /** Fails a disk or a server under the full cluster, and repairs it. */
  private void checkPromise(UsedData data) throws IOException {
    SpacePromise promise = new SpacePromise(data);
    ServerProcess victim = pickServer();
    boolean wholeServer = random.nextBoolean();
    List<Disk> lost = wholeServer ? victim.disks() : List.of(victim.faultDisk());
    long[] ids = ids(lost);
    promise.expectLoss(ids);
    if (wholeServer) {
      log(victim.name() + " stays away");
      victim.kill();
    } else {
      log("a disk of " + victim.name() + " is dead");
      var _ =
          files
              .admin()
              .administer(
                  new AdminRequest.ChangeDisk(AdminRequest.DiskChange.FAIL, DiskName.id(ids[0])));
    }
    health.awaitDown(lost.size());
    promise.checkDuringFailure();
    log("the clients have kept their space");
    if (wholeServer) {
      cluster.start();
    } else {
      replaceDisk(victim);
    }
    health.awaitFullRedundancy(() -> {});
    promise.checkRecovery();
    log("the cluster has recovered");
  }

  private long[] ids(List<Disk> disks) throws IOException {
    List<String> paths = disks.stream().map(disk -> disk.data().toString()).toList();
    return files.admin().status().disks().stream()
        .filter(disk -> paths.contains(disk.path()) && disk.state().equals("up"))
        .mapToLong(ClusterStatus.Disk::id)
        .toArray();
  }

  private void replaceDisk(ServerProcess server) throws IOException {
    server.destroy(List.of(server.faultDisk()), random);
    server.start();
    health.acceptBlankDisks();
  }

  private ServerProcess pickServer() {
    return cluster.servers().get(random.nextInt(cluster.servers().size()));
  }

  private void log(String message) {
    out.println("used cluster  " + message);
    out.flush();
  }
}
