package dev.ashlar.protocol.internal.notify;

import dev.ashlar.protocol.SafeText;
import java.net.URI;
import java.net.URISyntaxException;
import java.util.Locale;
import org.jspecify.annotations.Nullable;

/**
 * A receiver of the changes of health, or of a periodic ping.
 *
 * @param id 0 until it is stored
 * @param address a URL, a mail address or the path of a program
 * @param options null if the target has none; use {@link #settings}
 */
public record NotifyTarget(long id, Kind kind, String address, @Nullable TargetOptions options) {
  private static final String MAIL_ADDRESS = "\\w[\\w.+'=-]*(@[A-Za-z0-9][A-Za-z0-9.-]*)?";
  private static final int MAX_ADDRESS = 2_000;
  private static final int MAX_SENDER = 254;

  /** The order is the stored format. */
  public enum Kind {
    WEBHOOK,
    MAIL,
    COMMAND,
    /** A URL that is fetched periodically while the cluster has a leader. It gets no messages. */
    PING;

    public boolean hasUrl() {
      return this == WEBHOOK || this == PING;
    }

    public String label() {
      return name().toLowerCase(Locale.ROOT);
    }
  }

  public NotifyTarget(long id, Kind kind, String address) {
    this(id, kind, address, null);
  }

  public TargetOptions settings() {
    return options == null ? TargetOptions.NONE : options;
  }

  /** Whether the target is a ping, or has options. */
  public boolean needsOptions() {
    return kind == Kind.PING || !settings().equals(TargetOptions.NONE);
  }

  /** Returns a sentence about an invalid option, or an empty string if all are valid. */
  public String optionsFault() {
    TargetOptions given = settings();
    if (given.format() != TargetOptions.Format.JSON && kind != Kind.WEBHOOK) {
      return "Only a webhook has a format";
    }
    if (!given.token().isEmpty()) {
      if (!kind.hasUrl()) {
        return "Only a webhook or a ping has a token";
      }
      if (given.token().length() > MAX_ADDRESS || !given.token().matches("[!-~]+")) {
        return "The token must be one word of at most " + MAX_ADDRESS + " ASCII characters";
      }
      if (given.format() != TargetOptions.Format.GOTIFY && address.matches("\\w+://[^/?#]*@.*")) {
        return "Give either a token or USER:PASSWORD@ in the URL";
      }
    }
    if (!given.from().isEmpty()) {
      if (kind != Kind.MAIL) {
        return "Only mail has a sender";
      }
      if (given.from().length() > MAX_SENDER || !given.from().matches(MAIL_ADDRESS)) {
        return "The sender must be one address, such as ashlar@example.org";
      }
    }
    if (kind != Kind.PING) {
      return given.everyMs() == 0 ? "" : "Only a ping has an interval";
    }
    return given.everyMs() < TargetOptions.MIN_INTERVAL.toMillis()
            || given.everyMs() > TargetOptions.MAX_INTERVAL.toMillis()
        ? "The interval of a ping must be between 10s and 1d"
        : "";
  }

  /** Says what the address must be, or returns an empty string if it is valid. */
  public String fault() {
    if (address.length() > MAX_ADDRESS || SafeText.hasControls(address)) {
      return "must have at most " + MAX_ADDRESS + " characters, and no control characters";
    }
    return switch (kind) {
      case WEBHOOK, PING ->
          host().isEmpty() ? "must be a URL such as https://chat.example.org/hook" : "";
      case MAIL ->
          address.matches(MAIL_ADDRESS)
              ? ""
              : "must be one address, such as ops@example.org or root";
      case COMMAND ->
          address.startsWith("/")
              ? ""
              : "must be the absolute path of a program, without arguments";
    };
  }

  /** Names it for everybody. The rest of a URL is often a secret. */
  public String describe() {
    return kind.label() + " " + id + " (" + (kind.hasUrl() ? host() : address) + ")";
  }

  /** Leaves out the secrets, so that no log can show them. */
  @Override
  public String toString() {
    return describe();
  }

  private String host() {
    try {
      URI uri = new URI(address);
      boolean http =
          "http".equalsIgnoreCase(uri.getScheme()) || "https".equalsIgnoreCase(uri.getScheme());
      return http && uri.getHost() != null && uri.getPort() <= 0xffff ? uri.getHost() : "";
    } catch (URISyntaxException e) {
      return "";
    }
  }
}
