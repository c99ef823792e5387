package dev.ashlar.cluster;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.client.Paths;
import dev.ashlar.testing.Seed;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Random;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Predicate;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Random S3 requests, file commands, rsync through a mount, restores and lifecycle passes on two
 * sites that take turns. {@code -Dashlar.drill.minutes} repeats it with new buckets.
 */
@Tag("slow")
@SuppressWarnings("unchecked") // the SDK takes builders as varargs
class FailoverDrillTest {
  private static final int STEPS = Integer.getInteger("ashlar.drill.steps", 40);
  private static final List<String> KEYS = List.of("a", "b", "d/a", "d/e/b", "old/a");

  private record Lock(String key, String id, long size, String mode, boolean held) {
    boolean binds(boolean bypass) {
      return held || mode.equals("COMPLIANCE") || (mode.equals("GOVERNANCE") && !bypass);
    }
  }

  /** What a bucket must list. The versions are sorted, and include the current ones. */
  private static final class Bucket {
    final Map<String, Long> objects = new TreeMap<>();
    final List<String> versions = new ArrayList<>();
    final Map<String, Lock> locks = new TreeMap<>();
    boolean isPublic;

    Bucket copy() {
      Bucket copy = new Bucket();
      copy.objects.putAll(objects);
      copy.versions.addAll(versions);
      copy.locks.putAll(locks);
      copy.isPublic = isPublic;
      return copy;
    }

    /** Changes an object without keeping its present version. */
    void replace(String key, Long size) {
      versions.remove(key + ":" + objects.get(key));
      supersede(key, size);
    }

    void supersede(String key, Long size) {
      objects.compute(key, (_, _) -> size);
      if (size != null) {
        versions.add(key + ":" + size);
      }
    }
  }

  private final class Side {
    final S3Site at;
    final Path mount;
    Map<String, Bucket> buckets = new TreeMap<>();

    /** The objects of each bucket in this side's own snapshots. */
    final Map<String, Map<String, Long>> snapshots = new TreeMap<>();

    Side(S3Site at, String name) throws IOException {
      this.at = at;
      mount = Files.createDirectory(dir.resolve(name + "-mount"));
      at.site.fs.mkdirs("/buckets", 0755);
    }

    void mount() {
      sh(
          Shell.command(
              "mount",
              mount.toString(),
              "--path",
              "/buckets",
              "--cluster",
              at.site.cluster.address(),
              "--credentials",
              at.site.credentials.toString()));
    }
  }

  @TempDir Path dir;
  private final Random random = Seed.random();
  private final Instant tomorrow =
      Instant.now().plus(Duration.ofDays(1)).truncatedTo(ChronoUnit.SECONDS);
  private final List<String> steps = new ArrayList<>();

  /** The versions whose locks were set after the last round before a failover. */
  private final Set<String> unsettled = new HashSet<>();

  private Map<String, Bucket> replicated = Map.of();
  private Side active;
  private Side standby;
  private boolean isReplicating;
  private int sizes;

  private static void sh(List<String> command) {
    Shell.Result result = Shell.run(Duration.ofMinutes(3), command);
    assertEquals(0, result.exit(), result::err);
  }

  @Test
  void bothSitesListWhatTheModelSays() throws IOException {
    VolumeRig.require("root, FUSE and rsync", "[ $UID = 0 -a -w /dev/fuse ] && type rsync");
    long endNs =
        System.nanoTime()
            + Duration.ofMinutes(Integer.getInteger("ashlar.drill.minutes", 0)).toNanos();
    try (S3Site first = new S3Site(dir.resolve("first"));
        S3Site second = new S3Site(dir.resolve("second"))) {
      active = new Side(first, "first");
      standby = new Side(second, "second");
      try {
        active.mount();
        standby.mount();
        int turn = 0;
        do {
          drill(++turn);
        } while (System.nanoTime() - endNs < 0);
      } catch (AssertionError | RuntimeException e) {
        throw new AssertionError(
            "After " + steps.subList(Math.max(0, steps.size() - 60), steps.size()), e);
      } finally {
        Shell.run(
            Duration.ofMinutes(1),
            List.of("umount", "-cfl", active.mount.toString(), standby.mount.toString()));
      }
    }
  }

