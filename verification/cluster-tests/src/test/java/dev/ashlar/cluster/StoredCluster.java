package dev.ashlar.cluster;

import dev.ashlar.linux.BootId;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import java.util.zip.ZipEntry;
import java.util.zip.ZipInputStream;

/** The cluster directories that the scripts in {@code compat} have stored after a kill -9. */
final class StoredCluster {
  private StoredCluster() {}

  /**
   * @param rebooted whether the stores must be rebuilt from snapshots and logs, or are used as is
   */
  static void unpack(String name, Path dir, boolean rebooted) throws IOException {
    String boot = rebooted ? new UUID(0, 0).toString() : BootId.read();
    try (ZipInputStream zip =
        new ZipInputStream(StoredCluster.class.getResourceAsStream("/compat/" + name + ".zip"))) {
      for (ZipEntry entry = zip.getNextEntry(); entry != null; entry = zip.getNextEntry()) {
        Path path = dir.resolve(entry.getName());
        if (entry.isDirectory()) {
          Files.createDirectories(path);
        } else {
          Files.copy(zip, path);
        }
        if (path.endsWith("boot")) {
          Files.writeString(path, Files.readString(path).replaceFirst("[-0-9a-f]{36}", boot));
        }
      }
    }
  }

  /**
   * Starts the three chunk servers, and fills the directory of the only master from their disks.
   */
  static void recoverFromDisks(InProcessCluster cluster) throws IOException {
    List<String> servers = new ArrayList<>();
    for (int server = 1; server <= 3; server++) {
      cluster.startServer(server);
      servers.add(cluster.serverAddress(server));
    }
    run(
        cluster,
        "metadata recover --servers=%s --dir=%s"
            .formatted(String.join(",", servers), cluster.masterDir(1)));
  }

  /** Runs a command in this JVM, and returns its output. It must succeed. */
  static String run(InProcessCluster cluster, String line) {
    String[] arguments = (line + " --cluster=" + cluster.address()).split(" ", -1);
    return CommandRun.of(Map.of(), new byte[0], arguments).asText().mustSucceed().out();
  }
}
