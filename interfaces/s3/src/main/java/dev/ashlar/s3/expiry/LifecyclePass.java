package dev.ashlar.s3.expiry;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.Guard;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.ErrorReason;
import dev.ashlar.protocol.internal.concurrent.Retry;
import dev.ashlar.protocol.internal.names.BucketXattrs;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.MonitorRequest;
import dev.ashlar.protocol.message.ObjectReply;
import dev.ashlar.protocol.message.ObjectVersion;
import dev.ashlar.s3.objects.Listings;
import dev.ashlar.s3.objects.Uploads;
import dev.ashlar.s3.rules.LifecycleDocument;
import dev.ashlar.s3.rules.LifecycleRule;
import dev.ashlar.s3.rules.LifecycleRule.Action;
import dev.ashlar.s3.rules.StorageClasses;
import dev.ashlar.s3.settings.Expirations;
import dev.ashlar.s3.storage.Storage;
import dev.ashlar.s3.storage.StoredObject;
import dev.ashlar.s3.storage.Xattrs;
import java.io.IOException;
import java.time.InstantSource;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.Deque;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;

/**
 * Applies lifecycle rules to one bucket once, page by page. Each deletion is conditional on the
 * listed version and on the rules, so it does nothing if either has changed meanwhile.
 */
final class LifecyclePass {
  /**
   * A listed version.
   *
   * @param newer the number of old versions of its key that are newer; -1 for the latest
   * @param oldest whether its key has no older version
   */
  private record Version(String key, StoredObject object, int newer, boolean oldest) {
    /**
     * The change time, which is when it was written, restored, moved here or made an old version.
     * Its modification time may be far older than any of these.
     */
    long sinceMs() {
      return object.attr().changedNs() / 1_000_000;
    }

    ObjectVersion id() {
      return StoredObject.version(object.node());
    }
  }

  private final Storage storage;
  private final long bucket;
  private final Guard underRules;
  private final String name;
  private final List<LifecycleRule> rules;
  private final AtomicLong actionsDone;
  private final Map<String, Exception> failures = new ConcurrentHashMap<>();

  /** The prefixes of the rules that are still to be listed. None is the start of another. */
  private final Deque<String> prefixes = new ArrayDeque<>();

  /** For the directories of the current page. */
  private final Map<String, Long> movedMs = new ConcurrentHashMap<>();

  private @Nullable Version last;

  LifecyclePass(AshlarFileSystem fs, ObjectReply.Lifecycle lifecycle, AtomicLong actionsDone)
      throws IOException {
    int slash = lifecycle.path().lastIndexOf('/');
    storage =
        new Storage(
            fs,
            lifecycle.path().substring(0, slash + 1),
            InstantSource.system(),
            false,
            StorageClasses.NONE);
    name = lifecycle.path().substring(slash + 1);
    bucket = lifecycle.bucket();
    underRules = fs.guard().lifecycle(lifecycle);
    this.actionsDone = actionsDone;
    rules = LifecycleDocument.stored(lifecycle.rules()).rules();
    rules.stream()
        .filter(
            rule -> !rule.current().isEmpty() || !rule.old().isEmpty() || rule.removesLoneMarkers())
        .map(rule -> rule.filter().prefix())
        .sorted()
        .forEachOrdered(prefix -> {
          if (prefixes.isEmpty() || !prefix.startsWith(prefixes.getLast())) {
            prefixes.add(prefix);
          }
        });
  }

  Map<String, Exception> failures() {
    return failures;
  }

  /** Returns false after the last page. */
  boolean nextPage(long nowMs) throws IOException {
    if (prefixes.isEmpty()) {
      abortUploads(nowMs);
      return false;
    }
    Version previous = last;
    List<ObjectReply.Item> items =
        storage
            .versions()
            .list(
                bucket,
                prefixes.getFirst(),
                "",
                previous == null ? "" : previous.key,
                previous == null ? Long.MAX_VALUE : previous.id().id(),
                Listings.MAX_KEYS + 1);
    List<Version> versions = new ArrayList<>();
    for (int i = 0; i < Math.min(items.size(), Listings.MAX_KEYS); i++) {
      ObjectReply.Item item = items.get(i);
      previous =
          describe(
              item, previous, i + 1 == items.size() || !items.get(i + 1).key().equals(item.key()));
      versions.add(previous);
    }
    movedMs.clear();
    Storage.inParallel(versions, version -> attempt(version, nowMs));
    last = items.size() > Listings.MAX_KEYS ? previous : null;
    if (last == null) {
      prefixes.removeFirst();
    }
    return true;
  }

  private static Version describe(
      ObjectReply.Item item, @Nullable Version previous, boolean oldest) {
    StoredObject object = new StoredObject(Objects.requireNonNull(item.node()));
    int before = previous != null && previous.key.equals(item.key()) ? previous.newer : -1;
    return new Version(
        item.key(), object, StoredObject.version(object.node()).latest() ? -1 : before + 1, oldest);
  }

