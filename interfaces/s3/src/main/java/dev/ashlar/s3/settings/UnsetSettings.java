package dev.ashlar.s3.settings;

import dev.ashlar.s3.request.Call;
import dev.ashlar.s3.request.Operation;
import dev.ashlar.s3.storage.Storage;
import dev.ashlar.s3.wire.S3Error;
import dev.ashlar.s3.wire.XmlWriter;
import java.io.IOException;
import java.util.function.Supplier;

/**
 * Answers the S3 requests for bucket settings that Ashlar does not support. Tools read all settings
 * when they inspect a bucket, so each gets the answer that S3 gives for a setting that was never
 * made.
 */
public record UnsetSettings(Storage storage) {
  public Operation empty(String root) {
    return answer(() -> new XmlWriter(root));
  }

  public Operation withDefault(String root, String element, String value) {
    return answer(() -> new XmlWriter(root).add(element, value));
  }

  public Operation missing(S3Error error, String setting) {
    return call -> {
      requireBucket(call);
      throw error.because("The bucket has no " + setting);
    };
  }

  /** For configurations that are listed, or fetched by their id. */
  public Operation emptyList(String root) {
    return call ->
        (call.request().query().containsKey("id")
                ? missing(S3Error.NO_SUCH_CONFIGURATION, "configuration with this id")
                : withDefault(root, "IsTruncated", "false"))
            .run(call);
  }

  private Operation answer(Supplier<XmlWriter> document) {
    return call -> {
      requireBucket(call);
      call.response().send(document.get());
    };
  }

  private void requireBucket(Call call) throws IOException {
    var _ = storage.bucket(call.request().bucket());
  }
}
