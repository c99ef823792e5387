package dev.ashlar.simulation;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.ashlar.client.AccessKeys;
import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.CommitOptions;
import dev.ashlar.client.DirectoryQuotas;
import dev.ashlar.client.FileRange;
import dev.ashlar.client.FileReader;
import dev.ashlar.client.FileWriter;
import dev.ashlar.client.ObjectStore;
import dev.ashlar.client.StageOptions;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.SnapshotIds;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.ObjectCommand;
import dev.ashlar.protocol.message.ObjectReply;
import dev.ashlar.protocol.message.TreeReply;
import dev.ashlar.protocol.security.SignatureV4;
import java.io.ByteArrayOutputStream;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Random;
import java.util.Set;
import java.util.TreeMap;
import org.jspecify.annotations.NullMarked;
import org.jspecify.annotations.Nullable;

/**
 * Sends the commands of an S3 gateway for one client, and compares every answer with a map from
 * keys to bytes. A bucket has one writer, so the model is exact until a change has an unknown
 * outcome. The client then goes on in a new bucket, and the other objects of the old one must stay.
 */
@NullMarked
final class ObjectWorkload {
  private static final String ROOT = "/s3";

  /** Keys that nest, conflict with each other, and sort differently as keys and as file names. */
  private static final List<String> KEYS =
      List.of("a", "a/", "a-b", "a/b", "a/b/", "a/b-c", "a/b/c", "a/b/d", "c/d/e", "c/f", "g");

  private static final Set<ErrorCode> REFUSALS =
      Set.of(
          ErrorCode.EXISTS, ErrorCode.NOT_FOUND, ErrorCode.IS_DIRECTORY, ErrorCode.NOT_DIRECTORY);

  private static final class Bucket {
    final String name;
    final long inode;
    final NavigableMap<String, byte[]> objects = new TreeMap<>();

    /** The object key of a change with an unknown outcome; empty if it changed the access key. */
    @Nullable String changing;

    AccessKeys.@Nullable Created accessKey;

    Bucket(String name, long inode) {
      this.name = name;
      this.inode = inode;
    }

    /** Every directory here was created by a put, and so exists only while it has an object. */
    boolean hasDirectory(String key) {
      return objects.keySet().stream().anyMatch(other -> other.startsWith(key));
    }

    boolean isBlocked(String key) {
      return (!key.endsWith("/") && hasDirectory(key + "/"))
          || objects.keySet().stream().anyMatch(other -> key.startsWith(other + "/"));
    }
  }

  private final String owner;
  private final Random random;
  private final @Nullable SnapshotWorkload snapshots;
  private final List<Bucket> buckets = new ArrayList<>();

  /** A version that a key had when it was last looked up, and that it may have lost since. */
  private final Map<String, Attr> seen = new HashMap<>();

  /**
   * @param snapshots null in a run without snapshots
   */
  ObjectWorkload(String owner, Random random, @Nullable SnapshotWorkload snapshots) {
    this.owner = owner;
    this.random = random;
    this.snapshots = snapshots;
  }

  void step(AshlarFileSystem fs, SimWorld world) throws AshlarException {
    if (buckets.isEmpty() || buckets.getLast().changing != null) {
      String name = owner + "-" + buckets.size();
      buckets.add(new Bucket(name, fs.mkdirs(ROOT + "/" + name, 0755).inode()));
    }
    Bucket bucket = buckets.getLast();
    String key = pick(KEYS);
    int roll = random.nextInt(20);
    world.note("object step " + roll + " on " + bucket.name + "/" + key);
    if (roll < 9) {
      put(fs, bucket, key);
    } else if (roll < 16) {
      remove(
          fs,
          bucket,
          bucket.objects.isEmpty() || roll == 9 ? key : pick(List.copyOf(bucket.objects.keySet())));
    } else if (roll == 16) {
      changeAccessKey(fs, bucket);
    } else if (roll == 17 && snapshots != null && fs.snapshots().list(0).size() < 4) {
      readSnapshot(fs, bucket, snapshots.create(fs, world, ROOT + "/" + bucket.name));
    }
    read(fs, bucket, "", key);
    list(fs, bucket, "");
  }

  /** Reads every object whose last change was acknowledged. */
  boolean verifyAll(AshlarFileSystem fs) throws AshlarException {
    for (Bucket bucket : buckets) {
      for (String key : KEYS) {
        if (!key.equals(bucket.changing)) {
          read(fs, bucket, "", key);
        }
      }
    }
    return true;
  }

  private <T> T pick(List<T> choices) {
    return choices.get(random.nextInt(choices.size()));
  }

