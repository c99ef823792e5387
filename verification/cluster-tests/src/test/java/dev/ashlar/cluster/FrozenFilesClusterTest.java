package dev.ashlar.cluster;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.FileHandle;
import dev.ashlar.client.OpenMode;
import dev.ashlar.client.StageOptions;
import dev.ashlar.client.VolumeGuard;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.RealWorld;
import dev.ashlar.protocol.internal.event.EventFilter;
import dev.ashlar.protocol.message.AlertReply;
import dev.ashlar.protocol.message.AlertRequest;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.Command;
import dev.ashlar.protocol.message.CommitFiles;
import dev.ashlar.protocol.message.ExtentCommand;
import dev.ashlar.protocol.message.ExtentCommand.Freeze;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.security.IdentityRole;
import dev.ashlar.protocol.security.PeerIdentity;
import dev.ashlar.volume.catalog.Catalog;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.function.Executable;
import org.junit.jupiter.api.io.TempDir;

/** Frozen files without rows in a real cluster, as the programs of 0.7.0 use them. */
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

  private static long putInto(AshlarFileSystem fs, long directory, String name) throws IOException {
    long inode = FixtureFiles.put(fs, "new", CONTENT, "").inode();
    fs.rename(Attr.ROOT, "new", directory, name, true, false);
    return inode;
  }

  private static void replace(AshlarFileSystem fs, Attr frozen, long stub) throws AshlarException {
    Command command =
        new ExtentCommand.ReplaceSnapshot(
            frozen.inode(), frozen.version(), stub, new CommitFiles.Xattr(XATTR, VALUE));
    var _ = fs.internal().commandChannel().submit(command, MasterReply.AttrReply.class);
  }

  @Test
  void filesOfOneCommandAreConsistentUnderABusyWriter() throws Exception {
    try (InProcessCluster cluster = new InProcessCluster(dir, 1, 3).empty();
        AshlarFileSystem fs = cluster.connect();
        AshlarFileSystem writer = cluster.connect();
        ExecutorService threads = Executors.newSingleThreadExecutor()) {
      cluster.start();
      long volumes = fs.mkdirs("/.volumes", 0700).inode();
      FileHandle a = writer.create(volumes, "a", 0600, true, "");
      FileHandle b = writer.create(volumes, "b", 0600, true, "");
      AtomicBoolean stop = new AtomicBoolean();
      AtomicLong synced = new AtomicLong();
      Future<?> writing =
          threads.submit(() -> {
            while (!stop.get()) {
              for (FileHandle file : List.of(a, b)) {
                writer.append(file, ByteBuffer.allocate(1));
                writer.force(file);
              }
              synced.incrementAndGet();
            }
            return null;
          });
      try {
        for (int i = 0; i < 10; i++) {
          long wanted = synced.get() + 20;
          InProcessCluster.await("more fsyncs", () -> synced.get() >= wanted);
          long before = synced.get();
          List<Freeze.File> sources =
              List.of(new Freeze.File(a.inode(), "a@" + i), new Freeze.File(b.inode(), "b@" + i));
          List<Attr> frozen = new Catalog(fs, RealWorld.INSTANCE).freeze(sources);
          long lead = frozen.getFirst().size() - frozen.getLast().size();
          assertTrue(frozen.getLast().size() >= before && (lead == 0 || lead == 1), "" + frozen);
        }
      } finally {
        stop.set(true);
      }
      writing.get();
    }
  }

  @Test
  void replicationSendsAFrozenFileAndItsReplacement() throws Exception {
    try (InProcessCluster cluster = new InProcessCluster(dir, 1, 3).empty();
        AshlarFileSystem fs = cluster.connect()) {
      cluster.start();
      long volumes = fs.mkdirs("/.volumes", 0700).inode();
      List<Freeze.File> sources = List.of(new Freeze.File(putInto(fs, volumes, "vm"), "vm@a"));
      Attr frozen = new Catalog(fs, RealWorld.INSTANCE).freeze(sources).getFirst();
      String[] replicate = {"replicate", "/.volumes", "--as=/copy", "--to=" + cluster.address()};
      cluster.run(replicate).mustSucceed();
      FixtureFiles.expect(fs, "copy/vm@a", CONTENT);

      fs.unlink(volumes, "vm");
      fs.snapshots().create(Attr.ROOT, "s");
      long stub = FixtureFiles.put(fs, "stub", STUB, "").inode();
      replace(fs, frozen, stub);
      cluster.run(replicate).mustSucceed();
      FixtureFiles.expect(fs, "copy/vm@a", STUB);
      FixtureFiles.expect(fs, ".snapshots/s/.volumes/vm@a", CONTENT);
    }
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
          new Catalog(fs, RealWorld.INSTANCE)
              .freeze(
                  List.of(new Freeze.File(a.inode(), "a@s"), new Freeze.File(b.inode(), "b@s")));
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
        long log = putInto(admin, volumes, "vm");
        long data = putInto(master, volumes, "vm@.data-1-1");
        Attr frozen =
            new Catalog(admin, RealWorld.INSTANCE)
                .freeze(List.of(new Freeze.File(log, "vm@s")))
                .getFirst();
        guest.snapshots().lock(volumes, "vm@s", Duration.ofHours(1));
        FixtureFiles.expect(guest, ".volumes/vm@s", CONTENT);

        FixtureFiles.expect(guest, ".volumes/vm@.data-1-1", CONTENT);
        for (AshlarFileSystem other : List.of(guest, admin)) {
          denied(() -> other.open(data, OpenMode.WRITE));
          denied(() -> other.unlink(volumes, "vm@.data-1-1"));
        }
        admin.link(data, volumes, "clone@.data-1-1");
        AshlarException refusal =
            assertThrows(
                AshlarException.class,
                () -> new VolumeGuard(admin).check(volumes, "clone@.data-1-1"));
        assertTrue(refusal.getMessage().contains("snapshots of volume clone"), refusal::getMessage);
        admin.unlink(volumes, "clone@.data-1-1");
        String events =
            admin
                .admin()
                .monitor(
                    new AlertRequest.FindEvents(EventFilter.ALL, Long.MAX_VALUE, 100),
                    AlertReply.FoundEvents.class)
                .toString();
        assertTrue(events.contains("created the snapshot vm@s"), events);
        assertTrue(events.contains("removed the store file clone@.data-1-1"), events);

        long stub = FixtureFiles.put(admin, "stub", STUB, "").inode();
        for (AshlarFileSystem other : List.of(guest, admin)) {
          denied(() -> replace(other, frozen, stub));
        }
        replace(master, frozen, stub);
        master.unlink(Attr.ROOT, "stub");
        FixtureFiles.expect(guest, ".volumes/vm@s", STUB);
        assertArrayEquals(VALUE, guest.getxattr(frozen.inode(), XATTR));
        assertEquals(frozen.modifiedNs(), guest.getattr(frozen.inode()).modifiedNs());
      }
    }
  }
}
