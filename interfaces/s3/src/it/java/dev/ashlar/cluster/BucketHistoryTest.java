package dev.ashlar.cluster;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.AttrChange;
import dev.ashlar.client.PosixFileSystem;
import dev.ashlar.client.StageOptions;
import dev.ashlar.protocol.Acl;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.RealWorld;
import dev.ashlar.replication.Trees;
import dev.ashlar.replication.internal.TreeLock;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.function.Executable;
import software.amazon.awssdk.core.sync.RequestBody;

/** What file commands and restores do to the versions and settings of buckets. */
@Tag("extended")
class BucketHistoryTest extends BucketSites {
  @Test
  void restoreAddsToTheHistoryAndKeepsThePresentSettings() throws IOException {
    first.s3.createBucket(b -> b.bucket(bucket));
    first.put(bucket, "k", 1);
    first.publish(bucket);
    first.site.run("snapshot create " + path + "@monday");
    first.s3.deleteBucketPolicy(b -> b.bucket(bucket));
    first.createVersioned(bucket);
    first.put(bucket, "k", 2);
    first.put(bucket, "d/new", 3);

    first.site.run("snapshot restore " + path + "@monday");
    assertFalse(first.isPublic(bucket));
    assertEquals("Enabled", first.s3.getBucketVersioning(b -> b.bucket(bucket)).statusAsString());
    assertEquals(Map.of("k", 1L), first.objects(bucket));
    assertEquals(List.of(1L, 1L, 2L, 3L), sizes(first));
  }

  @Test
  void removedBucketComesBackWithItsVersionsButPrivate() {
    first.createVersioned(bucket);
    first.put(bucket, "k", 1);
    first.put(bucket, "k", 2);
    first.publish(bucket);
    first.site.run("snapshot create /buckets@" + bucket);
    first.site.run("rm -r " + path);

    CommandRun restore = first.site.run("snapshot restore /buckets@" + bucket + " " + bucket);
    assertTrue((restore.text() + restore.err()).contains("Public access"));
    assertFalse(first.isPublic(bucket));
    assertEquals(Map.of("k", 2L), first.objects(bucket));
    assertEquals(List.of(1L, 2L), sizes(first));
  }

  @Test
  void restoreKeepsTheHistoryOfABucketThatTheSnapshotLacks() throws IOException {
    first.site.fs.mkdirs("/" + bucket, 0755);
    first.site.run("snapshot create /" + bucket + "@empty");
    first.createVersioned(bucket);
    first.put(bucket, "d/k", 1);
    first.put(bucket, "d/k", 2);
    first.site.run("mv " + path + " /" + bucket + "/later");
    first.site.run("snapshot restore /" + bucket + "@empty");
    first.site.run("mv /" + bucket + "/later " + path);
    assertEquals(Map.of(), first.objects(bucket));
    assertEquals(List.of(1L, 2L), sizes(first));
  }

  @Test
  void restoreCopiesWhatObjectLockKeepsFromMovingBack() throws IOException {
    String top = moveIntoLockBucket("snapshot create TOP@monday");
    first.site.run("snapshot restore " + top + "@monday");
    assertEquals(List.of("/d/a:3", "/d/e/b:5", "/d/gone:6", "/f:1"), files(first, top + "/plain"));
    assertEquals(
        Stream.of("d/a:0", "d/a:3", "d/e/b:0", "d/e/b:5", "d/later:0", "d/later:1", "f:0", "f:1")
            .map("/.s3-versions/"::concat)
            .toList(),
        files(first, top + "/vault"));
  }

