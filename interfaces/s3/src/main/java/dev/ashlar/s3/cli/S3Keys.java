package dev.ashlar.s3.cli;

import dev.ashlar.cli.FailedException;
import dev.ashlar.cli.Invocation;
import dev.ashlar.cli.Json;
import dev.ashlar.cli.Terminal;
import dev.ashlar.cli.UsageException;
import dev.ashlar.cli.command.TextTable;
import dev.ashlar.cli.remote.Connection;
import dev.ashlar.client.AccessKeys;
import dev.ashlar.protocol.message.AccessKey;
import dev.ashlar.protocol.message.KeyLimits;
import dev.ashlar.s3.S3Names;
import java.io.IOException;
import java.io.PrintStream;
import java.time.Duration;
import java.time.Instant;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** {@code ashlar s3 key}. */
final class S3Keys {

  private static final Pattern NAME = Pattern.compile("[A-Za-z0-9_][A-Za-z0-9._@-]{0,63}");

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
    KeyLimits limits = limits(in);
    try (Connection connection = Connection.open(in)) {
      AccessKeys.Created created =
          connection.fs().accessKeys().create(name, buckets, in.has("read-only"), limits);
      PrintStream out = in.terminal().out();
      if (in.has("json")) {
        Map<String, Object> fields = fields(created.key(), limits);
        fields.put("secretKey", created.secret());
        Json.printPretty(fields, out);
      } else {
        out.println("Access key: " + created.key().id());
        out.println("Secret key: " + created.secret());
        out.println("The secret cannot be shown again.");
      }
    }
  }

  private static KeyLimits limits(Invocation in) throws UsageException {
    String prefix = in.text("prefix", "");
    if (in.has("prefix") && (prefix.isEmpty() || prefix.startsWith("/") || prefix.contains("*"))) {
      throw new UsageException(
          "--prefix takes the start of keys without a wildcard, such as backups/");
    }
    String owner = in.text("owner", "");
    if (in.has("owner") && !KeyLimits.OWNER.matcher(owner).matches()) {
      throw new UsageException("--owner takes two numbers, such as 1000:1000");
    }
    Duration term = in.duration("expires", Duration.ZERO);
    if (in.has("expires") && term.toSeconds() < 1) {
      throw new UsageException("--expires must be at least 1s");
    }
    long expiresMs = term.isZero() ? 0 : Instant.now().plus(term).getEpochSecond() * 1000;
    return new KeyLimits(prefix, in.has("no-delete"), expiresMs, owner);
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
    fields.putAll(fields(limits));
    return fields;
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
                        key.readOnly() ? "read-only" : "read-write",
                        created(key),
                        key.buckets().isEmpty()
                            ? "(all)"
                            : Terminal.harmless(String.join(",", key.buckets())),
                        Terminal.harmless(
                            fields(limits.getOrDefault(key.id(), KeyLimits.NONE))
                                .entrySet()
                                .stream()
                                .map(Object::toString)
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
