package dev.ashlar.cluster;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.ChangeWatcher;
import dev.ashlar.client.ClientConfig;
import dev.ashlar.client.FileBatch;
import dev.ashlar.client.FileChange;
import dev.ashlar.client.FileHandle;
import dev.ashlar.client.FileReader;
import dev.ashlar.client.FileWriter;
import dev.ashlar.client.OpenMode;
import dev.ashlar.client.PosixFileSystem;
import dev.ashlar.client.StageOptions;
import dev.ashlar.erasure.ErasureCode;
import dev.ashlar.pki.CertificateAuthority;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.BlockKey;
import dev.ashlar.protocol.BlockLayout;
import dev.ashlar.protocol.BlockToken;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.Policy;
import dev.ashlar.protocol.RealWorld;
import dev.ashlar.protocol.access.RoleTable;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.BlockPlace;
import dev.ashlar.protocol.message.ChunkPlace;
import dev.ashlar.protocol.message.ChunkRequest;
import dev.ashlar.protocol.message.ExtentCommand;
import dev.ashlar.protocol.message.ExtentReply;
import dev.ashlar.protocol.message.ExtentRequest;
import dev.ashlar.protocol.message.Inventory;
import dev.ashlar.protocol.message.JournalCommand;
import dev.ashlar.protocol.message.KnownHost;
import dev.ashlar.protocol.message.MasterRequest;
import dev.ashlar.protocol.message.Message;
import dev.ashlar.protocol.message.PreviousRequest;
import dev.ashlar.protocol.rpc.Role;
import dev.ashlar.protocol.rpc.RpcClient;
import dev.ashlar.protocol.rpc.RpcReply;
import dev.ashlar.protocol.security.Credentials;
import dev.ashlar.protocol.security.IdentityRole;
import dev.ashlar.protocol.security.PeerIdentity;
import dev.ashlar.testing.RandomRecords;
import dev.ashlar.torture.Await;
import dev.ashlar.volume.lifecycle.KeptVolume;
import dev.ashlar.volume.lifecycle.VolumeService;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.lang.foreign.MemorySegment;
import java.net.URI;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.AccessDeniedException;
import java.nio.file.FileSystems;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.function.Executable;
import org.junit.jupiter.api.io.TempDir;

/**
 * Roles, credential limits and revocation on real servers. Some files were packed before security
 * was enabled.
 */
@Tag("extended")
class AccessControlTest {
  private static final Duration LIMIT = Duration.ofSeconds(20);
  private static final int SERVERS = 3;
  private static final int PACKED_FILES = 16;

  @TempDir static Path dir;
  private static InProcessCluster cluster;
  private static AshlarFileSystem admin;

  @BeforeAll
  static void start() throws Exception {
    cluster = new InProcessCluster(dir, 3, SERVERS);
    cluster.start();
    try (AshlarFileSystem open = cluster.connect();
        ExecutorService threads = Executors.newCachedThreadPool()) {
      open.mkdirs("/tmp", 01777);
      open.mkdirs("/old", 0755);
      List<Future<Attr>> puts =
          IntStream.range(0, PACKED_FILES)
              .mapToObj(i ->
                  threads.submit(() -> put(open, "/old/" + i, i % 2 == 0 ? 0644 : 0600, packed(i))))
              .toList();
      for (Future<Attr> put : puts) {
        put.get();
      }
    }
    cluster.close();
    cluster.secure();
    cluster.start();
    admin = cluster.connect();
  }

  @AfterAll
  static void stop() {
    admin.close();
    cluster.close();
  }

  @Test
  void tokenRevealsOnlyItsOwnFileInDataAndParityBlocks() throws Exception {
    Credentials credentials = cluster.issue(user("reader"));
    int shared = 0;
    try (AshlarFileSystem fs = cluster.connect(credentials);
        RpcClient servers = new RpcClient("test", Role.CHUNK_SERVER, credentials)) {
      denied("no read permission", () -> fs.reader("/old/1"));
      for (int i = 0; i < PACKED_FILES; i += 2) {
        ExtentReply.Extents page =
            extents(fs, fs.resolve("/old/" + i).attr().inode(), ExtentCommand.LATEST);
        ChunkPlace place = page.chunks().getFirst().place();
        if (place.storedLength() > packed(i).length) {
          shared++;
          assertMasked(servers, place, (int) page.extents().getFirst().chunkOffset(), packed(i));
        }
      }
    }
    assertTrue(shared > 0, "no file shares a chunk");
  }

