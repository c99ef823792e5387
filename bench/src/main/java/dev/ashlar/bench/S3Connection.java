package dev.ashlar.bench;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.ashlar.protocol.security.SignatureV4;
import dev.ashlar.s3.wire.Algorithm;
import java.io.BufferedInputStream;
import java.io.BufferedOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.net.Socket;
import java.net.URI;
import java.time.Instant;
import java.time.ZoneOffset;
import java.time.format.DateTimeFormatter;
import java.util.HexFormat;
import java.util.Locale;
import org.jspecify.annotations.NullMarked;

/** A small blocking S3 client on one connection, which leaves the CPU to the servers. */
@NullMarked
final class S3Connection implements AutoCloseable {
  private static final int TIMEOUT_MS = 120_000;
  private static final String SIGNED_HEADERS = "host;x-amz-content-sha256;x-amz-date";
  private static final String PAYLOAD = "UNSIGNED-PAYLOAD";
  private static final DateTimeFormatter TIME =
      DateTimeFormatter.ofPattern("uuuuMMdd'T'HHmmss'Z'", Locale.ROOT).withZone(ZoneOffset.UTC);

  /** A server that speaks plain HTTP, and a key for it. */
  record Endpoint(String name, URI url, String keyId, String secret) {}

  private final Endpoint endpoint;
  private final Socket socket;
  private final InputStream in;
  private final OutputStream out;
  private final byte[] discarded = new byte[256 << 10];
  private String scope = "";
  private byte[] signingKey = new byte[0];

  S3Connection(Endpoint endpoint) throws IOException {
    this.endpoint = endpoint;
    socket = new Socket(endpoint.url.getHost(), endpoint.url.getPort());
    socket.setSoTimeout(TIMEOUT_MS);
    socket.setTcpNoDelay(true);
    in = new BufferedInputStream(socket.getInputStream());
    out = new BufferedOutputStream(socket.getOutputStream(), 32 << 10);
  }

  /** Stores {@code bytes} bytes, which repeat {@code pattern}. */
  void put(String path, byte[] pattern, long bytes) throws IOException {
    sendHead("PUT", path, "", bytes);
    for (long left = bytes; left > 0; left -= pattern.length) {
      out.write(pattern, 0, (int) Math.min(left, pattern.length));
    }
    var _ = receive(path);
  }

  /**
   * Returns the length of the response's body.
   *
   * @param query sorted and encoded
   */
  long get(String path, String query) throws IOException {
    sendHead("GET", path, query, 0);
    return receive(path);
  }

  private void sendHead(String method, String path, String query, long bytes) throws IOException {
    String time = TIME.format(Instant.now());
    if (!scope.regionMatches(0, time, 0, 8)) {
      scope = time.substring(0, 8) + "/us-east-1/s3/aws4_request";
      signingKey = SignatureV4.signingKey(endpoint.secret, scope);
    }
    String headers =
        "host:"
            + endpoint.url.getAuthority()
            + "\nx-amz-content-sha256:"
            + PAYLOAD
            + "\nx-amz-date:"
            + time
            + "\n";
    byte[] hash =
        Algorithm.digest("SHA-256")
            .digest(
                String.join("\n", method, path, query, headers, SIGNED_HEADERS, PAYLOAD)
                    .getBytes(UTF_8));
    String signature =
        SignatureV4.sign(
            signingKey,
            String.join("\n", "AWS4-HMAC-SHA256", time, scope, HexFormat.of().formatHex(hash)));
    String head =
        String.join(
            "\n",
            method + " " + path + (query.isEmpty() ? "" : "?" + query) + " HTTP/1.1",
            "authorization:AWS4-HMAC-SHA256 Credential="
                + endpoint.keyId
                + "/"
                + scope
                + ",SignedHeaders="
                + SIGNED_HEADERS
                + ",Signature="
                + signature,
            "content-length:" + bytes,
            headers,
            "");
    out.write(head.replace("\n", "\r\n").getBytes(UTF_8));
  }

  private long receive(String path) throws IOException {
    out.flush();
    String status = line();
    long length = -1;
    for (String header = line(); !header.isEmpty(); header = line()) {
      if (header.regionMatches(true, 0, "content-length:", 0, 15)) {
        length = Long.parseLong(header.substring(15).strip());
      }
    }
    if (!status.startsWith("HTTP/1.1 200") || length < 0) {
      String body = new String(in.readNBytes(Math.clamp(length, 0, 500)), UTF_8);
      throw new IOException(endpoint.name + " answered " + status + " for " + path + ": " + body);
    }
    for (long left = length; left > 0; ) {
      int count = in.read(discarded, 0, (int) Math.min(left, discarded.length));
      if (count < 0) {
        throw closed();
      }
      left -= count;
    }
    return length;
  }

  private String line() throws IOException {
    StringBuilder line = new StringBuilder();
    for (int next = in.read(); next != '\n'; next = in.read()) {
      if (next < 0) {
        throw closed();
      }
      line.append((char) next);
    }
    return line.toString().strip();
  }

  private IOException closed() {
    return new IOException(endpoint.name + " closed the connection");
  }

  @Override
  public void close() throws IOException {
    socket.close();
  }
}
