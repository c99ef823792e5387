package dev.ashlar.protocol.internal;

import java.net.URI;
import java.net.URISyntaxException;
import java.util.Locale;

/**
 * A receiver of the changes of health.
 *
 * @param id 0 until it is stored
 * @param address a URL, a mail address or the path of a program
 */
public record NotifyTarget(long id, Kind kind, String address) {
  private static final int MAX_ADDRESS = 2_000;

  /** The order is the stored format. */
  public enum Kind {
    WEBHOOK,
    MAIL,
    COMMAND;

    public String label() {
      return name().toLowerCase(Locale.ROOT);
    }
  }

  /** Says what the address must be, or returns an empty string if it is valid. */
  public String fault() {
    if (address.length() > MAX_ADDRESS || address.chars().anyMatch(Character::isISOControl)) {
      return "must have at most " + MAX_ADDRESS + " characters, and no control characters";
    }
    return switch (kind) {
      case WEBHOOK -> host().isEmpty() ? "must be a URL such as https://chat.example.org/hook" : "";
      case MAIL ->
          address.matches("\\w[\\w.+'=-]*(@[A-Za-z0-9][A-Za-z0-9.-]*)?")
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
    return kind.label() + " " + id + " (" + (kind == Kind.WEBHOOK ? host() : address) + ")";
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
