package dev.ashlar.host.notify;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.ashlar.protocol.internal.notify.NotifyTarget;

/** Formats a notification as an RFC 5322 message. The mail system adds the date and the id. */
final class MailMessage {
  private MailMessage() {}

  /**
   * @param host completes a sender that has no domain
   */
  static byte[] of(NotifyTarget target, String host, String title, String text) {
    return """
    To: %s
    Subject: %s
    %sAuto-Submitted: auto-generated
    MIME-Version: 1.0
    Content-Type: text/plain; charset=utf-8
    Content-Transfer-Encoding: 8bit

    %s\
    """
        .formatted(
            target.address(),
            title.replaceAll("[^ -~]|(?<==)\\?", "_"), // no encoded words
            fromHeader(target.settings().from(), host),
            text.replaceAll("(.{240})(?=.)", "$1\n")) // lines have at most 998 bytes
        .getBytes(UTF_8);
  }

  private static String fromHeader(String from, String host) {
    if (from.isEmpty()) {
      return "";
    }
    String domain = from.contains("@") ? "" : "@" + host.replaceAll("[^A-Za-z0-9.-]", "-");
    return "From: Ashlar <" + from + domain + ">\n";
  }
}
