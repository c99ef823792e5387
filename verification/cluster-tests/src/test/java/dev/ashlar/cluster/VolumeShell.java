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
}
