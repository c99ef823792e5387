package dev.ashlar.s3.request;

import dev.ashlar.http.Exchange;
import dev.ashlar.protocol.message.ObjectRequest;
import dev.ashlar.s3.wire.Request;
import dev.ashlar.s3.wire.S3Exception;
import dev.ashlar.s3.wire.Uris;
import dev.ashlar.s3.wire.XmlWriter;
import io.netty.handler.codec.DateFormatter;
import io.netty.handler.codec.http.DefaultHttpHeaders;
import io.netty.handler.codec.http.HttpHeaders;
import io.netty.handler.codec.http.HttpResponseStatus;
import java.io.IOException;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.Date;
import java.util.HexFormat;
import java.util.concurrent.ThreadLocalRandom;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** The answer to one request. */
public final class Response {
  public static final String VERSION_HEADER = "x-amz-version-id";
  public static final String MARKER_HEADER = "x-amz-delete-marker";

  private static final byte[] EMPTY = {};

  private final Exchange exchange;
  private final String id =
      HexFormat.of().withUpperCase().toHexDigits(ThreadLocalRandom.current().nextLong());
  private final HttpHeaders common = new DefaultHttpHeaders();
  private final HttpHeaders headers = new DefaultHttpHeaders();
  private long objectBytes;
  private int status;
  private @Nullable Request request;
  private String keyName = "";

  public Response(Exchange exchange, Instant now) {
    this.exchange = exchange;
    common.set("x-amz-request-id", id).set("Date", date(now)).set("Server", "Ashlar");
  }

  public static String date(Instant time) {
    return DateFormatter.format(Date.from(time));
  }

  public Exchange exchange() {
    return exchange;
  }

  /** The headers of a successful response. */
  public HttpHeaders headers() {
    return headers;
  }

  /** The headers that an error has too. */
  public HttpHeaders commonHeaders() {
    return common;
  }

  /** The bytes of objects that were moved, for the metrics. */
  public long objectBytes() {
    return objectBytes;
  }

  public void count(long bytes) {
    objectBytes += bytes;
  }

  /** Notes, for the logs, what is known of the request so far. */
  public void attribute(Request request, String keyName) {
    this.request = request;
    this.keyName = keyName;
  }

  /** Empty unless the request has a valid signature. */
  public String keyName() {
    return keyName;
  }

  /** The operation, bucket, key and version, as fields of a log. */
  public String subject(String operation) {
    if (request == null) {
      return fields(operation, "", "", "");
    }
    String version = headers.get(VERSION_HEADER, request.parameter("versionId"));
    return fields(operation, request.bucket(), request.key(), version);
  }

  /** The line of the access log. */
  public String logLine(Instant time, String operation) {
    return String.join(
        " ",
        time.truncatedTo(ChronoUnit.MILLIS).toString(),
        exchange.clientAddress(),
        fields(keyName),
        subject(operation),
        status + " " + objectBytes);
  }

  /** Encodes each text as in a URL, up to a bounded length. A dash stands for an empty one. */
  private static String fields(String... texts) {
    return Stream.of(texts)
        .map(text ->
            Uris.encodePath(
                text.substring(0, Math.min(text.length(), ObjectRequest.MAX_KEY_BYTES))))
        .map(text -> text.isEmpty() ? "-" : text.equals("-") ? "%2D" : text)
        .collect(Collectors.joining(" "));
  }

  public void send(int status) throws IOException {
    send(status, EMPTY);
  }

  public void send(int status, byte[] body) throws IOException {
    this.status = status;
    exchange.respond(HttpResponseStatus.valueOf(status), headers.setAll(common), body);
  }

  public void send(XmlWriter xml) throws IOException {
    send(200, xml);
  }

  public void send(int status, XmlWriter xml) throws IOException {
    headers.set("Content-Type", "application/xml");
    send(status, xml.finish());
  }

  /** The body follows through the exchange. */
  void begin(int status) {
    this.status = status;
    exchange.begin(HttpResponseStatus.valueOf(status), headers.setAll(common));
  }

  public void fail(S3Exception e) throws IOException {
    headers.clear();
    send(
        e.error().status(),
        new XmlWriter("Error")
            .add("Code", e.error().code())
            .addDisplayed("Message", String.valueOf(e.getMessage()))
            .add("RequestId", id));
  }
}
