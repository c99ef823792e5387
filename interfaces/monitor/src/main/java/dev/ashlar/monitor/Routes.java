package dev.ashlar.monitor;

import dev.ashlar.monitor.console.Console;
import dev.ashlar.monitor.http.AllowedHosts;
import dev.ashlar.monitor.http.Request;
import dev.ashlar.monitor.http.Response;
import dev.ashlar.monitor.metrics.Metrics;
import dev.ashlar.protocol.security.Credentials;
import java.io.IOException;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Routes the requests of the HTTP endpoint, and enforces access control. Thread-safe. */
final class Routes {
  private final AllowedHosts hosts;
  private final boolean loopback;
  private final @Nullable Credentials credentials;
  private final Metrics metrics;
  private final int servers;
  private final List<Supplier<Optional<String>>> probes = new CopyOnWriteArrayList<>();
  private final List<Supplier<Optional<String>>> drainProbes = new CopyOnWriteArrayList<>();
  private volatile @Nullable Console console;

  Routes(HttpSettings settings, @Nullable Credentials credentials, Metrics metrics, int servers) {
    hosts = new AllowedHosts(settings.names());
    loopback = settings.address().getAddress().isLoopbackAddress();
    this.credentials = credentials;
    this.metrics = metrics;
    this.servers = servers;
  }

  void serve(Console pages) {
    console = pages;
  }

  /** Adds the readiness probe of one server. */
  void require(Supplier<Optional<String>> probe) {
    probes.add(probe);
  }

  /** Adds a probe that only {@code /drainz} runs. */
  void requireForDrain(Supplier<Optional<String>> probe) {
    drainProbes.add(probe);
  }

  Response answer(Request request) {
    List<String> methods =
        request.path().equals("/logout") ? List.of("POST") : List.of("GET", "HEAD");
    if (!methods.contains(request.method())) {
      return Response.text(405, "This endpoint is read-only")
          .with("Allow", String.join(", ", methods));
    }
    boolean knownHost = hosts.allows(request.header("Host"));
    return switch (request.path()) {
      case "/healthz" -> Response.text(200, "ok");
      case "/readyz" -> readiness(List.of());
      case "/drainz" -> readiness(drainProbes);
      // Service discovery reaches a server under names that the server cannot know.
      case "/metrics" -> knownHost || !loopback ? metrics(request) : unknownHost();
      default -> knownHost ? page(request) : unknownHost();
    };
  }

  private static Response unknownHost() {
    return Response.text(
        403,
        "Unknown Host header: use an IP address, or add the name to the server's --http-names");
  }

  private Response readiness(List<Supplier<Optional<String>>> further) {
    Optional<String> problem =
        probes.size() < servers
            ? Optional.of("a server has not started")
            : Stream.concat(probes.stream(), further.stream())
                .flatMap(probe -> probe.get().stream())
                .findFirst();
    return problem
        .map(reason -> Response.text(503, "not ready: " + reason))
        .orElseGet(() -> Response.text(200, "ready"));
  }

  private Response metrics(Request request) {
    if (credentials != null) {
      try {
        var _ = credentials.peers().authenticate(Objects.requireNonNull(request.tls()));
      } catch (IOException e) {
        return Response.text(
            403, "Metrics need a valid client certificate of this cluster: " + e.getMessage());
      }
    }
    return metrics.scrape();
  }

  private Response page(Request request) {
    Console pages = console;
    return pages != null
        ? pages.answer(request)
        : Response.text(
            404, "This process serves /metrics, /healthz and /readyz; masters serve the console");
  }
}