  private static void assertMasked(RpcClient servers, ChunkPlace place, int offset, byte[] file)
      throws Exception {
    Policy policy = Policy.parse("rs-2-1");
    int cell = policy.cellBytes();
    byte[][] blocks = new byte[3][(int) BlockLayout.blockLength(policy, place.storedLength(), 0)];
    for (int at = offset; at < offset + file.length; at++) {
      blocks[at / cell % 2][at / cell / 2 * cell + at % cell] = file[at - offset];
    }
    MemorySegment[] shards =
        Stream.of(blocks).map(MemorySegment::ofArray).toArray(MemorySegment[]::new);
    ErasureCode.reedSolomon(2, 1)
        .encode(Arrays.copyOf(shards, 2), new MemorySegment[] {shards[2]}, blocks[0].length);
    for (int block = 0; block < 3; block++) {
      int length = (int) BlockLayout.blockLength(policy, place.storedLength(), block);
      BlockPlace at = place.blocks().get(block);
      BlockKey key = new BlockKey(place.chunk(), place.version(), block);
      for (int from = 0; from < length; from += BlockLayout.SLICE_BYTES) {
        try (RpcReply reply =
            servers.call(
                at.server(),
                new ChunkRequest.ReadBlock(key, at.disk(), place.token(), from, 1),
                LIMIT)) {
          ByteBuffer expected =
              ByteBuffer.wrap(
                  blocks[block], from, Math.min(BlockLayout.SLICE_BYTES, length - from));
          assertEquals(expected, reply.payload().nioBuffer(), key + " at " + from);
        }
      }
    }
    assertEquals(0, place.roots().length);
    BlockPlace at = place.blocks().getFirst();
    BlockKey key = new BlockKey(place.chunk(), place.version(), 0);
    fails(
        ErrorCode.BAD_TOKEN,
        () ->
            servers.call(
                at.server(), new ChunkRequest.StatBlock(key, at.disk(), place.token()), LIMIT));
    place.token().mac()[place.token().mac().length - 1] ^= 1;
    fails(
        ErrorCode.BAD_TOKEN,
        () ->
            servers.call(
                at.server(),
                new ChunkRequest.ReadBlock(key, at.disk(), place.token(), 0, 1),
                LIMIT));
  }

  @Test
  void sharedAndOverwrittenChunksStayReadableWithoutAnyOneServer() throws Exception {
    byte[] content = bytes(1, 3_000_001);
    try (FileHandle file =
        admin.open(put(admin, "/old/large", 0644, content).inode(), OpenMode.WRITE)) {
      for (int at = 777; at < content.length - 5_000; at += 400_003) {
        System.arraycopy(bytes(at, 5_000), 0, content, at, 5_000);
        admin.write(file, at, ByteBuffer.wrap(content, at, 5_000));
      }
    }
    Credentials credentials = cluster.issue(user("degraded").withReadOnly(true));
    for (int server = 1; server <= SERVERS; server++) {
      cluster.stopServer(server);
      try (AshlarFileSystem fs = cluster.connect(credentials)) {
        assertArrayEquals(content, get(fs, "/old/large"));
        for (int i = 0; i < PACKED_FILES; i += 2) {
          assertArrayEquals(packed(i), get(fs, "/old/" + i));
        }
      } finally {
        cluster.start();
      }
    }
  }

  @Test
  void aWriterCompactsAndReencodesWithinItsLimits() throws Exception {
    Credentials credentials = cluster.issue(user("writer").withPath("/tmp/writer"));
    try (InterceptedClient client =
        new InterceptedClient(ClientConfig.of(cluster.address()), credentials)) {
      client.intercept(new AddedSeams(AddedSeams.CLIENT_ALLOWANCE));
      AshlarFileSystem fs = client.files();
      fs.mkdirs("/tmp/writer", 0700);
      byte[] content = bytes(2, 240_000);
      long inode = put(fs, "/tmp/writer/f", 0600, content).inode();
      try (FileHandle file = fs.open(inode, OpenMode.WRITE)) {
        for (int at = 0; at < content.length; at += 200) {
          content[at]++;
          fs.write(file, at, ByteBuffer.wrap(content, at, 1));
        }
        fs.fsync(file);
        for (int i = 0; i < 2 * 256; i++) { // every 256th write starts a step of merging
          fs.write(file, 0, ByteBuffer.wrap(content, 0, 1));
        }
        fs.fsync(file);
      }
      Await.until(
          "the writer has merged its extents",
          Duration.ofMinutes(1),
          () -> admin.internal().usage(inode).usage().seams() < 2_048);
      fs.reencode(inode, "mirror-3", (_, _) -> {});
      assertEquals(0, fs.internal().usage(inode).usage().foreignBytes());
      assertArrayEquals(content, get(admin, "/tmp/writer/f"));
    }
  }

