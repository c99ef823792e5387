package dev.ashlar.host.server;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HexFormat;
import java.util.stream.Stream;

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
    String name = read(root.resolve("proc/sys/kernel/hostname"));
    String machine = read(root.resolve("etc/machine-id"));
    if (name.isEmpty()) {
      return fallback;
    }
    return machine.isEmpty() ? name : name + "-" + HexFormat.of().toHexDigits(machine.hashCode());
  }

  private static String read(Path file) {
    try (Stream<String> lines = Files.lines(file)) {
      return lines.findFirst().orElse("").strip();
    } catch (IOException | UncheckedIOException e) {
      return "";
    }
  }
}
