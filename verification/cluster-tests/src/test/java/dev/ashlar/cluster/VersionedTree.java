package dev.ashlar.cluster;

import static dev.ashlar.cluster.TreeDriver.BUCKET;
import static dev.ashlar.cluster.TreeDriver.ROOT;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.cluster.TreeOperation.Access;
import dev.ashlar.cluster.TreeOperation.Kind;
import dev.ashlar.cluster.TreeWorkload.Actor;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.TreeSet;
import org.jspecify.annotations.NullMarked;
import software.amazon.awssdk.core.sync.RequestBody;
import software.amazon.awssdk.services.s3.S3Client;
import software.amazon.awssdk.services.s3.model.PutObjectRequest;
import software.amazon.awssdk.services.s3.model.S3Exception;

/**
 * The part of {@link SharedTreeTest} in which the tree is a bucket with object lock. S3 adds, locks
 * and deletes versions. Every interface tries every kind of change on the locked ones, and must
 * then show all versions as the model has them.
 */
@NullMarked
final class VersionedTree {
  private static final List<String> KEYS = List.of("home/a", "home/d/b", "work/c");
  private static final String SPARE = "/work/spare";
  private static final int STEPS = 24;

  /** A delete marker has no content. */
  private record Version(String id, byte[] content, boolean locked) {}

  private final Random random;
  private final AshlarFileSystem admin;
  private final List<Actor> actors;
  private final S3Client s3;

  /** The newest version of a key comes first. */
  private final Map<String, List<Version>> model = new TreeMap<>();

  VersionedTree(Random random, AshlarFileSystem admin, List<Actor> actors) {
    this.random = random;
    this.admin = admin;
    this.actors = actors;
    s3 =
        actors.stream()
            .filter(actor -> actor.access() == Access.ADMIN)
            .map(Actor::driver)
            .filter(S3Driver.class::isInstance)
            .map(driver -> ((S3Driver) driver).s3())
            .findFirst()
            .orElseThrow();
  }

  void run() throws IOException {
    s3.putBucketVersioning(b -> b.bucket(BUCKET).versioningConfiguration(v -> v.status("Enabled")));
    s3.putObjectLockConfiguration(
        b -> b.bucket(BUCKET).objectLockConfiguration(c -> c.objectLockEnabled("Enabled")));
    put(SPARE.substring(1), false);
    put("home/d/b", true);
    put("home/d/b", true);
    admin.snapshots().create(admin.resolve(ROOT + TreeModel.HOME).attr().inode(), "s");
    tryEveryChange();
    for (int step = 0; step < STEPS; step++) {
      change(KEYS.get(random.nextInt(KEYS.size())));
      if (step % 4 == 3) {
        verify();
      }
    }
    tryEveryChange();
  }

  private List<Version> versions(String key) {
    return model.computeIfAbsent(key, _ -> new ArrayList<>());
  }

  private void put(String key, boolean locked) {
    byte[] content =
        FixtureFiles.bytes(
            random.nextInt(), 1 + random.nextInt(random.nextBoolean() ? 200 : 300_000));
    PutObjectRequest.Builder request = PutObjectRequest.builder().bucket(BUCKET).key(key);
    if (locked && random.nextInt(3) == 0) {
      request.objectLockLegalHoldStatus("ON");
    } else if (locked) {
      request
          .objectLockMode(random.nextBoolean() ? "GOVERNANCE" : "COMPLIANCE")
          .objectLockRetainUntilDate(Instant.now().plus(Duration.ofDays(1)));
    }
    versions(key)
        .addFirst(
            new Version(
                s3.putObject(request.build(), RequestBody.fromBytes(content)).versionId(),
                content,
                locked));
  }

  private void change(String key) {
    List<Version> versions = versions(key);
    int action = random.nextInt(6);
    if (action < 2 && !versions.isEmpty()) {
      Version version = versions.get(random.nextInt(versions.size()));
      Runnable delete = () -> s3.deleteObject(b -> b.bucket(BUCKET).key(key).versionId(version.id));
      if (version.locked) {
        assertEquals(403, assertThrows(S3Exception.class, delete::run).statusCode());
      } else {
        delete.run();
        versions.remove(version);
      }
    } else if (action == 2) {
      versions.addFirst(
          new Version(
              s3.deleteObject(b -> b.bucket(BUCKET).key(key)).versionId(), new byte[0], false));
    } else {
      put(key, action == 3);
    }
  }

  /** The versions by the paths of their files. */
  private SortedMap<String, Version> files() {
    SortedMap<String, Version> files = new TreeMap<>();
    model.forEach((key, versions) ->
        versions.forEach(version -> {
          boolean current = version.equals(versions.getFirst()) && version.content.length > 0;
          files.put(
              current ? "/" + key : "/.s3-versions/" + key + "/.s3-version-" + version.id, version);
        }));
    return files;
  }

  private void tryEveryChange() throws IOException {
    List<String> locked =
        files().entrySet().stream()
            .filter(file -> file.getValue().locked)
            .map(Map.Entry::getKey)
            .toList();
    for (Actor actor : actors) {
      if (actor.driver() instanceof S3Driver
          || (actor.access() != Access.ADMIN && actor.access() != Access.PATH)) {
        continue;
      }
      for (String path : new TreeSet<>(List.of(locked.getFirst(), locked.getLast()))) {
        for (TreeOperation op : changes(path)) {
          if (actor.driver().kinds().contains(op.kind())) {
            assertThrows(IOException.class, () -> actor.driver().apply(op), actor + " " + op);
          }
        }
      }
    }
    verify();
  }

  private static List<TreeOperation> changes(String path) {
    List<TreeOperation> all = new ArrayList<>();
    for (Kind kind :
        List.of(
            Kind.APPEND,
            Kind.OVERWRITE,
            Kind.TRUNCATE,
            Kind.DELETE,
            Kind.DELETE_TREE,
            Kind.RENAME,
            Kind.CHOWN)) {
      all.add(
          new TreeOperation(
              kind,
              path,
              "/home/moved",
              kind == Kind.CHOWN ? TreeModel.USER : 0,
              0,
              new byte[] {1}));
    }
    if (path.startsWith("/.s3-versions/")) { // a current version can be replaced, which keeps it
      all.add(new TreeOperation(Kind.CREATE, path, "", 0, 0, new byte[] {1}));
      all.add(new TreeOperation(Kind.PUT, path, "", 0, 0, new byte[] {1}));
      all.add(operation(Kind.RENAME, SPARE, path));
      all.add(operation(Kind.CLONE, SPARE, path));
    }
    all.add(operation(Kind.RENAME, TreeModel.parent(path), "/home/moved"));
    return all;
  }

  private static TreeOperation operation(Kind kind, String path, String target) {
    return new TreeOperation(kind, path, target, 0, 0, new byte[0]);
  }

  private void verify() throws IOException {
    for (Actor reader : actors) {
      if (reader.access() == Access.ADMIN) {
        Map<String, String> expected = new TreeMap<>();
        files()
            .forEach((path, version) -> {
              if (reader.driver() instanceof CommandDriver || !path.startsWith("/.s3-versions/")) {
                expected.put(path, TreeDriver.describe(version.content.length, version.content));
              }
            });
        Map<String, String> shown = reader.driver().view(List.of(""));
        shown.values().removeIf(TreeDriver.DIRECTORY::equals);
        assertEquals(expected, shown, reader.toString());
      }
    }
  }
}
