package dev.ashlar.host.notify;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;

import dev.ashlar.protocol.Release;
import dev.ashlar.protocol.internal.concurrent.WorkerThread;
import dev.ashlar.protocol.internal.notify.NotifyTarget;
import dev.ashlar.protocol.security.PemFiles;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.net.HttpURLConnection;
import java.net.URI;
import java.net.UnixDomainSocketAddress;
import java.net.UnknownHostException;
import java.nio.channels.Channels;
import java.nio.channels.SocketChannel;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.KeyStore;
import java.security.cert.CertificateException;
import java.security.cert.X509Certificate;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import javax.net.ssl.HttpsURLConnection;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLHandshakeException;
import javax.net.ssl.SSLSocketFactory;
import javax.net.ssl.TrustManagerFactory;
import javax.net.ssl.X509TrustManager;
import org.jspecify.annotations.Nullable;
import org.slf4j.LoggerFactory;

/**
 * Delivers a message, within a limited time. Thread-safe.
 *
 * @param allowed the directory in which this host's owner has put or linked the programs that may
 *     run
 * @param sendmail the program that takes mail
 * @param mailSocket if it exists, it runs sendmail outside this service, which cannot gain the
 *     privileges that sendmail needs
 * @param caBundles PEM files, which may be missing, with CAs that webhooks trust besides those of
 *     Java
 */
