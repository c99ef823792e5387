package dev.ashlar.master.config;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.master.config.MasterIdentity.Founder;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.testing.Fuzz;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** A damaged identity file never yields a different identity. */
final class MasterIdentityTest {
  @TempDir Path dir;

  private MasterIdentity saved() throws IOException {
    MasterIdentity identity =
        MasterIdentity.loadOrCreate(dir, "m1")
            .formed(
                "g",
                List.of(new Founder("m1", "a:1", "a:2", 5), new Founder("m2", "b:1", "b:2", 6)))
            .withStarted();
    identity.save(dir);
    return identity;
  }

  @Test
  void anyDamageIsDetectedOrHarmless() throws IOException {
    MasterIdentity identity = saved();
    Path file = dir.resolve(MasterIdentity.FILE);
    byte[] good = Files.readAllBytes(file);
    new Fuzz(128 << 10)
        .damage(
            good,
            bad -> {
              Files.write(file, bad);
              return same(identity);
            },
            AshlarException.class);
    Files.write(file, good);
    same(identity);
  }

  private MasterIdentity same(MasterIdentity expected) throws IOException {
    try {
      MasterIdentity read = MasterIdentity.loadOrCreate(dir, "m1");
      assertEquals(expected, read);
      return read;
    } catch (AshlarException e) {
      assertTrue(String.valueOf(e.getMessage()).contains(dir.toString()), e.getMessage());
      throw e;
    }
  }

  @Test
  void theOldFormWithoutAChecksumIsStillRead() throws IOException {
    MasterIdentity identity = saved();
    String text = Files.readString(dir.resolve(MasterIdentity.FILE), StandardCharsets.ISO_8859_1);
    String old =
        text.replace("format=2", "format=1")
            .replaceAll("crc=.*\n", "")
            .replaceAll("promises=.*\n", "");
    Files.writeString(dir.resolve(MasterIdentity.FILE), old, StandardCharsets.ISO_8859_1);
    MasterIdentity read = MasterIdentity.loadOrCreate(dir, "m1");
    assertEquals(identity.incarnation(), read.incarnation());
    assertTrue(read.started() && !read.hasAcknowledgementFile());
  }

  @Test
  void directoryInPlaceOfTheFileIsReported() throws IOException {
    saved();
    Files.delete(dir.resolve(MasterIdentity.FILE));
    Files.createDirectory(dir.resolve(MasterIdentity.FILE));
    AshlarException e =
        assertThrows(AshlarException.class, () -> MasterIdentity.loadOrCreate(dir, "m1"));
    assertTrue(String.valueOf(e.getMessage()).contains("masters replace m1"), e.getMessage());
  }

  @Test
  void directoryIsClosedToOtherUsersAtEachStart() throws IOException {
    for (int start = 0; start < 2; start++) {
      Files.setPosixFilePermissions(dir, PosixFilePermissions.fromString("rwxr-xr-x"));
      var _ = MasterIdentity.loadOrCreate(dir, "m1");
      assertEquals(
          PosixFilePermissions.fromString("rwx------"), Files.getPosixFilePermissions(dir));
    }
  }
}
