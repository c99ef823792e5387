package dev.ashlar.protocol.internal.notify;

import java.time.Duration;
import java.util.Locale;

/**
 * The settings of a {@link NotifyTarget} besides its address.
 *
 * @param format the body that a webhook gets
 * @param token a secret that a webhook or a ping sends in a header; empty for none
 * @param from the sender of mail; empty leaves it to the mail system
 * @param everyMs the interval of a ping; 0 for other targets
 */
public record TargetOptions(Format format, String token, String from, long everyMs) {
  public static final TargetOptions NONE = new TargetOptions(Format.JSON, "", "", 0);
  public static final Duration MIN_INTERVAL = Duration.ofSeconds(10);
  public static final Duration MAX_INTERVAL = Duration.ofDays(1);

  /** The service that a webhook's body is made for. The order is the stored format. */
  public enum Format {
    /** Ashlar's own JSON, for programs. */
    JSON,
    SLACK,
    DISCORD,
    GOTIFY,
    NTFY,
    MATTERMOST;

    public String label() {
      return name().toLowerCase(Locale.ROOT);
    }
  }

  /** Leaves out the token, so that no log can show it. */
  @Override
  public String toString() {
    return "TargetOptions[format=%s, from=%s, everyMs=%d]".formatted(format, from, everyMs);
  }
}
