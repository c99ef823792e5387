package dev.ashlar.master.server;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.BlockToken;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.message.ChunkPlace;
import dev.ashlar.protocol.message.Command;
import dev.ashlar.protocol.message.CommitFiles;
import dev.ashlar.protocol.message.CommittedChunk;
import dev.ashlar.protocol.message.ExtentCommand.AllocateChunks;
import dev.ashlar.protocol.message.ExtentCommand.Allocation;
import dev.ashlar.protocol.message.ExtentCommand.Edit;
import dev.ashlar.protocol.message.ExtentCommand.SetFilePolicy;
import dev.ashlar.protocol.message.ExtentReply.FilesCommitted;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.MasterRequest;
import java.nio.file.Path;
import java.util.List;
import java.util.Objects;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** One real master whose only disk has nothing but the reserve left. */
@Tag("extended")
final class SpaceReserveTest {
  @Test
  void aFullClusterStillCompactsPunchesAndDeletes(@TempDir Path dir) throws Exception {
    try (TestCluster cluster = new TestCluster(dir, 1, config -> config)) {
      FakeServer server = new FakeServer("s1", 101);
      server.freeBytes = 500 << 20;
      TestCluster.await("a placement group", () -> hasGroups(cluster, server));
      TestCluster.Client client = cluster.new Client(9);
      MasterReply.Opened file =
          (MasterReply.Opened) client.submit(new Command.Create(1, "f", 0644, 0, 0, true, ""));
      long inode = file.attr().inode();
      Allocation ordinary = Allocation.of("mirror-1", 0, 1, false);
      assertEquals(
          ErrorCode.NO_SPACE,
          assertThrows(
                  AshlarException.class,
                  () ->
                      client.submit(
                          new AllocateChunks(inode, file.epoch(), ordinary, new int[0], null)))
              .code());

      assertEquals(
          ErrorCode.NO_SPACE,
          assertThrows(
                  AshlarException.class, () -> client.submit(new SetFilePolicy(inode, "rs-6-3")))
              .code());

      Command reserved =
          new AllocateChunks(
              inode, file.epoch(), Allocation.of("mirror-1", 0, 1, true), new int[0], null);
      ChunkPlace p = ((MasterReply.Allocated) client.submit(reserved)).chunks().getFirst();
      assertTrue(p.blocks().getFirst().reachable());
      assertTrue((p.token().rights() & BlockToken.USE_RESERVE) != 0);
      CommittedChunk chunk =
          new CommittedChunk(
              0, p.chunk(), p.version(), 100, p.group(), p.groupEpoch(), 1, 0, new int[1]);
      var content =
          new CommitFiles.File(
              new CommitFiles.Leased(inode, file.epoch(), 0, false),
              List.of(new Edit(0, 100, 0, 0), Edit.hole(10, 30)),
              100,
              0,
              null);
      var done =
          (FilesCommitted)
              client.submit(
                  new CommitFiles(
                      inode, file.epoch(), 0, List.of(chunk), List.of(content), ordinary));
      assertEquals(70, Objects.requireNonNull(done.usage()).allocatedBytes());
      assertEquals(List.of(), done.next());
      assertInstanceOf(
          MasterReply.AttrReply.class,
          client.submit(new Command.Truncate(inode, file.epoch(), 5, 0)));
      assertEquals(new MasterReply.Done(), client.submit(new Command.Unlink(1, "f")));
    }
  }

  private static boolean hasGroups(TestCluster cluster, FakeServer server) {
    try {
      server.beat(cluster);
      return !((MasterReply.StatusReply) cluster.call(new MasterRequest.GetStatus()))
          .status()
          .groups()
          .isEmpty();
    } catch (AshlarException e) {
      throw new AssertionError(e);
    }
  }
}
