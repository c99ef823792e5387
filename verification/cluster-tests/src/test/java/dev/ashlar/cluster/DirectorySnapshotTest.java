package dev.ashlar.cluster;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.AttrChange;
import dev.ashlar.client.DirectoryQuotas;
import dev.ashlar.client.FileHandle;
import dev.ashlar.client.FileWriter;
import dev.ashlar.client.OpenMode;
import dev.ashlar.client.StageOptions;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.SnapshotIds;
import dev.ashlar.protocol.message.AdminRequest;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.ClusterStatus;
import dev.ashlar.protocol.message.TreeReply;
import dev.ashlar.protocol.security.IdentityRole;
import dev.ashlar.protocol.security.PeerIdentity;
import java.io.IOException;
import java.net.URI;
import java.nio.ByteBuffer;
import java.nio.file.FileSystem;
import java.nio.file.FileSystems;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.function.Executable;
import org.junit.jupiter.api.io.TempDir;

/** Snapshots and quotas in a real cluster. */
@Tag("extended")
class DirectorySnapshotTest {
  private static final byte[] CONTENT = FixtureFiles.bytes(1, 300_000);

  @TempDir Path dir;

  private static Attr put(AshlarFileSystem fs, String path, byte[] content) throws IOException {
    try (FileWriter writer = fs.stage(path, StageOptions.DEFAULT)) {
      writer.write(ByteBuffer.wrap(content));
      return writer.commit();
    }
  }

  private static AshlarException fails(ErrorCode code, Executable call) {
    AshlarException e = assertThrows(AshlarException.class, call);
    assertEquals(code, e.code(), e.getMessage());
    return e;
  }

  private static long blocks(AshlarFileSystem fs) throws AshlarException {
    return fs.admin().status().disks().stream().mapToLong(ClusterStatus.Disk::blocks).sum();
  }

  @Test
  void snapshotHasEveryAcknowledgedFsyncAndIsReadOnly() throws Exception {
    try (InProcessCluster cluster = new InProcessCluster(dir, 1, 3);
        AshlarFileSystem fs = cluster.connect();
        AshlarFileSystem writer = cluster.connect()) {
      cluster.start();
      FileHandle journaled = FixtureJournal.create(writer);
      TreeReply.Snapshot snapshot = fs.snapshots().create(Attr.ROOT, "s");
      writer.truncate(journaled, 0);
      writer.release(journaled);
      fs.unlink(Attr.ROOT, "journaled");

      FixtureFiles.expect(fs, ".snapshots/s/journaled", FixtureJournal.content());
      assertEquals(List.of(".volumes"), fs.stream(Attr.ROOT).map(entry -> entry.name()).toList());
      long frozen = fs.lookup(snapshot.root(), "journaled").inode();
      fails(ErrorCode.PERMISSION, () -> fs.open(frozen, OpenMode.WRITE));
      fails(ErrorCode.PERMISSION, () -> fs.unlink(snapshot.root(), "journaled"));
      fails(ErrorCode.PERMISSION, () -> fs.link(frozen, Attr.ROOT, "link"));
      fails(ErrorCode.PERMISSION, () -> put(fs, "/.snapshots/s/new", CONTENT));
      fails(ErrorCode.EXISTS, () -> fs.snapshots().create(Attr.ROOT, "s"));
      try (FileSystem nio =
          FileSystems.newFileSystem(URI.create("ashlar://" + cluster.address() + "/"), Map.of())) {
        assertArrayEquals(
            FixtureJournal.content(), Files.readAllBytes(nio.getPath("/.snapshots/s/journaled")));
      }
    }
  }

  @Test
  void snapshotOnlyDataIsHealedReportedAndFreed() throws Exception {
    // The cluster starts empty, because the test expects no blocks at the end.
    try (InProcessCluster cluster = new InProcessCluster(dir, 1, 4).empty();
        AshlarFileSystem fs = cluster.connect()) {
      cluster.start();
      long directory = fs.mkdirs("/d", 0755).inode();
      put(fs, "/d/file", CONTENT);
      fs.snapshots().create(directory, "s");
      fs.unlink(directory, "file");
      InProcessCluster.await(
          "the held space", () -> fs.snapshots().get(directory, "s").heldBytes() == CONTENT.length);
      fails(ErrorCode.NOT_EMPTY, () -> fs.rmdir(Attr.ROOT, "d"));

      String holder =
          fs.admin().status().disks().stream()
              .filter(disk -> disk.blocks() > 0)
              .findFirst()
              .orElseThrow()
              .server();
      fs.admin().administer(new AdminRequest.ChangeServer(AdminRequest.ServerChange.DRAIN, holder));
      InProcessCluster.await(
          "the drain",
          () ->
              fs.admin().status().disks().stream()
                  .allMatch(disk -> (disk.blocks() == 0) == disk.server().equals(holder)));
      cluster.run("fsck", "--verify").mustSucceed();
      List<String> others =
          Stream.of("server-1", "server-2", "server-3", "server-4")
              .filter(name -> !name.equals(holder))
              .toList();
      String risk =
          cluster
              .run("risk", "--lose", "server=" + others.get(0), "--lose", "server=" + others.get(1))
              .out();
      assertTrue(risk.contains("/d/.snapshots/s/file"), risk);

      others
          .subList(0, 2)
          .forEach(
              name -> cluster.stopServer(Integer.parseInt(name.substring("server-".length()))));
      for (String path : List.of("/", "/d", "/d/.snapshots/s")) {
        String fsck = cluster.run("fsck", "--json", path).out();
        assertTrue(fsck.contains("/d/.snapshots/s/file"), path + "\n" + fsck);
      }
      cluster.start();
      FixtureFiles.expect(fs, "d/.snapshots/s/file", CONTENT);

      fs.snapshots().delete(directory, "s");
      InProcessCluster.await("the space to come back", () -> blocks(fs) == 0);
      fs.rmdir(Attr.ROOT, "d");
    }
  }