  @Test
  void reencodingKeepsNeighborsInAPackThatHaveTheirOwnTokens() throws Exception {
    try (AshlarFileSystem fs = cluster.connect(cluster.issue(user("packer")))) {
      FileBatch batch = new FileBatch(fs, fs.resolve("/tmp").attr().inode(), 0600);
      batch.add("left", packed(1));
      batch.add("right", packed(2));
      fs.reencode(
          batch.commit().stream().map(file -> file.attr().inode()).toList(),
          "mirror-3",
          (_, _) -> {});
      assertArrayEquals(packed(1), get(admin, "/tmp/left"));
      assertArrayEquals(packed(2), get(admin, "/tmp/right"));
    }
  }

  @Test
  void pinsAndLeasesBelongToTheirIdentityAcrossFailover() throws Exception {
    Attr file = put(admin, "/old/pinned", 0644, packed(1));
    long old = admin.resolve("/old").attr().inode();
    try (AshlarFileSystem fs = cluster.connect(cluster.issue(user("pinner")));
        AshlarFileSystem late = cluster.connect(cluster.issue(user("late")));
        FileReader _ = fs.reader(file.inode());
        FileHandle log = fs.create(admin.resolve("/tmp").attr().inode(), "log", 0400, true, "")) {
      admin.unlink(old, "pinned");
      cluster.stopMaster(cluster.leader());
      cluster.start();
      InProcessCluster.await(
          "the new leader to know all pins",
          () -> !failure(() -> extents(late, file.inode(), file.version())).isEmpty());
      assertEquals(1, extents(fs, file.inode(), file.version()).extents().size());
      fs.append(log, ByteBuffer.wrap(packed(2)));
      fs.fsync(log);
      assertArrayEquals(packed(2), get(late, "/tmp/log"));
    }
  }

  @Test
  void aReadOnlyReaderSeesTheJournaledWritesOfALimitedWriter() throws Exception {
    Credentials credentials = cluster.issue(user("journal").withPath("/tmp"));
    try (AshlarFileSystem fs = cluster.connect(credentials);
        AshlarFileSystem reader = cluster.connect(cluster.issue(user("tail").withReadOnly(true)));
        FileHandle file = fs.create(fs.resolve("/tmp").attr().inode(), "wal", 0600, true, "");
        RpcClient masters = new RpcClient("test", Role.MASTER, credentials)) {
      ByteArrayOutputStream written = new ByteArrayOutputStream();
      InProcessCluster.await(
          "a journal",
          () -> {
            byte[] record = bytes(written.size(), 100);
            written.writeBytes(record);
            fs.append(file, ByteBuffer.wrap(record));
            fs.force(file);
            return run(admin.credentials(), "journal list").contains("/tmp/wal");
          });
      assertArrayEquals(written.toByteArray(), get(reader, "/tmp/wal"));
      denied("read-only client 'tail'", () -> reader.truncate(file.inode(), 0));
      Message onDirectory =
          new MasterRequest.Submit(
              1, 1, 1, new JournalCommand.OpenJournal(Attr.ROOT, 1, 0, 0, new long[0]));
      assertTrue(
          failure(() ->
                  masters.call(cluster.addresses().get(cluster.leader() - 1), onDirectory, LIMIT))
              .contains("only a file"));
    }
  }

  @Test
  void keyRotationInvalidatesOldTokensButOpenReadersContinue() throws Exception {
    Credentials credentials = cluster.issue(user("rotation"));
    try (AshlarFileSystem fs = cluster.connect(credentials);
        FileReader reader = fs.reader("/old/2");
        RpcClient servers = new RpcClient("test", Role.CHUNK_SERVER, credentials)) {
      BlockToken old = admin.admin().readAllToken();
      admin.admin().rotateKeys();
      for (int i = 1; i <= SERVERS; i++) {
        String server = cluster.serverAddress(i);
        Message read = new ChunkRequest.ReadBlock(new BlockKey(1, 1, 0), 1, old, 0, 1);
        InProcessCluster.await(
            "the old key to be retired",
            () -> failure(() -> servers.call(server, read, LIMIT)).contains("does not use"));
      }
      ByteBuffer content = ByteBuffer.allocate(packed(2).length);
      reader.read(0, content);
      assertArrayEquals(packed(2), content.array());
    }
  }

