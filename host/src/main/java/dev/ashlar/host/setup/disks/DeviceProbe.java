package dev.ashlar.host.setup.disks;

import dev.ashlar.cli.FailedException;
import dev.ashlar.cli.Program;
import dev.ashlar.host.setup.machine.Host;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;

/** Reads the files of a device that is not in use, and writes nothing to it. */
record DeviceProbe(Host host) {
  private static final String MAPPING = "ashlar_probe";

  @FunctionalInterface
  interface Reader {
    void read(Path directory) throws IOException;
  }

  private Path point() {
    return host.path("/run/ashlar-probe");
  }

  private Path decrypted() {
    return host.path("/dev/mapper/" + MAPPING);
  }

  void readEncrypted(Path device, Path key, Reader reader) throws IOException {
    host.run("cryptsetup", "open", "--readonly", "--key-file=" + key, device.toString(), MAPPING);
    read(decrypted(), reader);
  }

  void read(Path device, Reader reader) throws IOException {
    try {
      Host.makeDirectory(point(), 0700);
      // Even a read-only mount would replay the journal.
      String options = "ro,noload,nosuid,nodev,noexec";
      host.run("mount", "-t", "ext4", "-o", options, device.toString(), point().toString());
      reader.read(point());
    } catch (IOException e) {
      throw new FailedException(
          Program.explain(e).replace(point().toString(), device.toString()), e);
    } finally {
      release();
    }
  }

  /** Also for the probe of a command that was killed. */
  void release() throws IOException {
    if (host.machine.isMounted(point())) {
      host.run("umount", point().toString());
    }
    Files.deleteIfExists(point());
    if (Files.exists(decrypted())) {
      host.run("cryptsetup", "close", MAPPING);
    }
  }
}