  private void drill(int turn) throws IOException {
    active.buckets.clear();
    for (String name : List.of("plain-" + turn, "versioned-" + turn, "vault-" + turn)) {
      if (name.startsWith("versioned")) {
        active.at.createVersioned(name);
      } else {
        active.at.s3.createBucket(
            b -> b.bucket(name).objectLockEnabledForBucket(name.startsWith("vault")));
      }
      active.at.s3.putBucketLifecycleConfiguration(b ->
          b.bucket(name)
              .lifecycleConfiguration(c ->
                  c.rules(r ->
                      r.status("Enabled")
                          .filter(f -> f.prefix("old/"))
                          .noncurrentVersionExpiration(e -> e.noncurrentDays(1)))));
      active.buckets.put(name, new Bucket());
    }
    List.of(active, standby).forEach(side -> side.snapshots.clear());
    isReplicating = true;
    round("");
    work(STEPS);

    steps.add("failover");
    standby.at.site.administer("promote /buckets");
    assertTrue(
        active
            .at
            .site
            .refused("replicate /buckets --force" + standby.at.site.target())
            .contains("promoted"));
    swap();
    isReplicating = false;
    work(STEPS / 2);

    steps.add("failback");
    Map<String, Bucket> lost = standby.buckets;
    active.at.site.run("replicate /buckets --force" + standby.at.site.target());
    active.buckets.forEach((name, bucket) -> keepLocked(name, bucket, lost.get(name)));
    copyModel();
    check();
    work(STEPS / 8);
    round("--force");
    standby.at.site.administer("promote /buckets");
    swap();
    isReplicating = true;
    round("");
    work(STEPS / 4);
  }

  /** The locks that the other site has never seen come back with their versions. */
  private void keepLocked(String name, Bucket bucket, Bucket lost) {
    for (Lock lock : lost.locks.values()) {
      if (!lock.equals(replicated.get(name).locks.get(lock.key + " " + lock.id))) {
        assertTrue(
            standby.at.versions(name).stream()
                .anyMatch(v -> v.id().equals(lock.id) && v.size() == lock.size),
            lock::toString);
        assertTrue(
            S3Site.fails(
                () ->
                    standby.at.s3.deleteObject(
                        b -> b.bucket(name).key(lock.key).versionId(lock.id)),
                403));
        // From here on, both sites have it in whichever state they agree on.
        unsettled.add(lock.key + " " + lock.id);
        if (!bucket.versions.contains(lock.key + ":" + lock.size)) {
          bucket.versions.add(lock.key + ":" + lock.size);
        }
      }
    }
  }

  private void swap() {
    Side former = active;
    active = standby;
    standby = former;
  }

  private void copyModel() {
    standby.buckets = new TreeMap<>();
    active.buckets.forEach((name, bucket) -> standby.buckets.put(name, bucket.copy()));
    replicated = new TreeMap<>();
    active.buckets.forEach((name, bucket) -> replicated.put(name, bucket.copy()));
  }

  private void round(String options) throws IOException {
    steps.add("round");
    String said =
        active.at.site.run("replicate /buckets" + standby.at.site.target() + " " + options).text();
    assertFalse(said.contains("lacks"), said);
    copyModel();
    standby.at.applyRules(Duration.ofDays(3));
    check();
    for (String name : active.buckets.keySet()) {
      assertEquals(active.at.versions(name), standby.at.versions(name));
      for (S3Site.Version version : standby.at.versions(name)) {
        assertArrayEquals(
            S3Site.content((int) version.size()),
            standby
                .at
                .s3
                .getObjectAsBytes(b -> b.bucket(name).key(version.key()).versionId(version.id()))
                .asByteArray());
      }
    }
  }

  private <T> T any(Collection<T> items) {
    return List.copyOf(items).get(random.nextInt(items.size()));
  }

  private void work(int count) throws IOException {
    for (int i = 0; i < count; i++) {
      String name =
          random.nextBoolean()
              ? any(active.buckets.keySet())
              : active.buckets.keySet().stream()
                  .filter(n -> n.startsWith("vault"))
                  .findAny()
                  .orElseThrow();
      step(name, active.buckets.get(name), any(KEYS));
      check();
    }
  }

