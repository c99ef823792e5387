package dev.ashlar.host.notify;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.ashlar.protocol.internal.notify.NotifyTarget;
import dev.ashlar.protocol.internal.notify.TargetOptions;
import java.net.URI;
import java.util.ArrayList;
import java.util.Base64;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Stream;

/**
 * The secrets of a target with a URL: the headers that carry them, and their removal from errors.
 * Health and the logs show an error to everybody, and a server's explanation may quote the request.
 */
final class TargetSecrets {
  /** Shorter parts of a URL are no secrets, and would match ordinary words. */
  private static final int MIN_PART_LENGTH = 5;

  private static final Set<String> ORDINARY_PARTS =
      Set.of("hooks", "webhook", "webhooks", "services", "message", "token", "status", "slack");

  private TargetSecrets() {}

  static Map<String, String> headers(NotifyTarget target) {
    String token = target.settings().token();
    String user = URI.create(target.address()).getUserInfo();
    Map<String, String> headers = new HashMap<>();
    if (user != null) {
      headers.put("Authorization", "Basic " + base64(user));
    }
    if (!token.isEmpty() && target.settings().format() == TargetOptions.Format.GOTIFY) {
      headers.put("X-Gotify-Key", token);
    } else if (!token.isEmpty()) {
      headers.put("Authorization", "Bearer " + token);
    }
    return headers;
  }

  static String removeFrom(String error, NotifyTarget target) {
    if (!target.kind().hasUrl()) {
      return error;
    }
    URI uri = URI.create(target.address());
    List<String> secrets = new ArrayList<>(List.of(target.settings().token()));
    if (uri.getUserInfo() != null) {
      secrets.add(base64(uri.getUserInfo()));
      secrets.add(uri.getUserInfo());
    }
    Stream.of(uri.getUserInfo(), uri.getPath(), uri.getRawPath(), uri.getQuery(), uri.getRawQuery())
        .flatMap(Stream::ofNullable)
        .flatMap(component -> Stream.of(component.split("[/&=:]", -1)))
        .filter(part -> part.length() >= MIN_PART_LENGTH && !ORDINARY_PARTS.contains(part))
        .forEach(secrets::add);
    secrets.removeIf(String::isEmpty);
    secrets.sort(Comparator.comparingInt(String::length).reversed());
    String shown = error.replace(target.address(), "the URL");
    for (String secret : secrets) {
      shown = shown.replace(secret, "***");
    }
    return shown;
  }

  private static String base64(String text) {
    return Base64.getEncoder().encodeToString(text.getBytes(UTF_8));
  }
}
