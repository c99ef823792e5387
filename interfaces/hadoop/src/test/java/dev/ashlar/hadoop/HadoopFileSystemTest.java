package dev.ashlar.hadoop;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.ClientConfig;
import dev.ashlar.client.OpenFile;
import dev.ashlar.client.OpenMode;
import dev.ashlar.client.PosixFileSystem;
import dev.ashlar.client.tree.TreeDeleter;
import dev.ashlar.protocol.RealWorld;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.security.Credentials;
import dev.ashlar.testing.ProcessCluster;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.net.URI;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.EnumSet;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.UUID;
import java.util.stream.Stream;
import org.apache.hadoop.conf.Configuration;
import org.apache.hadoop.fs.ClusterStorageCapacityExceededException;
import org.apache.hadoop.fs.ContentSummary;
import org.apache.hadoop.fs.CreateFlag;
import org.apache.hadoop.fs.FSDataInputStream;
import org.apache.hadoop.fs.FSDataOutputStream;
import org.apache.hadoop.fs.FileChecksum;
import org.apache.hadoop.fs.FileContext;
import org.apache.hadoop.fs.FileStatus;
import org.apache.hadoop.fs.FileSystem;
import org.apache.hadoop.fs.FsShell;
import org.apache.hadoop.fs.LeaseRecoverable;
import org.apache.hadoop.fs.Path;
import org.apache.hadoop.fs.PathIsNotEmptyDirectoryException;
import org.apache.hadoop.fs.permission.FsPermission;
import org.apache.hadoop.security.AccessControlException;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInfo;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Cases that Hadoop's contract suites do not cover. */
@Tag("extended")
class HadoopFileSystemTest {
  private FileSystem fs;
  private AshlarFileSystem cluster;
  private Path dir;

  @BeforeEach
  void connect(TestInfo test) throws IOException {
    fs = FileSystem.newInstance(Contract.ROOT, new Configuration());
    cluster = AshlarFileSystem.connect(ClientConfig.of(Contract.CLUSTER.address()));
    dir = fs.makeQualified(new Path("/" + test.getTestMethod().orElseThrow().getName()));
    fs.mkdirs(dir);
  }

  @AfterEach
  void close() throws IOException {
    fs.delete(dir, true);
    fs.close();
    cluster.close();
  }

  private Path write(String name, String text) throws IOException {
    Path path = new Path(dir, name);
    try (OutputStream out = fs.create(path)) {
      out.write(text.getBytes(UTF_8));
    }
    return path;
  }

  private String read(Path path) throws IOException {
    try (InputStream in = fs.open(path)) {
      return new String(in.readAllBytes(), UTF_8);
    }
  }

  @Test
  void appendsToAFileThatAMountHasJustClosed() throws IOException {
    Path path = new Path(dir, "file");
    fs.create(path).close();
    try (AshlarFileSystem client =
            AshlarFileSystem.connect(ClientConfig.of(Contract.CLUSTER.address()));
        PosixFileSystem mount = new PosixFileSystem(client)) {
      long inode = client.resolve(Names.text(path)).attr().inode();
      for (int i = 0; i < 5; i++) {
        OpenFile file = mount.open(inode, OpenMode.WRITE);
        file.write(2L * i, ByteBuffer.allocate(1));
        file.flush();
        file.closeInBackground();
        try (FSDataOutputStream out = fs.append(path)) {
          out.write(1);
        }
      }
    }
    assertEquals(10, fs.getFileStatus(path).getLen());
  }

  @Test
  void fileContextHasExtendedAttributes() throws IOException {
    FileContext context = FileContext.getFileContext(Contract.ROOT, new Configuration());
    byte[] value = {1, 2};
    context.setXAttr(dir, "user.a", value);
    context.setXAttr(dir, "user.b", value);
    context.removeXAttr(dir, "user.b");
    assertEquals(List.of("user.a"), context.listXAttrs(dir));
    assertEquals(Set.of("user.a"), context.getXAttrs(dir).keySet());
    assertArrayEquals(value, context.getXAttr(dir, "user.a"));
    assertArrayEquals(value, context.getXAttrs(dir, List.of("user.a")).get("user.a"));
  }