  @Test
  void aLimitedReaderSurvivesAndReportsCorruption() throws Exception {
    byte[] content = bytes(99, 200_000);
    long inode = admin.truncate(put(admin, "/old/damaged", 0644, content).inode(), 1_000).inode();
    String marker = new String(content, 0, 64, ISO_8859_1);
    int damaged = 0;
    try (Stream<Path> files = Files.walk(dir.resolve("servers"))) {
      for (Path segment : files.filter(f -> f.toString().endsWith(".seg")).toList()) {
        try (RandomAccessFile file = new RandomAccessFile(segment.toFile(), "rw")) {
          byte[] head = new byte[(int) Math.min(file.length(), 16 << 20)];
          file.readFully(head);
          int at = new String(head, ISO_8859_1).indexOf(marker);
          if (at >= 0) {
            file.seek(at);
            file.write(~content[0]);
            damaged++;
          }
        }
      }
    }
    assertEquals(1, damaged);
    Credentials credentials = cluster.issue(user("damaged"));
    try (AshlarFileSystem fs = cluster.connect(credentials);
        RpcClient servers = new RpcClient("test", Role.CHUNK_SERVER, credentials)) {
      ChunkPlace place = extents(fs, inode, ExtentCommand.LATEST).chunks().getFirst().place();
      BlockPlace at = place.blocks().getFirst();
      Message read =
          new ChunkRequest.ReadBlock(
              new BlockKey(place.chunk(), 1, 0), at.disk(), place.token(), 0, 1);
      fails(ErrorCode.CORRUPT, () -> servers.call(at.server(), read, LIMIT));
      InProcessCluster.await(
          "the repair",
          () -> {
            assertArrayEquals(Arrays.copyOf(content, 1_000), get(fs, "/old/damaged"));
            return failure(() -> servers.call(at.server(), read, LIMIT).close()).isEmpty();
          });
    }
  }

  @Test
  void commandsWorkWithinLimits() throws Exception {
    Credentials alice = cluster.issue(user("alice").withPath("/home/alice"));
    Path local = Files.createDirectories(dir.resolve("tree"));
    Files.write(local.resolve("small"), packed(1));
    Files.write(local.resolve("large"), bytes(3, 500_000));
    run(
        admin.credentials(),
        "mkdir -p /home/alice /home/bob",
        "chown 1000:100 /home/alice",
        "chmod 700 /home/alice");
    run(
        alice,
        "put -r " + local + " /home/alice",
        "cp -r /home/alice/tree /home/alice/copy",
        "mv /home/alice/copy /home/alice/moved",
        "rm -r /home/alice/tree",
        "get -r /home/alice/moved " + dir,
        "df",
        "du /",
        "status",
        "stat /home/alice/moved/small",
        "ls -lR /");
    assertEquals(-1, Files.mismatch(local.resolve("large"), dir.resolve("moved/large")));
    assertEquals("alice\n", run(alice, "ls --stale /home"));
    for (String line :
        List.of(
            "cat /old/0",
            "ls --stale /home/bob",
            "put " + local.resolve("large") + " /tmp/x",
            "rm -r /home/bob")) {
      Shell.Result result = attempt(alice, line);
      assertTrue(
          result.exit() == 1 && result.err().contains("limited to /home/alice"), result.toString());
    }
    Shell.Result history = attempt(alice, "df --history");
    assertTrue(history.exit() == 1 && history.out().isEmpty(), history.toString());
    assertEquals(2, attempt(alice, "chmod u+x /home/alice").exit());
    assertEquals(2, attempt(alice, "chown alice /home/alice").exit());
  }

