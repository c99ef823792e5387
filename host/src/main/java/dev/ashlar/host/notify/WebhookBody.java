package dev.ashlar.host.notify;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.ashlar.cli.Json;
import dev.ashlar.protocol.SafeText;
import dev.ashlar.protocol.internal.health.HealthReason.Severity;
import java.util.Base64;
import java.util.List;
import java.util.Map;

/**
 * A message in the form that one chat or push service accepts. Each factory takes a title of one
 * line, and keeps within the limits of its service.
 */
record WebhookBody(Map<String, String> headers, byte[] content) {
  private static final int MAX_TITLE_CHARACTERS = 200;
  private static final int SLACK_SECTION = 3_000;
  private static final int DISCORD_CONTENT = 2_000;
  private static final int DISCORD_SUPPRESS_EMBEDS = 1 << 2;

  /** Mattermost splits a longer post, and old servers allow only 4,000 characters. */
  private static final int MATTERMOST_POST = 3_500;

  /** From 4,096 bytes, ntfy turns a message into an attachment. It suits Gotify's apps too. */
  private static final int PUSH_MESSAGE = 4_000;

  static WebhookBody json(byte[] content) {
    return new WebhookBody(Map.of("Content-Type", "application/json"), content);
  }

  private static WebhookBody json(Map<String, Object> fields) {
    return json((Json.compact(fields) + "\n").getBytes(UTF_8));
  }

  /** The blocks are plain text. Slack shows the outer text in its notifications. */
  static WebhookBody slack(String title, String text) {
    return json(
        Map.of(
            "text", ChatText.escapeBrackets(ChatText.withoutLinks(bounded(title))),
            "mrkdwn", false,
            "unfurl_links", false,
            "unfurl_media", false,
            "blocks", List.of(slackSection(bounded(title)), slackSection(text))));
  }

  private static Map<String, Object> slackSection(String text) {
    String shown =
        ChatText.shorten(ChatText.escapeBrackets(ChatText.withoutMarkup(text)), SLACK_SECTION);
    return Map.of(
        "type", "section", "text", Map.of("type", "plain_text", "text", shown, "emoji", false));
  }

  static WebhookBody discord(String title, String text) {
    return json(
        Map.of(
            "content", ChatText.asCode(bounded(title), text, DISCORD_CONTENT),
            "allowed_mentions", Map.of("parse", List.of()),
            "flags", DISCORD_SUPPRESS_EMBEDS));
  }

  /** Mattermost finds neither mentions nor links in code. */
  static WebhookBody mattermost(String title, String text) {
    return json(
        Map.of("text", ChatText.asCode(bounded(title), ChatText.wrap(text), MATTERMOST_POST)));
  }

  static WebhookBody gotify(String title, String text, Severity severity) {
    int priority =
        switch (severity) {
          case OK -> 4;
          case WARN -> 5;
          case ERROR -> 8;
        };
    return json(
        Map.of(
            "title", ChatText.withoutLinks(bounded(title)),
            "message", pushText(text),
            "priority", priority,
            "extras", Map.of("client::display", Map.of("contentType", "text/plain"))));
  }

  /** The URL names the topic. The title is an RFC 2047 word, because a header must be ASCII. */
  static WebhookBody ntfy(String title, String text, Severity severity) {
    String priority =
        switch (severity) {
          case OK -> "3";
          case WARN -> "4";
          case ERROR -> "5";
        };
    byte[] shownTitle = ChatText.withoutLinks(bounded(title)).getBytes(UTF_8);
    return new WebhookBody(
        Map.of(
            "Content-Type",
            "text/plain; charset=utf-8",
            "X-Title",
            "=?UTF-8?B?" + Base64.getEncoder().encodeToString(shownTitle) + "?=",
            "X-Priority",
            priority),
        pushText(text).getBytes(UTF_8));
  }

  private static String pushText(String text) {
    return ChatText.shorten(ChatText.withoutLinks(text), PUSH_MESSAGE);
  }

  private static String bounded(String title) {
    return SafeText.of(title, MAX_TITLE_CHARACTERS);
  }
}
