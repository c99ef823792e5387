package dev.ashlar.s3.cli;

import dev.ashlar.cli.FailedException;
import dev.ashlar.cli.Invocation;
import dev.ashlar.cli.Json;
import dev.ashlar.cli.Terminal;
import dev.ashlar.cli.UsageException;
import dev.ashlar.cli.output.TextTable;
import dev.ashlar.cli.remote.Connection;
import dev.ashlar.cli.snapshot.LockOptions;
import dev.ashlar.client.AccessKeys;
import dev.ashlar.protocol.message.AccessKey;
import dev.ashlar.protocol.message.KeyLimits;
import dev.ashlar.s3.previous.PreviousRelease;
import dev.ashlar.s3.wire.LeadingSlashes;
import dev.ashlar.s3.wire.S3Names;
import java.io.IOException;
import java.io.InputStream;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** {@code ashlar s3 key}. */
final class S3Keys {

  private static final Pattern NAME = Pattern.compile("[A-Za-z0-9_][A-Za-z0-9._@-]{0,63}");
  private static final Pattern ID = Pattern.compile("[A-Za-z0-9._@-]{3,64}");
  private static final Pattern SECRET = Pattern.compile("\\p{Graph}{8,64}");
  private static final int MAX_SECRET_FILE_BYTES = 1_024;

  private S3Keys() {}

  static void create(Invocation in) throws UsageException, IOException {
    String name = in.operands().getFirst();
    if (!NAME.matcher(name).matches()) {
      throw new UsageException(
          "Invalid key name '"
              + name
              + "': use up to 64 letters, digits and . _ @ -, starting with a letter or digit");
    }
    List<String> buckets =
        in.has("bucket")
            ? Stream.of(in.text("bucket", "").split(",", -1)).map(String::strip).distinct().toList()
            : List.of();
    if (buckets.size() > AccessKey.MAX_BUCKETS) {
      throw new UsageException("--bucket takes at most " + AccessKey.MAX_BUCKETS + " names");
    }
    for (String bucket : buckets) {
      if (!S3Names.isBucket(bucket) || bucket.contains("*")) {
        throw new UsageException(
            "--bucket: '" + bucket + "' is not the name of a bucket; " + S3Names.BUCKET_RULE);
      }
    }
    KeyLimits wanted = limits(in);
    String id = in.text("access-key", "");
    String secret = givenSecret(in);
    try (Connection connection = Connection.open(in)) {
      AccessKeys keys = connection.fs().accessKeys();
      KeyLimits limits = PreviousRelease.supported(wanted, connection.fs().featureLevel(), in);
      if (secret != null && keys.list().stream().anyMatch(key -> key.id().equals(id))) {
        throw new FailedException(
            "There is already a key with the id " + id + ": see 'ashlar s3 key list'");
      }
      AccessKeys.Created created =
          secret == null
              ? keys.create(name, buckets, in.has("read-only"), limits)
              : keys.add(
                  new AccessKey(id, name, buckets, in.has("read-only"), System.currentTimeMillis()),
                  secret,
                  limits);
      PrintStream out = in.terminal().out();
      if (in.has("json")) {
        Map<String, Object> fields = fields(created.key(), limits);
        if (secret == null) {
          fields.put("secretKey", created.secret());
        }
        Json.printPretty(fields, out);
        return;
      }
      out.println("Access key: " + created.key().id());
      if (secret == null) {
        out.println("Secret key: " + created.secret());
        out.println("The secret cannot be shown again.");
      }
      if (limits.expiresMs() != 0) {
        out.println("The key expires at " + Instant.ofEpochMilli(limits.expiresMs()) + ".");
      }
    }
  }

  /** Returns null without --access-key. No argument has the secret, since others can see those. */
  private static @Nullable String givenSecret(Invocation in) throws UsageException, IOException {
    String file = in.text("secret-file");
    if (!in.has("access-key") && file == null) {
      return null;
    }
    if (!ID.matcher(in.text("access-key", "")).matches()) {
      throw new UsageException("Give --access-key with 3 to 64 letters, digits and . _ @ -");
    }
    byte[] bytes;
    try (InputStream opened = file == null ? null : Files.newInputStream(Path.of(file))) {
      bytes = (opened == null ? in.terminal().in() : opened).readNBytes(MAX_SECRET_FILE_BYTES);
    }
    String secret = new String(bytes, StandardCharsets.UTF_8).strip();
    if (!SECRET.matcher(secret).matches()) {
      throw new UsageException(
          (file == null ? "Standard input" : file)
              + " must have only the secret: 8 to 64 ASCII characters without spaces");
    }
    return secret;
  }

