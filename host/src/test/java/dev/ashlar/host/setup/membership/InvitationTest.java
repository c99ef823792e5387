package dev.ashlar.host.setup.membership;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.cli.UsageException;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

/** Reading invitations, also after mail or an editor has handled them. */
class InvitationTest {
  private static final Invitation SAMPLE =
      new Invitation(
          "host2",
          List.of("host1-0a1b=10.0.0.1:7425/10.0.0.1:7420"),
          true,
          Map.of("ca.pem", "certificate\n", "ca-key.pem", "key\n"),
          null);

  /** {@link #SAMPLE} in format 1. */
  private static final String STORED =
      "ashlar-invitation-1:H4sIAAAAAAACA1WIuw6AIBAEe/4FBaIxMeFPaM5zjcaIBM6Cv/fRmS1mZpn0jtokHP5hiIrpC0aWbdmYBM+JyLkmwewlX1CRDvj1LOJUAnL53GpDdgremuadDePQub79pVE3POCHX3AAAAA=.";

  private static Invitation read(byte[] bytes) throws UsageException, IOException {
    return Invitation.read(new ByteArrayInputStream(bytes));
  }

  private static String refusal(String text) {
    return assertThrows(IOException.class, () -> read(text.getBytes(StandardCharsets.UTF_8)))
        .getMessage();
  }

  @Test
  void survivesLineBreaksSurroundingTextAndUtf16() throws Exception {
    for (String text :
        List.of(
            STORED,
            SAMPLE.encode(),
            "Save this as ashlar-invitation-host2.txt:\n" + STORED,
            STORED.replace("invitation-", "invitation-\n> "),
            STORED.replace("=", "=3D").replaceAll("(.{19})", "$1=\r\n"),
            "Welcome.\n" + STORED.replaceAll("(.{60})", "$1\r\n") + "\nBye.")) {
      assertEquals(SAMPLE, read(text.getBytes(StandardCharsets.UTF_8)));
      assertEquals(SAMPLE, read(text.getBytes(StandardCharsets.UTF_16)));
    }
    assertEquals(List.of("10.0.0.1:7420"), SAMPLE.masters());
  }

  @Test
  void missingDamagedOrNewerInvitationIsRefused() {
    assertTrue(refusal("").contains("no invitation"));
    assertTrue(refusal(STORED.substring(0, 100)).contains("damaged"));
    assertTrue(
        refusal(STORED.substring(0, 90) + "AAAA" + STORED.substring(94)).contains("damaged"));
    assertTrue(refusal(STORED.replace("-1:", "-2:")).contains("newer release"));
  }

  @Test
  void storedTimeOfIssueIsRead() throws Exception {
    String stored =
        "ashlar-invitation-1:H4sIAAAAAAACA8tLzE21zcgvLjHiKkhNLSq25UrNSy6qLChJTbFNS8wpTuXKLC4uBXIMLQwQgAsAdamtuTcAAAA=.";
    assertEquals(
        1_800_000_000_000L, read(stored.getBytes(StandardCharsets.UTF_8)).issued().toEpochMilli());
  }
}
