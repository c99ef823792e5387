package dev.ashlar.cluster;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.List;

/** Provides the program as {@code ./ashlar} to the scripts of a {@link VolumeRig}. */
final class VolumeShell {
  private VolumeShell() {}

  /** Logs, temporary files and mappings stay in the scratch directory. */
  static VolumeRig rig(LocalCluster cluster, Path dir) throws IOException {
    List<String> command = Shell.command("help");
    command.removeLast();
    String program = "'" + String.join("' '", command) + "'";
    Path script = dir.resolve("ashlar");
    Files.createDirectory(dir.resolve("tmp"));
    Files.writeString(
        script,
        "#!/bin/sh\nd='"
            + dir
            + "'\nexport HOME=$d TMPDIR=$d/tmp ASHLAR_MAPPINGS=$d/m ASHLAR_CLUSTER="
            + cluster.address()
            + "\nexec "
            + program
            + " \"$@\"\n");
    Files.setPosixFilePermissions(script, PosixFilePermissions.fromString("rwx------"));
    return new VolumeRig(cluster, dir);
  }

  /** Adds the program {@code HOST/ashlar} for each host, with mappings of its own. */
  static void addHosts(VolumeRig rig, String... hosts) {
    for (String host : hosts) {
      rig.sh(
          "mkdir %1$s; sed 's|=$d/m |=$d/%1$s/m |' ashlar > %1$s/ashlar; chmod +x %1$s/ashlar"
              .formatted(host));
    }
  }

  /** Also removes the mappings of a host whose processes a test has frozen. */
  static void unmapAll(VolumeRig rig, String... hosts) {
    for (String host : hosts) {
      rig.sh(
          """
          compgen -G '%1$s/m/*/mapping.properties' || exit 0
          mapped=$(%1$s/ashlar volume mapped --json)
          jq '.[] | .pid, .gatewayPid | numbers' <<< "$mapped" | xargs -r kill -CONT
          jq -r '.[] | .device // .name' <<< "$mapped" | xargs -r -n 1 %1$s/ashlar volume unmap --force
          """
              .formatted(host));
    }
  }
}
