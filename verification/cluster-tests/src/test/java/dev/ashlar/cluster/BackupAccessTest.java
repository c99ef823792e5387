package dev.ashlar.cluster;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.FileWriter;
import dev.ashlar.client.StageOptions;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.BlockKey;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.SnapshotIds;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.BlockPlace;
import dev.ashlar.protocol.message.ChunkPlace;
import dev.ashlar.protocol.message.ChunkRequest;
import dev.ashlar.protocol.message.Command;
import dev.ashlar.protocol.message.ExtentCommand;
import dev.ashlar.protocol.message.ExtentReply;
import dev.ashlar.protocol.message.ExtentRequest;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.MasterRequest;
import dev.ashlar.protocol.message.Message;
import dev.ashlar.protocol.message.PosixCommand;
import dev.ashlar.protocol.message.RecoveryReply;
import dev.ashlar.protocol.rpc.Role;
import dev.ashlar.protocol.rpc.RpcClient;
import dev.ashlar.protocol.rpc.RpcReply;
import dev.ashlar.protocol.security.Credentials;
import dev.ashlar.protocol.security.IdentityRole;
import dev.ashlar.protocol.security.PeerIdentity;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.time.Duration;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.function.Executable;
import org.junit.jupiter.api.io.TempDir;

/**
 * Non-admin clients, even unrestricted ones, can neither read nor disturb the metadata backups that
 * old releases have left on the disks, or the files that another identity has staged.
 */
@Tag("extended")
class BackupAccessTest {
  private static final Duration LIMIT = Duration.ofSeconds(20);

  @TempDir static Path dir;
  private static InProcessCluster cluster;
  private static AshlarFileSystem admin;
  private static AshlarFileSystem client;

  @BeforeAll
  static void start() throws Exception {
    StoredCluster.unpack("level-4-snapshots", dir, true);
    cluster = new InProcessCluster(dir, 1, 3).empty();
    cluster.secure();
    cluster.withoutArchive();
    cluster.start();
    admin = cluster.connect();
    client = cluster.connect(cluster.credentials("host", IdentityRole.CLIENT));
    try (FileWriter file = client.stage("/file", StageOptions.DEFAULT)) {
      file.write(ByteBuffer.allocate(100_000));
      file.commit();
    }
  }

  @AfterAll
  static void stop() {
    client.close();
    admin.close();
    cluster.close();
  }

  private static ExtentReply.Extents extents(AshlarFileSystem fs, long inode, long version)
      throws AshlarException {
    return fs.internal()
        .extents(new ExtentRequest.GetExtents(inode, version, 0, Long.MAX_VALUE, 10, 0));
  }

  private static void fails(ErrorCode code, Executable call) {
    AshlarException e = assertThrows(AshlarException.class, call);
    assertEquals(code, e.code(), e.getMessage());
  }

  private static void send(RpcClient rpc, String address, Message request) throws AshlarException {
    rpc.call(address, request, LIMIT).close();
  }

  private static void assertHidden(long inode, long version) throws Exception {
    ChunkPlace chunk = extents(admin, inode, version).chunks().getFirst().place();
    fails(ErrorCode.VERSION_GONE, () -> extents(client, inode, version));
    fails(ErrorCode.VERSION_GONE, () -> extents(client, SnapshotIds.of(1, inode), version));
    fails(ErrorCode.NOT_FOUND, () -> extents(client, inode, ExtentCommand.LATEST));
    fails(ErrorCode.NOT_FOUND, () -> client.admin().inspectChunk(chunk.group(), chunk.chunk()));
    String master = cluster.addresses().getFirst();
    try (RpcClient rpc = new RpcClient("test", Role.MASTER, client.credentials())) {
      fails(
          ErrorCode.NOT_FOUND,
          () -> send(rpc, master, new ExtentRequest.GetLiveRanges(chunk.group(), chunk.chunk())));
      long session = chunk.chunk();
      send(rpc, master, new MasterRequest.Submit(session, 1, 0, new Command.OpenSession("test")));
      Command stage = new Command.Stage(0, 0600, 0, 0, "", 0, new long[0]);
      try (RpcReply reply =
          rpc.call(master, new MasterRequest.Submit(session, 2, 0, stage), LIMIT)) {
        MasterReply.Opened copy = (MasterReply.Opened) reply.message();
        Command clone =
            new ExtentCommand.CloneRange(
                copy.attr().inode(), copy.epoch(), 0, inode, version, 0, 1, true);
        fails(
            ErrorCode.VERSION_GONE,
            () -> send(rpc, master, new MasterRequest.Submit(session, 3, 0, clone)));
      }
      send(rpc, master, new MasterRequest.Submit(session, 4, 0, new Command.CloseSession()));
    }
    assertTrue(
        client.admin().scanContent(ExtentRequest.ScanContent.all(100)).files().stream()
            .noneMatch(file -> file.attr().inode() == inode));

    BlockPlace block = chunk.blocks().getFirst();
    Message read =
        new ChunkRequest.ReadBlock(
            new BlockKey(chunk.chunk(), chunk.version(), 0),
            block.disk(),
            client.admin().readAllToken(),
            0,
            1);
    try (RpcClient rpc = new RpcClient("test", Role.CHUNK_SERVER, client.credentials())) {
      fails(ErrorCode.BAD_TOKEN, () -> send(rpc, block.server(), read));
    }
  }

  @Test
  void storedBackupIsHidden() throws Exception {
    RecoveryReply.DiskBackup backup = client.admin().protection().backups().getFirst();
    assertHidden(backup.inode(), backup.version());
  }

  @Test
  void fileThatAnotherIdentityHasStagedCannotBeReadOrDisturbed() throws Exception {
    byte[] content = FixtureFiles.bytes(1, 300_000);
    long previous = admin.mknod(Attr.ROOT, "previous", 0644, "").inode();
    try (FileWriter file = admin.stage("/staged", StageOptions.DEFAULT)) {
      file.write(ByteBuffer.wrap(content));
      long inode = previous + 1;
      assertEquals(0, admin.getattr(inode).links());
      fails(ErrorCode.NOT_FOUND, () -> extents(client, inode, ExtentCommand.LATEST));
      fails(ErrorCode.NOT_FOUND, () -> client.internal().breakLease(inode));
      fails(ErrorCode.NOT_FOUND, () -> client.setPolicy(inode, "mirror-1"));
      try (RpcClient rpc = new RpcClient("test", Role.MASTER, client.credentials())) {
        String master = cluster.addresses().getFirst();
        send(rpc, master, new MasterRequest.Submit(1, 1, 0, new Command.OpenSession("test")));
        Command hold =
            new PosixCommand.HoldFile(
                new PosixCommand.Hold(1, 1), inode, PosixCommand.LeaseWish.NONE, 0, new long[0]);
        fails(
            ErrorCode.NOT_FOUND, () -> send(rpc, master, new MasterRequest.Submit(1, 2, 0, hold)));
        send(rpc, master, new MasterRequest.Submit(1, 3, 0, new Command.CloseSession()));
      }
      assertEquals(inode, file.commit().inode());
    }
    FixtureFiles.expect(client, "staged", content);
  }

  @Test
  void readOnlyClientVerifiesAllFilesBesideABackup() throws Exception {
    Credentials monitor =
        cluster.issue(PeerIdentity.of("monitor", IdentityRole.CLIENT).withReadOnly(true));
    Shell.Result fsck =
        cluster.run("fsck", "--verify", "--credentials", monitor.directory().toString());
    assertEquals(0, fsck.exit(), fsck.out() + fsck.err());
  }
}
