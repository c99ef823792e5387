package dev.ashlar.csi;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Uses stand-ins for mkfs.xfs, which refuse options as the releases of xfsprogs do. */
class XfsOptionsTest {
  private static final String PROFILE = "-c options=/usr/share/xfsprogs/mkfs/lts_5.15.conf";

  @TempDir Path dir;

  /**
   * @param refused a shell pattern for the arguments
   */
  private String optionsFor(String refused) throws IOException {
    Path mkfs = dir.resolve("mkfs");
    Files.writeString(
        mkfs, "#!/bin/sh\ncase \"$*\" in " + refused + ") exit 1 ;; *-N*) ;; *) exit 1 ;; esac\n");
    Files.setPosixFilePermissions(mkfs, PosixFilePermissions.fromString("rwx------"));
    return String.join(" ", FileSystems.compatibleXfsOptions(mkfs.toString(), "/dev/device"));
  }

  @Test
  void profileOfLinux515IsPreferred() throws IOException {
    assertEquals(PROFILE, optionsFor("*.conf*=0*"));
  }

  @Test
  void withoutTheProfileEachNewerFeatureIsTurnedOff() throws IOException {
    assertEquals("-m metadir=0 -n parent=0 -i exchange=0 -i nrext64=0", optionsFor("*.conf*"));
  }

  @Test
  void olderReleaseGetsOnlyTheOptionsThatItKnows() throws IOException {
    assertEquals("-i nrext64=0", optionsFor("*.conf* | *metadir* | *parent* | *exchange*"));
  }
}