  private void attempt(Version version, long nowMs) throws IOException {
    try {
      underRules.untouched(version.object.attr()).run(() -> apply(version, nowMs));
    } catch (AshlarException e) {
      if (Retry.isOutage(e)) {
        var _ = storage.fs().getattr(bucket); // ends the page, unless only this file is stuck
      }
      boolean expected =
          e.reason() == ErrorReason.OBJECT_LOCKED
              || e.reason() == ErrorReason.TARGET_CHANGED
              || e.code() == ErrorCode.EXISTS
              || e.code() == ErrorCode.NOT_FOUND;
      if (!expected && failures.size() < MonitorRequest.ReportJob.MAX_FAILURES) {
        failures.put(storage.root() + name + "/" + version.key, e);
      }
    }
  }

  private void apply(Version version, long nowMs) throws IOException {
    Attr attr = version.object.attr();
    List<Action> due = dueActions(version, nowMs);
    if (due.stream().anyMatch(Action::deletes)) {
      try {
        delete(version);
        actionsDone.incrementAndGet();
        return;
      } catch (AshlarException e) {
        if (e.reason() != ErrorReason.OBJECT_LOCKED) {
          throw e;
        }
      }
    }
    Optional<Action> move =
        due.stream()
            .filter(action -> !action.deletes())
            .max(Comparator.comparingLong(action -> action.dueMs(version.sinceMs())));
    if (move.isPresent()
        && version.object.size() > 0
        && !move.get().policy().equals(attr.policy())) {
      storage.versions().transition(attr.inode(), move.get().policy());
      actionsDone.incrementAndGet();
    }
  }

  private void delete(Version version) throws AshlarException {
    Attr attr = version.object.attr();
    if (version.newer >= 0) {
      storage.versions().deleteOld(bucket, version.key, version.id().name(), attr);
    } else {
      var _ =
          storage
              .versions()
              .delete(
                  bucket,
                  version.key,
                  version.id().deleteMarker() ? version.id().name() : "",
                  attr,
                  false);
    }
  }

  private List<Action> dueActions(Version version, long nowMs) throws IOException {
    boolean latest = version.newer < 0;
    List<Action> due = new ArrayList<>();
    if (latest && version.id().deleteMarker() && !version.oldest) {
      return due; // without the marker, an old version would come back
    }
    for (LifecycleRule rule : rules) {
      if (!rule.filter().matches(version.key, version.object.size())) {
        continue;
      }
      List<Action> actions = new ArrayList<>(latest ? rule.current() : rule.old());
      actions.removeIf(action ->
          action.dueMs(version.sinceMs()) > nowMs
              || version.object.size() < action.minBytes()
              || (!latest && version.newer < action.kept()));
      if (latest && version.id().deleteMarker() && rule.removesLoneMarkers()) {
        actions.add(new Action(0, 0, 0, 0, ""));
      }
      if (!actions.isEmpty()) {
        long sinceMs = underRuleSinceMs(version, rule);
        actions.stream()
            .filter(action -> sinceMs >= 0 && action.dueMs(sinceMs) <= nowMs)
            .forEach(due::add);
      }
    }
    return due;
  }

  /** Since when a version has the key and the tags that a rule selects; -1 if it lacks the tags. */
  private long underRuleSinceMs(Version version, LifecycleRule rule) throws AshlarException {
    long sinceMs = version.sinceMs();
    if (!rule.filter().tags().isEmpty()) {
      ObjectReply.Node node =
          find(version.key, version.id().name(), Xattrs.TAGS, BucketXattrs.TAGGED);
      if (node == null
          || node.attr().inode() != version.object.attr().inode()
          || !Xattrs.read(node, Xattrs.TAGS)
              .entrySet()
              .containsAll(rule.filter().tags().entrySet())) {
        return -1;
      }
      sinceMs = Math.max(sinceMs, Expirations.sinceMs(node, rule));
    }
    return version.newer < 0 ? Math.max(sinceMs, movedMs(version.key)) : sinceMs;
  }

  private ObjectReply.@Nullable Node find(String key, String version, String... xattrs)
      throws AshlarException {
    ObjectReply.Found found = storage.versions().find(name, key, version, List.of(xattrs)).found();
    if (found.bucket() != bucket) {
      throw new AshlarException(ErrorCode.NOT_FOUND, "The bucket was renamed");
    }
    return found.object();
  }

  /** When a directory on the way to a key was last renamed. */
  private long movedMs(String key) throws AshlarException {
    String directories = key.substring(0, Math.max(0, key.lastIndexOf('/', key.length() - 2)));
    Long known = directories.isEmpty() ? Long.valueOf(0) : movedMs.get(directories);
    if (known == null) {
      ObjectReply.Node node = find(key, "", BucketXattrs.MOVED);
      if (node == null) {
        return 0; // it is gone
      }
      known = BucketXattrs.timeMs(node.xattr(BucketXattrs.MOVED));
      movedMs.put(directories, known);
    }
    return known;
  }

  private void abortUploads(long nowMs) throws IOException {
    List<LifecycleRule> aborting = rules.stream().filter(rule -> rule.abortDays() > 0).toList();
    if (aborting.isEmpty()) {
      return;
    }
    Uploads uploads = new Uploads(storage);
    uploads.forEach(
        bucket,
        upload -> {
          if (aborting.stream()
              .anyMatch(rule ->
                  upload.key().startsWith(rule.filter().prefix())
                      && LifecycleRule.after(upload.started().toEpochMilli(), rule.abortDays())
                          <= nowMs)) {
            uploads.discard(bucket, upload, underRules);
            actionsDone.incrementAndGet();
          }
        });
  }
}
