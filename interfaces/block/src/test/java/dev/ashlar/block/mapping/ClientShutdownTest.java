package dev.ashlar.block.mapping;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import dev.ashlar.linux.Libc;
import dev.ashlar.mount.block.LocalDevice;
import dev.ashlar.mount.linux.MountSet;
import dev.ashlar.volume.hosting.Tickets;
import dev.ashlar.volume.lease.RowTicket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

@Tag("extended")
class ClientShutdownTest {
  @Test
  void supervisorAndItsChildrenAreNotUsers(@TempDir Path dir) throws Exception {
    assumeTrue(Libc.isRoot() || "true".equals(System.getenv("CI")), "needs root");
    Path data = Files.createDirectory(dir.resolve("data"));
    Path source = dir.resolve("source");
    Libc.mount(source.toString(), data, "tmpfs", 0, "size=1m");
    // The shell stands for a supervisor during its scan, and the subshell for its sync.
    Process supervisor =
        new ProcessBuilder("sh", "-c", "(echo; read end); exit", "dev.ashlar.launcher.Main")
            .directory(data.toFile())
            .start();
    try {
      assertEquals('\n', supervisor.getInputStream().read());
      MountSet mounts = new MountSet(List.of(source), Set.of());
      Mapping mapping =
          new Mapping(
              dir,
              "",
              "",
              "volume",
              new RowTicket(1, 2, Tickets.terms(false, false, false, 0), 3),
              "",
              LocalDevice.Driver.LOOP,
              new MappingSet(dir));
      assertEquals(2, ClientShutdown.users(mounts, List.of(mapping)).size());

      mapping.supervisor().claim(supervisor.pid());
      assertEquals(List.of(), ClientShutdown.users(mounts, List.of(mapping)));
    } finally {
      supervisor.getOutputStream().close();
      supervisor.waitFor();
      Libc.unmount(data, Libc.MNT_DETACH);
    }
  }
}
