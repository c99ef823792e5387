package dev.ashlar.host.notify;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.sun.net.httpserver.Headers;
import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpServer;
import dev.ashlar.protocol.internal.notify.TargetOptions.Format;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.util.Base64;
import java.util.HashMap;
import java.util.Map;
import java.util.regex.Pattern;
import tools.jackson.core.JsonParser;
import tools.jackson.core.JsonToken;
import tools.jackson.core.ObjectReadContext;
import tools.jackson.core.json.JsonFactory;

/**
 * A server on loopback that applies the rules of one chat or push service. It refuses a message
 * that the service would refuse, and also one in which the service would find a mention or a link.
 */
final class ServiceStandIn implements AutoCloseable {
  static final String TOKEN = "tk_right";

  private static final Pattern URL_OR_MENTION = Pattern.compile("://|www\\.|<[!@#h]|\\B@\\w");
  private static final Pattern BARE_HOST =
      Pattern.compile("\\w\\.[a-z]{2}|\\d\\.\\d+\\.\\d+\\.\\d");
  private static final Pattern ONLY_CODE =
      Pattern.compile("\\*\\*`[^`\n]+`\\*\\*\n```\n[^`]+\n```");

  private final HttpServer server;
  private final Format format;

  /** The text that a reader of the last message would see. */
  volatile String shown = "";

  ServiceStandIn(Format format) throws IOException {
    this.format = format;
    server = HttpServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 0);
    server.createContext("/", this::answer);
    server.start();
  }

  String url() {
    return "http://127.0.0.1:" + server.getAddress().getPort() + "/hooks/s3cr3t";
  }

  private void answer(HttpExchange exchange) throws IOException {
    try (exchange) {
      Headers headers = exchange.getRequestHeaders();
      byte[] body = exchange.getRequestBody().readAllBytes();
      String token = headers.getFirst(format == Format.GOTIFY ? "X-Gotify-Key" : "Authorization");
      if (!(format == Format.GOTIFY ? TOKEN : "Bearer " + TOKEN).equals(token)) {
        refuse(exchange, 401, "unknown token " + token + "\nfor " + exchange.getRequestURI());
        return;
      }
      try {
        require(exchange.getRequestMethod().equals("POST"), "POST");
        shown = format == Format.NTFY ? ntfy(headers, body) : json(headers, fields(body));
        exchange.sendResponseHeaders(204, -1);
      } catch (IllegalArgumentException e) {
        refuse(exchange, 400, e.toString());
      }
    }
  }

  private static void refuse(HttpExchange exchange, int status, String reason) throws IOException {
    exchange.sendResponseHeaders(status, 0);
    exchange.getResponseBody().write(reason.getBytes(UTF_8));
  }

  private static String ntfy(Headers headers, byte[] body) {
    require(body.length < 4_096, "a message that is no attachment");
    require(headers.getFirst("X-Priority").matches("[1-5]"), "a priority");
    require(!headers.getFirst("Content-Type").contains("markdown"), "plain text");
    String word = headers.getFirst("X-Title");
    require(word.matches("=\\?UTF-8\\?B\\?[\\w+/=]+\\?="), "an encoded title");
    byte[] title = Base64.getDecoder().decode(word.substring(10, word.length() - 2));
    return withoutHosts(new String(title, UTF_8)) + withoutHosts(new String(body, UTF_8));
  }

  private String json(Headers headers, Map<String, String> fields) {
    require("application/json".equals(headers.getFirst("Content-Type")), "JSON");
    return switch (format) {
      case SLACK -> {
        var _ = withoutHosts(text(fields, "/text", 4_000));
        require("plain_text".equals(fields.get("/blocks/0/text/type")), "a plain title");
        require("plain_text".equals(fields.get("/blocks/1/text/type")), "plain text");
        yield inert(text(fields, "/blocks/0/text/text", 3_000))
            + inert(text(fields, "/blocks/1/text/text", 3_000));
      }
      case DISCORD -> {
        require(
            "[".equals(fields.get("/allowed_mentions/parse"))
                && !fields.containsKey("/allowed_mentions/parse/0"),
            "no mentions");
        yield code(text(fields, "/content", 2_000));
      }
      case MATTERMOST -> code(text(fields, "/text", 4_000));
      case GOTIFY -> {
        require(text(fields, "/priority", 2).matches("\\d|10"), "a priority");
        require(
            "text/plain".equals(fields.get("/extras/client::display/contentType")), "plain text");
        yield withoutHosts(text(fields, "/title", 1_000))
            + withoutHosts(text(fields, "/message", 65_535));
      }
      case JSON, NTFY -> inert(text(fields, "/text", Integer.MAX_VALUE));
    };
  }

  private static String text(Map<String, String> fields, String pointer, int limit) {
    String text = fields.getOrDefault(pointer, "");
    require(
        !text.isEmpty() && text.length() <= limit, pointer + " of 1 to " + limit + " characters");
    return text;
  }

  private static String code(String markdown) {
    require(ONLY_CODE.matcher(markdown).matches(), "all text within code");
    return markdown;
  }

  /** Angle brackets mean something only to Slack and Mattermost. */
  private static String withoutHosts(String text) {
    require(!BARE_HOST.matcher(text).find(), "no host name");
    var _ = inert(text.replace("<", " "));
    return text;
  }

  private static String inert(String text) {
    require(!URL_OR_MENTION.matcher(text).find() && !text.contains("]("), "no link or mention");
    return text;
  }

  private static void require(boolean satisfied, String rule) {
    if (!satisfied) {
      throw new IllegalArgumentException("expected " + rule);
    }
  }

  /** Maps the JSON pointer of each value to its text. */
  private static Map<String, String> fields(byte[] body) {
    Map<String, String> fields = new HashMap<>();
    try (JsonParser parser = new JsonFactory().createParser(ObjectReadContext.empty(), body)) {
      for (JsonToken token; (token = parser.nextToken()) != null; ) {
        if (token.isScalarValue() || token.isStructStart()) {
          fields.put(parser.streamReadContext().pathAsPointer().toString(), parser.getString());
        }
      }
    }
    return fields;
  }

  @Override
  public void close() {
    server.stop(0);
  }
}
