package dev.ashlar.s3.objects;

import dev.ashlar.client.FileWriter;
import dev.ashlar.http.Exchange;
import dev.ashlar.s3.auth.Payload;
import dev.ashlar.s3.request.Call;
import dev.ashlar.s3.storage.Digest;
import dev.ashlar.s3.wire.Algorithm;
import dev.ashlar.s3.wire.S3Error;
import dev.ashlar.s3.wire.S3Exception;
import io.netty.handler.codec.http.HttpHeaders;
import java.io.IOException;
import java.nio.ByteBuffer;
import org.jspecify.annotations.Nullable;

/** Receives the data of an object or of a part. */
public final class IncomingData {
  /** The largest upload in one request, as in S3. */
  public static final long MAX_BYTES = 5L << 30;

  private static final int READ_AHEAD = 1 << 20;

  private IncomingData() {}

  /** Checks the headers of a request with data, before the client is told to send it. */
  static void prepare(Call call, @Nullable Algorithm required) throws S3Exception {
    HttpHeaders headers = call.request().headers();
    if (!headers.contains("content-length") && !headers.contains("transfer-encoding")) {
      throw S3Error.MISSING_CONTENT_LENGTH.because("The header Content-Length is missing");
    }
    var _ = call.payload().limitedTo(MAX_BYTES).withChecksum(required);
  }

  /** Writes and verifies the payload, and leaves the commit to the caller. */
  static Digest receive(Call call, FileWriter writer) throws IOException {
    Payload payload = call.payload();
    writer.reserve(payload.length());
    Exchange exchange = call.response().exchange();
    exchange.onStall(() -> {
      exchange.readAhead(Exchange.DEFAULT_READ_AHEAD);
      call.releaseStreamSlot();
      writer.pause();
    });
    try {
      for (ByteBuffer data = payload.next(); data != null; data = payload.next()) {
        if (writer.size() > READ_AHEAD && call.tryTakeStreamSlot()) {
          exchange.readAhead(READ_AHEAD);
        }
        var _ = writer.write(data);
      }
    } finally {
      exchange.onStall(null);
    }
    call.response().count(writer.size());
    return Digest.of(payload.result());
  }
}
