package dev.ashlar.cli.notify;

import static dev.ashlar.cli.notify.NotifyCommand.withoutSecrets;
import static org.junit.jupiter.api.Assertions.assertEquals;

import org.junit.jupiter.api.Test;

final class NotifyCommandTest {
  @Test
  void tableShowsOnlyTheServerOfAUrl() {
    assertEquals(
        "http://chat.example.org:81/...",
        withoutSecrets("http://bob:secret@chat.example.org:81/secret@a?t=secret"));
    assertEquals("HTTPS://[::1]/...", withoutSecrets("HTTPS://[::1]?t=secret"));
    assertEquals("ops@example.org", withoutSecrets("ops@example.org"));
    assertEquals("/usr/bin/page", withoutSecrets("/usr/bin/page"));
  }
}