  private void step(String name, Bucket bucket, String key) throws IOException {
    S3Site at = active.at;
    List<S3Site.Version> listed =
        at.versions(name).stream()
            .filter(v -> !unsettled.contains(v.key() + " " + v.id()))
            .toList();
    int kind = listed.isEmpty() ? 0 : random.nextInt(20);
    steps.add(kind + " " + name + "/" + key);
    long size = ++sizes;
    switch (kind) {
      case 0, 1, 2, 3, 4 -> {
        String id = at.put(name, key, (int) size);
        write(name, bucket, key, size);
        if (name.startsWith("vault") && random.nextInt(3) > 0) {
          lock(name, bucket, new S3Site.Version(key, id, size, true));
        }
      }
      case 5, 6 -> {
        at.s3.deleteObject(b -> b.bucket(name).key(key));
        write(name, bucket, key, null);
      }
      case 7, 8, 9 -> deleteVersion(name, bucket, any(listed));
      case 10 -> {
        if (name.startsWith("vault")) {
          lock(name, bucket, any(listed));
        } else if (bucket.isPublic) {
          at.s3.deleteBucketPolicy(b -> b.bucket(name));
        } else {
          at.publish(name);
        }
        bucket.isPublic ^= !name.startsWith("vault");
      }
      case 11 -> {
        Path file = Files.write(dir.resolve("file"), S3Site.content((int) size));
        at.site.fs.mkdirs(Paths.parent("/buckets/" + name + "/" + key), 0755);
        at.site.run("put " + file + " /buckets/" + name + "/" + key);
        write(name, bucket, key, size);
      }
      case 12 -> {
        assertTrue(
            name.startsWith("plain")
                || bucket.versions.size() == bucket.objects.size()
                || !command("rm -r /buckets/" + name + "/.s3-versions", true));
        if (command(
            "rm -rf /buckets/" + name + "/d",
            isLocked(name, bucket, other -> other.startsWith("d/")))) {
          KEYS.stream()
              .filter(other -> other.startsWith("d/"))
              .forEach(other -> write(name, bucket, other, null));
        }
      }
      case 13 -> rsync(name, bucket, key, (int) size);
      case 14 -> {
        at.site.run("snapshot create /buckets@s" + size);
        active.buckets.forEach((other, state) ->
            active.snapshots.put("s" + size + " " + other, new TreeMap<>(state.objects)));
      }
      case 15, 16 -> restore(name, bucket);
      case 17 -> expire();
      default -> {
        if (isReplicating) {
          round("");
        }
      }
    }
  }

  private static void write(String name, Bucket bucket, String key, Long size) {
    if (name.startsWith("plain")) {
      bucket.replace(key, size);
    } else {
      bucket.supersede(key, size);
    }
  }

  private boolean command(String line, boolean isRefused) {
    CommandRun result = active.at.site.attempt(line, new byte[0]);
    assertEquals(isRefused, result.exit() != 0, result::err);
    return !isRefused;
  }

  private boolean isLocked(String name, S3Site.Version version) {
    var head =
        active.at.s3.headObject(b -> b.bucket(name).key(version.key()).versionId(version.id()));
    return head.objectLockMode() != null || "ON".equals(head.objectLockLegalHoldStatusAsString());
  }

  private boolean isLocked(String name, Bucket bucket, Predicate<String> keys) {
    return active.at.versions(name).stream()
        .anyMatch(v ->
            v.latest()
                && keys.test(v.key())
                && (bucket.locks.containsKey(v.key() + " " + v.id())
                    || (unsettled.contains(v.key() + " " + v.id()) && isLocked(name, v))));
  }

  /** Adds a retention, or places or lifts a legal hold. */
  private void lock(String name, Bucket bucket, S3Site.Version version) {
    String place = version.key() + " " + version.id();
    Lock old =
        bucket.locks.getOrDefault(
            place, new Lock(version.key(), version.id(), version.size(), "", false));
    String mode = old.mode.isEmpty() ? any(List.of("", "GOVERNANCE", "COMPLIANCE")) : old.mode;
    boolean held = mode.equals(old.mode) != old.held;
    steps.add("lock " + place + " " + mode + " " + held);
    if (mode.equals(old.mode)) {
      active.at.hold(name, version.key(), version.id(), held);
    } else {
      active.at.retain(name, version.key(), version.id(), mode, tomorrow);
    }
    bucket.locks.compute(
        place,
        (_, _) -> mode.isEmpty() && !held ? null : new Lock(old.key, old.id, old.size, mode, held));
  }

