package dev.ashlar.monitor.http;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.ashlar.http.Exchange;
import dev.ashlar.http.HttpServer;
import io.netty.handler.codec.http.DefaultHttpHeaders;
import io.netty.handler.codec.http.HttpHeaderNames;
import io.netty.handler.codec.http.HttpHeaders;
import io.netty.handler.codec.http.HttpRequest;
import io.netty.handler.codec.http.HttpResponseStatus;
import io.netty.handler.codec.http.QueryStringDecoder;
import java.io.IOException;
import java.util.Map;
import java.util.function.Function;
import javax.net.ssl.SSLSession;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Serves a function from requests to complete responses. Request bodies are discarded. */
public record RequestAdapter(Function<Request, Response> handler) implements HttpServer.Handler {
  private static final Logger LOG = LoggerFactory.getLogger(RequestAdapter.class);
  private static final int MAX_PARAMETERS = 8192;
  private static final Map<String, String> SECURITY_HEADERS =
      Map.of(
          "Content-Security-Policy",
              "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self';"
                  + " connect-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none';"
                  + " require-trusted-types-for 'script'",
          "X-Content-Type-Options", "nosniff",
          "Cross-Origin-Resource-Policy", "same-origin",
          "Referrer-Policy", "no-referrer",
          "Cache-Control", "no-store");

  @Override
  public void handle(Exchange exchange) throws IOException {
    Response response = answer(exchange);
    HttpHeaders headers = new DefaultHttpHeaders();
    SECURITY_HEADERS.forEach(headers::set);
    response.headers().forEach(headers::set);
    headers.setInt(HttpHeaderNames.CONTENT_LENGTH, response.body().length);
    exchange.respond(HttpResponseStatus.valueOf(response.status()), headers, response.body());
  }

  private Response answer(Exchange exchange) {
    Request request;
    try {
      request = parse(exchange.request(), exchange.tls());
    } catch (IllegalArgumentException e) {
      return Response.text(400, "The request is malformed or too large")
          .with("Connection", "close");
    }
    try {
      return handler.apply(request);
    } catch (RuntimeException e) {
      LOG.error("An HTTP request failed", e);
      return Response.text(500, "Internal error; see the server's log");
    }
  }

  private static Request parse(HttpRequest head, @Nullable SSLSession tls) {
    if (head.decoderResult().isFailure()) {
      throw new IllegalArgumentException(head.decoderResult().cause());
    }
    QueryStringDecoder uri = new QueryStringDecoder(head.uri(), UTF_8, true, MAX_PARAMETERS, true);
    return new Request(head.method().name(), uri.path(), uri.parameters(), head.headers(), tls);
  }
}
