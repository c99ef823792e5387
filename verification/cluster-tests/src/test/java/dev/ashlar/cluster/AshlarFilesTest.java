package dev.ashlar.cluster;

import static dev.ashlar.files.FileOption.NOFOLLOW_LINKS;
import static dev.ashlar.files.FileOption.RECURSIVE;
import static dev.ashlar.files.FileOption.REPLACE;
import static dev.ashlar.files.FileOption.SHARED;
import static dev.ashlar.files.FileOption.ifUnchanged;
import static dev.ashlar.files.FileOption.maxBytes;
import static dev.ashlar.files.FileOption.maxDepth;
import static dev.ashlar.files.FileOption.maxFiles;
import static dev.ashlar.files.FileOption.mode;
import static dev.ashlar.files.FileOption.modified;
import static dev.ashlar.files.FileOption.owner;
import static dev.ashlar.files.FileOption.policy;
import static dev.ashlar.files.FileOption.xattr;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertSame;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.ClientConfig;
import dev.ashlar.client.FileLocks;
import dev.ashlar.client.LockOwner;
import dev.ashlar.client.PosixFileSystem;
import dev.ashlar.client.tree.OrderedTasks;
import dev.ashlar.files.AshlarFiles;
import dev.ashlar.files.DirectorySnapshots;
import dev.ashlar.files.Failure;
import dev.ashlar.files.FileStatus;
import dev.ashlar.files.PathChange;
import dev.ashlar.files.PathLock;
import dev.ashlar.files.Quota;
import dev.ashlar.files.RestoreResult;
import dev.ashlar.files.Snapshot;
import dev.ashlar.files.Watch;
import dev.ashlar.protocol.Acl;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.RealWorld;
import dev.ashlar.protocol.message.ObjectVersion;
import dev.ashlar.protocol.security.IdentityRole;
import dev.ashlar.protocol.security.PeerIdentity;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.io.UncheckedIOException;
import java.nio.file.AccessDeniedException;
import java.nio.file.ClosedFileSystemException;
import java.nio.file.DirectoryNotEmptyException;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.Files;
import java.nio.file.InvalidPathException;
import java.nio.file.NoSuchFileException;
import java.nio.file.NotDirectoryException;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.Iterator;
import java.util.List;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.Set;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;
import java.util.stream.Stream;
import java.util.zip.GZIPInputStream;
import java.util.zip.GZIPOutputStream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.function.Executable;
import org.junit.jupiter.api.io.TempDir;

/** The operations by path, on a secure cluster. Each test has its own tree. */
@Tag("extended")
class AshlarFilesTest {
  private static final byte[] TEXT = "text".getBytes(UTF_8);
  private static final Duration LIMIT = Duration.ofSeconds(40);

  @TempDir static Path dir;
  private static InProcessCluster cluster;
  private static AshlarFiles files;
  private static AshlarFileSystem inodes;

  @BeforeAll
  static void start() throws IOException {
    cluster = new InProcessCluster(dir, 1, 3).empty();
    cluster.secure();
    cluster.start();
    files = connect(PeerIdentity.of("operator", IdentityRole.ADMIN));
    inodes = cluster.connect();
  }

  @AfterAll
  static void stop() throws IOException {
    files.close();
    inodes.close();
    cluster.close();
  }

  private static AshlarFiles connect(PeerIdentity identity) throws IOException {
    return AshlarFiles.connect(
        ClientConfig.of(cluster.address()), cluster.issueDirectory(identity));
  }

  private static void run(String... arguments) {
    String credentials = "--credentials=" + inodes.credentials().directory();
    cluster
        .run(Stream.concat(Stream.of(arguments), Stream.of(credentials)).toArray(String[]::new))
        .mustSucceed();
  }

  private static void put(String... paths) throws IOException {
    for (String path : paths) {
      files.mkdirs(path.substring(0, path.lastIndexOf('/')));
      files.create(path, path.getBytes(UTF_8));
    }
  }

