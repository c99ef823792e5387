package dev.ashlar.cluster;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.AttrChange;
import dev.ashlar.client.CommitOptions;
import dev.ashlar.client.FileWriter;
import dev.ashlar.client.Owner;
import dev.ashlar.client.PosixFileSystem;
import dev.ashlar.client.StageOptions;
import dev.ashlar.client.nio.AshlarFileSystemProvider;
import dev.ashlar.client.tree.ObjectLocks;
import dev.ashlar.client.tree.TreeLock;
import dev.ashlar.protocol.Acl;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.RealWorld;
import dev.ashlar.protocol.internal.names.ClusterDirectories;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.BucketSettings.DefaultRetention;
import dev.ashlar.protocol.message.Command;
import dev.ashlar.protocol.message.CommitFiles;
import dev.ashlar.protocol.message.ObjectCommand;
import dev.ashlar.protocol.message.ObjectLock;
import dev.ashlar.protocol.security.IdentityRole;
import dev.ashlar.protocol.security.PeerIdentity;
import dev.ashlar.replication.Restorer;
import dev.ashlar.replication.Trees;
import dev.ashlar.s3.S3Gateway;
import java.io.IOException;
import java.net.URI;
import java.nio.ByteBuffer;
import java.nio.file.FileSystem;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.function.Executable;
import org.junit.jupiter.api.io.TempDir;
import software.amazon.awssdk.core.sync.RequestBody;
import software.amazon.awssdk.services.s3.S3Client;
import software.amazon.awssdk.services.s3.model.CompletedPart;
import software.amazon.awssdk.services.s3.model.DeleteMarkerEntry;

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
    first.site.run("rm -r --versions " + path);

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
    first.site.refused("rm -r " + path);
    first.site.fs.mkdirs("/" + bucket, 0755);
    first.site.run("mv " + path + " /" + bucket);
    first.site.refused("rm -r --no-snapshot /" + bucket);
    first.site.run("mv /" + bucket + "/" + bucket + " " + path);
    assertEquals(List.of(1L, 1L, 2L, 2L), sizes(first));
    first.site.run("rm -r --versions " + path);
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
    first.site.refused("rm -r --versions " + path);
    first.site.refused("rm " + path + "/a " + path + "/z");
    assertEquals(List.of(0L, 1L), sizes(first));

    first.site.run("policy set -r " + path + " mirror-3");
    first.site.refused("policy set -r " + path + " mirror-2");
    assertEquals("mirror-2", first.site.fs.resolve(path + "/a").attr().policy());
    assertEquals("mirror-3", first.site.fs.resolve(path + "/z").attr().policy());
  }

  @Test
  void interruptedRestoreLeavesAMarkerOnEachKeyThatItRemoves() throws IOException {
    first.createVersioned(bucket);
    first.put(bucket, "k", 1);
    first.site.run("mkdir " + path + "/empty");
    var snapshot = first.site.fs.snapshots().create(inode(first, path), "s");
    first.site.run("rm -r --no-snapshot " + path + "/empty");
    List.of("k", "new", "d/new").forEach(key -> first.put(bucket, key, 2));
    try (var client = first.intercepted(bucket)) {
      client.intercept((request, forward) ->
          request instanceof Command.Mkdir m && m.name().equals("empty")
              ? InterceptedClient.failure(ErrorCode.INVALID, "killed")
              : forward.get());
      assertThrows(
          AshlarException.class,
          () -> Restorer.restore(client.files(), RealWorld.INSTANCE, snapshot, List.of(), _ -> {}));
    }
    first.site.run("snapshot restore " + path + "@s");
    assertEquals(Map.of("k", 1L), first.objects(bucket));
    assertEquals(
        List.of("d/new", "new"),
        first.s3.listObjectVersions(b -> b.bucket(bucket)).deleteMarkers().stream()
            .map(DeleteMarkerEntry::key)
            .toList());
  }

  @Test
  void onlyOneOfCompletionAndAbortSucceeds() throws IOException {
    first.s3.createBucket(b -> b.bucket(bucket));
    try (var client = first.intercepted(bucket);
        S3Gateway gateway = S3Site.gateway(client.files());
        S3Client paused = first.connect(gateway)) {
      Upload aborted = upload("aborted");
      client.once(
          CommitFiles.class,
          (_, forward) -> {
            aborted.abort(first.s3);
            return forward.get();
          });
      assertTrue(S3Site.fails(() -> aborted.complete(paused), 404));

      Upload completed = upload("completed");
      client.once(
          Command.RemoveXattr.class,
          (_, forward) -> {
            completed.complete(first.s3);
            return forward.get();
          });
      assertTrue(S3Site.fails(() -> completed.abort(paused), 404));

      Upload ending = upload("ending");
      AtomicBoolean refused = new AtomicBoolean();
      client.once(
          ObjectCommand.Remove.class,
          (_, forward) -> {
            refused.set(S3Site.fails(() -> ending.abort(first.s3), 404));
            return forward.get();
          });
      ending.complete(paused);
      assertTrue(refused.get());
    }
    assertEquals(Map.of("completed", 1L, "ending", 1L), first.objects(bucket));
    assertEquals(List.of(), files(first, "/buckets/" + ClusterDirectories.UPLOADS));
  }

  private record Upload(String bucket, String key, String id, CompletedPart part) {
    void complete(S3Client s3) {
      s3.completeMultipartUpload(
          b -> b.bucket(bucket).key(key).uploadId(id).multipartUpload(m -> m.parts(part)));
    }

    void abort(S3Client s3) {
      s3.abortMultipartUpload(b -> b.bucket(bucket).key(key).uploadId(id));
    }
  }

  private Upload upload(String key) {
    String id = first.s3.createMultipartUpload(b -> b.bucket(bucket).key(key)).uploadId();
    String etag =
        first
            .s3
            .uploadPart(
                b -> b.bucket(bucket).key(key).uploadId(id).partNumber(1),
                RequestBody.fromString("a"))
            .eTag();
    return new Upload(bucket, key, id, CompletedPart.builder().partNumber(1).eTag(etag).build());
  }

  @Test
  void copiesHaveTheirAttributesBeforeTheDefaultRetentionLocksThem(@TempDir Path local)
      throws IOException, InterruptedException {
    createWithLock();
    AshlarFileSystem fs = first.site.fs;
    fs.objects("/")
        .versions()
        .setBucketLock(inode(first, path), new DefaultRetention(ObjectLock.Mode.COMPLIANCE, 1, 0));
    Files.writeString(local.resolve("synced"), "text");
    first.site.run("sync " + local + " :/" + bucket);
    first.site.run("sync " + local + " :" + path);
    long source = inode(first, "/" + bucket + "/synced");
    fs.setxattr(source, "user.colour", new byte[] {7}, false, false);
    fs.setattr(source, AttrChange.NONE.mode(0440).modifiedNs(5));

    first.site.run("cp -r /" + bucket + " " + path + "/d");
    assertLockedCopy(path + "/d/synced");

    for (String directory : List.of("/buckets", path)) {
      fs.setattr(inode(first, directory), AttrChange.NONE.mode(0755));
    }
    long own = fs.mkdirs(path + "/user", 0700).inode();
    fs.setattr(own, AttrChange.NONE.uid(7).gid(7));
    fs.cloneFile(
        source,
        own,
        "k",
        StageOptions.DEFAULT.withModified(5),
        CommitOptions.DEFAULT
            .withOwner(new Owner(7, 8))
            .withXattr(Acl.ACCESS, Acl.of(0440).toBytes())
            .withXattr("user.colour", new byte[] {7}));
    fs.snapshots().create(own, "s");
    first.put(bucket, "user/k", 1);
    Path user =
        first.site.cluster.issueDirectory(
            PeerIdentity.of("user", IdentityRole.CLIENT).withUser(7, 7).withGroups(List.of(8)));
    first.site.run("snapshot restore " + path + "/user@s --credentials " + user);
    assertLockedCopy(path + "/user/k");
    Files.writeString(local.resolve("synced"), "newer");
    first.site.run("put " + local.resolve("synced") + " " + path + "/user/k --credentials " + user);
    assertEquals(8, fs.resolve(path + "/user/k").attr().gid());

    fs.setattr(own, AttrChange.NONE.gid(9).mode(02700));
    List<Callable<Attr>> writers = new ArrayList<>();
    for (int i = 0; i < 20; i++) { // a single file gets no pack
      FileWriter small = fs.stage(own, "small" + i, StageOptions.DEFAULT);
      var _ = small.write(ByteBuffer.allocate(1));
      writers.add(() -> small.commit(CommitOptions.DEFAULT.withOwner(new Owner(7, 8))));
    }
    try (ExecutorService threads = Executors.newVirtualThreadPerTaskExecutor()) {
      threads.invokeAll(writers).forEach(file -> assertEquals(8, file.resultNow().gid()));
    }

    try (FileSystem nio =
        new AshlarFileSystemProvider()
            .newFileSystem(
                URI.create("ashlar://" + first.site.cluster.address()),
                Map.of(
                    "credentials",
                    first.site.cluster.issueDirectory(
                        PeerIdentity.of("nio", IdentityRole.CLIENT))))) {
      Files.copy(
          nio.getPath("/" + bucket + "/synced"),
          nio.getPath(path + "/nio"),
          StandardCopyOption.COPY_ATTRIBUTES);
    }
    assertLockedCopy(path + "/nio");
  }

  @Test
  void restoredFileIsCompleteAndLockedAsSoonAsItHasItsName() throws IOException {
    createWithLock();
    AshlarFileSystem fs = first.site.fs;
    String version = first.put(bucket, "gone", 1);
    first.put(bucket, "changed", 1);
    for (String key : List.of("/gone", "/changed")) {
      fs.setxattr(inode(first, path + key), "user.colour", new byte[] {7}, false, false);
      fs.setattr(inode(first, path + key), AttrChange.NONE.uid(7));
      fs.setattr(inode(first, path + key), AttrChange.NONE.mode(04550).modifiedNs(5));
    }
    var snapshot = fs.snapshots().create(inode(first, path), "s");
    first.s3.deleteObject(b -> b.bucket(bucket).key("gone").versionId(version));
    fs.setattr(inode(first, path + "/changed"), AttrChange.NONE.mode(0600));
    fs.objects("/")
        .versions()
        .setBucketLock(inode(first, path), new DefaultRetention(ObjectLock.Mode.COMPLIANCE, 1, 0));
    try (var client = first.intercepted(bucket)) {
      client.intercept((request, forward) ->
          request instanceof ObjectCommand.SettleRestored
              ? InterceptedClient.failure(ErrorCode.INVALID, "killed")
              : forward.get());
      Restorer.restore(client.files(), RealWorld.INSTANCE, snapshot, List.of(), _ -> {});
    }
    for (String key : List.of("/gone", "/changed")) {
      Attr file = fs.resolve(path + key).attr();
      assertEquals(
          List.of(04550, 7, 5L), List.of(file.mode() & 07777, file.uid(), file.modifiedNs()));
      assertEquals(7, fs.getxattr(file.inode(), "user.colour")[0]);
      assertTrue(new ObjectLocks(fs).isLocked(file.inode()));
    }
  }

  private void assertLockedCopy(String file) throws IOException {
    AshlarFileSystem fs = first.site.fs;
    Attr copy = fs.resolve(file).attr();
    assertEquals(List.of(0440, 5L), List.of(copy.mode() & 07777, copy.modifiedNs()));
    assertEquals(7, fs.getxattr(copy.inode(), "user.colour")[0]);
    assertTrue(new ObjectLocks(fs).isLocked(copy.inode()));
  }

  @Test
  void syncComparesItsDeletionsWithTheCurrentObjects(@TempDir Path local) {
    first.createVersioned(bucket);
    List.of(1, 2, 3).forEach(size -> first.put(bucket, "k", size));
    String said = first.site.run("sync --delete " + local + " :" + path).err();
    assertTrue(said.contains("deletes 1 of 1 entry"), said);
  }
}