  @Test
  void nioAndWatchesSeeOnlyPermittedFiles() throws Exception {
    Credentials credentials = cluster.issue(user("nio"));
    try (var nio =
            FileSystems.newFileSystem(
                URI.create("ashlar://" + cluster.address() + "/"),
                Map.of("credentials", credentials));
        AshlarFileSystem fs = cluster.connect(credentials);
        PosixFileSystem posix = new PosixFileSystem(fs);
        ChangeWatcher watcher = posix.watch(Attr.ROOT, ChangeWatcher.Scope.TREE, true)) {
      admin.mkdirs("/private/hidden", 0700);
      assertEquals("text", Files.readString(Files.writeString(nio.getPath("/tmp/nio"), "text")));
      assertEquals(
          List.of("/private", "/tmp/nio"),
          watcher.poll(LIMIT).stream().map(FileChange::path).distinct().toList());
      assertThrows(
          AccessDeniedException.class, () -> Files.writeString(nio.getPath("/old/0"), "text"));
      assertTrue(Files.isReadable(nio.getPath("/old/0")));
      assertFalse(
          Files.isWritable(nio.getPath("/old/0")) || Files.isReadable(nio.getPath("/old/1")));
    }
  }

  @Test
  void volumeCredentialsManageTheirVolumeOnly() throws Exception {
    Credentials db = cluster.issue(client("db").withVolume("db"));
    Path image = Files.write(dir.resolve("image"), bytes(4, 1 << 20));
    run(
        db,
        "volume import " + image + " db",
        "volume snapshot db@one",
        "volume resize db 2M",
        "volume snapshot restore db@one",
        "volume rollback db@one",
        "volume info db");
    try (var _ = new RunningJob(cluster)) {
      run(admin.credentials(), "volume clone db@one other");
      assertFalse(run(db, "volume list").contains("other"));
      assertTrue(attempt(db, "volume rm other").err().contains("limited to volume db"));
      Credentials clone = cluster.issue(client("clone").withVolume("other"));
      assertTrue(
          attempt(clone, "policy set /.volumes/other mirror-3")
              .err()
              .contains("ask an administrator"));
      run(clone, "policy set /.volumes/other " + run(db, "policy get /.volumes/db").strip());
      assertTrue(Long.parseLong(run(clone, "du /.volumes").split("\t", -1)[0]) >= 1 << 20);
      run(
          cluster.issue(user("other").withVolume("other")),
          "volume export other " + dir.resolve("exported"),
          "volume resize other 2M",
          "volume rm other");
    }
    assertEquals(-1, Files.mismatch(image, dir.resolve("exported")));
  }

  @Test
  void removedVolumeIsReachableOnlyForItsRemoverUntilThatIsRevoked() throws Exception {
    Credentials tenant = cluster.issue(client("tenant").withVolume("rented"));
    Credentials successor = cluster.issue(client("successor").withVolume("rented"));
    run(
        tenant,
        "volume create rented 1M",
        "volume snapshot rented@one",
        "volume rm rented --with-snapshots");
    assertTrue(run(tenant, "volume list --removed").contains("1.00 MiB"));
    run(
        tenant,
        "volume undelete rented",
        "volume info rented@one",
        "volume rm rented --with-snapshots");
    KeptVolume kept =
        new VolumeService(admin, RealWorld.INSTANCE, "test", Duration.ZERO)
            .kept().list().stream()
                .filter(each -> each.name().equals("rented"))
                .findFirst()
                .orElseThrow();
    admin.admin().revoke("tenant");
    Credentials reissued = cluster.issue(client("tenant").withVolume("rented"));
    for (Credentials other : List.of(successor, reissued)) {
      assertFalse(run(other, "volume list --removed").contains("rented"));
      assertTrue(attempt(other, "volume undelete rented").err().contains("No removed volume"));
      try (AshlarFileSystem fs = cluster.connect(other)) {
        fails(ErrorCode.PERMISSION, () -> fs.reader(kept.row().log()).close());
      }
    }
    run(admin.credentials(), "volume undelete rented");
  }

  @Test
  void prefixCredentialsManageAllVolumesWithThatPrefix() throws Exception {
    Credentials site = cluster.issue(client("site").withVolume("site-*"));
    run(admin.credentials(), "volume create sites 1M", "volume snapshot sites@one");
    run(
        site,
        "volume create site-a 1M",
        "volume snapshot site-a@one",
        "volume clone site-a@one site-b",
        "volume rename site-b site-c",
        "volume rm site-a --with-snapshots");
    assertEquals(
        List.of("NAME", "site-c"),
        run(site, "volume list").lines().map(line -> line.split(" ", 2)[0]).toList());
    for (String line :
        List.of("info sites", "create site 1M", "clone sites@one site-d", "rename site-c b")) {
      assertTrue(attempt(site, "volume " + line + " --json").err().contains("\"denied\""), line);
    }
  }