  private void deleteVersion(String name, Bucket bucket, S3Site.Version version) {
    boolean bypass = random.nextInt(4) > 0;
    steps.add("delete " + version + " " + bypass);
    Lock lock = bucket.locks.get(version.key() + " " + version.id());
    boolean isRefused =
        S3Site.fails(
            () ->
                active.at.s3.deleteObject(b ->
                    b.bucket(name)
                        .key(version.key())
                        .versionId(version.id())
                        .bypassGovernanceRetention(bypass)),
            403);
    assertEquals(lock != null && lock.binds(bypass), isRefused);
    if (!isRefused) {
      bucket.locks.remove(version.key() + " " + version.id());
      bucket.versions.remove(version.content());
      if (version.latest()) { // the next version takes its place, unless that is a delete marker
        Long next = active.at.objects(name).get(version.key());
        assertTrue(next == null || bucket.versions.contains(version.key() + ":" + next));
        bucket.objects.compute(version.key(), (_, _) -> next);
      }
    }
  }

  /** Makes one file the only object of a bucket, with all that rsync can copy and delete. */
  private void rsync(String name, Bucket bucket, String key, int size) throws IOException {
    if (!name.startsWith("vault")) {
      Path source = dir.resolve("source-" + size);
      Files.createDirectories(source.resolve(key).getParent());
      Files.write(source.resolve(key), S3Site.content(size));
      // The mount may have cached the bucket, so it must first see what the model has.
      Path target = active.mount.resolve(name);
      InProcessCluster.await(
          "the mount's view",
          () ->
              KEYS.stream()
                      .allMatch(other ->
                          target.resolve(other).toFile().length()
                              == bucket.objects.getOrDefault(other, 0L))
                  && Files.isDirectory(target));
      sh(
          List.of(
              "sh",
              "-c",
              "rsync -aHAX --delete \"$0/\" \"$1\" && sync \"$1/$2\"",
              source.toString(),
              target.toString(),
              key));
      KEYS.forEach(
          other -> write(name, bucket, other, other.equals(key) ? Long.valueOf(size) : null));
    }
  }

  private void restore(String name, Bucket bucket) {
    List<String> snapshots =
        active.snapshots.keySet().stream().filter(snapshot -> snapshot.endsWith(name)).toList();
    if (snapshots.isEmpty()) {
      return;
    }
    String snapshot = any(snapshots);
    steps.add("restore " + snapshot);
    active.at.site.run("snapshot restore /buckets@" + snapshot);
    bucket.objects.clear();
    bucket.objects.putAll(active.snapshots.get(snapshot));
    List<String> after = contents(active.at.versions(name));
    assertTrue(
        name.startsWith("plain") || after.containsAll(bucket.versions),
        () -> after + " lacks some of " + bucket.versions);
    bucket.versions.clear();
    bucket.versions.addAll(after);
  }

  private void expire() throws IOException {
    for (Map.Entry<String, Bucket> bucket : active.buckets.entrySet()) {
      for (S3Site.Version version : active.at.versions(bucket.getKey())) {
        String place = version.key() + " " + version.id();
        if (version.key().startsWith("old/")
            && !version.latest()
            && !bucket.getValue().locks.containsKey(place)
            && !(unsettled.contains(place) && isLocked(bucket.getKey(), version))) {
          bucket.getValue().versions.remove(version.content());
        }
      }
    }
    active.at.applyRules(Duration.ofDays(3));
  }

  /** Leaves out the temporary files of rsync, which are versions once it has closed them. */
  private static List<String> contents(List<S3Site.Version> versions) {
    return versions.stream()
        .filter(version -> !Paths.name("/" + version.key()).startsWith("."))
        .map(S3Site.Version::content)
        .sorted()
        .toList();
  }

  private void check() {
    for (Side side : List.of(active, standby)) {
      side.buckets.forEach((name, bucket) -> {
        String where = name + (side == active ? " of the active site" : " of the standby");
        assertEquals(bucket.objects, side.at.objects(name), where);
        assertEquals(
            bucket.versions.stream().sorted().toList(), contents(side.at.versions(name)), where);
        assertEquals(bucket.isPublic, side.at.isPublic(name), where);
        for (Lock lock : bucket.locks.values()) {
          var head = side.at.s3.headObject(b -> b.bucket(name).key(lock.key).versionId(lock.id));
          assertEquals(lock.size, head.contentLength(), where);
          if (!unsettled.contains(lock.key + " " + lock.id)) {
            assertEquals(
                lock,
                new Lock(
                    lock.key,
                    lock.id,
                    lock.size,
                    Objects.toString(head.objectLockModeAsString(), ""),
                    "ON".equals(head.objectLockLegalHoldStatusAsString())),
                where);
          }
        }
      });
    }
  }
}
