package dev.ashlar.cluster;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.FileHandle;
import dev.ashlar.client.StageOptions;
import dev.ashlar.client.internal.FrozenFiles;
import dev.ashlar.client.internal.FrozenFiles.Source;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.security.IdentityRole;
import dev.ashlar.protocol.security.PeerIdentity;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.function.Executable;
import org.junit.jupiter.api.io.TempDir;

/** Frozen files in a real cluster. */
@Tag("extended")
class FrozenFilesClusterTest {
  private static final byte[] CONTENT = FixtureFiles.bytes(1, 300_000);
  private static final byte[] STUB = FixtureFiles.bytes(2, 12_288);
  private static final String XATTR = "system.volume.stub";
  private static final byte[] VALUE = "1".getBytes(UTF_8);

  @TempDir Path dir;

  private static void denied(Executable call) {
    AshlarException e = assertThrows(AshlarException.class, call);
    assertEquals(ErrorCode.PERMISSION, e.code(), e.getMessage());
  }

  @Test
  void frozenFilesHaveEveryFsyncAndOutliveTheirSources() throws Exception {
    try (InProcessCluster cluster = new InProcessCluster(dir, 1, 3).empty();
        AshlarFileSystem fs = cluster.connect();
        AshlarFileSystem writer = cluster.connect()) {
      cluster.start();
      long volumes = fs.mkdirs("/.volumes", 0700).inode();
      FileHandle a = writer.create(volumes, "a", 0600, true, "");
      FileHandle b = writer.create(volumes, "b", 0600, true, "");
      FixtureJournal.write(writer, a, fs);
      byte[] synced = FixtureJournal.write(writer, b, fs);

      List<Attr> frozen =
          new FrozenFiles(fs)
              .freeze(volumes, List.of(new Source(a.inode(), "a@s"), new Source(b.inode(), "b@s")));
      writer.truncate(b, 0);
      writer.release(b);
      writer.release(a);
      fs.unlink(volumes, "b");

      FixtureFiles.expect(fs, ".volumes/b@s", synced);
      assertEquals(synced.length, frozen.getFirst().size());
      fs.cloneFile(frozen.getLast().inode(), Attr.ROOT, "copy", StageOptions.DEFAULT);
      FixtureFiles.expect(fs, "copy", synced);
      fs.unlink(Attr.ROOT, "copy");
      cluster.run("fsck", "--verify").mustSucceed();

      cluster.stopServer(1);
      cluster.stopServer(2);
      cluster.stopServer(3);
      String fsck = cluster.run("fsck", "--json").out();
      assertTrue(fsck.contains("/.volumes/b@s"), fsck);
    }
  }

  @Test
  void onlyAMasterReplacesALockedSnapshot() throws Exception {
    try (InProcessCluster cluster = new InProcessCluster(dir, 1, 3).empty()) {
      cluster.secure();
      cluster.start();
      PeerIdentity owner = PeerIdentity.of("guest", IdentityRole.CLIENT).withVolume("vm");
      try (AshlarFileSystem admin = cluster.connect();
          AshlarFileSystem master = cluster.connect(cluster.credentials("m", IdentityRole.MASTER));
          AshlarFileSystem guest = cluster.connect(cluster.issue(owner))) {
        long volumes = admin.mkdirs("/.volumes", 0700).inode();
        long log = FixtureFiles.put(guest, ".volumes/vm", CONTENT, "").inode();
        Attr frozen =
            new FrozenFiles(guest).freeze(volumes, List.of(new Source(log, "vm@s"))).getFirst();
        guest.snapshots().lock(volumes, "vm@s", Duration.ofHours(1));
        FixtureFiles.expect(guest, ".volumes/vm@s", CONTENT);

        long stub = FixtureFiles.put(admin, "stub", STUB, "").inode();
        for (AshlarFileSystem other : List.of(guest, admin)) {
          denied(() ->
              new FrozenFiles(other).replace(frozen.inode(), frozen.version(), stub, XATTR, VALUE));
        }
        new FrozenFiles(master).replace(frozen.inode(), frozen.version(), stub, XATTR, VALUE);
        master.unlink(Attr.ROOT, "stub");
        FixtureFiles.expect(guest, ".volumes/vm@s", STUB);
        assertArrayEquals(VALUE, guest.getxattr(frozen.inode(), XATTR));
        assertEquals(frozen.modifiedNs(), guest.getattr(frozen.inode()).modifiedNs());
      }
    }
  }
}
