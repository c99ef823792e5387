package dev.ashlar.host.server;

import dev.ashlar.linux.ProcFs;
import java.nio.file.Path;
import java.util.HexFormat;

/** Names this machine, so that the masters know which chunk servers fail together. */
final class HostIdentity {
  private HostIdentity() {}

  /**
   * The host name and a hash of the machine id. Neither is unique alone: installers reuse names,
   * and cloned images share the id.
   *
   * @param fallback used if the system reports no host name
   */
  static String detect(Path root, String fallback) {
    String name = ProcFs.read(root.resolve("proc/sys/kernel/hostname"));
    String machine = ProcFs.read(root.resolve("etc/machine-id"));
    if (name.isEmpty()) {
      return fallback;
    }
    return machine.isEmpty() ? name : name + "-" + HexFormat.of().toHexDigits(machine.hashCode());
  }
}
