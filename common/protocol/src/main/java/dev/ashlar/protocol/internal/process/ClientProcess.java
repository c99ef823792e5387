package dev.ashlar.protocol.internal.process;

import dev.ashlar.protocol.SafeText;
import java.time.Duration;

/**
 * The description that a gateway or a mount sends to the leader, so that {@code status} and the
 * console can list it.
 *
 * @param kind mount, s3, nbd or mapping
 * @param detail what it serves, and where
 */
public record ClientProcess(String kind, String host, long pid, String release, String detail) {
  public static final Duration REPORT_INTERVAL = Duration.ofSeconds(5);

  private static final int MAX_TEXT = 200;

  /** Bounds the texts, and removes their control characters. */
  public ClientProcess {
    kind = SafeText.of(kind, MAX_TEXT);
    host = SafeText.of(host, MAX_TEXT);
    release = SafeText.of(release, MAX_TEXT);
    detail = SafeText.of(detail, MAX_TEXT);
  }
}