  @Test
  void restoreOverABucketOfTheSameNameKeepsItsSettingsAndHistory() throws IOException {
    first.s3.createBucket(b -> b.bucket(bucket));
    first.put(bucket, "k", 1);
    first.site.run("snapshot create /buckets@" + bucket);
    first.site.run("rm -r " + path);
    first.s3.createBucket(b -> b.bucket(bucket));
    first.publish(bucket);
    first.site.run("snapshot restore /buckets@" + bucket + " " + bucket);
    assertTrue(first.isPublic(bucket));

    first.createVersioned(bucket);
    first.put(bucket, "k", 2);
    first.site.run("snapshot restore /buckets@" + bucket + " " + bucket);

    assertEquals(Map.of("k", 1L), first.objects(bucket));
    assertEquals(List.of(1L, 1L, 2L), sizes(first));
  }

  @Test
  void restoreMovesABucketBackAndKeepsTheHistoryOfTheOneInItsPlace() throws IOException {
    String top = "/" + bucket;
    first.site.fs.mkdirs(top, 0755);
    for (int size : List.of(1, 3)) {
      first.createVersioned(bucket);
      first.put(bucket, "k", size);
      first.put(bucket, "k", size + 1);
      first.site.run("mv " + path + " " + top + "/b");
      if (size == 1) {
        first.site.run("snapshot create " + top + "@monday");
        first.site.run("mv " + top + "/b " + top + "/old");
      }
    }
    String aside = "/b-before-restore-" + inode(first, top + "/b") + "/.s3-versions/k:";

    first.site.run("snapshot restore " + top + "@monday");

    assertEquals(
        Set.of("/b/k:2", "/b/.s3-versions/k:1", aside + 0, aside + 3, aside + 4),
        Set.copyOf(files(first, top)));
  }

  @Test
  void restoreReplacesALockedObjectWhoseAttributesDiffer() throws IOException {
    createWithLock();
    String id = first.put(bucket, "k", 1);
    first.site.run("snapshot create " + path + "@monday");
    first.site.fs.setxattr(inode(first, path + "/k"), "user.later", new byte[1], false, false);
    first.hold(bucket, "k", id, true);

    first.site.run("snapshot restore " + path + "@monday");

    assertFalse(first.site.fs.listxattrs(inode(first, path + "/k")).contains("user.later"));
    assertEquals(List.of(1L, 1L), sizes(first));
  }

  @Test
  void restoreHidesALockedFolderThatTheSnapshotLacks() {
    createWithLock();
    first.site.run("snapshot create " + path + "@before");
    first.hold(bucket, "d/", first.put(bucket, "d/", 0), true);
    first.site.run("snapshot create " + path + "@after");

    first.site.run("snapshot restore " + path + "@before");
    assertEquals(Map.of(), first.objects(bucket));
    assertEquals(List.of(0L), sizes(first));

    first.site.run("snapshot restore " + path + "@after");
    assertEquals(Map.of("d/", 0L), first.objects(bucket));
  }

  @Test
  void cloneOfASnapshotIsAnExactBucket() throws IOException {
    first.createVersioned(bucket);
    first.put(bucket, "k", 1);
    first.put(bucket, "k", 2);
    AshlarFileSystem fs = first.site.fs;

    new Trees(fs, RealWorld.INSTANCE)
        .cloneInto(
            fs.snapshots().create(inode(first, path), "s"),
            fs.mkdirs(path + "-clone", 0755).inode());

    assertEquals(first.versions(bucket), first.versions(bucket + "-clone"));
  }

  @Test
  void copyHasTheCurrentObjectsWithTheirHeadersButNoSettings() {
    first.createVersioned(bucket);
    first.put(bucket, "gone", 1);
    first.s3.deleteObject(b -> b.bucket(bucket).key("gone"));
    first.s3.putObject(
        b -> b.bucket(bucket).key("k").contentType("text/html").acl("public-read"),
        RequestBody.fromString("ab"));
    first.publish(bucket);
    first.site.run("cp -r " + path + " " + path + "-copy");

    String copy = bucket + "-copy";
    assertEquals(Map.of("k", 2L), first.objects(copy));
    assertEquals("text/html", first.s3.headObject(b -> b.bucket(copy).key("k")).contentType());
    assertEquals(1, first.s3.getObjectAcl(b -> b.bucket(copy).key("k")).grants().size());
    assertFalse(first.isPublic(copy));
    first.createVersioned(copy);
  }