  private static @Nullable Attr find(AshlarFileSystem fs, Bucket bucket, String key)
      throws AshlarException {
    ObjectReply.Node node = fs.objects(ROOT).find(bucket.name, key, List.of()).object();
    return node == null ? null : node.attr();
  }

  /** A version that a change requires, and whether the key has it. */
  private record Condition(@Nullable Attr expected, boolean holds) {}

  private Condition condition(AshlarFileSystem fs, Bucket bucket, String key)
      throws AshlarException {
    if (key.endsWith("/") || random.nextBoolean()) {
      return new Condition(null, true);
    }
    Attr now = find(fs, bucket, key);
    Attr earlier = now == null ? seen.get(key) : seen.put(key, now);
    Attr expected = random.nextBoolean() ? now : earlier;
    return new Condition(
        expected, expected == null || (now != null && now.inode() == expected.inode()));
  }

  private void put(AshlarFileSystem fs, Bucket bucket, String key) throws AshlarException {
    Condition condition = condition(fs, bucket, key);
    boolean replace = condition.expected != null || random.nextInt(4) > 0;
    ByteArrayOutputStream content = new ByteArrayOutputStream();
    List<FileRange> parts =
        key.endsWith("/") || random.nextBoolean() ? List.of() : parts(fs, bucket, content);
    if (parts.isEmpty() && !key.endsWith("/")) {
      byte[] bytes = new byte[random.nextInt(random.nextInt(8) == 0 ? 100_000 : 2_000)];
      random.nextBytes(bytes);
      content.writeBytes(bytes);
    }
    byte[] bytes = content.toByteArray();
    StageOptions stage = StageOptions.DEFAULT.withReplace(replace);
    CommitOptions always =
        CommitOptions.DEFAULT
            .withImplicitDirectories()
            .withXattr(ObjectCommand.DIGEST, digest(bytes));
    CommitOptions commit =
        condition.expected == null ? always : always.ifUnchanged(condition.expected);
    boolean permitted =
        condition.holds && !bucket.isBlocked(key) && (replace || !bucket.objects.containsKey(key));
    Workload.Change change =
        () -> {
          if (key.endsWith("/")) {
            var _ =
                fs.objects(ROOT)
                    .putDirectory(
                        bucket.inode, key.substring(0, key.length() - 1), replace, commit);
          } else if (!parts.isEmpty()) {
            var _ = fs.compose(parts, bucket.inode, key, stage, commit);
          } else {
            try (FileWriter writer = fs.stageBelow(bucket.inode, key, stage)) {
              var _ = writer.write(ByteBuffer.wrap(bytes));
              var _ = writer.commit(commit);
            }
          }
        };
    if (attempt(bucket, key, permitted, change)) {
      bucket.objects.put(key, bytes);
    }
  }

  /**
   * Chooses ranges of other objects, as a multipart upload assembles them, and adds their bytes.
   */
  private List<FileRange> parts(AshlarFileSystem fs, Bucket bucket, ByteArrayOutputStream content)
      throws AshlarException {
    List<FileRange> parts = new ArrayList<>();
    for (Map.Entry<String, byte[]> object : bucket.objects.entrySet()) {
      byte[] bytes = object.getValue();
      Attr file =
          bytes.length == 0 || random.nextBoolean() ? null : find(fs, bucket, object.getKey());
      if (file != null) {
        int offset = random.nextBoolean() ? 0 : random.nextInt(bytes.length);
        int length = Math.min(bytes.length - offset, 50_000);
        parts.add(new FileRange(file, offset, length));
        content.write(bytes, offset, length);
      }
    }
    return parts;
  }

  private void remove(AshlarFileSystem fs, Bucket bucket, String key) throws AshlarException {
    Condition condition = condition(fs, bucket, key);
    boolean exists = key.endsWith("/") ? bucket.hasDirectory(key) : bucket.objects.containsKey(key);
    Workload.Change change =
        () -> {
          if (fs.objects(ROOT).remove(bucket.inode, key, condition.expected) != exists) {
            throw new Violation(
                "The removal of "
                    + bucket.name
                    + "/"
                    + key
                    + (exists ? " finds no object" : " finds an object"));
          }
        };
    if (attempt(bucket, key, condition.holds || !exists, change)) {
      bucket.objects.remove(key);
    }
  }