  @Test
  void umaskIsAppliedOnce() throws IOException {
    FileContext context = FileContext.getFileContext(Contract.ROOT, new Configuration());
    context.setUMask(new FsPermission("002"));
    context.mkdir(new Path(dir, "a"), FsPermission.getDirDefault(), false);
    context.create(new Path(dir, "b"), EnumSet.of(CreateFlag.CREATE)).close();
    fs.mkdirs(new Path(dir, "c"), FsPermission.getDirDefault());
    write("d", "");
    assertEquals(
        List.of("rwxrwxr-x", "rw-rw-r--", "rwxr-xr-x", "rw-r--r--"),
        Stream.of(fs.listStatus(dir)).map(status -> status.getPermission().toString()).toList());
  }

  @Test
  @SuppressWarnings("deprecation") // programs still call the overload without a path
  void defaultBlockSizeIsThatOfFiles() throws IOException {
    long size = fs.getFileStatus(write("file", "text")).getBlockSize();
    assertEquals(size, fs.getDefaultBlockSize());
    assertEquals(size, fs.getDefaultBlockSize(dir));
    assertEquals(size, fs.getServerDefaults(dir).getBlockSize());
  }

  @Test
  void readsOfEverySizeAndKindAgree() throws IOException {
    Random random = new Random(1);
    byte[] data = new byte[3 << 20];
    random.nextBytes(data);
    Path path = new Path(dir, "f");
    try (OutputStream out = fs.create(path)) {
      for (int at = 0, step; at < data.length; at += step) {
        step = Math.min(data.length - at, random.nextInt(1 << random.nextInt(19)));
        out.write(data, at, step);
      }
    }
    long before = FileSystem.getGlobalStorageStatistics().get("ashlar").getLong("bytesRead");
    long total = 0;
    try (FSDataInputStream in = fs.open(path)) {
      for (int i = 0; i < 500; i++) {
        if (random.nextInt(4) == 0) {
          in.seek(random.nextInt(data.length));
        }
        int at = (int) in.getPos();
        byte[] got = in.readNBytes(random.nextInt(1 << random.nextInt(18)));
        assertArrayEquals(Arrays.copyOfRange(data, at, at + got.length), got);
        total += got.length;
      }
    }
    assertEquals(
        total, FileSystem.getGlobalStorageStatistics().get("ashlar").getLong("bytesRead") - before);
  }

  @Test
  void aSnapshotKeepsItsFilesAndProtectsItsDirectory() throws IOException {
    Path file = write("a/f", "old text");
    Path snapshot = fs.createSnapshot(file.getParent(), "s");
    assertTrue(fs.truncate(file, 3));
    assertThrows(IllegalArgumentException.class, () -> fs.truncate(file, 4));
    assertThrows(IOException.class, () -> fs.delete(dir, true));
    assertEquals(List.of("old", "old text"), List.of(read(file), read(new Path(snapshot, "f"))));
    assertThrows(AccessControlException.class, () -> fs.delete(new Path(snapshot, "f"), false));
    fs.deleteSnapshot(file.getParent(), "s");
  }

  @Test
  void aSummaryHasTheTotalsAndTheQuota() throws IOException {
    write("a/b/f", "12345");
    write("g", "678");
    cluster.quotas().set(cluster.resolve(Names.text(dir)).attr().inode(), 100, 0);
    ContentSummary sum = fs.getContentSummary(dir);
    assertEquals(
        List.of(8L, 2L, 3L, 100L),
        List.of(sum.getLength(), sum.getFileCount(), sum.getDirectoryCount(), sum.getSpaceQuota()));
    assertThrows(ClusterStorageCapacityExceededException.class, () -> write("h", "x".repeat(200)));
  }

  @Test
  void fileHasOneWriterAndShowsFlushedData() throws IOException {
    Path path = write("log", "a");
    try (FSDataOutputStream out = fs.append(path);
        FileSystem other = FileSystem.newInstance(Contract.ROOT, new Configuration())) {
      out.write('b');
      out.hflush();
      assertEquals(2, other.getFileStatus(path).getLen());
      assertThrows(IOException.class, () -> fs.append(path));
      assertThrows(IOException.class, () -> other.append(path));
      out.write('c');
    }
    fs.concat(path, new Path[] {write("x", "d"), write("y", ""), write("z", "e")});
    assertEquals("abcde", read(path));
    assertEquals(1, fs.listStatus(dir).length);
  }

