package dev.ashlar.volume.keeper;

import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.protocol.internal.errors.Invariant;
import dev.ashlar.volume.files.StoreName;
import dev.ashlar.volume.log.Epoch;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.Test;

/** A clone uses a store whose origin has been removed. Lanes 1 and 2 are live, and 3 is empty. */
final class GarbageCheckTest {
  private static final Epoch USED = Epoch.of(1, 2);
  private static final Epoch OLDER = Epoch.of(1, 1);

  private final GarbageCheck check =
      new GarbageCheck(
          List.of(new GarbageCheck.User("clone@monday", "clone", USED)),
          List.of(
              index("origin"),
              lane("origin", 1),
              lane("origin", 2),
              index("clone"),
              lane("clone", 1),
              lane("clone", 3)),
          lane -> lane < 3);

  private static StoreName index(String volume) {
    return new StoreName(volume, StoreName.Kind.INDEX, 7, 0);
  }

  private static StoreName lane(String volume, int number) {
    return new StoreName(volume, StoreName.Kind.DATA, 7, number);
  }

  @Test
  void realGarbagePasses() {
    check.requireUnused(Set.of(OLDER), Set.of(USED));
    check.requireUnused(Set.of(index("origin"), lane("origin", 1), lane("clone", 3)));
  }

  @Test
  void baseOfALogIsNoGarbage() {
    Exception e =
        assertThrows(Invariant.Violation.class, () -> check.requireUnused(Set.of(USED), Set.of()));
    assertTrue(e.getMessage().contains("clone@monday builds on it"), e.getMessage());
  }

  @Test
  void announcedEpochIsNoGarbage() {
    assertThrows(
        Invariant.Violation.class, () -> check.requireUnused(Set.of(OLDER), Set.of(OLDER)));
  }

  @Test
  void linksOfAUserAndTheLastLinkOfALiveLaneAreNoGarbage() {
    for (StoreName file : List.of(index("clone"), lane("clone", 1), lane("origin", 2))) {
      assertThrows(
          Invariant.Violation.class, () -> check.requireUnused(Set.of(file)), file::toString);
    }
  }
}
