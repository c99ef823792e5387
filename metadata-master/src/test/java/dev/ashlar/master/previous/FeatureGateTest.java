package dev.ashlar.master.previous;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.master.state.log.AccessCommand;
import dev.ashlar.master.state.log.AlertCommand;
import dev.ashlar.master.state.log.LogCommand;
import dev.ashlar.protocol.FeatureLevel;
import dev.ashlar.protocol.access.Caller;
import dev.ashlar.protocol.codec.Tag;
import dev.ashlar.protocol.message.Command;
import dev.ashlar.protocol.security.IdentityRole;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** The commands that may be written to the log of a cluster that can still go back. */
final class FeatureGateTest {
  private static boolean passes(LogCommand command, int level) {
    return FeatureGate.refusal(command, level).isEmpty();
  }

  private static LogCommand withCredentials(Command command) {
    return new AccessCommand.Authenticated(
        new Caller("alice", 0, 0, "/", ""),
        new LogCommand.ClientCommand(1, 1, 1, command, ""),
        IdentityRole.CLIENT);
  }

  @Test
  void commandsOfThePreviousReleasePassBeforeTheUpgrade() {
    assertTrue(passes(withCredentials(new Command.Unlink(1, "a")), FeatureLevel.PREVIOUS));
    assertTrue(passes(new AlertCommand.NameCluster("east"), FeatureLevel.PREVIOUS));
  }

  @Test
  void newCommandsWaitForTheUpgrade() {
    LogCommand guarded =
        withCredentials(new Command.Guarded(List.of(), new Command.Unlink(1, "a")));
    assertFalse(passes(guarded, FeatureLevel.PREVIOUS));
    assertTrue(passes(guarded, FeatureLevel.LATEST));
  }

  /** A new command with a low tag would pass the gate, and stop the masters of that release. */
  @Test
  void onlyTheCommandsOfThePreviousReleaseHaveLowTags() {
    long released =
        Stream.of(LogCommand.class, Command.class)
            .flatMap(FeatureGateTest::records)
            .distinct()
            .filter(type -> type.getAnnotation(Tag.class).value() < FeatureGate.FIRST_NEW_TAG)
            .count();
    assertEquals(162, released);
  }

  private static Stream<Class<?>> records(Class<?> type) {
    return type.isSealed()
        ? Stream.of(type.getPermittedSubclasses()).flatMap(FeatureGateTest::records)
        : Stream.of(type);
  }
}