record Transports(
    Path allowed, Path sendmail, Path mailSocket, List<Path> caBundles, Duration timeout) {
  private static final int MAX_OUTPUT = 4_096;

  static Transports of(Map<String, String> environment) {
    return new Transports(
        Path.of(environment.getOrDefault("ASHLAR_NOTIFY_DIR", "/etc/ashlar/notify.d")),
        Path.of(environment.getOrDefault("ASHLAR_SENDMAIL", "/usr/sbin/sendmail")),
        Path.of(environment.getOrDefault("ASHLAR_MAIL_SOCKET", "/nonexistent")),
        Stream.of(
                environment.getOrDefault("SSL_CERT_FILE", "/nonexistent"),
                "/etc/ssl/certs/ca-certificates.crt",
                "/etc/pki/tls/certs/ca-bundle.crt")
            .map(Path::of)
            .toList(),
        Duration.ofSeconds(20));
  }

  /** One delivery, which registers how its blocked calls are ended. */
  private interface Attempt {
    void run(Consumer<Runnable> onEnd) throws IOException, InterruptedException;
  }

  /** Starts a delivery. The result is its error, or an empty string. */
  CompletableFuture<String> send(NotifyTarget target, Notice notice) {
    if (!target.fault().isEmpty()) {
      return CompletableFuture.completedFuture("the address " + target.fault());
    }
    Attempt attempt =
        switch (target.kind()) {
          case WEBHOOK -> onEnd -> request(target, body(target, notice), onEnd);
          case PING -> onEnd -> request(target, null, onEnd);
          case MAIL ->
              onEnd ->
                  mail(MailMessage.of(target, notice.host(), notice.title(), notice.text()), onEnd);
          case COMMAND ->
              onEnd ->
                  run(
                      List.of(requireAllowed(Path.of(target.address())).toString()),
                      notice.json(),
                      onEnd);
        };
    CompletableFuture<String> result = new CompletableFuture<>();
    new WorkerThread("notify-" + target.id())
        .start(() -> {
          try {
            attempt.run(end -> {
              var _ = result.thenRunAsync(end);
            });
            result.complete("");
          } catch (IOException | RuntimeException e) {
            result.complete(TargetSecrets.removeFrom(explain(e), target));
          }
        });
    return result.completeOnTimeout(
        "no answer within " + timeout.toSeconds() + " s",
        timeout.toMillis(),
        TimeUnit.MILLISECONDS);
  }

  private static String explain(Exception e) {
    return switch (e) {
      case UnknownHostException _ -> "the name " + e.getMessage() + " does not resolve";
      case SSLHandshakeException _ when e.getCause() instanceof CertificateException ->
          "the server's certificate is not trusted: check its name and dates, and that its CA is among this host's ("
              + e.getMessage()
              + ")";
      default -> Objects.requireNonNullElse(e.getMessage(), e.toString());
    };
  }

  private static WebhookBody body(NotifyTarget target, Notice notice) {
    String title = notice.title();
    // The services show the title by itself, so the text need not repeat it.
    String text = notice.text().replaceFirst("^" + Pattern.quote(title) + "\\n+(?=.)", "");
    return switch (target.settings().format()) {
      case JSON -> WebhookBody.json(notice.json());
      case SLACK -> WebhookBody.slack(title, text);
      case DISCORD -> WebhookBody.discord(title, text);
      case MATTERMOST -> WebhookBody.mattermost(title, text);
      case GOTIFY -> WebhookBody.gotify(title, text, notice.severity());
      case NTFY -> WebhookBody.ntfy(title, text, notice.severity());
    };
  }

  /** Sends a POST with the body, or a GET without one. */
  private void request(NotifyTarget target, @Nullable WebhookBody body, Consumer<Runnable> onEnd)
      throws IOException {
    HttpURLConnection http =
        (HttpURLConnection) URI.create(target.address()).toURL().openConnection();
    onEnd.accept(http::disconnect);
    if (http instanceof HttpsURLConnection https) {
      https.setSSLSocketFactory(tls());
    }
    http.setConnectTimeout((int) timeout.toMillis());
    http.setReadTimeout((int) timeout.toMillis());
    http.setInstanceFollowRedirects(false);

    http.setRequestProperty("User-Agent", "Ashlar/" + Release.VERSION);
    http.setRequestProperty("Connection", "close");
    TargetSecrets.headers(target).forEach(http::setRequestProperty);
    if (body != null) {
      body.headers().forEach(http::setRequestProperty);
      http.setDoOutput(true); // not in streaming mode, which drops the explanation of a 401
      try (OutputStream out = http.getOutputStream()) {
        out.write(body.content());
      }
    }
    int status = http.getResponseCode();
    if (status / 100 != 2) {
      String explanation = explanation(http);
      throw new IOException(
          "the server answered with HTTP status "
              + status
              + (explanation.isEmpty() ? "" : ": " + explanation));
    }
  }

  /** The start of an error's body as one line, without the tags of an HTML page. */
  private static String explanation(HttpURLConnection http) {
    try (InputStream in = http.getErrorStream()) {
      String text = in == null ? "" : new String(in.readNBytes(MAX_OUTPUT), UTF_8).strip();
      if (text.startsWith("<")) {
        text = text.replaceAll("(?is)<(head|style|script)\\b.*?(</\\1>|$)|<[^>]*(>|$)", " ");
      }
      return text.replaceAll("\\s+", " ").strip();
    } catch (IOException e) {
      return ""; // the status is still worth reporting
    }
  }

  /** Reads the CAs for each delivery, so that a new one needs no restart. */
  private SSLSocketFactory tls() throws IOException {
    try {
      TrustManagerFactory trust = TrustManagerFactory.getInstance("PKIX");
      trust.init((KeyStore) null);
      List<X509Certificate> authorities =
          new ArrayList<>(
              List.of(((X509TrustManager) trust.getTrustManagers()[0]).getAcceptedIssuers()));
      for (Path bundle : caBundles) {
        if (Files.isReadable(bundle)) {
          try {
            authorities.addAll(
                PemFiles.certificates(Files.readString(bundle, ISO_8859_1), bundle.toString()));
          } catch (CertificateException e) {
            LoggerFactory.getLogger(Transports.class).warn("{}", e.getMessage());
          }
        }
      }
      KeyStore store = KeyStore.getInstance("PKCS12");
      store.load(null, null);
      for (X509Certificate authority : authorities) {
        store.setCertificateEntry("ca" + store.size(), authority);
      }
      trust.init(store);
      SSLContext context = SSLContext.getInstance("TLS");
      context.init(null, trust.getTrustManagers(), null);
      return context.getSocketFactory();
    } catch (GeneralSecurityException e) {
      throw new IOException("cannot set up TLS: " + e.getMessage(), e);
    }
  }

  private void mail(byte[] message, Consumer<Runnable> onEnd)
      throws IOException, InterruptedException {
    if (!Files.isExecutable(sendmail)) {
      throw new IOException(
          sendmail + " is missing: install a mail transfer agent, such as msmtp-mta");
    }
    if (Files.notExists(mailSocket)) {
      run(List.of(sendmail.toString(), "-i", "-t"), message, onEnd);
      return;
    }
    try (SocketChannel socket = SocketChannel.open(UnixDomainSocketAddress.of(mailSocket))) {
      Thread thread = Thread.currentThread();
      onEnd.accept(thread::interrupt); // closes the socket
      Channels.newOutputStream(socket).write(message);
      socket.shutdownOutput();
      String output =
          new String(Channels.newInputStream(socket).readNBytes(MAX_OUTPUT), UTF_8).strip();
      if (!output.endsWith("exit code 0")) {
        throw new IOException("sendmail failed: " + output.replace('\n', ' '));
      }
    }
  }

  /** Returns the entry of the directory that is this program. */
  private Path requireAllowed(Path program) throws IOException {
    if (Files.isDirectory(allowed) && Files.exists(program)) {
      try (DirectoryStream<Path> entries = Files.newDirectoryStream(allowed)) {
        for (Path entry : entries) {
          if (Files.exists(entry) && Files.isSameFile(entry, program)) {
            return entry;
          }
        }
      }
    }
    throw new IOException(
        Files.exists(program)
            ? "this host does not allow " + program + ": link it into " + allowed
            : program + " does not exist");
  }

  private static void run(List<String> command, byte[] input, Consumer<Runnable> onEnd)
      throws IOException, InterruptedException {
    Process process = new ProcessBuilder(command).redirectErrorStream(true).start();
    onEnd.accept(() -> {
      List<ProcessHandle> children = process.descendants().toList();
      process.toHandle().destroyForcibly();
      children.forEach(ProcessHandle::destroyForcibly);
    });
    CompletableFuture<String> output = new CompletableFuture<>();
    new WorkerThread("notify-output")
        .start(() -> {
          try (InputStream in = process.getInputStream()) {
            output.complete(new String(in.readNBytes(MAX_OUTPUT), UTF_8).strip());
            in.transferTo(OutputStream.nullOutputStream());
          } catch (IOException e) {
            output.complete("");
          }
        });
    try (OutputStream out = process.getOutputStream()) {
      out.write(input);
    } catch (IOException e) {
      // A program need not read its input.
    }
    int status = process.waitFor();
    if (status != 0) {
      String text = output.completeOnTimeout("", 1, TimeUnit.SECONDS).join();
      throw new IOException(
          command.getFirst()
              + " exited with "
              + status
              + (text.isEmpty() ? "" : ": " + text.replace('\n', ' ')));
    }
  }
}
