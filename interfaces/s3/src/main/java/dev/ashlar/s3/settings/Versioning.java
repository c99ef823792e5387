package dev.ashlar.s3.settings;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.s3.request.Call;
import dev.ashlar.s3.storage.Storage;
import dev.ashlar.s3.wire.S3Error;
import dev.ashlar.s3.wire.XmlElement;
import dev.ashlar.s3.wire.XmlWriter;
import java.io.IOException;

/** The versioning of buckets. */
public record Versioning(Storage storage) {

  public void get(Call call) throws IOException {
    String status =
        switch (storage.settings(call.request().bucket()).versioning()) {
          case OFF -> null;
          case ENABLED -> "Enabled";
          case SUSPENDED -> "Suspended";
        };
    call.response().send(new XmlWriter("VersioningConfiguration").add("Status", status));
  }

  public void put(Call call) throws IOException {
    XmlElement document = call.document("VersioningConfiguration", Call.SMALL_DOCUMENT_BYTES);
    if (!document.texts("MfaDelete").stream().allMatch("Disabled"::equals)) {
      throw S3Error.unsupported("MfaDelete");
    }
    if ("true".equals(document.optional("ExcludeFolders"))) {
      throw S3Error.unsupported("Excluding objects from versioning");
    }
    String status = document.required("Status");
    if (!status.equals("Enabled") && !status.equals("Suspended")) {
      throw S3Error.MALFORMED_XML.because("Status must be Enabled or Suspended");
    }
    long bucket = storage.bucket(call.request().bucket());
    configure(() -> storage.versions(call).setVersioning(bucket, status.equals("Enabled")));
    call.response().send(200);
  }

  /** Runs a change of a bucket's settings, which its present ones may forbid. */
  public static void configure(Calls.Action<AshlarException> change) throws IOException {
    try {
      change.run();
    } catch (AshlarException e) {
      throw e.code() == ErrorCode.CONFLICT
          ? S3Error.INVALID_BUCKET_STATE.because(String.valueOf(e.getMessage()), e)
          : e;
    }
  }
}