  @Test
  void restrictedCredentialsSeeNoMoreThanInTheLiveTree() throws Exception {
    try (InProcessCluster cluster = new InProcessCluster(dir, 1, 3)) {
      cluster.secure();
      cluster.start();
      try (AshlarFileSystem admin = cluster.connect();
          AshlarFileSystem alice =
              cluster.connect(
                  cluster.issue(
                      PeerIdentity.of("alice", IdentityRole.CLIENT)
                          .withUser(1000, 100)
                          .withPath("/home")))) {
        long home = admin.mkdirs("/home", 0755).inode();
        put(admin, "/home/public", CONTENT);
        admin.setattr(put(admin, "/home/private", CONTENT).inode(), AttrChange.NONE.mode(0600));
        long secret = put(admin, "/secret", CONTENT).inode();
        TreeReply.Snapshot all = admin.snapshots().create(Attr.ROOT, "all");
        TreeReply.Snapshot own = admin.snapshots().create(home, "own");

        FixtureFiles.expect(alice, "home/.snapshots/own/public", CONTENT);
        assertThrows(AshlarException.class, () -> alice.reader("/home/.snapshots/own/private"));
        for (TreeReply.Snapshot snapshot : List.of(all, own)) {
          assertThrows(
              AshlarException.class,
              () -> alice.reader(SnapshotIds.of(SnapshotIds.slot(snapshot.root()), secret)));
        }
        assertEquals(
            List.of(own.id()),
            alice.snapshots().list(0).stream().map(TreeReply.Snapshot::id).toList());
        fails(ErrorCode.PERMISSION, () -> alice.snapshots().delete(home, "own"));
        fails(
            ErrorCode.PERMISSION, () -> alice.snapshots().compare(own.root(), home, true, _ -> {}));
        fails(ErrorCode.PERMISSION, () -> alice.quotas().set(home, 0, 0));
      }
    }
  }

  @Test
  void quotaRefusesGrowthButKeepsAcknowledgedData() throws Exception {
    try (InProcessCluster cluster = new InProcessCluster(dir, 1, 3);
        AshlarFileSystem fs = cluster.connect()) {
      cluster.start();
      long limited = fs.mkdirs("/limited", 0755).inode();
      long deep = fs.mkdirs("/limited/deep", 0755).inode();
      cluster.run("quota", "set", "/limited", "--bytes", "500k", "--files", "4").mustSucceed();
      long first = put(fs, "/limited/deep/first", CONTENT).inode();
      put(fs, "/outside", CONTENT);
      for (Executable growth :
          List.<Executable>of(
              () -> put(fs, "/limited/second", CONTENT),
              () -> fs.cloneFile(first, limited, "clone", StageOptions.DEFAULT),
              () -> fs.rename(Attr.ROOT, "outside", deep, "moved", true, false),
              () -> fs.mkdirs("/limited/a/b/c", 0755))) {
        assertTrue(DirectoryQuotas.isExceeded(fails(ErrorCode.NO_SPACE, growth)));
      }
      put(fs, "/limited/deep/first", CONTENT);
      assertEquals(CONTENT.length + "\t/limited\n", cluster.run("du", "-s", "/limited").out());

      fs.quotas().set(limited, 1 << 30, 0);
      FileHandle file = fs.create(limited, "journaled", 0644, true, "");
      byte[] synced = FixtureJournal.write(fs, file, fs);
      fs.quotas().set(limited, 1, 1);
      fs.abort(file);
      FixtureFiles.expect(fs, "limited/journaled", synced);
      fs.truncate(file.inode(), 5);
      fs.unlink(deep, "first");
      assertEquals(5, fs.quotas().list().getLast().used().allocatedBytes());
    }
  }
}