  @Test
  void fileCommandsNeitherSeeNorChangeOldVersions() throws IOException {
    first.createVersioned(bucket);
    String old = ".s3-version-" + first.put(bucket, "k", 1);
    first.put(bucket, "k", 2);
    AshlarFileSystem fs = first.site.fs;
    long top = inode(first, path);
    long directory = inode(first, path + "/.s3-versions/k");
    long file = fs.lookup(directory, old).inode();
    try (PosixFileSystem posix = new PosixFileSystem(fs)) {
      assertEquals("k", posix.readdir(top, "", 1).entries().getFirst().name());
      assertEquals(List.of(Acl.DEFAULT), posix.xattrs().list(top));
      List<Executable> changes =
          List.of(
              () -> posix.xattrs().set(top, "user.s3.acl", new byte[0], false, false),
              () -> fs.removexattr(top, "user.s3.versioning"),
              () -> fs.unlink(directory, old),
              () -> fs.truncate(file, 0),
              () -> fs.link(file, top, "link"),
              () -> fs.setattr(directory, AttrChange.NONE.mode(0777)),
              () -> fs.rename(top, ".s3-versions", top, "moved", false, false),
              () -> fs.rename(top, "k", directory, old, false, false),
              () ->
                  fs.cloneFile(fs.lookup(top, "k").inode(), directory, old, StageOptions.DEFAULT));
      for (Executable change : changes) {
        assertEquals(ErrorCode.PERMISSION, assertThrows(AshlarException.class, change).code());
      }
    }
    assertEquals(List.of(1L, 2L), sizes(first));
  }

  @Test
  void fileCommandsKeepVersionsUntilTheWholeBucketIsRemoved() throws IOException {
    first.createVersioned(bucket);
    first.put(bucket, "d/k", 1);
    first.put(bucket, "-first", 2);
    first.site.run("mv " + path + "/d/k " + path + "/d/moved");
    first.site.run("cp " + path + "/-first " + path + "/d/moved");
    first.site.run("rm -r " + path + "/d");
    assertEquals(
        List.of("-first:2", "d/k:1", "d/moved:2", "d/moved:1"),
        first.s3.listObjectVersions(b -> b.bucket(bucket)).versions().stream()
            .map(version -> version.key() + ":" + version.size())
            .toList());
    first.site.run("rm -r " + path);
    assertTrue(S3Site.fails(() -> first.s3.headBucket(b -> b.bucket(bucket)), 404));
  }

  @Test
  void emptyDirectoriesAmongTheOldVersionsDoNotKeepABucket() throws IOException {
    first.createVersioned(bucket);
    try (TreeLock _ = new TreeLock(first.site.fs, inode(first, path))) {
      first.site.fs.mkdirs(path + "/.s3-versions/d/k", 0755);
    }
    first.s3.deleteBucket(b -> b.bucket(bucket));
    assertTrue(S3Site.fails(() -> first.s3.headBucket(b -> b.bucket(bucket)), 404));
  }

  @Test
  void lockedObjectStopsARemovalBeforeItBeginsButNoChangeOfPolicy() throws IOException {
    createWithLock();
    first.put(bucket, "a", 1);
    first.hold(
        bucket,
        "z",
        first.put(bucket, "z", 0),
        true); // empty: only a master re-encodes locked data
    first.site.refused("rm -r " + path);
    first.site.refused("rm " + path + "/a " + path + "/z");
    assertEquals(List.of(0L, 1L), sizes(first));

    first.site.run("policy set -r " + path + " mirror-3");
    first.site.refused("policy set -r " + path + " mirror-2");
    assertEquals("mirror-2", first.site.fs.resolve(path + "/a").attr().policy());
    assertEquals("mirror-3", first.site.fs.resolve(path + "/z").attr().policy());
  }
}
