package dev.ashlar.s3.cli;

import dev.ashlar.cli.Action;
import dev.ashlar.cli.CommandOptions;
import dev.ashlar.cli.CompoundCommand;
import dev.ashlar.cli.FailedException;
import dev.ashlar.cli.Invocation;
import dev.ashlar.cli.Program;
import dev.ashlar.cli.UsageException;
import dev.ashlar.cli.gateway.GatewayMonitor;
import dev.ashlar.cli.process.GarbageLimit;
import dev.ashlar.cli.process.Logs;
import dev.ashlar.cli.process.ShutdownHook;
import dev.ashlar.cli.remote.Connection;
import dev.ashlar.cli.remote.CredentialsOption;
import dev.ashlar.cli.remote.KnownMasters;
import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.http.HttpServer;
import dev.ashlar.protocol.Policy;
import dev.ashlar.protocol.internal.concurrent.WorkerThread;
import dev.ashlar.s3.AccessLog;
import dev.ashlar.s3.S3Gateway;
import dev.ashlar.s3.rules.StorageClasses;
import java.io.File;
import java.io.IOException;
import java.time.Duration;
import java.time.InstantSource;
import java.util.List;
import java.util.Locale;
import java.util.SortedMap;
import java.util.TreeMap;
import org.apache.commons.cli.Option;
import org.apache.commons.cli.Options;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** {@code ashlar s3}: runs an S3 gateway in the foreground, or manages its keys. */
public final class S3Command extends CompoundCommand {
  private static final Logger LOG = LoggerFactory.getLogger(S3Command.class);
  private static final String DEFAULT_ADDRESS = "127.0.0.1:7480";

  private static final long GARBAGE_BYTES = 64L << 20;

  /** For uploads, and as much again for downloads. */
  private static final long BUFFER_BYTES = 64L << 20;

  private final GatewayMonitor.Factory http;

  public S3Command(GatewayMonitor.Factory http) {
    super(
        "s3",
        "serve directories as S3 buckets, and manage buckets and access keys",
        """
        Without an action, runs a gateway in the foreground. Each directory below the root is a bucket, and
        each file in it an object. The gateway stores nothing locally, and any number can run. Without
        --allow-public, every request must be signed with a key.
        """,
        "ashlar s3",
        "ashlar s3 bucket create photos",
        "ashlar s3 key create backup --bucket photos",
        "ashlar s3 bucket list",
        "ashlar s3 bucket close photos",
        "ashlar s3 key list",
        "ashlar s3 key rm backup");
    this.http = http;
  }

  @Override
  public List<Action> subcommands() {
    Option root = RootOption.option();
    Options gateway =
        CommandOptions.add(
            http.options(),
            CommandOptions.value("listen", "HOST:PORT", "TCP address; default " + DEFAULT_ADDRESS),
            root,
            CommandOptions.value(
                "domain", "NAME", "also serve each bucket at the host BUCKET.NAME"),
            CommandOptions.value(
                "tls-cert", "FILE", "serve HTTPS with this certificate chain, in PEM"),
            CommandOptions.value("tls-key", "FILE", "the certificate's private key, in PEM"),
            CommandOptions.flag(
                "allow-public", "serve unsigned reads that a bucket policy or an ACL allows"),
            CommandOptions.value(
                "access-log", "FILE", "append a line for each request; - for standard output"),
            CommandOptions.value(
                "storage-class", "NAME=POLICY,...", "offer these storage classes besides STANDARD"),
            CommandOptions.value(
                "upload-expiry",
                "DURATION",
                "abort multipart uploads that get no part for this long; default "
                    + S3Gateway.DEFAULT_UPLOAD_EXPIRY.toDays()
                    + "d"));
    Option json = CommandOptions.flag("json", "print JSON");
    return List.of(
        Action.of("", "run a gateway", this::serve, gateway.getOptions().toArray(Option[]::new)),
        Action.of(
            "bucket create NAME",
            "create a bucket; for versioning or object lock, use an S3 client",
            S3Buckets::create,
            root),
        Action.withExitCode(
            "bucket close NAME",
            "close a bucket's files to all users but their owners; S3 access stays as it is",
            BucketClosing::run,
            root),
        Action.of("bucket list", "list the buckets", S3Buckets::list, root, json),
        Action.of(
            "key create NAME",
            "create a key, and print its secret, which cannot be shown again",
            S3Keys::create,
            CommandOptions.value("bucket", "NAME,...", "limit the key to these buckets"),
            CommandOptions.value(
                "prefix", "TEXT", "limit the key to the objects whose names begin with TEXT"),
            CommandOptions.flag("read-only", "the key cannot change anything"),
            CommandOptions.flag(
                "no-delete",
                "the key cannot delete or overwrite data; with versioning, it can add delete markers"),
            CommandOptions.flag(
                "bypass-governance",
                "the key may delete versions, and shorten their retention, in governance mode"),
            CommandOptions.value(
                "expires", "TIME", "the key stops working after this duration, or at this date"),
            CommandOptions.value(
                "access-key", "ID", "use this id, and the secret on standard input"),
            CommandOptions.value(
                "secret-file", "FILE", "with --access-key: read the secret from this file"),
            CommandOptions.value("owner", "UID:GID", "the owner of the files that the key creates"),
            json),
        Action.of("key list", "list the keys", S3Keys::list, json),
        Action.of(
            "key rm NAME",
            "remove a key; the gateways refuse it within two seconds",
            S3Keys::remove));
  }

