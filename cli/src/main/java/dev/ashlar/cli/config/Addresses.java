package dev.ashlar.cli.config;

import dev.ashlar.cli.UsageException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.UnknownHostException;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** Reads HOST or HOST:PORT. */
public final class Addresses {
  private static final int MAX_PORT = 65535;
  private static final String HOST = "(?!\\d+$)[\\w.-]+|\\[[\\w:.%]+]";
  private static final Pattern WITHOUT_PORT = Pattern.compile(HOST);
  private static final Pattern WITH_PORT =
      Pattern.compile("(?:" + HOST + "|[\\p{XDigit}:]*:[\\p{XDigit}:]*:[\\w.%]*):(\\d{1,5})");

  private Addresses() {}

  /** Returns HOST:PORT, without looking the host up. */
  public static String hostPort(Setting setting, int defaultPort) throws UsageException {
    String text = setting.text();
    if (WITHOUT_PORT.matcher(text).matches()) {
      return text + ":" + defaultPort;
    }
    Matcher full = WITH_PORT.matcher(text);
    if (full.matches() && Integer.parseInt(full.group(1)) <= MAX_PORT) {
      return text;
    }
    throw new UsageException(
        setting.where()
            + " must be HOST:PORT or HOST, as in 10.0.0.1:"
            + defaultPort
            + " or [::1], but is '"
            + text
            + "'");
  }

  /** Looks the host up, and keeps its name. */
  public static InetSocketAddress resolve(Setting setting, int defaultPort) throws UsageException {
    String text = hostPort(setting, defaultPort);
    int colon = text.lastIndexOf(':');
    try {
      return new InetSocketAddress(
          InetAddress.getByName(text.substring(0, colon)),
          Integer.parseInt(text.substring(colon + 1)));
    } catch (UnknownHostException e) {
      throw new UsageException(setting.where() + ": the host name in '" + text + "' is unknown", e);
    }
  }
}
