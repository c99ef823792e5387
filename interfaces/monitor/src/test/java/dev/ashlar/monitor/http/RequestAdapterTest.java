package dev.ashlar.monitor.http;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.http.HttpServer;
import java.io.IOException;
import java.io.OutputStream;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Test;

class RequestAdapterTest {
  private static final InetAddress LOOPBACK = InetAddress.getLoopbackAddress();
  private static final Duration LONG = Duration.ofMinutes(5);
  private static final Duration SHORT = Duration.ofMillis(200);

  private static HttpServer listen(int connections, Duration firstRequest, Duration exchange)
      throws IOException {
    return new HttpServer(
        new InetSocketAddress(LOOPBACK, 0),
        null,
        new HttpServer.Limits(connections, firstRequest, exchange),
        new RequestAdapter(request -> Response.text(200, request.values("name").getFirst())));
  }

  private static Socket send(HttpServer listener, String text) throws IOException {
    Socket socket = new Socket(LOOPBACK, listener.port());
    socket.setSoTimeout(30_000);
    socket.getOutputStream().write(text.getBytes(UTF_8));
    return socket;
  }

  private static String readUntilClosed(HttpServer listener, String text) throws IOException {
    try (Socket socket = send(listener, text)) {
      return new String(socket.getInputStream().readAllBytes(), UTF_8);
    }
  }

  @Test
  void decodesParametersAndSendsNoBodyForHead() throws IOException {
    try (HttpServer listener = listen(8, LONG, LONG)) {
      assertTrue(
          readUntilClosed(listener, "GET /?name=a+%C3%BC;%26 HTTP/1.0\r\n\r\n")
              .endsWith("\r\n\r\na ü;&\n"));
      assertTrue(readUntilClosed(listener, "HEAD /?name=a HTTP/1.0\r\n\r\n").endsWith("\r\n\r\n"));
    }
  }

  @Test
  void answersMalformedRequestsAndHandlerFailures() throws IOException {
    try (HttpServer listener = listen(8, LONG, LONG)) {
      assertTrue(readUntilClosed(listener, "hello\r\n\r\n").startsWith("HTTP/1.1 400"));
      assertTrue(
          readUntilClosed(listener, "GET /?name=%zz HTTP/1.1\r\n\r\n").startsWith("HTTP/1.1 400"));
      assertTrue(readUntilClosed(listener, "GET / HTTP/1.0\r\n\r\n").startsWith("HTTP/1.1 500"));
    }
  }

  @Test
  void closesStalledAndIdleConnections() throws IOException {
    try (HttpServer listener = listen(8, SHORT, LONG)) {
      assertEquals("", readUntilClosed(listener, ""));
    }
    try (HttpServer listener = listen(8, LONG, SHORT);
        Socket idle = send(listener, "GET /?name=a HTTP/1.1\r\n\r\n")) {
      idle.getInputStream().transferTo(OutputStream.nullOutputStream());
      assertEquals(-1, idle.getInputStream().read());
    }
  }

  @Test
  void limitsOpenConnections() throws IOException {
    try (HttpServer listener = listen(1, LONG, LONG)) {
      try (Socket first = send(listener, "")) {
        assertEquals("", readUntilClosed(listener, ""));
        first.shutdownOutput();
        assertEquals(-1, first.getInputStream().read());
      }
      assertTrue(
          readUntilClosed(listener, "GET /?name=a HTTP/1.0\r\n\r\n").startsWith("HTTP/1.1 200"));
    }
  }

  @Test
  void answersClientThatHasClosedItsOutput() throws IOException {
    try (HttpServer listener = listen(1, LONG, LONG)) {
      for (int i = 0; i < 50; i++) {
        try (Socket socket = send(listener, "GET /?name=a HTTP/1.1\r\n\r\n")) {
          socket.shutdownOutput();
          assertTrue(new String(socket.getInputStream().readAllBytes(), UTF_8).endsWith("\na\n"));
        }
      }
    }
  }

  @Test
  void allowsAddressesAndConfiguredNamesOnly() {
    AllowedHosts hosts = new AllowedHosts(List.of("Store.example"));
    for (String host :
        List.of("localhost:1", "127.0.0.1", "[::1]:7429", "[::1]", "store.EXAMPLE:80")) {
      assertTrue(hosts.allows(host), host);
    }
    for (String host :
        List.of("", "other.example", "localhost.other.example", "127.0.0.1.other.example:1")) {
      assertFalse(hosts.allows(host), host);
    }
  }
}
