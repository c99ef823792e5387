package dev.ashlar.s3;

import dev.ashlar.s3.request.Response;
import dev.ashlar.s3.storage.Storage;
import dev.ashlar.s3.wire.Request;
import java.io.IOException;
import java.util.List;
import java.util.Set;

/** The unsigned health probes of MinIO, which {@code mc ready} and load balancers send. */
record MinioHealth(Storage storage) {
  private static final String BUCKET = "minio";
  private static final String LIVE = "health/live";
  private static final Set<String> PROBES =
      Set.of(LIVE, "health/ready", "health/cluster", "health/cluster/read");

  static boolean matches(Request request) {
    return request.isRead()
        && PROBES.contains(request.key())
        && request.bucket().equals(BUCKET)
        && request.path().equals("/" + BUCKET + "/" + request.key());
  }

  /** All probes but that of liveness fail with 503 unless the leader answers. */
  void answer(Request request, Response response) throws IOException {
    if (!request.key().equals(LIVE)) {
      var _ = storage.objects().find(BUCKET, "", List.of());
    }
    response.headers().setInt("Content-Length", 0);
    response.send(200);
  }
}
