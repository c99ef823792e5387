package dev.ashlar.host.notify;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.pki.CertificateAuthority;
import dev.ashlar.protocol.internal.event.Event;
import dev.ashlar.protocol.internal.health.HealthReason;
import dev.ashlar.protocol.internal.notify.NotifyTarget;
import dev.ashlar.protocol.security.IdentityRole;
import dev.ashlar.protocol.security.PeerIdentity;
import dev.ashlar.protocol.security.PemFiles;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.net.StandardProtocolFamily;
import java.net.UnixDomainSocketAddress;
import java.nio.channels.Channels;
import java.nio.channels.ServerSocketChannel;
import java.nio.channels.SocketChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.security.KeyStore;
import java.security.cert.X509Certificate;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import javax.net.ssl.KeyManagerFactory;
import javax.net.ssl.SSLContext;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Deliveries through real sockets and programs. */
@Timeout(60)
final class TransportsTest {
  private static final String NAME = "\"\r\nBcc: x\n.\n<!channel> $(touch run) =?utf-8?q?a?=";
  private static final Notice NOTICE =
      Notice.of(
          0xab,
          "",
          "host1",
          List.of(Event.problem(0, HealthReason.warn("JOB_FAILING", NAME, "Remove it"), "")));

  @TempDir Path dir;
  private Duration timeout = Duration.ofSeconds(30);

  private CompletableFuture<String> send(NotifyTarget.Kind kind, Object address) {
    return new Transports(
            dir.resolve("allowed"),
            dir.resolve("sendmail"),
            dir.resolve("socket"),
            List.of(dir.resolve("absent"), dir.resolve("bundle")),
            timeout)
        .send(new NotifyTarget(1, kind, address.toString()), NOTICE);
  }

  private Path script(String name, String body) throws IOException {
    Path file = Files.writeString(dir.resolve(name), "#!/bin/sh\ncd " + dir + "\n" + body + "\n");
    return Files.setPosixFilePermissions(file, PosixFilePermissions.fromString("rwx------"));
  }

  private Path allow(Path program) throws IOException {
    Files.createSymbolicLink(
        Files.createDirectories(dir.resolve("allowed")).resolve("link"), program);
    return program;
  }

  private String answerWebhook(String status) throws IOException {
    return answer(
        new ServerSocket(0, 1, InetAddress.getLoopbackAddress()), "http://u:p@127.0.0.1", status);
  }

  private String answerHttps(SSLContext tls, String address) throws IOException {
    return answer(
        tls.getServerSocketFactory().createServerSocket(0, 1, InetAddress.ofLiteral(address)),
        "https://" + address,
        "200 OK");
  }

  /** Returns the request, followed by the error of the delivery. */
  private String answer(ServerSocket server, String site, String status) throws IOException {
    try (server) {
      CompletableFuture<String> error =
          send(NotifyTarget.Kind.WEBHOOK, site + ":" + server.getLocalPort() + "/secret");
      try (Socket socket = server.accept()) {
        BufferedReader in =
            new BufferedReader(new InputStreamReader(socket.getInputStream(), UTF_8));
        StringBuilder request = new StringBuilder();
        for (String line; request.indexOf("{") < 0 && (line = in.readLine()) != null; ) {
          request.append(line).append('\n');
        }
        socket
            .getOutputStream()
            .write(("HTTP/1.1 " + status + "\r\nContent-Length: 0\r\n\r\n").getBytes(UTF_8));
        return request + error.join();
      } catch (IOException e) {
        return error.join(); // the sender has refused the handshake
      }
    }
  }

  @Test
  void webhookGetsJsonAndOnlySuccessCounts() throws IOException {
    String request = answerWebhook("204 No Content");
    assertTrue(
        request.startsWith("POST /secret ") && request.contains("Authorization: Basic dTpw"),
        request);
    assertTrue(
        request.contains("\"remedy\":\"Remove it\"") && request.contains("&lt;!channel&gt;"),
        request);
    assertTrue(request.endsWith("}\n"), request);
    assertTrue(answerWebhook("302 Found\r\nLocation: /other").endsWith("302"));
    assertTrue(answerWebhook("500 Error").endsWith("500"));
    assertTrue(answerWebhook("401 No\r\nWWW-Authenticate: Basic realm=\"a\"").endsWith("401"));
  }

