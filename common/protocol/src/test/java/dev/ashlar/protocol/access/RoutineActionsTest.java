package dev.ashlar.protocol.access;

import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.protocol.message.Command;
import dev.ashlar.protocol.message.ObjectCommand;
import dev.ashlar.protocol.message.TreeCommand;
import dev.ashlar.protocol.security.IdentityRole;
import dev.ashlar.protocol.security.PeerIdentity;
import org.junit.jupiter.api.Test;

final class RoutineActionsTest {
  @Test
  void tenantCannotCallAnythingRoutine() {
    PeerIdentity client = PeerIdentity.of("anna", IdentityRole.CLIENT);
    assertFalse(RoutineActions.trusts(client.withPath("/home/anna")));
    assertFalse(RoutineActions.trusts(client.withVolume("vm1")));
    assertFalse(RoutineActions.trusts(client.withUser(1000, 1000)));
    assertTrue(RoutineActions.trusts(client));
    assertTrue(RoutineActions.trusts(PeerIdentity.of("site", IdentityRole.REPLICATION)));
    assertTrue(RoutineActions.trusts(null));
  }

  @Test
  void onlyTheHandlingOfSnapshotsCanBeRoutine() {
    assertTrue(RoutineActions.covers(new TreeCommand.DeleteSnapshot(2, "auto-1")));
    assertTrue(RoutineActions.covers(new Command.Unlink(2, "vm1@auto-1")));
    assertFalse(RoutineActions.covers(new Command.Unlink(2, "vm1")));
    assertFalse(RoutineActions.covers(new ObjectCommand.RemoveAccessKey("id")));
  }
}