  @Test
  void serversRefuseEveryRequestOfAWrongRole() throws Exception {
    RandomRecords random = new RandomRecords(22);
    for (PeerIdentity identity :
        List.of(
            user("limited").withReadOnly(true),
            client("host"),
            PeerIdentity.of("a", IdentityRole.ADMIN),
            PeerIdentity.of("m", IdentityRole.MASTER),
            PeerIdentity.of("s", IdentityRole.CHUNK_SERVER))) {
      Credentials credentials = cluster.issue(identity);
      try (RpcClient masters = new RpcClient("test", Role.MASTER, credentials);
          RpcClient servers = new RpcClient("test", Role.CHUNK_SERVER, credentials)) {
        for (Class<?> type : RandomRecords.members(Message.class)) {
          Message message = (Message) random.record(type);
          if (!(message instanceof PreviousRequest)
              && !RoleTable.grants(identity, RoleTable.required(message))) {
            if (message instanceof MasterRequest request) {
              denied(
                  identity.toString(),
                  () ->
                      masters.call(
                          cluster.addresses().getFirst(), PreviousRequest.of(request), LIMIT));
            }
            denied(
                identity.toString(),
                () -> masters.call(cluster.addresses().getFirst(), message, LIMIT));
            denied(
                identity.toString(), () -> servers.call(cluster.serverAddress(1), message, LIMIT));
          }
        }
      }
    }
    try (AshlarFileSystem fs = cluster.connect(cluster.issue(client("host")))) {
      denied("client 'host': Revoke needs the admin role", () -> fs.admin().revoke("admin"));
    }
  }

  @Test
  void revocationOfAHostSparesItsSuccessor() throws Exception {
    Inventory.Disk disk = admin.admin().inventory().disks().getFirst();
    KnownHost earlier = new KnownHost(disk.server(), List.of("0123456789abcdef"));
    AshlarException e = assertThrows(AshlarException.class, () -> admin.admin().revoke(earlier, 1));
    assertEquals(earlier.failure(), e.getMessage());
    assertTrue(admin.admin().revocations().stream().noneMatch(r -> r.name().equals(disk.server())));
    KnownHost present = new KnownHost(disk.server(), List.of(disk.id()));
    assertEquals(1, admin.admin().revoke(present, 1).issuedUntilMs());
  }

  @Test
  void revocationClosesOpenConnectionsAndSurvivesRestarts() throws Exception {
    Credentials lost = cluster.issue(client("laptop"));
    try (RpcClient masters = new RpcClient("test", Role.MASTER, lost);
        RpcClient servers = new RpcClient("test", Role.CHUNK_SERVER, lost)) {
      List<Executable> calls = new ArrayList<>();
      cluster
          .addresses()
          .forEach(master ->
              calls.add(() -> masters.call(master, new MasterRequest.GetStatus(), LIMIT).close()));
      calls.add(() ->
          servers.call(cluster.serverAddress(1), new ChunkRequest.GetServerState(), LIMIT).close());
      calls.forEach(call -> assertEquals("", failure(call)));
      cluster
          .run(
              "security",
              "revoke",
              "laptop",
              "--credentials",
              admin.credentials().directory().toString())
          .mustSucceed();
      calls.forEach(call ->
          InProcessCluster.await(
              "the refusal", () -> failure(call).contains("client 'laptop' is revoked")));
    }
    InProcessCluster.await(
        "an idle client to learn of the revocation",
        () -> admin.credentials().peers().isRevoked(lost.identity()));
    InProcessCluster.await(
        "the cached list", () -> Files.exists(cluster.masterDir(1).resolve("revocations")));
    Path stored = dir.resolve("servers/server-1/disk-1/revocations");
    InProcessCluster.await(
        "the list on a disk",
        () ->
            Files.exists(stored)
                && Files.readString(stored, StandardCharsets.ISO_8859_1).contains("laptop"));
    assertTrue(
        admin.admin().seenCredentials().stream().anyMatch(seen -> seen.name().equals("admin")));
    cluster.close();
    cluster.startMaster(1);
    cluster.startServer(1);
    try (RpcClient masters = new RpcClient("test", Role.MASTER, lost);
        RpcClient servers = new RpcClient("test", Role.CHUNK_SERVER, lost)) {
      denied(
          "is revoked",
          () -> servers.call(cluster.serverAddress(1), new ChunkRequest.GetServerState(), LIMIT));
      denied(
          "is revoked",
          () -> masters.call(cluster.addresses().getFirst(), new MasterRequest.GetStatus(), LIMIT));
      cluster.start();
      denied(
          "is revoked",
          () -> servers.call(cluster.serverAddress(1), new ChunkRequest.GetServerState(), LIMIT));
    }
    assertTrue(attempt(lost, "ls /").err().contains("is revoked"));
    run(cluster.issue(client("laptop")), "cat /old/0");
    fails(ErrorCode.CONFLICT, () -> admin.admin().revoke("admin"));
  }