  private static String read(String path) throws IOException {
    try (InputStream in = files.open(path)) {
      return new String(in.readAllBytes(), UTF_8);
    }
  }

  private static List<String> paths(Stream<FileStatus> entries) {
    return entries.map(FileStatus::path).toList();
  }

  private static IOException fails(Failure expected, Executable call) {
    IOException failure = assertThrows(IOException.class, call);
    assertEquals(expected, Failure.of(failure), failure.toString());
    assertFalse(failure instanceof AshlarException, failure.toString());
    return failure;
  }

  @Test
  void createIsAtomicAndReplacesOnlyOnRequest() throws IOException {
    assertEquals(Instant.EPOCH, files.create("/epoch", TEXT, modified(Instant.EPOCH)).modified());
    files.mkdirs("/create");
    Instant time = Instant.parse("2020-02-03T04:05:06.000000007Z");
    FileStatus first =
        files.create(
            "/create/f",
            TEXT,
            mode(0600),
            owner(7, 8),
            modified(time),
            policy("mirror-2"),
            xattr("user.a", TEXT));
    assertEquals(first, files.stat("/create//f"));
    assertEquals(
        List.of(true, "f", 4L, 0600, 7, 8, time, Optional.of("mirror-2")),
        List.of(
            first.isFile(),
            first.name(),
            first.size(),
            first.mode(),
            first.uid(),
            first.gid(),
            first.modified(),
            first.policy()));
    assertArrayEquals(TEXT, files.xattr("/create/f", "user.a").orElseThrow());

    assertThrows(FileAlreadyExistsException.class, () -> files.create("/create/f", TEXT));
    assertThrows(NoSuchFileException.class, () -> files.create("/create/no/f", TEXT));
    fails(Failure.IS_DIRECTORY, () -> files.create("/create", TEXT, REPLACE));
    fails(Failure.IS_DIRECTORY, () -> files.open("/create"));
    fails(Failure.NOT_DIRECTORY, () -> files.create("/create/f/g", TEXT));
    IOException own = new IOException("the source failed");
    Executable broken =
        () ->
            files.create(
                "/create/f",
                out -> {
                  try (out) {
                    out.write(new byte[1 << 20]);
                    throw own;
                  }
                },
                REPLACE);
    assertSame(own, assertThrows(IOException.class, broken));
    assertEquals(first, files.stat("/create/f"));

    try (InputStream old = files.open("/create/f")) {
      files.create(
          "/create/f",
          out -> {
            try (OutputStream zip = new GZIPOutputStream(out)) {
              zip.write(TEXT);
            }
          },
          ifUnchanged(first));
      assertArrayEquals(TEXT, old.readAllBytes());
    }
    fails(Failure.ALREADY_EXISTS, () -> files.create("/create/f", TEXT, ifUnchanged(first)));
    try (InputStream in = new GZIPInputStream(files.open("/create/f"))) {
      assertArrayEquals(TEXT, in.readAllBytes());
    }
  }

  @Test
  void badArgumentsAreRefusedWithTheirRemedy() throws IOException {
    assertThrows(InvalidPathException.class, () -> files.delete("", RECURSIVE));
    assertEquals(
        "delete does not take the option REPLACE, only [RECURSIVE]",
        assertThrows(IllegalArgumentException.class, () -> files.delete("/x", REPLACE))
            .getMessage());
    assertThrows(IllegalArgumentException.class, () -> files.setQuota("/"));
    assertThrows(IllegalArgumentException.class, () -> files.setPolicy("/", "raid-5"));
    fails(Failure.INVALID, () -> files.snapshots("/").create("../x"));
    fails(Failure.INVALID, () -> files.create("/" + "x".repeat(256), TEXT));
    AshlarFiles closed = connect(PeerIdentity.of("closed", IdentityRole.CLIENT));
    closed.close();
    assertThrows(ClosedFileSystemException.class, () -> closed.stat("/"));
  }

