package dev.ashlar.cli.notify;

import static org.junit.jupiter.api.Assertions.assertEquals;

import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

final class TargetArgumentsTest {
  @ParameterizedTest
  @CsvSource({
    "slack, https://hooks.slack.com/services/T0/B0/x",
    "discord, https://discord.com/api/webhooks/1/x",
    "discord, https://ptb.discordapp.com/api/v10/webhooks/1/x?thread_id=2",
    "json, https://discord.com/api/webhooks/1/x/slack",
    "mattermost, https://chat.example.org/hooks/abcdefghijklmnopqrstuvwxyz",
    "gotify, https://push.example.org/message?token=x",
    "gotify, https://gotify.example.org/message",
    "ntfy, https://ntfy.sh/topic",
    "json, https://example.org/hooks/ashlar",
    "json, https://hooks.slack.com.example.org/services/x"
  })
  void formatIsGuessedFromTheUrl(String format, String url) {
    assertEquals(format, TargetArguments.guess(url).label());
  }
}
