package dev.ashlar.cluster;

import static org.junit.jupiter.api.Assumptions.assumeTrue;

import dev.ashlar.cli.Json;
import dev.ashlar.testing.Ports;
import dev.ashlar.torture.Await;
import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Stream;
import tools.jackson.core.JsonParser;
import tools.jackson.core.JsonToken;
import tools.jackson.core.ObjectReadContext;
import tools.jackson.core.json.JsonFactory;

/** Headless Chromium, driven through the WebDriver protocol of the installed chromedriver. */
final class Browser implements AutoCloseable {
  private static final Duration LIMIT = Duration.ofSeconds(60);
  private static final String ELEMENT_KEY = "element-6066-11e4-a52e-4f735466cecf";
  private static final String ENTER = "\uE007";

  private final HttpClient http =
      HttpClient.newBuilder().version(HttpClient.Version.HTTP_1_1).build();
  private final Process driver;
  private String endpoint;

  Browser(Path profile) throws Exception {
    String chromium = program("chromium");
    List<String> flags =
        new ArrayList<>(
            List.of(
                "--headless",
                "--disable-gpu",
                "--disable-quic",
                "--no-first-run",
                "--disable-background-networking",
                "--disable-component-update",
                "--disable-sync",
                "--disable-dev-shm-usage",
                "--no-proxy-server",
                "--host-resolver-rules=MAP unknown.test 127.0.0.1, MAP * ~NOTFOUND, EXCLUDE 127.0.0.1",
                "--user-data-dir=" + profile));
    if (Files.getAttribute(Path.of("/proc/self"), "unix:uid").equals(0)) {
      flags.add("--no-sandbox"); // Chromium does not start as root without it
    }
    int port = Ports.free();
    endpoint = "http://127.0.0.1:" + port;
    driver =
        new ProcessBuilder(program("chromedriver"), "--port=" + port)
            .redirectErrorStream(true)
            .redirectOutput(ProcessBuilder.Redirect.DISCARD)
            .start();
    try {
      Await.until(
          "chromedriver listens",
          LIMIT,
          () ->
              http.send(
                          HttpRequest.newBuilder(URI.create(endpoint + "/status")).build(),
                          HttpResponse.BodyHandlers.discarding())
                      .statusCode()
                  == 200);
      Map<String, Object> capabilities =
          Map.of(
              "acceptInsecureCerts",
              true,
              "goog:chromeOptions",
              Map.of("binary", chromium, "args", flags));
      endpoint +=
          "/session/"
              + post(
                  "/session",
                  Map.of("capabilities", Map.of("alwaysMatch", capabilities)),
                  "sessionId");
    } catch (Exception | AssertionError e) {
      close();
      throw e;
    }
  }

  /** Finds a program on PATH. If it is missing, the test is skipped, or fails in CI. */
  static String program(String name) {
    Optional<Path> found =
        Stream.of(System.getenv("PATH").split(":", -1))
            .map(directory -> Path.of(directory, name))
            .filter(Files::isExecutable)
            .findFirst();
    assumeTrue(found.isPresent() || "true".equals(System.getenv("CI")), name + " is not installed");
    return found.orElseThrow(() -> new AssertionError(name + " is not installed")).toString();
  }

  /** Lays out the pages at this width, in CSS pixels. A window cannot be as narrow as a phone. */
  void setWidth(int width) throws Exception {
    post(
        "/goog/cdp/execute",
        Map.of(
            "cmd",
            "Emulation.setDeviceMetricsOverride",
            "params",
            Map.of("width", width, "height", 844, "deviceScaleFactor", 1, "mobile", false)),
        "value");
  }

  /**
   * Opens a page, and reloads it until it is complete. Chromium cancels its requests whenever an
   * address of this machine changes, and tests that run in parallel create networks.
   */
  void open(String url) {
    Await.until(
        url + " opens",
        LIMIT,
        () -> {
          post("/url", Map.of("url", url), "value");
          return true;
        });
    Await.until(
        url + " is complete",
        LIMIT,
        () -> {
          if (count("body.neterror, main > noscript") == 0) {
            return true;
          }
          post("/refresh", Map.of(), "value");
          return false;
        });
  }

  String evaluate(String expression) throws Exception {
    return post(
        "/execute/sync",
        Map.of(
            "script", "return Promise.resolve(" + expression + ").then(String)", "args", List.of()),
        "value");
  }

  int count(String selector) throws Exception {
    return Integer.parseInt(
        evaluate("document.querySelectorAll(" + Json.compact(selector) + ").length"));
  }

  /** Waits until the first element that matches shows this text. */
  void awaitText(String selector, String text) throws Exception {
    try {
      Await.until(
          selector + " shows " + text,
          LIMIT,
          () ->
              evaluate("document.querySelector(" + Json.compact(selector) + ").innerText")
                  .contains(text));
    } catch (AssertionError e) {
      throw new AssertionError(e.getMessage() + "\n" + evaluate("document.body.innerText"), e);
    }
  }

  /** Focuses an element, types the text and presses Enter. */
  void enter(String selector, String text) throws Exception {
    awaitText(selector, "");
    String element =
        post("/element", Map.of("using", "css selector", "value", selector), ELEMENT_KEY);
    post("/element/" + element + "/value", Map.of("text", text + ENTER), "value");
  }

  /** Sends a command and returns one field of its reply. */
  private String post(String command, Map<String, ?> body, String field) throws Exception {
    HttpResponse<String> response =
        http.send(
            HttpRequest.newBuilder(URI.create(endpoint + command))
                .timeout(LIMIT)
                .POST(HttpRequest.BodyPublishers.ofString(Json.compact(body)))
                .build(),
            HttpResponse.BodyHandlers.ofString());
    try (JsonParser json =
        new JsonFactory().createParser(ObjectReadContext.empty(), response.body())) {
      while (response.statusCode() == 200 && json.nextToken() != null) {
        if (json.hasToken(JsonToken.PROPERTY_NAME) && json.currentName().equals(field)) {
          return json.nextStringValue();
        }
      }
    }
    throw new IOException(command + " failed: " + response.body());
  }

  @Override
  public void close() {
    driver.descendants().toList().forEach(ProcessHandle::destroyForcibly);
    driver.destroyForcibly().onExit().join();
    http.close();
  }
}