  @Test
  void walkIsOrderedAndFollowsNoLinkBelowItsStart() throws IOException {
    put("/walk/b/c/f", "/walk/a", "/walk/d/g");
    Files.createSymbolicLink(files.path("/walk/link"), files.path("/walk/b"));
    files.snapshots("/walk").create("s");
    assertEquals(
        List.of(
            "/walk",
            "/walk/a",
            "/walk/b",
            "/walk/b/c",
            "/walk/b/c/f",
            "/walk/d",
            "/walk/d/g",
            "/walk/link"),
        paths(files.walk("/walk/")));
    assertEquals(paths(files.list("/walk")), paths(files.walk("/walk", maxDepth(1)).skip(1)));
    assertEquals(
        List.of("/walk/link", "/walk/link/c", "/walk/link/c/f"), paths(files.walk("/walk/link")));
    assertEquals(List.of("/walk/link"), paths(files.walk("/walk/link", NOFOLLOW_LINKS)));
    assertEquals(9, files.walk("/walk/.snapshots").count());
    assertTrue(paths(files.list("/")).contains("/walk"));
    assertThrows(NotDirectoryException.class, () -> files.list("/walk/a"));
    assertFalse(files.exists("/walk/a/x") || files.exists("/walk/x"));

    Iterator<FileStatus> running = files.walk("/walk").iterator();
    assertEquals("/walk", running.next().path());
    assertEquals("/walk/a", running.next().path());
    files.delete("/walk/b", RECURSIVE);
    List<String> rest = new ArrayList<>();
    running.forEachRemaining(entry -> rest.add(entry.name()));
    assertEquals(List.of("b", "d", "g", "link"), rest);
    assertFalse(files.exists("/walk/link"));
    assertTrue(files.exists("/walk/link", NOFOLLOW_LINKS));
  }

  /** A name that is added after the first entries were read shows that later pages were not. */
  @Test
  void listingFetchesOnePageAtATime() throws IOException {
    long large = files.mkdirs("/pages").inode();
    try (OrderedTasks tasks = new OrderedTasks(RealWorld.INSTANCE)) {
      for (int i = 0; i < 1_100; i++) {
        String name = "f" + i;
        tasks.run(() -> inodes.mknod(large, name, 0644, ""));
      }
      tasks.drain();
    }
    for (Stream<FileStatus> stream : List.of(files.list("/pages"), files.walk("/pages").skip(1))) {
      Iterator<FileStatus> entries = stream.iterator();
      assertEquals("f0", entries.next().name());
      files.create("/pages/z", TEXT);
      List<FileStatus> rest = new ArrayList<>();
      entries.forEachRemaining(rest::add);
      assertEquals(1_100, rest.size());
      files.delete("/pages/z");
    }
  }

  @Test
  void renameAndDeleteDoOnlyWhatTheirOptionsSay() throws IOException {
    put("/names/a", "/names/b", "/names/tree/sub/f", "/names/kept/f");
    assertThrows(FileAlreadyExistsException.class, () -> files.rename("/names/a", "/names/b"));
    fails(Failure.IS_DIRECTORY, () -> files.rename("/names/a", "/names/tree", REPLACE));
    files.rename("/names/a", "/names/b", REPLACE);
    assertEquals("/names/a", read("/names/b"));
    assertThrows(NoSuchFileException.class, () -> files.rename("/names/a", "/names/c"));

    assertThrows(DirectoryNotEmptyException.class, () -> files.delete("/names/tree"));
    for (String path : List.of("/", "/names/..", "/names/tree/.", "/names/tree/sub/..")) {
      fails(Failure.INVALID, () -> files.delete(path, RECURSIVE));
    }
    files.snapshots("/names/tree/sub").create("s");
    IOException refusal = fails(Failure.NOT_EMPTY, () -> files.delete("/names/tree", RECURSIVE));
    assertTrue(refusal.getMessage().contains("has the snapshot 's'"), refusal.getMessage());
    assertTrue(files.exists("/names/tree/sub/f"));
    assertTrue(files.snapshots("/names/tree/sub").delete("s"));
    Files.createSymbolicLink(files.path("/names/tree/link"), files.path("/names/kept"));
    Files.createSymbolicLink(files.path("/names/link"), files.path("/names/kept"));
    assertTrue(files.delete("/names/link/", RECURSIVE));
    assertTrue(files.delete("/names/tree", RECURSIVE));
    assertFalse(files.delete("/names/tree", RECURSIVE));
    assertEquals(
        List.of("/names", "/names/b", "/names/kept", "/names/kept/f"), paths(files.walk("/names")));
  }