  @Test
  void aRevokedMasterLeavesRaftUntilItHasNewCredentials() throws Exception {
    int follower = cluster.leader() % 3 + 1;
    String name = "master-" + follower;
    admin.admin().revoke(name);
    InProcessCluster.await(
        "the master to be cut off",
        () ->
            admin.admin().status().masters().stream()
                .anyMatch(m -> m.name().equals(name) && !m.reachable()));
    Path directory = cluster.credentials(name, IdentityRole.MASTER).directory();
    CertificateAuthority.open(dir.resolve("ca"))
        .issue(PeerIdentity.of(name, IdentityRole.MASTER), directory);
    cluster.start();
  }

  private static PeerIdentity client(String name) {
    return PeerIdentity.of(name, IdentityRole.CLIENT);
  }

  private static PeerIdentity user(String name) {
    return client(name).withUser(1000, 100);
  }

  private static byte[] packed(int number) {
    return bytes(number, 10 + number * 7_001);
  }

  private static byte[] bytes(long seed, int length) {
    byte[] bytes = new byte[length];
    new Random(seed).nextBytes(bytes);
    return bytes;
  }

  private static Attr put(AshlarFileSystem fs, String path, int mode, byte[] content)
      throws IOException {
    try (FileWriter writer = fs.stage(path, StageOptions.DEFAULT.withMode(mode))) {
      writer.write(ByteBuffer.wrap(content));
      return writer.commit();
    }
  }

  private static byte[] get(AshlarFileSystem fs, String path) throws IOException {
    try (FileReader reader = fs.reader(path)) {
      ByteBuffer content = ByteBuffer.allocate((int) reader.size());
      reader.read(0, content);
      return content.array();
    }
  }

  private static ExtentReply.Extents extents(AshlarFileSystem fs, long inode, long version)
      throws AshlarException {
    return fs.internal()
        .extents(new ExtentRequest.GetExtents(inode, version, 0, Long.MAX_VALUE, 10, 0));
  }

  private static String fails(ErrorCode code, Executable call) {
    AshlarException e = assertThrows(AshlarException.class, call);
    assertEquals(code, e.code(), e.getMessage());
    return e.getMessage();
  }

  private static void denied(String reason, Executable call) {
    String message = fails(ErrorCode.PERMISSION, call);
    assertTrue(message.contains(reason), message);
  }

  /** The error message of a call; empty if it succeeds. */
  private static String failure(Executable call) {
    try {
      call.execute();
      return "";
    } catch (AshlarException e) {
      return e.getMessage();
    } catch (Throwable e) {
      throw new AssertionError(e);
    }
  }

  private static String run(Credentials credentials, String... lines) {
    return Stream.of(lines)
        .map(line -> attempt(credentials, line).mustSucceed().out())
        .collect(Collectors.joining());
  }

  private static Shell.Result attempt(Credentials credentials, String line) {
    return CommandRun.of(
            Map.of(
                "ASHLAR_CLUSTER",
                cluster.address(),
                "ASHLAR_CREDENTIALS",
                credentials.directory().toString()),
            new byte[0],
            line.split(" ", -1))
        .asText();
  }

  @Test
  void aReadOnlyUserSeesTheJournalOfARestrictedWriter() throws Exception {
    try (AshlarFileSystem writer = cluster.connect(cluster.issue(user("journaling")));
        AshlarFileSystem reader =
            cluster.connect(cluster.issue(user("follower").withReadOnly(true)))) {
      FileHandle file =
          writer.create(writer.resolve("/tmp").attr().inode(), "journaled", 0644, true, "");
      byte[] content = FixtureJournal.write(writer, file, admin);
      assertArrayEquals(content, get(reader, "/tmp/journaled"));
      fails(ErrorCode.PERMISSION, () -> writer.admin().salvageJournal(file.inode()));
    }
  }
}