  @Test
  @Tag("extended")
  void httpsTrustsTheHostsCas() throws Exception {
    CertificateAuthority.create(dir.resolve("ca"))
        .issue(PeerIdentity.of("hook", IdentityRole.CLIENT), dir.resolve("hook"));
    X509Certificate leaf =
        PemFiles.certificates(PemFiles.read(dir.resolve("hook"), PemFiles.CERTIFICATE), "")
            .getFirst();
    KeyStore store = KeyStore.getInstance("JKS");
    store.load(null, null);
    store.setKeyEntry(
        "hook",
        PemFiles.key(PemFiles.read(dir.resolve("hook"), PemFiles.KEY), "", leaf),
        new char[0],
        new X509Certificate[] {leaf});
    KeyManagerFactory keys = KeyManagerFactory.getInstance("SunX509");
    keys.init(store, new char[0]);
    SSLContext tls = SSLContext.getInstance("TLS");
    tls.init(keys.getKeyManagers(), null, null);

    Files.writeString(dir.resolve("bundle"), "damaged");
    assertTrue(answerHttps(tls, "127.0.0.1").contains("not trusted"));
    Files.writeString(
        dir.resolve("bundle"), "# Internal CA\n" + PemFiles.read(dir.resolve("ca"), PemFiles.CA));
    assertTrue(answerHttps(tls, "127.0.0.1").endsWith("}\n"));
    assertFalse(
        answerHttps(tls, "127.0.0.2").contains("POST"), "the certificate lacks this address");
  }

  @Test
  void commandRunsOnlyIfTheHostAllowsIt() throws IOException {
    Path program = script("page", "cat >input");
    Path other = allow(script("other", "echo broken; exit 3"));
    assertTrue(
        send(NotifyTarget.Kind.COMMAND, dir.resolve("allowed/../page"))
            .join()
            .contains("does not allow"));
    assertFalse(Files.exists(dir.resolve("input")));
    assertTrue(send(NotifyTarget.Kind.COMMAND, other).join().endsWith("3: broken"));
    Files.delete(dir.resolve("allowed/link"));
    assertEquals("", send(NotifyTarget.Kind.COMMAND, allow(program)).join());
    assertArrayEquals(NOTICE.json(), Files.readAllBytes(dir.resolve("input")));
  }

  @Test
  void commandThatHangsFails() throws IOException {
    timeout = Duration.ofMillis(50);
    assertTrue(
        send(NotifyTarget.Kind.COMMAND, allow(script("hang", "sleep 600")))
            .join()
            .startsWith("no answer"));
  }

  @Test
  void namesAddNoHeadersToMail() throws IOException {
    assertTrue(send(NotifyTarget.Kind.MAIL, "root").join().contains("missing"));
    script("sendmail", "echo \"$*\" >mail; cat >>mail");
    assertEquals("", send(NotifyTarget.Kind.MAIL, "ops@example.org").join());
    List<String> head =
        Files.readAllLines(dir.resolve("mail")).stream()
            .takeWhile(line -> !line.isEmpty())
            .toList();
    assertEquals(List.of("-i -t", "To: ops@example.org"), head.subList(0, 2));
    assertEquals(7, head.size());
    assertFalse(head.get(2).contains("=?"));
  }

  @ParameterizedTest
  @ValueSource(ints = {0, 10})
  void mailSocketReportsTheExitCode(int code) throws IOException {
    script("sendmail", "exit 1");
    try (ServerSocketChannel server = ServerSocketChannel.open(StandardProtocolFamily.UNIX)) {
      server.bind(UnixDomainSocketAddress.of(dir.resolve("socket")));
      CompletableFuture<String> error = send(NotifyTarget.Kind.MAIL, "root");
      try (SocketChannel socket = server.accept()) {
        assertArrayEquals(
            MailMessage.of(
                new NotifyTarget(1, NotifyTarget.Kind.MAIL, "root"),
                "host1",
                NOTICE.title(),
                NOTICE.text()),
            Channels.newInputStream(socket).readAllBytes());
        socket.write(UTF_8.encode("exit code " + code + "\n"));
      }
      assertEquals(code == 0, error.join().isEmpty());
    }
  }

  @Test
  void addressesAreChecked() {
    for (String address : List.of("-oQ/tmp", "a@b, c@d", "a@b\nBcc: c", "|program", "/file", "")) {
      assertNotEquals("", new NotifyTarget(0, NotifyTarget.Kind.MAIL, address).fault(), address);
    }
    for (String url :
        List.of(
            "file:///etc/passwd",
            "chat.example.org/hook",
            "http://",
            "http://a b/",
            "http://h:99999/")) {
      assertNotEquals("", new NotifyTarget(0, NotifyTarget.Kind.WEBHOOK, url).fault(), url);
    }
  }
}
