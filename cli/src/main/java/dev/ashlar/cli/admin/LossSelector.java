package dev.ashlar.cli.admin;

import dev.ashlar.cli.Program;
import dev.ashlar.cli.UsageException;
import dev.ashlar.client.ClusterAdmin;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.DiskName;
import dev.ashlar.protocol.message.ClusterStatus;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;

/** One argument of {@code risk --lose}: a server, a failure domain or a disk. */
record LossSelector(String kind, String name) {
  static LossSelector parse(String text) throws UsageException {
    String[] parts = text.split("=", 2);
    if (parts.length < 2
        || parts[1].isEmpty()
        || !Set.of("server", "domain", "disk").contains(parts[0])) {
      throw new UsageException(
          "--lose takes server=NAME, domain=NAME or disk=ID, not '" + text + "'");
    }
    return new LossSelector(parts[0], parts[1]);
  }

  /** Returns the selected disks. An unknown name is an error, so a typo cannot pass as safe. */
  List<ClusterStatus.Disk> disks(ClusterStatus status, ClusterAdmin admin) throws UsageException {
    if (kind.equals("disk")) {
      try {
        long id = diskId(status, admin);
        return status.disks().stream().filter(disk -> disk.id() == id).toList();
      } catch (AshlarException e) {
        throw new UsageException(Program.explain(e), e);
      }
    }
    Set<String> servers =
        status.servers().stream()
            .filter(server -> name.equals(kind.equals("server") ? server.name() : server.domain()))
            .map(ClusterStatus.Server::name)
            .collect(Collectors.toSet());
    if (servers.isEmpty()) {
      throw new UsageException(
          "There is no %s '%s': 'ashlar status' lists the names".formatted(kind, name));
    }
    return status.disks().stream().filter(disk -> servers.contains(disk.server())).toList();
  }

  private long diskId(ClusterStatus status, ClusterAdmin admin) throws AshlarException {
    for (ClusterStatus.Disk disk : status.disks()) {
      if (name.equals(disk.server() + ":" + disk.path())) {
        return disk.id();
      }
    }
    return DiskName.resolve(
        DiskOperand.resolve(name, admin),
        status.disks().stream().map(ClusterStatus.Disk::id).toList());
  }
}
