package dev.ashlar.cli.fill;

import dev.ashlar.client.CommitOptions;
import dev.ashlar.client.FileReader;
import dev.ashlar.client.FileWriter;
import dev.ashlar.client.ObjectStore;
import dev.ashlar.client.ObjectVersions;
import dev.ashlar.client.StageOptions;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.message.ObjectReply;
import dev.ashlar.protocol.message.ObjectVersion;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.Objects;

/**
 * A versioned bucket in the S3 gateway's default root. Each key has several versions, and every
 * fourth key ends with a delete marker.
 *
 * @param maxBytes the limit for the size of a version
 */
record VersionedObjects(SeededFiles files, int maxBytes) {
  private static final String ROOT = "/buckets";
  private static final String BUCKET = "used";
  static final String PATH = ROOT + "/" + BUCKET;
  private static final int KEYS = 8;
  private static final int VERSIONS = 3;

  void create() throws AshlarException {
    long bucket = files.fs().mkdirs(PATH, 0755).inode();
    api().setVersioning(bucket, true);
    files.forEach(0, KEYS, key -> create(bucket, key));
  }

  private void create(long bucket, int key) throws AshlarException {
    for (int version = 0; version < VERSIONS; version++) {
      try (FileWriter writer = files.fs().stageBelow(bucket, name(key), StageOptions.DEFAULT)) {
        var _ = writer.write(ByteBuffer.wrap(content(key, version)));
        var _ = writer.commit(CommitOptions.DEFAULT.withImplicitDirectories());
      }
    }
    if (isDeleted(key)) {
      var _ = api().delete(bucket, name(key), "", null, false);
    }
  }

  void verify() throws AshlarException {
    files.forEach(0, KEYS, this::verify);
  }

  private void verify(int key) throws AshlarException {
    String path = PATH + "/" + name(key);
    List<ObjectVersion> versions = oldestFirst(key);
    if (versions.size() != VERSIONS + (isDeleted(key) ? 1 : 0)
        || versions.getLast().deleteMarker() != isDeleted(key)) {
      throw new AshlarException(ErrorCode.CORRUPT, path + " has the wrong versions: " + versions);
    }
    for (int version = 0; version < VERSIONS; version++) {
      String id = versions.get(version).name();
      try (ObjectStore.Opened opened = api().open(BUCKET, name(key), id, List.of())) {
        FileReader reader = opened.reader();
        SeededFiles.compare(
            "Version " + id + " of " + path,
            content(key, version),
            reader == null ? new byte[0] : SeededFiles.read(reader));
      }
    }
  }

  /** Deletes all versions and the bucket. */
  void remove() throws AshlarException {
    long bucket = files.fs().resolve(PATH).attr().inode();
    for (int key = 0; key < KEYS; key++) {
      for (ObjectVersion version : oldestFirst(key)) {
        var _ = api().delete(bucket, name(key), version.name(), null, false);
      }
    }
    files.fs().rmdir(files.fs().resolve(ROOT).attr().inode(), BUCKET);
  }

  private List<ObjectVersion> oldestFirst(int key) throws AshlarException {
    long bucket = files.fs().resolve(PATH).attr().inode();
    return api().list(bucket, name(key), "", "", Long.MAX_VALUE, 2 * VERSIONS).reversed().stream()
        .map(ObjectReply.Item::node)
        .map(node -> ObjectVersion.parse(Objects.requireNonNull(node).xattr(ObjectVersion.XATTR)))
        .toList();
  }

  private ObjectVersions api() {
    return files.fs().objects(ROOT).versions();
  }

  private static boolean isDeleted(int key) {
    return key % 4 == 0;
  }

  private static String name(int key) {
    return "reports/" + key;
  }

  private byte[] content(int key, int version) {
    String name = name(key) + " " + version;
    return files.content(name, files.random(name).nextInt(1, maxBytes));
  }
}
