package dev.ashlar.cluster;

import static org.junit.jupiter.api.Assertions.assertEquals;

import dev.ashlar.testing.SourceTree;
import dev.ashlar.torture.Await;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Runs the Perl tests of the Proxmox plugin with taint checks, as Proxmox's daemons run it. */
@Tag("extended")
class ProxmoxTest extends MappingHostsFixture {
  private static final Path PLUGIN = SourceTree.ROOT.resolve("interfaces/proxmox");

  /** The files of a planted bug come first. */
  private static final Path PATCHED =
      SourceTree.ROOT
          .resolve(System.getProperty("ashlar.planted", ""))
          .resolve("interfaces/proxmox");

  private static final Duration LIMIT = Duration.ofMinutes(20);

  ProxmoxTest() {
    super("! mountpoint -q root || fsfreeze -u root || true; umount -l root backup");
  }

  @BeforeAll
  static void requirePerlModules() {
    VolumeRig.require("libjson-perl", "perl -MJSON -e1");
  }

  @Test
  void aGuestIsCreatedMigratedRolledBackAndCloned() throws IOException {
    prove("guest.t");
  }

  @Test
  @Tag("slow")
  void containersFailoverTransfersAndOutages() throws IOException {
    prove("tasks.t");
  }

  private void prove(String test) throws IOException {
    VolumeRig.Job perl =
        rig.background(
            "exec perl -T -I'%1$s/lib' -I'%2$s/lib' -I'%2$s/t/lib' '%2$s/t/%3$s' \"$PWD\""
                .formatted(PATCHED, PLUGIN, test));
    Await.until(test + " ends", LIMIT, () -> !perl.process().isAlive());
    assertEquals(0, perl.awaitExit(), perl.output());
  }
}