  @Test
  void cloneKeepsContentLinksAndAttributes() throws IOException {
    put("/clone/tree/sub/f", "/clone/other");
    Files.createSymbolicLink(files.path("/clone/tree/link"), files.path("/clone/other"));
    Files.createSymbolicLink(files.path("/clone/alias"), files.path("/clone/tree/sub"));
    files.setPolicy("/clone/tree/sub", "mirror-3");
    byte[] acl =
        new Acl(
                List.of(
                    new Acl.Entry(1, 6, -1),
                    new Acl.Entry(2, 6, 9),
                    new Acl.Entry(4, 0, -1),
                    new Acl.Entry(16, 6, -1),
                    new Acl.Entry(32, 0, -1)))
            .toBytes();
    files.setXattr("/clone/tree/sub/f", Acl.ACCESS, acl);
    files.setXattr("/clone/tree/sub", "user.a", TEXT);
    files.setAttributes("/clone/tree/sub", mode(0550), owner(3, 4), modified(Instant.EPOCH));
    Snapshot snapshot = files.snapshots("/clone/tree").create("s");

    for (String source : List.of("/clone/tree", snapshot.path())) {
      files.clone(source, "/clone/copy", RECURSIVE);
      assertEquals(describe("/clone/tree"), describe("/clone/copy"));
      assertEquals("/clone/tree/sub/f", read("/clone/copy/sub/f"));
      assertArrayEquals(acl, files.xattr("/clone/copy/sub/f", Acl.ACCESS).orElseThrow());
      assertArrayEquals(TEXT, files.xattr("/clone/copy/sub", "user.a").orElseThrow());
      fails(Failure.ALREADY_EXISTS, () -> files.clone(source, "/clone/copy", RECURSIVE, REPLACE));
      files.delete("/clone/copy", RECURSIVE);
    }
    fails(Failure.IS_DIRECTORY, () -> files.clone("/clone/tree", "/clone/copy"));
    fails(Failure.INVALID, () -> files.clone("/clone/tree", "/clone/alias/x", RECURSIVE));
    assertFalse(files.exists("/clone/alias/x"));
    fails(Failure.ALREADY_EXISTS, () -> files.clone("/clone/alias/f", "/clone/other"));
    files.clone("/clone/alias/f", "/clone/other", REPLACE);
    assertEquals("/clone/tree/sub/f", read("/clone/other"));
  }

  private static List<String> describe(String tree) throws IOException {
    return files
        .walk(tree)
        .map(s ->
            List.of(
                    s.path().substring(tree.length()),
                    s.isSymbolicLink(),
                    s.size(),
                    s.mode(),
                    s.uid(),
                    s.gid(),
                    s.modified(),
                    s.policy())
                .toString())
        .toList();
  }

