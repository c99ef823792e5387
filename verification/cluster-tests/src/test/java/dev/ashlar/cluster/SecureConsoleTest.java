package dev.ashlar.cluster;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.monitor.cluster.MasterPoll;
import dev.ashlar.pki.CertificateAuthority;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.security.Credentials;
import dev.ashlar.protocol.security.IdentityRole;
import dev.ashlar.protocol.security.PeerIdentity;
import dev.ashlar.torture.Await;
import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The HTTPS endpoint of {@code up --secure}. */
@Tag("slow")
class SecureConsoleTest {
  private static final Duration LIMIT = Duration.ofSeconds(90);

  @TempDir static Path dir;
  private static int port;
  private static String url;

  @BeforeAll
  static void start() throws IOException {
    port = LocalCluster.freePorts();
    url = "https://127.0.0.1:" + (port + 9) + "/";
    String output =
        Shell.ashlar(
                LIMIT,
                "up",
                "--dir=" + dir,
                "--port=" + port,
                "--servers=3",
                "--policy=rs-2-1",
                "--busy",
                "--secure",
                "--detach")
            .mustSucceed()
            .out();
    assertTrue(output.contains("Console:  " + url), output);
  }

  @AfterAll
  static void stop() {
    Shell.ashlar(LIMIT, "down", "--dir=" + dir).mustSucceed();
  }

  private static Credentials issue(PeerIdentity identity) throws IOException {
    return CertificateAuthority.open(dir.resolve("ca"))
        .issue(identity, dir.resolve("credentials/" + identity.name()));
  }

  private static Shell.Result runAs(String name, String... arguments) {
    List<String> command = Shell.command(arguments);
    command.addAll(
        List.of("--cluster=127.0.0.1:" + port, "--credentials=" + dir + "/credentials/" + name));
    return Shell.run(LIMIT, command);
  }

  private static HttpResponse<String> get(HttpClient http, String path) throws Exception {
    return http.send(
        HttpRequest.newBuilder(URI.create(url + path)).timeout(LIMIT).build(),
        HttpResponse.BodyHandlers.ofString());
  }

  @Test
  void loginLinkWorksOnceAndLogoutOrRevocationEndsTheSession() throws Exception {
    issue(PeerIdentity.of("operator", IdentityRole.ADMIN));
    try (Browser browser = new Browser(dir.resolve("profile"))) {
      browser.open(url);
      browser.awaitText("main", "Log in");
      assertEquals(
          "200,200,403,401",
          browser.evaluate(
              "Promise.all(['healthz', 'readyz', 'metrics', 'api/files'].map(async path => (await fetch(path)).status))"));

      String link = runAs("operator", "console").mustSucceed().out().strip();
      browser.open(link);
      browser.awaitText(".hosts", "server-3");
      assertEquals("", browser.evaluate("document.cookie + location.search"));
      browser.enter("#logout", "");
      browser.awaitText("main", "Log in");
      browser.open(link);
      browser.awaitText("main", "used or expired");

      browser.open(runAs("operator", "console").mustSucceed().out().strip());
      browser.awaitText(".hosts", "server-3");
      runAs("admin", "security", "revoke", "operator", "--yes").mustSucceed();
      browser.awaitText("main", "Log in");
    }
  }

  @Test
  void clientCertificateOpensOnlyMetricsUntilRevoked() throws Exception {
    Credentials scraper =
        issue(
            PeerIdentity.of("prometheus", IdentityRole.CLIENT)
                .withPath("/none")
                .withReadOnly(true));
    try (HttpClient http = HttpClient.newBuilder().sslContext(scraper.sslContext()).build();
        MasterPoll poll = new MasterPoll(scraper)) {
      Await.until(
          "the cluster's metrics appear",
          LIMIT,
          () -> get(http, "metrics").body().contains("\nashlar_health_status "));
      assertTrue(
          get(http, "metrics").body().contains("\nashlar_certificate_expiry_timestamp_seconds "));
      runAs("admin", "mkdir", "/confidential").mustSucceed();
      runAs("admin", "quota", "set", "/confidential", "--files=10").mustSucceed();
      String metrics = get(http, "metrics").body();
      assertTrue(metrics.contains("\nashlar_quota_limit_files{"), metrics);
      assertFalse(metrics.contains("confidential"), metrics);
      for (String view :
          List.of("status", "snapshots", "replication", "quotas", "jobs", "events")) {
        assertEquals(401, get(http, "api/" + view).statusCode());
      }
      assertEquals(
          ErrorCode.PERMISSION,
          assertThrows(AshlarException.class, () -> poll.loginLink("127.0.0.1:" + port, LIMIT))
              .code());
      runAs("admin", "security", "revoke", "prometheus", "--yes").mustSucceed();
      Await.until("the scraper is refused", LIMIT, () -> get(http, "metrics").statusCode() == 403);
    }
  }
}