  private static KeyLimits limits(Invocation in) throws UsageException {
    String prefix = LeadingSlashes.drop(in.text("prefix", ""));
    if (in.has("prefix") && (prefix.isEmpty() || prefix.startsWith("/") || prefix.contains("*"))) {
      throw new UsageException(
          "--prefix takes the start of keys without a wildcard, such as backups/");
    }
    String owner = in.text("owner", "");
    if (in.has("owner") && !KeyLimits.OWNER.matcher(owner).matches()) {
      throw new UsageException("--owner takes two numbers, such as 1000:1000");
    }
    long expiresMs =
        in.has("expires")
            ? LockOptions.termOrDate(in, "expires")
                    .plusMillis(System.currentTimeMillis())
                    .toSeconds()
                * 1000
            : 0;
    boolean bypass = in.has("bypass-governance");
    if (bypass && (in.has("no-delete") || in.has("read-only"))) {
      throw new UsageException(
          "--bypass-governance cannot be combined with --no-delete or --read-only");
    }
    return new KeyLimits(prefix, in.has("no-delete"), expiresMs, owner, !bypass);
  }

  /** The limits that a key has, by the names of their JSON fields. */
  private static Map<String, Object> fields(KeyLimits limits) {
    Map<String, Object> fields = new LinkedHashMap<>();
    fields.put("prefix", limits.prefix());
    fields.put("noDelete", limits.noDelete());
    fields.put(
        "expires",
        limits.expiresMs() == 0 ? "" : Instant.ofEpochMilli(limits.expiresMs()).toString());
    fields.put("owner", limits.owner());
    fields.values().removeAll(List.of("", false));
    return fields;
  }

  private static Map<String, Object> fields(AccessKey key, KeyLimits limits) {
    Map<String, Object> fields = new LinkedHashMap<>();
    fields.put("name", key.name());
    fields.put("buckets", key.buckets());
    fields.put("readOnly", key.readOnly());
    fields.put("created", created(key));
    fields.put("accessKey", key.id());
    fields.put("bypassGovernance", bypasses(key, limits));
    fields.putAll(fields(limits));
    return fields;
  }

  private static boolean bypasses(AccessKey key, KeyLimits limits) {
    return !key.readOnly() && limits.bypassesGovernance();
  }

  private static String access(AccessKey key, KeyLimits limits) {
    return key.readOnly()
        ? "read-only"
        : bypasses(key, limits) ? "read-write,bypass-governance" : "read-write";
  }

  private static String created(AccessKey key) {
    return Instant.ofEpochSecond(key.createdMs() / 1000).toString();
  }

  static void list(Invocation in) throws UsageException, IOException {
    try (Connection connection = Connection.open(in)) {
      List<AccessKey> keys = connection.fs().accessKeys().list();
      Map<String, KeyLimits> limits = connection.fs().accessKeys().limits();
      if (in.has("json")) {
        Json.printPretty(
            keys.stream()
                .map(key -> fields(key, limits.getOrDefault(key.id(), KeyLimits.NONE)))
                .toList(),
            in.terminal().out());
      } else if (!keys.isEmpty()) {
        TextTable.print(
            in.terminal().out(),
            List.of("NAME", "ACCESS KEY", "ACCESS", "CREATED", "BUCKETS", "LIMITS"),
            keys.stream()
                .map(key ->
                    List.of(
                        Terminal.harmless(key.name()),
                        Terminal.harmless(key.id()),
                        access(key, limits.getOrDefault(key.id(), KeyLimits.NONE)),
                        created(key),
                        key.buckets().isEmpty()
                            ? "(all)"
                            : Terminal.harmless(String.join(",", key.buckets())),
                        Terminal.harmless(
                            fields(limits.getOrDefault(key.id(), KeyLimits.NONE))
                                .entrySet()
                                .stream()
                                .map(limit ->
                                    limit.getKey().equals("noDelete")
                                        ? "no-delete"
                                        : limit.toString())
                                .collect(Collectors.joining(" ")))))
                .toList());
      }
    }
  }

  static void remove(Invocation in) throws UsageException, IOException {
    String name = in.operands().getFirst();
    try (Connection connection = Connection.open(in)) {
      AccessKeys keys = connection.fs().accessKeys();
      keys.remove(
          keys.list().stream()
              .filter(key -> key.name().equals(name) || key.id().equals(name))
              .findFirst()
              .orElseThrow(() ->
                  new FailedException("There is no key '" + name + "': see 'ashlar s3 key list'"))
              .id());
    }
  }
}