  @Test
  void attributesPoliciesAndQuotas() throws IOException {
    put("/limits/sub/f");
    files.setXattr("/limits", "user.a", TEXT);
    assertEquals(List.of("user.a"), files.listXattrs("/limits"));
    assertTrue(files.removeXattr("/limits", "user.a"));
    assertFalse(
        files.removeXattr("/limits", "user.a") || files.xattr("/limits", "user.a").isPresent());

    assertEquals("rs-2-1", files.policy("/limits/sub"));
    files.setPolicy("/limits", "mirror-2");
    assertEquals("mirror-2", files.policy("/limits/sub"));
    assertEquals("rs-2-1", files.policy("/limits/sub/f"));
    files.setPolicy("/limits/sub/f", "mirror-3");
    assertEquals("mirror-3", files.policy("/limits/sub/f"));
    fails(Failure.INVALID, () -> files.setPolicy("/limits", "rs-6-3"));
    assertEquals("mirror-2", files.policy(files.snapshots("/limits").create("s").path() + "/sub"));
    assertTrue(files.removePolicy("/limits"));
    assertFalse(files.removePolicy("/limits"));

    files.setQuota("/limits", maxBytes(100));
    files.setQuota("/limits/sub", maxFiles(1));
    List<Quota> quotas = files.quotas("/limits/sub");
    assertEquals(
        "[/limits/sub (13 bytes, 1 files), /limits (13 bytes, 2 files)]", quotas.toString());
    assertEquals(OptionalLong.empty(), quotas.getFirst().maxBytes());
    assertEquals(OptionalLong.of(100), quotas.getLast().maxBytes());
    fails(Failure.QUOTA_EXCEEDED, () -> files.mkdirs("/limits/sub/d"));
    fails(Failure.QUOTA_EXCEEDED, () -> files.create("/limits/g", new byte[100]));
    fails(Failure.QUOTA_EXCEEDED, () -> Files.write(files.path("/limits/h"), new byte[100]));
    assertTrue(files.removeQuota("/limits/sub"));
    assertFalse(files.removeQuota("/limits/sub"));
    assertEquals(1, files.quotas("/limits/sub").size());
  }

  @Test
  void snapshotsAreComparedAndRestored() throws IOException {
    put("/snap/kept", "/snap/changed", "/snap/moved", "/snap/gone/f");
    DirectorySnapshots snapshots = files.snapshots("/snap");
    Snapshot first = snapshots.create("first");
    assertThrows(FileAlreadyExistsException.class, () -> snapshots.create("first"));
    List<String> before = paths(files.walk("/snap"));
    files.create("/snap/changed", TEXT, REPLACE);
    files.rename("/snap/moved", "/snap/arrived");
    files.delete("/snap/gone", RECURSIVE);
    put("/snap/new");
    Snapshot second = snapshots.create("second");
    assertEquals(List.of(first, second), snapshots.list());

    Set<String> expected =
        Set.of(
            "CHANGED /snap/changed",
            "RENAMED /snap/moved -> /snap/arrived",
            "REMOVED /snap/gone",
            "REMOVED /snap/gone/f",
            "ADDED /snap/new");
    Set<String> between = new HashSet<>();
    snapshots.changes("first", "second", change -> between.add(change.toString()));
    assertEquals(expected, between);
    assertEquals(expected, changes(snapshots, "first"));
    assertEquals("/snap/changed", read(first.path() + "/changed"));
    fails(Failure.READ_ONLY, () -> files.create(first.path() + "/x", TEXT));
    fails(Failure.READ_ONLY, () -> files.delete(first.path() + "/gone", RECURSIVE));

    assertThrows(NoSuchFileException.class, () -> snapshots.restore("third"));
    assertThrows(NoSuchFileException.class, () -> snapshots.restore("first", "/snap/new"));
    fails(Failure.INVALID, () -> snapshots.restore("first", "/snapshot"));
    fails(Failure.INVALID, () -> snapshots.restore("first", "/snap/gone/.."));
    snapshots.restore("first", "/snap/gone/f");
    assertEquals("/snap/gone/f", read("/snap/gone/f"));
    assertEquals("text", read("/snap/changed"));
    RestoreResult result = snapshots.restore("first");
    assertEquals(before, paths(files.walk("/snap")));
    assertEquals(Set.of(), changes(snapshots, "first"));
    snapshots.restore(result.before().name());
    assertEquals("text", read("/snap/changed"));

    inodes.snapshots().hold(files.stat("/snap").inode(), "first", "audit", "");
    fails(Failure.PROTECTED, () -> snapshots.delete("first"));
    assertTrue(snapshots.delete("second"));
    assertFalse(snapshots.delete("second"));
  }

