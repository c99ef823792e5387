package dev.ashlar.s3;

import dev.ashlar.http.Exchange;
import dev.ashlar.http.HttpServer;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.OperationObserver;
import dev.ashlar.protocol.SafeText;
import dev.ashlar.protocol.access.AuditLog;
import dev.ashlar.s3.auth.Authenticator;
import dev.ashlar.s3.auth.Payload;
import dev.ashlar.s3.auth.Signature;
import dev.ashlar.s3.request.Access;
import dev.ashlar.s3.request.Call;
import dev.ashlar.s3.request.Response;
import dev.ashlar.s3.settings.Cors;
import dev.ashlar.s3.settings.PublicAccess;
import dev.ashlar.s3.storage.Storage;
import dev.ashlar.s3.wire.Request;
import dev.ashlar.s3.wire.S3Error;
import dev.ashlar.s3.wire.S3Exception;
import java.io.IOException;
import java.net.SocketTimeoutException;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Authenticates and authorizes each request, runs its operation, and reports failures. */
final class RequestHandler implements HttpServer.Handler {
  private static final Logger LOG = LoggerFactory.getLogger(RequestHandler.class);

  private final Storage storage;
  private final Authenticator authenticator;
  private final String domain;
  private final OperationObserver observer;
  private final @Nullable Consumer<String> accessLog;
  private final AuditLog audit = new AuditLog(System::nanoTime);
  private final Routes routes;
  private final Cors cors;
  private final Call.Memory memory = new Call.Memory(8);

  RequestHandler(
      Storage storage,
      Authenticator authenticator,
      String domain,
      OperationObserver observer,
      @Nullable Consumer<String> accessLog) {
    this.accessLog = accessLog;
    this.storage = storage;
    this.authenticator = authenticator;
    this.domain = domain;
    this.observer = observer;
    routes = new Routes(storage);
    cors = new Cors(storage);
  }

  @Override
  public void handle(Exchange exchange) throws IOException {
    long startNs = System.nanoTime();
    Response response = new Response(exchange, storage.clock().instant());
    String operation = "Unknown";
    String error = "";
    try {
      Request request = Request.parse(exchange.request(), domain);
      response.attribute(request, "");
      if (request.method().equals("OPTIONS")) {
        operation = "Preflight";
        cors.preflight(request, response);
        return;
      }
      cors.annotate(request, response);
      if (FormUpload.matches(request, routes)) {
        operation = "PostObject";
        FormUpload.run(storage, routes, authenticator, request, response, memory);
        return;
      }
      Signature signature = authenticator.authenticate(request);
      if (signature == null && MinioHealth.matches(request)) {
        operation = "Health";
        new MinioHealth(storage).answer(request, response);
        return;
      }
      if (signature == null && (!storage.allowsPublic() || !request.isRead())) {
        throw Authenticator.anonymous();
      }
      response.attribute(
          request, signature == null ? "" : signature.signer().signer().key().name());
      Routes.Route route = routes.find(request);
      operation = route.name();
      Access access =
          signature == null
              ? new PublicAccess(storage).authorize(operation, request)
              : Access.of(signature.signer(), storage.clock().instant());
      try (Call call =
          new Call(request, access, Payload.of(request, signature, exchange), response, memory)) {
        route.run(routes, call);
      }
    } catch (IOException | RuntimeException e) {
      S3Exception failure = translate(e);
      error = failure.error().code();
      log(operation, failure);
      if (failure.error() == S3Error.ACCESS_DENIED && !response.keyName().isEmpty()) {
        audit.denial(
            "S3 key '" + response.keyName() + "'",
            exchange.clientAddress(),
            response.subject(operation) + ": " + failure.getMessage());
      }
      if (exchange.hasResponded()) {
        throw failure; // the client sees a body that is too short
      }
      response.fail(failure);
    } finally {
      observer.completed(operation, System.nanoTime() - startNs, response.objectBytes(), error);
      if (accessLog != null) {
        accessLog.accept(response.logLine(storage.clock().instant(), operation));
      }
    }
  }

  private static S3Exception translate(Exception failure) {
    return switch (failure) {
      case S3Exception e -> e;
      case AshlarException e -> S3Error.translate(e);
      case SocketTimeoutException e ->
          S3Error.REQUEST_TIMEOUT.because("The client has sent nothing for too long", e);
      case IOException e -> S3Error.INCOMPLETE_BODY.because("The transfer broke off", e);
      default -> S3Error.INTERNAL_ERROR.because("The gateway has met a bug: see its log", failure);
    };
  }

  private static void log(String operation, S3Exception failure) {
    Throwable cause = failure.getCause();
    if (cause instanceof RuntimeException && failure.error() == S3Error.INTERNAL_ERROR) {
      LOG.error("{} failed", operation, cause);
    } else if (cause != null
        && (failure.error().status() >= 500 || failure.error() == S3Error.DATA_LOST)) {
      LOG.warn("{} failed: {}", operation, SafeText.of(String.valueOf(cause.getMessage())));
    }
  }
}