  private void serve(Invocation in) throws UsageException, IOException, InterruptedException {
    S3Gateway.Settings settings = settings(in);
    String endpoint = in.text("listen", DEFAULT_ADDRESS);
    http.check(in);
    Logs.toStandardError();
    try (AccessLog accessLog = accessLog(in);
        AshlarFileSystem fs =
            AshlarFileSystem.connect(
                Connection.config(in).withMemoryBytes(BUFFER_BYTES),
                CredentialsOption.loadForServing(in));
        GatewayMonitor monitor = http.open(in, fs.credentials(), 1)) {
      KnownMasters.storeWhenLearned(fs, in);
      fs.admin().announce("s3", settings.root() + " at " + endpoint);
      S3Gateway.requireSupport(fs, settings.root());
      S3Gateway gateway;
      try {
        gateway =
            new S3Gateway(
                fs,
                settings,
                InstantSource.system(),
                monitor == null ? (_, _, _, _) -> {} : monitor.s3(settings.root()),
                accessLog);
      } catch (IOException e) {
        throw new FailedException(
            "Cannot listen on "
                + endpoint
                + ": "
                + Program.explain(e)
                + "; choose another --listen",
            e);
      }
      if (monitor != null) {
        monitor.addGateway(fs, Connection.config(in).masters());
      }
      LOG.info(
          "Serving {} at {}://{}",
          settings.root(),
          settings.tls() == null ? "http" : "https",
          endpoint);
      if (settings.tls() == null && !settings.address().getAddress().isLoopbackAddress()) {
        LOG.warn(
            "Without --tls-cert, anyone on the network can read the objects that are transferred");
      }
      GarbageLimit.start(GARBAGE_BYTES);
      if (settings.tls() instanceof RenewedCertificate certificate) {
        new WorkerThread("s3-certificate-reload")
            .every(Duration.ofSeconds(1), certificate::refresh);
      }
      ShutdownHook.await(() -> {
        try (fs;
            accessLog) {
          gateway.close();
        }
      });
    }
  }

  private static @Nullable AccessLog accessLog(Invocation in) throws FailedException {
    String file = in.text("access-log");
    try {
      return file == null ? null : new AccessLog(file, in.terminal().out());
    } catch (IOException e) {
      throw new FailedException(
          "Cannot write the access log " + e.getMessage() + ": choose another --access-log", e);
    }
  }

  private static S3Gateway.Settings settings(Invocation in) throws UsageException, FailedException {
    String root = RootOption.read(in);
    String domain = in.text("domain", "").toLowerCase(Locale.ROOT);
    if (in.has("domain") && !domain.matches("[a-z0-9]([a-z0-9.-]*[a-z0-9])?")) {
      throw new UsageException("--domain takes a host name without a port, such as s3.example.com");
    }
    Duration expiry = in.duration("upload-expiry", S3Gateway.DEFAULT_UPLOAD_EXPIRY);
    if (expiry.toSeconds() < 1) {
      throw new UsageException("--upload-expiry must be at least 1s");
    }
    return new S3Gateway.Settings(
        CommandOptions.listenAddress(in, DEFAULT_ADDRESS),
        root,
        domain,
        tls(in),
        expiry,
        HttpServer.Limits.DEFAULT,
        in.has("allow-public"),
        classes(in));
  }

  private static StorageClasses classes(Invocation in) throws UsageException {
    SortedMap<String, String> policies = new TreeMap<>();
    for (String pair :
        in.has("storage-class") ? in.text("storage-class", "").split(",", -1) : new String[0]) {
      String[] parts = pair.split("=", 2);
      try {
        if (parts.length < 2
            || !parts[0].matches("(?!STANDARD$)[A-Z][A-Z0-9_]*")
            || policies.put(parts[0], Policy.parse(parts[1]).toString()) != null) {
          throw new UsageException(
              "--storage-class takes different names in capitals with their policies, such as STANDARD_IA=rs-6-3");
        }
      } catch (IllegalArgumentException e) {
        throw new UsageException("--storage-class: " + e.getMessage(), e);
      }
    }
    return new StorageClasses(policies);
  }

  private static @Nullable RenewedCertificate tls(Invocation in)
      throws UsageException, FailedException {
    String certificate = in.text("tls-cert");
    String key = in.text("tls-key");
    if ((certificate == null) != (key == null)) {
      throw new UsageException("Give both --tls-cert and --tls-key, or neither");
    }
    for (String file : certificate == null ? List.<String>of() : List.of(certificate, key)) {
      if (!new File(file).canRead()) {
        throw new FailedException("Cannot read " + file + ": check its path and permissions");
      }
    }
    try {
      return certificate == null
          ? null
          : new RenewedCertificate(new File(certificate), new File(key));
    } catch (IOException e) {

      throw new FailedException(
          "Cannot use "
              + certificate
              + " and "
              + key
              + " ("
              + e.getMessage()
              + "): give a certificate and its unencrypted key, both in PEM",
          e);
    }
  }
}
