package dev.ashlar.s3;

import dev.ashlar.http.Exchange;
import dev.ashlar.s3.wire.S3Exception;
import dev.ashlar.s3.wire.XmlWriter;
import io.netty.handler.codec.DateFormatter;
import io.netty.handler.codec.http.DefaultHttpHeaders;
import io.netty.handler.codec.http.HttpHeaders;
import io.netty.handler.codec.http.HttpResponseStatus;
import java.io.IOException;
import java.time.Instant;
import java.util.Date;
import java.util.HexFormat;
import java.util.concurrent.ThreadLocalRandom;

/** The answer to one request. */
final class Response {
  private static final byte[] EMPTY = {};

  private final Exchange exchange;
  private final String id =
      HexFormat.of().withUpperCase().toHexDigits(ThreadLocalRandom.current().nextLong());
  private final HttpHeaders common = new DefaultHttpHeaders();
  private final HttpHeaders headers = new DefaultHttpHeaders();
  private long objectBytes;

  Response(Exchange exchange, Instant now) {
    this.exchange = exchange;
    common.set("x-amz-request-id", id).set("Date", date(now)).set("Server", "Ashlar");
  }

  static String date(Instant time) {
    return DateFormatter.format(Date.from(time));
  }

  Exchange exchange() {
    return exchange;
  }

  /** The headers of a successful response. */
  HttpHeaders headers() {
    return headers;
  }

  /** The headers that an error has too. */
  HttpHeaders commonHeaders() {
    return common;
  }

  /** The bytes of objects that were moved, for the metrics. */
  long objectBytes() {
    return objectBytes;
  }

  void count(long bytes) {
    objectBytes += bytes;
  }

  void send(int status) throws IOException {
    send(status, EMPTY);
  }

  void send(int status, byte[] body) throws IOException {
    exchange.respond(HttpResponseStatus.valueOf(status), headers.setAll(common), body);
  }

  void send(XmlWriter xml) throws IOException {
    send(200, xml);
  }

  void send(int status, XmlWriter xml) throws IOException {
    headers.set("Content-Type", "application/xml");
    send(status, xml.finish());
  }

  /** The body follows through the exchange. */
  void begin(int status) {
    exchange.begin(HttpResponseStatus.valueOf(status), headers.setAll(common));
  }

  void fail(S3Exception e) throws IOException {
    headers.clear();
    send(
        e.error().status(),
        new XmlWriter("Error")
            .add("Code", e.error().code())
            .addDisplayed("Message", String.valueOf(e.getMessage()))
            .add("RequestId", id));
  }
}
