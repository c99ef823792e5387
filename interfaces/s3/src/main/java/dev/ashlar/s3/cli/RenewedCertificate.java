package dev.ashlar.s3.cli;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import io.netty.buffer.ByteBufAllocator;
import io.netty.channel.embedded.EmbeddedChannel;
import io.netty.handler.codec.DecoderException;
import io.netty.handler.ssl.SslContext;
import io.netty.handler.ssl.SslContextBuilder;
import io.netty.handler.ssl.util.InsecureTrustManagerFactory;
import java.io.ByteArrayInputStream;
import java.io.File;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.util.List;
import java.util.function.Supplier;
import javax.net.ssl.SSLException;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** A certificate and its key, which are read again when their files have changed. Thread-safe. */
final class RenewedCertificate implements Supplier<SslContext> {
  private static final Logger LOG = LoggerFactory.getLogger(RenewedCertificate.class);

  private final File certificate;
  private final File key;
  private volatile SslContext context;
  private List<String> loaded;
  private List<String> seen;

  RenewedCertificate(File certificate, File key) throws IOException {
    this.certificate = certificate;
    this.key = key;
    loaded = read();
    seen = loaded;
    context = load(loaded);
  }

  @Override
  public SslContext get() {
    return context;
  }

  /**
   * For one thread, about once a second. The files are replaced one after the other, so they are
   * used only when two calls have seen the same.
   */
  void refresh() {
    List<String> before = seen;
    try {
      seen = read();
    } catch (IOException e) {
      seen = List.of("", ""); // a renewal may be in progress; if not, loading reports it
    }
    if (seen.equals(before) && !seen.equals(loaded)) {
      loaded = seen;
      try {
        context = load(loaded);
        LOG.info("Loaded the renewed certificate {}", certificate);
      } catch (SSLException e) {
        LOG.warn(
            "Keeping the old certificate, because {} and {} cannot be used: {}",
            certificate,
            key,
            e.getMessage());
      }
    }
  }

  private List<String> read() throws IOException {
    return List.of(
        Files.readString(certificate.toPath(), ISO_8859_1),
        Files.readString(key.toPath(), ISO_8859_1));
  }

  private static SslContext load(List<String> pem) throws SSLException {
    try {
      SslContext server =
          SslContextBuilder.forServer(stream(pem.getFirst()), stream(pem.getLast())).build();
      requireMatch(server);
      return server;
    } catch (IllegalArgumentException e) {
      throw new SSLException(e.getMessage(), e);
    }
  }

  private static InputStream stream(String text) {
    return new ByteArrayInputStream(text.getBytes(ISO_8859_1));
  }

  /** Only a handshake shows that the key belongs to the certificate. This one stays in memory. */
  private static void requireMatch(SslContext server) throws SSLException {
    SslContext client =
        SslContextBuilder.forClient()
            .trustManager(InsecureTrustManagerFactory.INSTANCE)
            .endpointIdentificationAlgorithm(null)
            .build();
    EmbeddedChannel from = new EmbeddedChannel(client.newHandler(ByteBufAllocator.DEFAULT));
    EmbeddedChannel to = new EmbeddedChannel(server.newHandler(ByteBufAllocator.DEFAULT));
    try {
      while (relay(from, to) || relay(to, from)) {}
    } catch (DecoderException e) {
      throw new SSLException("the key does not belong to the certificate", e);
    } finally {
      var _ = from.finishAndReleaseAll();
      var _ = to.finishAndReleaseAll();
    }
  }

  private static boolean relay(EmbeddedChannel from, EmbeddedChannel to) {
    Object bytes = from.readOutbound();
    if (bytes != null) {
      var _ = to.writeInbound(bytes);
    }
    return bytes != null;
  }
}
