package dev.ashlar.s3.request;

import dev.ashlar.s3.auth.Payload;
import dev.ashlar.s3.wire.KnownElements;
import dev.ashlar.s3.wire.Request;
import dev.ashlar.s3.wire.S3Error;
import dev.ashlar.s3.wire.Uris;
import dev.ashlar.s3.wire.XmlElement;
import dev.ashlar.s3.wire.XmlWriter;
import java.io.IOException;
import java.net.SocketTimeoutException;
import java.time.Duration;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/** An authenticated request and its response. */
public final class Call implements AutoCloseable {
  /** The one account that all keys belong to. */
  public static final String OWNER = "ashlar";

  /** The limit of an extended attribute. */
  public static final int SMALL_DOCUMENT_BYTES = 64 << 10;

  public static final int LARGE_DOCUMENT_BYTES = 4 << 20;
  private static final Duration DOCUMENT_TIMEOUT = Duration.ofSeconds(30);
  private static final Duration MAX_SLOT_WAIT = Duration.ofSeconds(20);

  /**
   * The slots that limit how many requests use a large share of a gateway's memory at a time.
   *
   * @param responses for large XML documents that are sent
   * @param requests for large XML documents that are received, which a client can delay
   * @param streams for transfers with large buffers. Without a slot, they use small ones
   */
  public record Memory(Semaphore responses, Semaphore requests, Semaphore streams) {
    public Memory(int slots) {
      this(new Semaphore(slots, true), new Semaphore(slots, true), new Semaphore(slots, true));
    }
  }

  private final Request request;
  private final Access access;
  private final Payload payload;
  private final Response response;
  private final Memory memory;
  private @Nullable Semaphore documentSlot;
  private boolean hasStreamSlot;

  public Call(Request request, Access access, Payload payload, Response response, Memory memory) {
    this.request = request;
    this.access = access;
    this.payload = payload;
    this.response = response;
    this.memory = memory;
  }

  public Request request() {
    return request;
  }

  public Access access() {
    return access;
  }

  public Payload payload() {
    return payload;
  }

  public Response response() {
    return response;
  }

  /** The URL by which the client reaches a path of this gateway. */
  public String url(String path) {
    boolean tls =
        response.exchange().tls() != null
            || "https".equalsIgnoreCase(request.header("x-forwarded-proto"));
    return (tls ? "https://" : "http://")
        + response.exchange().request().headers().get("host", "")
        + Uris.encodePath(path);
  }

  public void takeDocumentSlot() throws IOException {
    take(memory.responses);
  }

  private void take(Semaphore slots) throws IOException {
    if (documentSlot != null) {
      return;
    }
    try {
      if (!slots.tryAcquire(MAX_SLOT_WAIT.toMillis(), TimeUnit.MILLISECONDS)) {
        throw S3Error.SLOW_DOWN.because(
            "The gateway has too many requests of this kind: try again");
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new IOException("Interrupted", e);
    }
    documentSlot = slots;
  }

  public boolean tryTakeStreamSlot() {
    hasStreamSlot = hasStreamSlot || memory.streams.tryAcquire();
    return hasStreamSlot;
  }

  public void releaseStreamSlot() {
    if (hasStreamSlot) {
      hasStreamSlot = false;
      memory.streams.release();
    }
  }

  /** Reads and verifies the whole body. */
  public byte[] body(int maxBytes) throws IOException {
    if (maxBytes > SMALL_DOCUMENT_BYTES
        && (payload.length() < 0 || payload.length() > SMALL_DOCUMENT_BYTES)) {
      take(memory.requests);
      long deadlineNs = System.nanoTime() + DOCUMENT_TIMEOUT.toNanos();
      response
          .exchange()
          .onStall(() -> {
            if (System.nanoTime() - deadlineNs > 0) {
              throw new SocketTimeoutException();
            }
          });
    }
    return payload.limitedTo(maxBytes).readAll();
  }

  /** Like {@link #body}, with the checksum of the request. */
  public XmlElement document(String root, int maxBytes) throws IOException {
    var _ = payload.withChecksum(null);
    return KnownElements.require(XmlElement.parse(body(maxBytes), root));
  }

  public static XmlWriter addOwner(XmlWriter xml, String tag) {
    return xml.start(tag).add("ID", OWNER).add("DisplayName", OWNER).end();
  }

  @Override
  public void close() {
    if (documentSlot != null) {
      documentSlot.release();
    }
    releaseStreamSlot();
  }
}
