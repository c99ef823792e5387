package dev.ashlar.host.server;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;

/**
 * Tells a physical machine from a virtual one. A hypervisor can pause its guest together with all
 * of the guest's clocks, so no lease is safe there.
 */
final class Processor {
  private Processor() {}

  /** False if in doubt. */
  static boolean isPhysical() {
    try {
      return isPhysical(Files.readString(Path.of("/proc/cpuinfo"), ISO_8859_1));
    } catch (IOException e) {
      return false;
    }
  }

  /** Only x86 processors have the line "flags", which names a hypervisor. */
  static boolean isPhysical(String cpuinfo) {
    List<String> flags = cpuinfo.lines().filter(line -> line.startsWith("flags")).toList();
    return !flags.isEmpty() && flags.stream().noneMatch(line -> line.contains(" hypervisor"));
  }
}
