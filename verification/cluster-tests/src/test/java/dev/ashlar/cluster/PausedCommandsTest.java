package dev.ashlar.cluster;

import static org.junit.jupiter.api.Assertions.assertDoesNotThrow;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.ClientConfig;
import dev.ashlar.client.StageOptions;
import dev.ashlar.client.recall.DirectoryRecall;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorReason;
import dev.ashlar.protocol.RealWorld;
import dev.ashlar.protocol.message.AttachmentCommand;
import dev.ashlar.protocol.message.TreeCommand;
import dev.ashlar.protocol.message.TreeReply;
import dev.ashlar.replication.Restorer;
import dev.ashlar.volume.catalog.VolumeRef;
import dev.ashlar.volume.hosting.Attachments;
import dev.ashlar.volume.lifecycle.VolumeService;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.function.Consumer;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.function.Executable;

/** Replaces the object of a command between two of its steps. */
@Tag("extended")
class PausedCommandsTest extends SyncFixture {
  /** Runs commands just before the client sends its next request of a type. */
  private void pauseAt(InterceptedClient client, Class<?> request, Runnable meanwhile) {
    client.once(
        request,
        (_, forward) -> {
          meanwhile.run();
          return forward.get();
        });
  }

  @Test
  void snapshotRmLeavesANewSnapshotOfTheSameName() throws IOException {
    run("mkdir -p REMOTE");
    run("snapshot create REMOTE@s");
    long directory = fs.resolve(remote).attr().inode();
    try (var client = new InterceptedClient(ClientConfig.of(cluster.address()))) {
      pauseAt(
          client,
          TreeCommand.DeleteSnapshot.class,
          () -> {
            run("snapshot rm REMOTE@s");
            run("snapshot create REMOTE@s");
          });
      var recall = new DirectoryRecall(client.files(), RealWorld.INSTANCE, directory);
      assertEquals(
          ErrorReason.TARGET_CHANGED,
          assertThrows(AshlarException.class, () -> recall.removeSnapshot("s")).reason());
    }
    assertEquals(1, fs.snapshots().list(directory).size());
  }

  @Test
  void restoreDoesNotReadTheSuccessorOfItsSnapshot() throws IOException {
    run("mkdir -p REMOTE/old");
    var snapshot = fs.snapshots().create(fs.resolve(remote).attr().inode(), "s");
    run("mkdir -p REMOTE/new");
    Consumer<Object> pause =
        _ -> {
          run("snapshot rm REMOTE@s");
          run("mkdir -p REMOTE/newest");
          run("snapshot create REMOTE@s");
        };
    AshlarException stop =
        assertThrows(
            AshlarException.class,
            () -> Restorer.restore(fs, RealWorld.INSTANCE, snapshot, List.of(), pause::accept));
    assertEquals(ErrorReason.TARGET_CHANGED, stop.reason());
    assertEquals(3, run("ls REMOTE").lines().count());
  }

  /** A slot is reused only after 32,766 snapshots, so the test invents the earlier owner. */
  @Test
  void restoreWritesNothingFromAReusedSlot() throws IOException {
    run("mkdir -p REMOTE/other");
    var now = fs.snapshots().create(fs.resolve(remote).attr().inode(), "s");
    run("rm -r --no-snapshot REMOTE/other");
    var removed =
        new TreeReply.Snapshot(now.id() - 1, now.directory(), now.path(), "s", now.root(), 1, 0, 0);
    AshlarException stop =
        assertThrows(
            AshlarException.class,
            () -> Restorer.restore(fs, RealWorld.INSTANCE, removed, List.of(), _ -> {}));
    assertEquals(ErrorReason.TARGET_CHANGED, stop.reason());
    assertEquals("", run("ls REMOTE"));
  }

  @Test
  void copyReadsNoSnapshotThatIsNewerThanItself() throws IOException {
    sh("echo text > source/k");
    run("sync DIR/source :REMOTE");
    long directory = fs.resolve(remote).attr().inode();
    long earlier = fs.lookup(fs.snapshots().create(directory, "earlier").root(), "k").inode();
    try (var client = new InterceptedClient(ClientConfig.of(cluster.address()))) {
      AshlarFileSystem copier = client.files();
      copier.snapshots().pinExisting();
      long later = fs.lookup(fs.snapshots().create(directory, "later").root(), "k").inode();
      copier.reader(earlier).close();
      run("snapshot rm REMOTE@earlier");
      for (long inode : List.of(earlier, later)) {
        List<Executable> reads =
            List.of(
                () -> copier.reader(inode).close(),
                () -> copier.listxattrs(inode),
                () -> copier.cloneFile(inode, directory, "copy", StageOptions.DEFAULT));
        for (Executable read : reads) {
          assertEquals(
              ErrorReason.TARGET_CHANGED, assertThrows(AshlarException.class, read).reason());
        }
      }
    }
  }

  @Test
  void mvIntoASnapshotIsRefusedAsReadOnly() {
    sh("touch source/a source/b");
    run("sync DIR/source :REMOTE");
    run("snapshot create REMOTE@s");
    CommandRun result = attempt("mv REMOTE/a REMOTE/.snapshots/s/b");
    assertEquals(1, result.exit());
    assertTrue(result.err().contains("read-only"), result::err);
    run("mv REMOTE/a REMOTE/b");
    run("mv REMOTE/b REMOTE/c");
    assertEquals("c\n", run("ls REMOTE"));
  }

  @Test
  void forcedDetachLeavesTheAttachmentOfANewVolumeOfTheSameName() throws IOException {
    VolumeRef name = new VolumeRef("paused", "");
    run("volume create paused 1m");
    Attachments other = attachments(fs, name);
    try (var client = new InterceptedClient(ClientConfig.of(cluster.address()))) {
      pauseAt(
          client,
          AttachmentCommand.FenceVolume.class,
          () -> {
            run("volume rename paused earlier");
            run("volume create paused 1m");
            assertDoesNotThrow(() -> other.attach("node", Attachments.Access.EXCLUSIVE));
          });
      assertThrows(AshlarException.class, attachments(client.files(), name)::detachByForce);
    }
    assertTrue(other.of("node").isPresent());
    other.detachByForce();
    assertTrue(other.of("node").isEmpty());
  }

  private static Attachments attachments(AshlarFileSystem files, VolumeRef name) {
    return new Attachments(
        files,
        new VolumeService(files, RealWorld.INSTANCE, "test", Duration.ofSeconds(30), ""),
        name);
  }
}