  @Test
  void aRecoveredFileCanBeAppendedToByTheSameClient() throws IOException {
    Path path = write("log", "a");
    FSDataOutputStream abandoned = fs.append(path);
    abandoned.write('x');
    assertTrue(((LeaseRecoverable) fs).recoverLease(path));
    try (OutputStream out = fs.append(path)) {
      assertThrows(IOException.class, abandoned::close);
      out.write('b');
    }
    assertEquals("ab", read(path));
  }

  @Test
  void aUserWithCredentialsDeletesTreesBesideSnapshots(@TempDir java.nio.file.Path temporary)
      throws IOException {
    try (ProcessCluster secure = new ProcessCluster(temporary, "--secure");
        AshlarFileSystem admin =
            AshlarFileSystem.connect(
                ClientConfig.of(secure.address()),
                Credentials.load(secure.data().resolve("credentials/admin")))) {
      String user = temporary.resolve("user").toString();
      secure.run(
          List.of(
              secure.program().toString(),
              "security",
              "issue",
              secure.data().resolve("ca").toString(),
              "--role=client",
              "--name=user",
              "--uid=1000",
              "--gid=1000",
              "--out=" + user));
      admin.snapshots().create(admin.mkdirs("/w", 0777).inode(), "s");
      Configuration conf = new Configuration();
      conf.set(HadoopFileSystem.CREDENTIALS, user);
      try (FileSystem own =
          connectAs("nightly-etl", URI.create("ashlar://" + secure.address()), conf)) {
        own.mkdirs(new Path("/w/a/b"));
        assertEquals("nightly-etl", own.getFileStatus(new Path("/w/a")).getOwner());
        own.mkdirs(new Path("/w/kept/b"));
        admin.snapshots().create(admin.resolve("/w/kept/b").attr().inode(), "s");
        assertTrue(own.delete(new Path("/w/a"), true));
        assertThrows(IOException.class, () -> own.delete(new Path("/w/kept"), true));
        assertEquals(1, admin.resolve("/w").attr().size());
        assertThrows(AccessControlException.class, () -> own.mkdirs(new Path("/other")));

        // The user's delete may still be running, so another client must not clean up its hidden
        // tree.
        String hidden = "/w/.ashlar-deleted-1000-" + new UUID(1, 2);
        admin.mkdirs(hidden + "/protected", 0700);
        assertFalse(new Names(admin, Map.of()).delete(new Path("/w/missing"), true));
        assertEquals(1, admin.resolve(hidden).attr().size());
        assertEquals(1, own.listStatus(new Path("/w")).length);
      }
    }
  }

  @Test
  void remainsOfAnInterruptedDeleteAreHiddenAndRemovedWithTheirParent() throws IOException {
    cluster.mkdirs(Names.text(dir) + "/.ashlar-deleted-" + new UUID(1, 2) + "/rest", 0755);
    assertEquals(0, fs.listStatus(dir).length);
    assertTrue(fs.delete(dir, false));
  }

  @Test
  void hiddenTreeOfAnotherUserGoesOnlyWithARecursiveDeleteOfItsParent() throws IOException {
    String hidden = Names.text(dir) + "/.ashlar-deleted-1000-" + new UUID(1, 2);
    cluster.mkdirs(hidden + "/rest", 0755);

    assertThrows(IOException.class, () -> fs.delete(dir, false));
    assertEquals(1, cluster.resolve(hidden).attr().size());
    assertTrue(fs.delete(dir, true));
  }

  @Test
  void pausedDeleteLeavesANewTreeOfTheSameName() throws IOException {
    Path tree = write("tree/f", "old").getParent();
    var began = cluster.resolve(Names.text(tree));
    assertTrue(fs.rename(tree, new Path(dir, "moved")));
    Path file = write("tree/f", "new");

    var deleted = new DeletedTrees(cluster, new TreeDeleter(cluster, RealWorld.INSTANCE));
    assertThrows(IOException.class, () -> deleted.delete(began));
    assertEquals("new", read(file));
  }

  @Test
  void repeatingAnInterruptedDeleteFreesItsSpace() throws IOException {
    cluster.mkdirs(Names.text(dir) + "/.ashlar-deleted-" + new UUID(1, 2) + "/rest", 0755);

    assertFalse(fs.delete(new Path(dir, "tree"), true));
    assertEquals(0, cluster.resolve(Names.text(dir)).attr().size());
  }

