package dev.ashlar.cli.notify;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.ashlar.cli.ChoiceOption;
import dev.ashlar.cli.CommandOptions;
import dev.ashlar.cli.Invocation;
import dev.ashlar.cli.UsageException;
import dev.ashlar.protocol.internal.notify.NotifyTarget;
import dev.ashlar.protocol.internal.notify.NotifyTarget.Kind;
import dev.ashlar.protocol.internal.notify.TargetOptions;
import dev.ashlar.protocol.internal.notify.TargetOptions.Format;
import java.io.IOException;
import java.io.InputStream;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import java.util.Objects;
import java.util.stream.Stream;
import org.apache.commons.cli.Option;

/** Parses the options of {@code ashlar notify add} into a target. */
public final class TargetArguments {
  private static final Duration DEFAULT_INTERVAL = Duration.ofMinutes(1);
  private static final String DEFAULT_SENDER = "ashlar";
  private static final String STANDARD_INPUT = "-";
  private static final String FORMATS = "slack, discord, mattermost, gotify, ntfy or json";

  /** More than a valid URL or token has, so that a longer one is refused instead of cut. */
  private static final int MAX_SECRET_BYTES = 8_192;

  private TargetArguments() {}

  public static Option[] options() {
    return new Option[] {
      CommandOptions.value(
          "webhook", "URL", "POST each message to this URL; - reads the URL from standard input"),
      new ChoiceOption(
          "format",
          "NAME",
          "the webhook's service: " + FORMATS + " (default: guessed from the URL, or else json)",
          Stream.of(Format.values()).map(Format::label).toList()),
      CommandOptions.value(
          "token",
          "TOKEN",
          "send this token with a webhook or a ping; other users can see it with ps"),
      CommandOptions.value(
          "token-file", "FILE", "read the token from this file; - is standard input"),
      CommandOptions.value("mail", "ADDRESS", "mail each message with the host's sendmail"),
      CommandOptions.value(
          "from",
          "ADDRESS",
          "the sender of the mail (default ashlar@HOST); '' leaves it to sendmail"),
      CommandOptions.value(
          "command",
          "PROGRAM",
          "run it with the message's JSON as input; it must be in /etc/ashlar/notify.d, or be linked there"),
      CommandOptions.value(
          "ping",
          "URL",
          "fetch this URL periodically while the cluster has a leader; - reads the URL from standard input"),
      CommandOptions.value("every", "TIME", "the interval of the ping (default 1m)")
    };
  }

  /** Whether the user has chosen a setting. Otherwise the target's options are only defaults. */
  public static boolean hasSettings(Invocation in) {
    return Stream.of("format", "token", "token-file", "from", "every").anyMatch(in::has);
  }

  public static NotifyTarget parse(Invocation in) throws UsageException, IOException {
    List<Kind> kinds = Arrays.stream(Kind.values()).filter(kind -> in.has(kind.label())).toList();
    if (kinds.size() != 1) {
      throw new UsageException(
          "Give one of --webhook URL, --mail ADDRESS, --command PROGRAM and --ping URL");
    }
    Kind kind = kinds.getFirst();
    String address = in.text(kind.label(), "");
    if (kind.hasUrl() && address.equals(STANDARD_INPUT)) {
      if (in.text("token-file", "").equals(STANDARD_INPUT)) {
        throw new UsageException("Standard input can supply either the URL or the token");
      }
      address = readSecret(in.terminal().in());
    }
    String fault = new NotifyTarget(0, kind, address).fault();
    if (!fault.isEmpty()) {
      throw new UsageException("--" + kind.label() + " " + fault);
    }
    TargetOptions options =
        new TargetOptions(
            in.has("format")
                ? format(in.text("format", ""))
                : kind == Kind.WEBHOOK ? guess(address) : Format.JSON,
            token(in),
            in.text("from", kind == Kind.MAIL ? DEFAULT_SENDER : ""),
            in.duration("every", kind == Kind.PING ? DEFAULT_INTERVAL : Duration.ZERO).toMillis());
    NotifyTarget target = new NotifyTarget(0, kind, address, options);
    if (!target.optionsFault().isEmpty()) {
      throw new UsageException(target.optionsFault());
    }
    return target;
  }

  private static Format format(String name) throws UsageException {
    return Arrays.stream(Format.values())
        .filter(format -> format.label().equalsIgnoreCase(name))
        .findAny()
        .orElseThrow(() -> new UsageException("--format must be " + FORMATS));
  }

  /** Recognizes the URLs that the services hand out. */
  static Format guess(String url) {
    URI uri = URI.create(url);
    String host = Objects.toString(uri.getHost(), "").toLowerCase(Locale.ROOT);
    String path = Objects.toString(uri.getPath(), "");
    if (host.matches("hooks\\.slack(-gov)?\\.com") && path.startsWith("/services/")) {
      return Format.SLACK;
    }
    if (host.matches("(\\w+\\.)?discord(app)?\\.com")
        && path.matches("/api(/v\\d+)?/webhooks/[^/]+/[^/]+/?")) {
      return Format.DISCORD;
    }
    if (path.matches(".*/hooks/[a-z0-9]{26}")) {
      return Format.MATTERMOST;
    }
    if (path.endsWith("/message")
        && (host.contains("gotify")
            || Objects.toString(uri.getQuery(), "").matches("(.*&)?token=.*"))) {
      return Format.GOTIFY;
    }
    return host.startsWith("ntfy.") ? Format.NTFY : Format.JSON;
  }

  private static String token(Invocation in) throws UsageException, IOException {
    if (in.has("token") && in.has("token-file")) {
      throw new UsageException("Give either --token or --token-file");
    }
    String file = in.text("token-file");
    String token = in.text("token");
    if (STANDARD_INPUT.equals(file)) {
      token = readSecret(in.terminal().in());
    } else if (file != null) {
      try (InputStream content = Files.newInputStream(Path.of(file))) {
        token = readSecret(content);
      }
    }
    if (token != null && token.isEmpty()) {
      throw new UsageException("The token is empty");
    }
    return Objects.toString(token, "");
  }

  private static String readSecret(InputStream source) throws IOException {
    return new String(source.readNBytes(MAX_SECRET_BYTES), UTF_8).strip();
  }
}
