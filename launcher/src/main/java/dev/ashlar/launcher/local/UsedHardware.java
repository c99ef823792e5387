package dev.ashlar.launcher.local;

import dev.ashlar.cli.FailedException;
import dev.ashlar.cli.fill.UsedData;
import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.protocol.RealWorld;
import dev.ashlar.protocol.internal.concurrent.Deadline;
import dev.ashlar.protocol.message.AdminRequest;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;

/**
 * The disks of {@code up --used}. They are unequal, and at its first start one server has an extra
 * disk. That old disk stands in for the server's first disk until the cluster is half filled.
 */
final class UsedHardware {
  static final String SERVER = "server-1";

  private static final long SEED = 1;
  private static final Duration TIMEOUT = Duration.ofSeconds(60);

  private UsedHardware() {}

  static Path oldDisk(ClusterDirectory directory) {
    return directory.disk(SERVER, 0);
  }

  static void prepare(AshlarFileSystem fs, ClusterDirectory directory, ClusterSettings settings)
      throws IOException, InterruptedException {
    int disks = settings.servers() * (settings.disks() + (settings.each().hasSsds() ? 1 : 0)) + 1;
    if (!Deadline.await(
        TIMEOUT,
        () ->
            fs.admin().status().disks().stream().filter(d -> d.state().equals("up")).count()
                == disks)) {
      throw new FailedException("Not all disks are in service: see 'ashlar disk list'");
    }
    String oldDisk = SERVER + ":" + oldDisk(directory);
    String newDisk = SERVER + ":" + directory.disk(SERVER, 1);
    var _ =
        fs.admin().administer(new AdminRequest.ChangeDisk(AdminRequest.DiskChange.DRAIN, newDisk));
    var _ =
        UsedData.prepare(
            fs,
            RealWorld.INSTANCE,
            SEED,
            () -> {
              var _ =
                  fs.admin()
                      .administer(
                          new AdminRequest.ChangeDisk(AdminRequest.DiskChange.RESUME, newDisk));
              var _ =
                  fs.admin()
                      .administer(
                          new AdminRequest.ChangeDisk(AdminRequest.DiskChange.FAIL, oldDisk));
              // While a failed disk is registered, df also counts what fits with less parity.
              var _ =
                  fs.admin()
                      .administer(
                          new AdminRequest.ChangeDisk(AdminRequest.DiskChange.REMOVE, oldDisk));
            });
  }
}
