package dev.ashlar.block.nbd;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.security.IdentityRole;
import dev.ashlar.protocol.security.PeerIdentity;
import java.math.BigInteger;
import java.time.Instant;
import java.util.List;
import org.junit.jupiter.api.Test;

final class PermittedExportsTest {
  private static final class Listed implements Exports {
    @Override
    public List<String> names() {
      return List.of("vm", "vm1", "vm1@monday", "vm10", "vm10@monday", "other@vm1");
    }

    @Override
    public Description describe(String name) {
      return new Description(4096, false);
    }

    @Override
    public Use open(String name, boolean readOnly) {
      throw new AssertionError(name + " was opened");
    }
  }

  @Test
  void volumeLimitPermitsOnlyThatVolumeAndItsSnapshots() throws AshlarException {
    PeerIdentity client =
        new PeerIdentity(
            "host",
            IdentityRole.CLIENT,
            null,
            null,
            null,
            "vm1",
            false,
            BigInteger.ONE,
            Instant.EPOCH,
            Instant.MAX);
    Exports exports = new PermittedExports(new Listed(), client, _ -> {});
    assertEquals(List.of("vm1", "vm1@monday"), exports.names());
    assertEquals(
        ErrorCode.PERMISSION,
        assertThrows(AshlarException.class, () -> exports.open("vm10", true)).code());
  }
}