  private static Set<String> changes(DirectorySnapshots snapshots, String since)
      throws IOException {
    Set<String> changes = new HashSet<>();
    snapshots.changes(since, change -> changes.add(change.toString()));
    return changes;
  }

  @Test
  void walkOfADeletedSnapshotFailsInsteadOfEndingEarly() throws IOException {
    put("/frozen/a", "/frozen/b/f");
    Iterator<FileStatus> entries =
        files.walk(files.snapshots("/frozen").create("s").path()).skip(1).iterator();
    assertEquals("a", entries.next().name());
    files.snapshots("/frozen").delete("s");
    assertEquals(
        Failure.NOT_FOUND,
        Failure.of(
            assertThrows(UncheckedIOException.class, () -> entries.forEachRemaining(_ -> {}))));
  }

  @Test
  void replicatedCopyIsReadOnlyWithItsOldVersions() throws IOException {
    String versions = "/bucket/" + ObjectVersion.DIRECTORY;
    put("/source" + versions + "/f");
    run(
        "replicate",
        "/source",
        "--as=/copy",
        "--to=" + cluster.address(),
        "--to-credentials=" + inodes.credentials().directory());
    fails(Failure.READ_ONLY, () -> files.create("/copy/f", TEXT));
    fails(Failure.READ_ONLY, () -> files.delete("/copy/bucket", RECURSIVE));
    DirectorySnapshots snapshots = files.snapshots("/copy");
    fails(Failure.READ_ONLY, () -> snapshots.restore(snapshots.list().getFirst().name()));
    assertTrue(files.exists("/copy" + versions + "/f"));
  }

  @Test
  void volumeWithSnapshotsIsLeftToTheVolumeCommands() throws IOException {
    put("/guard/f");
    files.rename("/guard/f", "/guard/g"); // before the directory of the volumes exists
    run("volume", "create", "db", "1m");
    run("volume", "snapshot", "db@s");
    fails(Failure.CONFLICT, () -> files.delete("/.volumes", RECURSIVE));
    fails(Failure.CONFLICT, () -> files.delete("/.volumes/db"));
    fails(Failure.CONFLICT, () -> files.rename("/.volumes/db", "/guard/db"));
    fails(Failure.CONFLICT, () -> files.create("/.volumes/db", TEXT, REPLACE));
    fails(Failure.CONFLICT, () -> files.clone("/guard/g", "/.volumes/db", REPLACE));
    fails(Failure.CONFLICT, () -> Files.write(files.path("/.volumes/db"), TEXT));
  }

