package dev.ashlar.s3;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.ObjectStore;
import dev.ashlar.http.HttpServer;
import dev.ashlar.linux.ProcFs;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.OperationObserver;
import dev.ashlar.protocol.RealWorld;
import dev.ashlar.protocol.internal.concurrent.WorkerThread;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.internal.job.Job;
import dev.ashlar.protocol.internal.job.JobReporter;
import dev.ashlar.protocol.internal.job.JobRunner;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.s3.auth.Authenticator;
import dev.ashlar.s3.auth.KeyCache;
import dev.ashlar.s3.expiry.UploadExpiry;
import dev.ashlar.s3.rules.StorageClasses;
import dev.ashlar.s3.storage.Storage;
import io.netty.handler.ssl.SslContext;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.file.Path;
import java.time.Duration;
import java.time.InstantSource;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** Serves the directories below a root as S3 buckets. It keeps no state of its own. */
public final class S3Gateway implements AutoCloseable {
  public static final String DEFAULT_ROOT = ObjectStore.DEFAULT_ROOT;
  public static final Duration DEFAULT_UPLOAD_EXPIRY = Duration.ofDays(7);

  private static final Duration SWEEP_INTERVAL = Duration.ofMinutes(10);

  /** Outlasts an election. After that, a client should get 503 and try again or elsewhere. */
  private static final Duration MAX_OUTAGE_WAIT = Duration.ofSeconds(8);

  private final HttpServer server;
  private final JobReporter reporter;
  private final WorkerThread sweeper;

  /**
   * @param domain the base domain of virtual-hosted buckets; empty for none
   * @param tls asked for each connection; null for plain HTTP
   * @param uploadExpiry how long a multipart upload stays without a new part
   * @param allowPublic whether unsigned requests can read what policies and ACLs make public
   */
  public record Settings(
      InetSocketAddress address,
      String root,
      String domain,
      @Nullable Supplier<SslContext> tls,
      Duration uploadExpiry,
      HttpServer.Limits limits,
      boolean allowPublic,
      StorageClasses classes) {}

  /**
   * Starts to listen. The caller closes the client afterwards, whose waits for a leader become
   * short.
   */
  public S3Gateway(
      AshlarFileSystem fs, Settings settings, InstantSource clock, OperationObserver observer)
      throws IOException {
    this(fs, settings, clock, observer, null);
  }

  /**
   * @param accessLog gets a line for each request, and must not block; null for none
   */
  public S3Gateway(
      AshlarFileSystem fs,
      Settings settings,
      InstantSource clock,
      OperationObserver observer,
      @Nullable Consumer<String> accessLog)
      throws IOException {
    fs.internal().limitOutageWait(MAX_OUTAGE_WAIT);
    Storage storage = new Storage(fs, settings.root, clock, settings.allowPublic, settings.classes);
    Supplier<SslContext> tls = settings.tls;
    Authenticator authenticator =
        new Authenticator(new KeyCache(fs.accessKeys()::authenticate, System::nanoTime), clock);
    server =
        new HttpServer(
            settings.address,
            tls == null ? null : buffers -> tls.get().newHandler(buffers),
            settings.limits,
            new RequestHandler(storage, authenticator, settings.domain, observer, accessLog));
    JobRunner runner =
        new JobRunner(
            "upload-expiry",
            "S3 gateway of "
                + settings.root
                + " at "
                + ProcFs.read(Path.of("/proc/sys/kernel/hostname"))
                + ":"
                + server.port(),
            RealWorld.INSTANCE);
    Job expiry = new UploadExpiry(storage, settings.uploadExpiry);
    Duration interval =
        Duration.ofMillis(
            Math.clamp(settings.uploadExpiry.toMillis(), 1, SWEEP_INTERVAL.toMillis()));
    sweeper =
        new WorkerThread("s3-upload-expiry")
            .repeat(
                interval,
                () -> {
                  var _ = runner.run(expiry);
                  return interval;
                });
    reporter = new JobReporter(() -> fs.admin().monitor(runner.report(), MasterReply.Done.class));
  }

  /** Fails unless the cluster and the client's credentials can serve a gateway. */
  public static void requireSupport(AshlarFileSystem fs, String root) throws AshlarException {
    var _ = fs.featureLevel(); // fails if the cluster is out of reach or too old
    Calls.attempt(() -> fs.accessKeys().verify("", "", "", ""), ErrorCode.NOT_FOUND);
    // A missing root is no error: the first bucket creates it.
    if (!Calls.orElse(() -> fs.resolve(root).attr().isDirectory(), true, ErrorCode.NOT_FOUND)) {
      throw new AshlarException(
          ErrorCode.NOT_DIRECTORY,
          root + " is not a directory: choose another root for the buckets");
    }
  }

  public int port() {
    return server.port();
  }

  @Override
  public void close() {
    sweeper.interrupt();
    reporter.close();
    server.close();
  }
}