  @Test
  void nameThatOnlyResemblesAHiddenOneIsListed() throws IOException {
    Path file = write(".ashlar-deleted-mine/f", "text");

    assertEquals(1, fs.listStatus(dir).length);
    assertThrows(PathIsNotEmptyDirectoryException.class, () -> fs.delete(dir, false));
    assertEquals("text", read(file));
  }

  @Test
  void aConcatenationKeepsASourceThatHasChangedMeanwhile() throws IOException {
    Names names = new Names(cluster, Map.of());
    Path path = write("source", "a");
    Attr cloned = names.attr(path);
    try (OutputStream out = fs.append(path)) {
      out.write('b');
    }
    names.deleteUnchanged(path, cloned);
    assertEquals("ab", read(path));

    cloned = names.attr(path);
    write("source", "new");
    names.deleteUnchanged(path, cloned);
    assertEquals("new", read(path));

    names.deleteUnchanged(path, names.attr(path));
    assertEquals(0, fs.listStatus(dir).length);
  }

  @Test
  void ownersAreLocalUserNamesOrNumericIds() throws IOException {
    Path path = write("f", "");
    assertEquals(System.getProperty("user.name"), fs.getFileStatus(path).getOwner());
    fs.setOwner(path, "root", "54321");
    assertEquals(0, cluster.resolve(Names.text(path)).attr().uid());
    assertEquals("54321", fs.getFileStatus(path).getGroup());
    assertThrows(IOException.class, () -> fs.setOwner(path, "99999999999", null));
  }

  private static FileSystem connectAs(String user, URI uri, Configuration conf) throws IOException {
    try {
      return FileSystem.newInstance(uri, conf, user);
    } catch (InterruptedException e) {
      throw new AssertionError(e);
    }
  }

  @Test
  void userWithoutAnAccountOwnsWhatItCreatesOrIsGiven() throws IOException {
    Path given = write("given", "");
    fs.setOwner(given, "nightly-etl", null);
    Path created = new Path(dir, "staging");
    try (FileSystem own = connectAs("nightly-etl", Contract.ROOT, new Configuration())) {
      own.mkdirs(created);
      assertEquals("nightly-etl", own.getFileStatus(created).getOwner());
      assertEquals("nightly-etl", own.getFileStatus(given).getOwner());
      assertEquals(System.getProperty("user.name"), own.getFileStatus(dir).getOwner());
    }
    assertEquals(
        "2112704321", fs.getFileStatus(created).getOwner(), "later releases need the same id");
  }

  @Test
  void checksumsTellFilesOfOneLengthApart() throws IOException {
    FileChecksum first = fs.getFileChecksum(write("a", "total=100"));
    assertEquals(first, fs.getFileChecksum(write("b", "total=100")));
    assertNotEquals(first, fs.getFileChecksum(write("c", "total=250")));
    assertEquals(first, fs.getFileChecksum(write("d", "total=1000"), 9));
  }

  @Test
  @Timeout(120)
  void shellDoesNotAwaitReplicationAndRefusesAcls() throws Exception {
    Path file = write("f", "text");
    FsShell shell = new FsShell(new Configuration());
    assertEquals(0, shell.run(new String[] {"-setrep", "-w", "3", file.toString()}));
    // An internal error would give -1.
    assertEquals(1, shell.run(new String[] {"-setfacl", "-m", "user:a:r--", file.toString()}));
    assertEquals(1, shell.run(new String[] {"-renameSnapshot", dir.toString(), "a", "b"}));
  }

  @Test
  void namesFromAMountAreListed() throws IOException {
    long inode = cluster.resolve(Names.text(dir)).attr().inode();
    cluster.mknod(inode, "a:b %41", 0644, "");
    cluster.symlink(inode, "link", "a:b %41");
    cluster.symlink(inode, "lost", "nowhere");
    FileStatus[] listed = fs.listStatus(dir);
    assertEquals(
        List.of("a:b %41", "link"),
        Stream.of(listed).map(each -> each.getPath().getName()).toList());
    assertEquals("", read(listed[0].getPath()));
  }
}
