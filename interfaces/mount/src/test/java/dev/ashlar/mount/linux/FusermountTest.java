package dev.ashlar.mount.linux;

import static java.lang.foreign.ValueLayout.JAVA_INT;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import dev.ashlar.linux.Libc;
import java.io.IOException;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Optional;
import java.util.Set;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

@Tag("extended")
class FusermountTest {
  private static final MountOptions OPTIONS =
      new MountOptions("a:1,b:2:/", "test", false, Set.of(MountOptions.Flag.RO));
  private static final int INIT = 26;

  @BeforeAll
  static void requireFuse() {
    boolean usable =
        Files.isWritable(Path.of("/dev/fuse")) && Files.isExecutable(Path.of("/bin/fusermount3"));
    assumeTrue(usable || "true".equals(System.getenv("CI")), "needs /dev/fuse and fusermount3");
  }

  @Test
  void receivesTheDeviceAndUnmounts(@TempDir Path dir) throws IOException {
    Path target = Files.createDirectory(dir.resolve("with space"));
    int fd = Fusermount.mount(target, OPTIONS);
    try {
      assertEquals("fuse.test", KernelMount.at(target).orElseThrow().type());
      MemorySegment request = Arena.ofAuto().allocate(1 << 16, 8);
      Libc.read(fd, request);
      assertEquals(INIT, request.get(JAVA_INT, 4));
    } finally {
      Libc.close(fd);
      Fusermount.unmount(target, false);
    }
    assertEquals(Optional.empty(), KernelMount.at(target));
  }

  @Test
  void reportsARefusal(@TempDir Path dir) {
    assertThrows(IOException.class, () -> Fusermount.mount(dir.resolve("absent"), OPTIONS));
  }
}