  /** Tries a change, and returns whether it happened. Checks the outcome against the model. */
  private static boolean attempt(
      Bucket bucket, String key, boolean permitted, Workload.Change change) throws AshlarException {
    bucket.changing = key;
    try {
      change.make();
    } catch (AshlarException e) {
      if (permitted && REFUSALS.contains(e.code())) {
        throw new Violation(
            "A change of " + bucket.name + "/" + key + " is refused: " + e.getMessage(), e);
      }
      if (!DirectoryQuotas.isExceeded(e) && !REFUSALS.contains(e.code())) {
        throw e;
      }
      bucket.changing = null;
      return false;
    }
    if (!permitted) {
      throw new Violation(
          "A change of " + bucket.name + "/" + key + " succeeds against its condition");
    }
    bucket.changing = null;
    return true;
  }

  private static void changeAccessKey(AshlarFileSystem fs, Bucket bucket) throws AshlarException {
    AccessKeys keys = fs.accessKeys();
    AccessKeys.Created old = bucket.accessKey;
    bucket.changing = "";
    if (old != null) {
      keys.remove(old.key().id());
    }
    AccessKeys.Created created = keys.create(bucket.name, List.of(bucket.name), false);
    bucket.accessKey = created;
    bucket.changing = null;
    if (!isValid(keys, created) || (old != null && isValid(keys, old))) {
      throw new Violation("The masters do not know which access key " + bucket.name + " has");
    }
  }

  private static boolean isValid(AccessKeys keys, AccessKeys.Created key) throws AshlarException {
    String scope = "20260101/region/s3/aws4_request";
    String signature = SignatureV4.sign(SignatureV4.signingKey(key.secret(), scope), "text");
    try {
      return keys.verify(key.key().id(), scope, "text", signature).key().equals(key.key());
    } catch (AshlarException e) {
      if (e.code() != ErrorCode.NOT_FOUND && e.code() != ErrorCode.CONFLICT) {
        throw e;
      }
      return false;
    }
  }

  /** Another thread may delete the snapshot at any time. */
  private void readSnapshot(AshlarFileSystem fs, Bucket bucket, TreeReply.Snapshot snapshot)
      throws AshlarException {
    String base = SnapshotIds.DIRECTORY + "/" + snapshot.name() + "/";
    try {
      read(fs, bucket, base, pick(KEYS));
      list(fs, bucket, base);
    } catch (Violation violation) {
      if (fs.snapshots().list(bucket.inode).stream().anyMatch(kept -> kept.id() == snapshot.id())) {
        throw violation;
      }
    }
  }

  private static byte[] digest(byte[] content) {
    return Integer.toString(Arrays.hashCode(content)).getBytes(UTF_8);
  }

  private static void read(AshlarFileSystem fs, Bucket bucket, String base, String key)
      throws AshlarException {
    byte[] expected = bucket.objects.get(key);
    try (ObjectStore.Opened opened =
        fs.objects(ROOT).open(bucket.name, base + key, List.of(ObjectCommand.DIGEST))) {
      ObjectReply.Node node = opened.found().object();
      FileReader reader = opened.reader();
      ByteBuffer content = ByteBuffer.allocate(reader == null ? 0 : Math.toIntExact(reader.size()));
      if (reader != null) {
        var _ = reader.read(0, content);
      }
      if (!Arrays.equals(expected, node == null ? null : content.array())
          || (node != null
              && !Arrays.equals(digest(content.array()), node.xattr(ObjectCommand.DIGEST)))) {
        throw new Violation(
            "The object "
                + bucket.name
                + "/"
                + base
                + key
                + " is not the one that was acknowledged last");
      }
    }
  }

  private void list(AshlarFileSystem fs, Bucket bucket, String base) throws AshlarException {
    String prefix = base + pick(List.of("", "", "", "a", "a/", "a/b"));
    String delimiter = pick(List.of("", "/", "/", "-"));
    String after = random.nextInt(3) == 0 ? base + pick(KEYS) : "";
    int limit = 1 + random.nextInt(KEYS.size());
    List<String> expected =
        bucket.objects.keySet().stream()
            .map(key -> base + key)
            .filter(key -> key.startsWith(prefix))
            .map(key -> {
              int cut = delimiter.isEmpty() ? -1 : key.indexOf(delimiter, prefix.length());
              return cut < 0 ? key : key.substring(0, cut + 1);
            })
            .filter(key -> key.compareTo(after) > 0)
            .distinct()
            .limit(limit)
            .toList();
    List<String> listed =
        fs.objects(ROOT).list(bucket.inode, prefix, delimiter, after, limit).stream()
            .map(ObjectReply.Item::key)
            .toList();
    if (!listed.equals(expected)) {
      throw new Violation(
          "%s lists %s for the prefix '%s' and the delimiter '%s' after '%s', but has %s"
              .formatted(bucket.name, listed, prefix, delimiter, after, expected));
    }
  }
}
