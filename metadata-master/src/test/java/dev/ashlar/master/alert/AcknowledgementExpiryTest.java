package dev.ashlar.master.alert;

import static org.junit.jupiter.api.Assertions.assertEquals;

import dev.ashlar.master.health.Problem;
import dev.ashlar.protocol.internal.health.Acknowledgement;
import dev.ashlar.protocol.internal.health.HealthCode;
import java.util.List;
import org.junit.jupiter.api.Test;

final class AcknowledgementExpiryTest {
  private static final Acknowledgement HOSTS = new Acknowledgement("HOST_LOSS_NOT_SURVIVED", "");
  private static final Acknowledgement TREE = new Acknowledgement("NO_REDUNDANCY", "/scratch");

  private final AcknowledgementExpiry expiry = new AcknowledgementExpiry();
  private long seconds;

  private List<Acknowledgement> after(int pause, Problem... problems) {
    seconds += pause;
    return expiry.expired(List.of(HOSTS, TREE), List.of(problems), seconds * 1_000_000_000);
  }

  @Test
  void endsAMinuteAfterItsWarningUnlessAnOutageHidesThat() {
    for (Problem problem :
        List.of(
            Problem.of(HealthCode.valueOf(HOSTS.code()), "", ""),
            Problem.of(HealthCode.DATA_UNAVAILABLE, "", ""),
            Problem.of(HealthCode.SERVER_DOWN, "", ""))) {
      assertEquals(List.of(), after(10));
      assertEquals(List.of(), after(600, problem));
    }
    assertEquals(List.of(), after(10));
    assertEquals(List.of(), after(50));
    assertEquals(List.of(HOSTS), after(10, Problem.of(HealthCode.DISK_FULL, "", "")));
  }
}
