package dev.ashlar.block.nbd;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.security.IdentityRole;
import dev.ashlar.protocol.security.PeerIdentity;
import dev.ashlar.volume.hosting.Client;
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
    public Use open(String name, boolean readOnly, Client client) {
      throw new IllegalStateException(client.name());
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
    Client source = new Client("10.0.0.7", "10.0.0.7:1");
    Exports exports = new PermittedExports(new Listed(), client, _ -> {});
    assertEquals(List.of("vm1", "vm1@monday"), exports.names());
    assertEquals(
        ErrorCode.PERMISSION,
        assertThrows(AshlarException.class, () -> exports.open("vm10", true, source)).code());
    assertEquals(
        "host@10.0.0.7",
        assertThrows(IllegalStateException.class, () -> exports.open("vm1", false, source))
            .getMessage(),
        "the credentials are part of the client's name");
  }
}
