package dev.ashlar.s3.settings;

import dev.ashlar.protocol.internal.names.BucketXattrs;
import dev.ashlar.protocol.message.ObjectReply;
import dev.ashlar.s3.request.Call;
import dev.ashlar.s3.request.Response;
import dev.ashlar.s3.rules.LifecycleDocument;
import dev.ashlar.s3.rules.LifecycleRule;
import dev.ashlar.s3.storage.Storage;
import dev.ashlar.s3.wire.S3Exception;
import dev.ashlar.s3.wire.Uris;
import java.io.IOException;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.ToLongFunction;

/** Tells clients when a lifecycle rule will expire an object. Thread-safe. */
public final class Expirations {
  public static final List<String> XATTRS = List.of(BucketXattrs.MOVED, BucketXattrs.TAGGED);

  /** How long a change of the rules through another gateway may go unnoticed. */
  private static final long MAX_AGE_MS = 2_000;

  private static final int MAX_BUCKETS = 256;

  private record Cached(List<LifecycleRule> rules, long readMs) {}

  private final Storage storage;
  private final Map<Long, Cached> cache = new ConcurrentHashMap<>();

  public Expirations(Storage storage) {
    this.storage = storage;
  }

  void forget(long bucket) {
    cache.remove(bucket);
  }

  /** The enabled rules of a bucket. */
  public List<LifecycleRule> rules(long bucket) throws IOException {
    long nowMs = storage.clock().millis();
    Cached known = cache.get(bucket);
    if (known == null || Math.abs(nowMs - known.readMs) > MAX_AGE_MS) {
      byte[] stored = storage.versions().lifecycle(bucket).rules();
      known = new Cached(parse(stored), nowMs);
      if (cache.size() >= MAX_BUCKETS) {
        cache.clear();
      }
      cache.put(bucket, known);
    }
    return known.rules;
  }

  private static List<LifecycleRule> parse(byte[] stored) {
    try {
      return stored.length == 0 ? List.of() : LifecycleDocument.stored(stored).rules();
    } catch (S3Exception e) {
      return List.of(); // the lifecycle job reports such rules, which must not stop requests
    }
  }

  /** Since when an object is under a rule, by its change time and its {@link #XATTRS}. */
  public static long sinceMs(ObjectReply.Node object, LifecycleRule rule) {
    return XATTRS.stream()
        .filter(xattr -> xattr.equals(BucketXattrs.MOVED) || !rule.filter().tags().isEmpty())
        .mapToLong(xattr -> BucketXattrs.timeMs(object.xattr(xattr)))
        .reduce(object.attr().changedNs() / 1_000_000, Math::max);
  }

  /** Sets x-amz-expiration for the current version of the call's key, if a rule expires it. */
  public static void describe(
      Call call,
      List<LifecycleRule> rules,
      long size,
      Map<String, String> tags,
      ToLongFunction<LifecycleRule> since) {
    long earliestMs = Long.MAX_VALUE;
    for (LifecycleRule rule : rules) {
      long sinceMs = since.applyAsLong(rule);
      for (LifecycleRule.Action action : rule.current()) {
        if (action.deletes()
            && action.dueMs(sinceMs) < earliestMs
            && rule.filter().matches(call.request().key(), size)
            && tags.entrySet().containsAll(rule.filter().tags().entrySet())) {
          earliestMs = action.dueMs(sinceMs);
          String date = Response.date(Instant.ofEpochMilli(earliestMs));
          call.response()
              .headers()
              .set(
                  "x-amz-expiration",
                  "expiry-date=\"" + date + "\", rule-id=\"" + Uris.encode(rule.id()) + "\"");
        }
      }
    }
  }
}