  @Test
  void limitedCredentialsWorkWithinTheirDirectory() throws IOException {
    put("/home/bob/secret");
    files.mkdirs("/home/anna");
    files.setAttributes("/home/anna", owner(1000, 100));
    files.setQuota("/home/anna", maxFiles(100));
    files.snapshots("/home/anna").create("s");
    try (AshlarFiles anna =
        connect(
            PeerIdentity.of("anna", IdentityRole.CLIENT)
                .withUser(1000, 100)
                .withPath("/home/anna"))) {
      anna.mkdirs("/home/anna/a/b");
      assertEquals(
          1000, anna.create("/home/anna/a/b/f", TEXT, xattr("user.a", TEXT), mode(0444)).uid());
      anna.setPolicy("/home/anna/a/b", "mirror-2");
      assertEquals("rs-2-1", anna.policy("/home/anna/a"));
      anna.setAttributes("/home/anna/a/b", mode(0555));
      anna.clone("/home/anna/a", "/home/anna/c", RECURSIVE);
      assertEquals(describe("/home/anna/a"), describe("/home/anna/c"));
      anna.setAttributes("/home/anna/c/b", mode(0755));
      assertTrue(anna.delete("/home/anna/c", RECURSIVE));
      assertEquals(
          List.of("/", "/home", "/home/anna", "/home/anna/a", "/home/anna/a/b", "/home/anna/a/b/f"),
          paths(anna.walk("/")));
      assertEquals(3, anna.quotas("/home/anna").getFirst().usedFiles());
      assertEquals(1, anna.snapshots("/home/anna").list().size());
      anna.lock("/home/anna/lock").close();

      assertThrows(AccessDeniedException.class, () -> anna.exists("/home/bob/secret"));
      fails(Failure.ACCESS_DENIED, () -> anna.create("/home/anna/f", TEXT, owner(0, 0)));
      fails(Failure.ACCESS_DENIED, () -> anna.snapshots("/home/anna").create("t"));
      fails(Failure.ACCESS_DENIED, () -> anna.snapshots("/home/anna").restore("s"));
      fails(Failure.ACCESS_DENIED, () -> anna.removeQuota("/home/anna"));
    }
  }

  @Test
  void locksExcludeOtherThreadsAndAnInterruptEndsTheWait() throws Exception {
    files.mkdirs("/locks");
    long token;
    try (PathLock first = files.lock("/locks/f", SHARED);
        PathLock second = files.lock("/locks/f", SHARED)) {
      token = second.fencingToken();
      assertTrue(first.isValid() && first.fencingToken() < token);
      assertEquals(Optional.empty(), files.tryLock("/locks/f", Duration.ZERO));
      try (PosixFileSystem mount = new PosixFileSystem(inodes)) {
        LockOwner flock = new LockOwner(files.stat("/locks/f").inode(), LockOwner.Kind.FLOCK, 1, 0);
        assertTrue(mount.locks().tryLock(flock, 0, FileLocks.END, true).isEmpty());
      }
      FutureTask<PathLock> waiter = new FutureTask<>(() -> files.lock("/locks/f"));
      Thread.ofPlatform().start(waiter).interrupt();
      assertEquals(
          Failure.INTERRUPTED, Failure.of(assertThrows(ExecutionException.class, waiter::get)));
    }
    PathLock last = files.tryLock("/locks/f", LIMIT).orElseThrow();
    last.close();
    assertTrue(!last.isValid() && last.fencingToken() > token);
  }

  @Test
  void watchLockAndWalkSurviveARestartOfTheMaster() throws IOException {
    put("/failover/a", "/failover/sub/f");
    try (PathLock lock = files.lock("/failover");
        Watch tree = files.watch("/failover", RECURSIVE);
        Watch top = files.watch("/failover")) {
      Iterator<FileStatus> entries = files.walk("/failover").skip(1).iterator();
      assertEquals("a", entries.next().name());
      files.setAttributes("/failover/sub/f", mode(0600));
      cluster.stopMaster(1);
      cluster.start();
      files.rename("/failover/a", "/failover/z");
      assertEquals("sub", entries.next().name());
      assertEquals("f", entries.next().name());
      assertEquals(
          "[CHANGED /failover/sub/f, REMOVED /failover/a, ADDED /failover/z]",
          take(tree, 3).toString());
      assertEquals("[REMOVED /failover/a, ADDED /failover/z]", take(top, 2).toString());
      assertTrue(lock.isValid());
      assertEquals(Optional.empty(), files.tryLock("/failover", Duration.ZERO, SHARED));
    }
  }

  private static List<PathChange> take(Watch watch, int count) throws IOException {
    List<PathChange> changes = new ArrayList<>();
    while (changes.size() < count) {
      assertTrue(changes.addAll(watch.poll(LIMIT)), "only " + changes);
    }
    return changes;
  }
}
