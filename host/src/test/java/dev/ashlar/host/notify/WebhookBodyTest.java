package dev.ashlar.host.notify;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.protocol.internal.event.Event;
import dev.ashlar.protocol.internal.health.HealthReason;
import dev.ashlar.protocol.internal.notify.NotifyTarget;
import dev.ashlar.protocol.internal.notify.TargetOptions;
import dev.ashlar.protocol.internal.notify.TargetOptions.Format;
import java.io.IOException;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** Each format, delivered to a stand-in of its service. */
@Timeout(60)
final class WebhookBodyTest {
  private static final String FILE_NAME =
      "``` ` @everyone .@channel <!here> <@U1> [a](http://a.example) www.b.example c.example 10.1.2.3 日本語 😀";

  private static String send(
      ServiceStandIn service, Format format, String token, List<Event> events) {
    var options = new TargetOptions(format, token, "", 0);
    return Transports.of(Map.of())
        .send(
            new NotifyTarget(1, NotifyTarget.Kind.WEBHOOK, service.url(), options),
            Notice.of(0xab, "lab", "host1", events))
        .join();
  }

  @ParameterizedTest
  @EnumSource
  void serviceAcceptsEveryMessageAndFindsNoMentionOrLink(Format format) throws IOException {
    try (ServiceStandIn service = new ServiceStandIn(format)) {
      assertEquals("", send(service, format, ServiceStandIn.TOKEN, List.of()));
      for (int count : new int[] {1, 50}) {
        Event event =
            Event.problem(
                0, HealthReason.error("JOB_FAILING", FILE_NAME.repeat(count), "Remove it"), "");
        assertEquals(
            "", send(service, format, ServiceStandIn.TOKEN, Collections.nCopies(count, event)));
        assertTrue(
            service.shown.contains("日本語") && service.shown.contains("everyone"), service.shown);
      }
    }
  }

  @ParameterizedTest
  @EnumSource(names = {"GOTIFY", "NTFY"})
  void refusalHasTheExplanationButNoSecret(Format format) throws IOException {
    try (ServiceStandIn service = new ServiceStandIn(format)) {
      assertEquals(
          "the server answered with HTTP status 401: unknown token *** for /hooks/***",
          send(service, format, "tk_wrong", List.of()).replace("Bearer ", ""));
    }
  }

  @Test
  void shortenedTextKeepsBothEndsAndWholeCharacters() {
    for (int limit = 100; limit < 120; limit++) {
      String text = ChatText.shorten("cause" + "😀".repeat(99) + "verdict", limit);
      assertTrue(
          text.startsWith("cause")
              && text.endsWith("verdict")
              && text.getBytes(UTF_8).length <= limit,
          text);
      assertFalse(text.contains("\ufffd"), text);
    }
  }

  @Test
  void mailHasItsSender() {
    Map.of("ashlar", "ashlar@host1", "nas@example.org", "nas@example.org")
        .forEach((from, header) -> {
          var target =
              new NotifyTarget(
                  1, NotifyTarget.Kind.MAIL, "root", new TargetOptions(Format.JSON, "", from, 0));
          String mail = new String(MailMessage.of(target, "host1", "title", "text"), UTF_8);
          assertTrue(mail.contains("\nFrom: Ashlar <" + header + ">\n"), mail);
        });
    var injected = new TargetOptions(Format.JSON, "", "a@b\nBcc: c", 0);
    assertFalse(
        new NotifyTarget(1, NotifyTarget.Kind.MAIL, "root", injected).optionsFault().isEmpty());
  }
}
