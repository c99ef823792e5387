package dev.ashlar.cli.status;

import static org.junit.jupiter.api.Assertions.assertEquals;

import dev.ashlar.protocol.internal.capacity.Absorption;
import java.util.List;
import org.junit.jupiter.api.Test;

class AbsorptionTextTest {
  private static Absorption disk(String id, Absorption.Outcome outcome) {
    return new Absorption("host1", id, outcome, true, true);
  }

  @Test
  void namesOnlyTheExceptions() {
    Absorption a = disk("a", Absorption.Outcome.ABSORBED);
    Absorption b = disk("b", Absorption.Outcome.ABSORBED);
    assertEquals(List.of("any disk: yes"), AbsorptionText.summary(List.of(a, b)));
    assertEquals(
        List.of("disk c: no, data would be unreadable", "any other disk: yes"),
        AbsorptionText.summary(List.of(a, disk("c", Absorption.Outcome.DATA_UNREADABLE), b)));
  }
}
