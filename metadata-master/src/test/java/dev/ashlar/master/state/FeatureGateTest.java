package dev.ashlar.master.state;

import static org.junit.jupiter.api.Assertions.assertEquals;

import dev.ashlar.protocol.FeatureLevel;
import dev.ashlar.protocol.access.Caller;
import dev.ashlar.protocol.message.Command;
import dev.ashlar.protocol.security.IdentityRole;
import java.util.List;
import org.junit.jupiter.api.Test;

/** The feature level that a command requires. */
final class FeatureGateTest {
  private static int levelWithCredentials(Command command) {
    return FeatureGate.neededLevel(
        new AccessCommand.Authenticated(
            new Caller("alice", 0, 0, "/", ""),
            new LogCommand.ClientCommand(1, 1, 1, command, ""),
            IdentityRole.CLIENT));
  }

  @Test
  void aCommandWithItsSenderNeedsTheLevelsOfBoth() {
    assertEquals(FeatureLevel.JOURNAL, levelWithCredentials(new Command.Unlink(1, "a")));
    assertEquals(4, levelWithCredentials(new Command.BreakLease(2, "", new byte[0])));
    assertEquals(
        5, levelWithCredentials(new Command.Detach(new Command.Unlink(1, "a"), 2, 3, List.of())));
  }
}
