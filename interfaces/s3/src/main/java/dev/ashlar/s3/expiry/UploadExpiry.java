package dev.ashlar.s3.expiry;

import dev.ashlar.protocol.internal.job.Job;
import dev.ashlar.s3.objects.Uploads;
import dev.ashlar.s3.storage.Storage;
import java.io.IOException;
import java.time.Duration;
import java.util.Map;

/** Aborts the multipart uploads that have been idle for too long. */
public final class UploadExpiry implements Job {
  private final Storage storage;
  private final Duration expiry;
  private Map<String, Exception> failures = Map.of();

  public UploadExpiry(Storage storage, Duration expiry) {
    this.storage = storage;
    this.expiry = expiry;
  }

  @Override
  public void run() throws IOException {
    failures =
        new Uploads(storage).discardIdle("", storage.fs().admin().trustedTime().minus(expiry));
  }

  @Override
  public Map<String, Exception> failures() {
    return failures;
  }
}
