package dev.ashlar.monitor.console;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.ashlar.cli.Json;
import dev.ashlar.cli.status.HistoryReport;
import dev.ashlar.cli.status.SpaceOutlook;
import dev.ashlar.master.server.MasterServer;
import dev.ashlar.monitor.cluster.ClusterReader;
import dev.ashlar.monitor.cluster.QuotaUsage;
import dev.ashlar.monitor.http.Request;
import dev.ashlar.monitor.http.Response;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.internal.capacity.HistoryPeriod;
import dev.ashlar.protocol.message.MonitorReply;
import dev.ashlar.protocol.rpc.RpcRequest;
import dev.ashlar.protocol.security.Credentials;
import io.netty.handler.codec.http.cookie.Cookie;
import io.netty.handler.codec.http.cookie.ServerCookieDecoder;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.time.Duration;
import java.time.InstantSource;
import java.util.Objects;
import java.util.concurrent.Semaphore;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * Routes the console's requests. Its static files are public; in a secure cluster, data needs a
 * login.
 */
public final class Console {
  private static final Pattern STATIC_FILE =
      Pattern.compile("/((?:views/)?[a-z-]+\\.(html|js|css|svg))");

  /** Bounds the work that browsers cause in a master. */
  private static final int MAX_QUERIES = 16;

  private final MasterServer master;
  private final ClusterReader reader;
  private final String url;
  private final String cookieName;
  private final @Nullable Logins logins;
  private final Semaphore queries = new Semaphore(MAX_QUERIES);

  public Console(
      MasterServer master,
      ClusterReader reader,
      String url,
      int port,
      @Nullable Credentials credentials) {
    this.master = master;
    this.reader = reader;
    this.url = url;
    cookieName = "__Host-ashlar-" + port; // browsers share cookies between the ports of a host
    logins =
        credentials == null
            ? null
            : new Logins(InstantSource.system(), credentials.peers()::isRevoked);
  }

  /** Answers {@code ashlar console}. The master has already checked that the sender is an admin. */
  public String link(RpcRequest request, boolean login) {
    return logins == null || !login
        ? url
        : url + "login?token=" + logins.createLink(Objects.requireNonNull(request.identity()));
  }

  public Response answer(Request request) {
    String path = request.path();
    if (logins != null && path.equals("/login") && request.method().equals("GET")) {
      return logins
          .logIn(request.value("token", ""))
          .map(session -> withSession(Response.redirect("./"), session, Logins.SESSION_LIFETIME))
          .orElseGet(() -> Response.redirect("./#expired"));
    }
    if (logins != null && path.equals("/logout") && request.method().equals("POST")) {
      logins.logOut(session(request));
      return Response.text(200, "Logged out");
    }
    if (!path.startsWith("/api/")) {
      return staticFile(path.equals("/") ? "/index.html" : path);
    }
    if (logins != null && !logins.isLoggedIn(session(request))) {
      return Response.text(401, "Log in with the link that 'ashlar console' prints");
    }
    return api(request);
  }

  private Response api(Request request) {
    if (!queries.tryAcquire()) {
      return Response.text(503, "The console has too many requests in progress.");
    }
    try {
      return Response.ok("application/json", Json.compact(query(request)).getBytes(UTF_8));
    } catch (AshlarException e) {
      int status =
          switch (e.code()) {
            case NOT_FOUND, NOT_DIRECTORY -> 404;
            case INVALID, NAME_TOO_LONG, TOO_LARGE -> 400;
            default -> 503;
          };
      return Response.text(status, e.getMessage());
    } finally {
      queries.release();
    }
  }

  private Record query(Request request) throws AshlarException {
    return switch (request.path()) {
      case "/api/status" -> StatusView.read(master, reader, logins != null);
      case "/api/volumes" -> VolumesView.read(reader, request.value("after", ""));
      case "/api/buckets" ->
          BucketsView.read(
              reader.fs(), request.value("root", "/buckets"), request.value("after", ""));
      case "/api/files" ->
          FileView.read(
              reader.fs(),
              request.value("path", "/"),
              request.value("from", ""),
              offset(request, "offset"));
      case "/api/snapshots" ->
          SnapshotsView.read(
              reader.fs(),
              offset(request, "snapshots"),
              offset(request, "volumes"),
              offset(request, "schedules"));
      case "/api/quotas" ->
          Page.of(QuotaUsage.fullestFirst(reader.fs().quotas().list()), offset(request, "offset"));
      case "/api/replication" ->
          ReplicationView.read(reader.fs(), System.currentTimeMillis(), offset(request, "offset"));
      case "/api/jobs" -> Page.of(reader.fs().admin().jobs(), offset(request, "offset"));
      case "/api/events" -> EventsView.read(reader.fs(), request, offset(request, "before"));
      case "/api/history" -> HistoryReport.fetch(reader.fs(), period(request)).document();
      case "/api/absorptions" ->
          new MonitorReply.Absorptions(SpaceOutlook.absorptions(reader.fs().admin()));
      case "/api/risk" -> RiskView.read(reader, request.values("server"), request.values("disk"));
      default -> throw new AshlarException(ErrorCode.NOT_FOUND, "Not found");
    };
  }

  private static HistoryPeriod period(Request request) throws AshlarException {
    return HistoryPeriod.parse(request.value("period", HistoryPeriod.MONTH.label()))
        .orElseThrow(
            () -> new AshlarException(ErrorCode.INVALID, "The period must be day, month or year"));
  }

  private static long offset(Request request, String parameter) throws AshlarException {
    String text = request.value(parameter, "0");
    if (!text.matches("\\d{1,18}")) {
      throw new AshlarException(ErrorCode.INVALID, "The offset must be a whole number");
    }
    return Long.parseLong(text);
  }

  private String session(Request request) {
    return ServerCookieDecoder.LAX.decodeAll(request.header("Cookie")).stream()
        .filter(cookie -> cookie.name().equals(cookieName))
        .map(Cookie::value)
        .findFirst()
        .orElse("");
  }

  private Response withSession(Response response, String session, Duration lifetime) {
    return response.with(
        "Set-Cookie",
        "%s=%s; Max-Age=%s; Path=/; Secure; HttpOnly; SameSite=Strict"
            .formatted(cookieName, session, lifetime.toSeconds()));
  }

  private static Response staticFile(String path) {
    Matcher file = STATIC_FILE.matcher(path);
    try (InputStream content =
        file.matches() ? Console.class.getResourceAsStream(file.group(1)) : null) {
      if (content == null) {
        return Response.text(404, "Not found");
      }
      String type =
          switch (file.group(2)) {
            case "html" -> "text/html";
            case "js" -> "text/javascript";
            case "css" -> "text/css";
            default -> "image/svg+xml";
          };
      return Response.ok(type + "; charset=utf-8", content.readAllBytes());
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }
}
