package dev.ashlar.chunkserver.store.directory;

import static org.junit.jupiter.api.Assertions.assertEquals;

import dev.ashlar.chunkserver.store.io.RealDiskIo;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

final class DiskDirectoryTest {
  @Test
  void newAndExistingDisksAreClosedToOtherUsers(@TempDir Path dir) throws IOException {
    List<Path> folders = List.of(dir, Files.createDirectory(dir.resolve("log")));
    for (int start = 0; start < 2; start++) {
      for (Path folder : folders) {
        Files.setPosixFilePermissions(folder, PosixFilePermissions.fromString("rwxr-xr-x"));
      }
      DiskDirectory.open(dir, RealDiskIo::new).close();
      for (Path folder : folders) {
        assertEquals(
            PosixFilePermissions.fromString("rwx------"), Files.getPosixFilePermissions(folder));
      }
    }
  }
}
