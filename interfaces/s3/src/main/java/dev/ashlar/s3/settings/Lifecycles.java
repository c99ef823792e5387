package dev.ashlar.s3.settings;

import dev.ashlar.s3.request.Call;
import dev.ashlar.s3.request.Response;
import dev.ashlar.s3.rules.LifecycleDocument;
import dev.ashlar.s3.storage.Storage;
import dev.ashlar.s3.wire.S3Error;
import java.io.IOException;

/** Stores and returns the lifecycle rules of buckets, which the {@code LifecycleJob} applies. */
public record Lifecycles(Storage storage, Expirations expirations) {
  public void get(Call call) throws IOException {
    byte[] rules = storage.versions().lifecycle(storage.bucket(call.request().bucket())).rules();
    if (rules.length == 0) {
      throw S3Error.NO_SUCH_LIFECYCLE.because("The bucket has no lifecycle rules");
    }
    LifecycleDocument document = LifecycleDocument.stored(rules);
    describe(document, call).send(document.toResponse());
  }

  public void put(Call call) throws IOException {
    long bucket = storage.bucket(call.request().bucket());
    LifecycleDocument document =
        LifecycleDocument.accept(
            call.document(LifecycleDocument.ROOT, Call.SMALL_DOCUMENT_BYTES),
            call.request().header(LifecycleDocument.MIN_SIZE_HEADER),
            storage.classes());
    store(call, bucket, document.toStored());
    describe(document, call).send(200);
  }

  private static Response describe(LifecycleDocument document, Call call) {
    if (document.minSize() != null) {
      call.response().headers().set(LifecycleDocument.MIN_SIZE_HEADER, document.minSize());
    }
    return call.response();
  }

  public void delete(Call call) throws IOException {
    store(call, storage.bucket(call.request().bucket()), new byte[0]);
    call.response().send(204);
  }

  private void store(Call call, long bucket, byte[] rules) throws IOException {
    storage.versions(call).setLifecycle(bucket, rules);
    expirations.forget(bucket);
  }
}
