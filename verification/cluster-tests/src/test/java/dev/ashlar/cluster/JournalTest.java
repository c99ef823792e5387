package dev.ashlar.cluster;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.AttrChange;
import dev.ashlar.client.ClientConfig;
import dev.ashlar.client.FileHandle;
import dev.ashlar.client.FileReader;
import dev.ashlar.client.OpenFile;
import dev.ashlar.client.OpenMode;
import dev.ashlar.client.Owner;
import dev.ashlar.client.PosixFileSystem;
import dev.ashlar.client.StageOptions;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.JournalFormat;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.ExtentRequest;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.MasterRequest;
import dev.ashlar.protocol.message.Message;
import dev.ashlar.protocol.message.PosixRequest;
import dev.ashlar.protocol.message.ReplicaRequest;
import dev.ashlar.protocol.rpc.Role;
import dev.ashlar.protocol.rpc.RpcClient;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.Callable;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicBoolean;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInfo;
import org.junit.jupiter.api.io.TempDir;

/** The fsync journal against real masters and chunk servers. */
@Tag("extended")
class JournalTest {
  private static final int PAGE = 4096;

  private interface Sync {
    void run() throws IOException;
  }

  @TempDir static Path dir;
  private static InProcessCluster cluster;
  private static AshlarFileSystem other;

  private final List<Object> sent = new CopyOnWriteArrayList<>();
  private InterceptedClient client;
  private AshlarFileSystem fs;
  private FileHandle file;
  private String name;
  private int pages;

  @BeforeAll
  static void start() throws IOException {
    cluster = new InProcessCluster(dir, 1, 3);
    other = cluster.connect();
  }

  @AfterAll
  static void stop() {
    other.close();
    cluster.close();
  }

  @BeforeEach
  void createFile(TestInfo test) throws IOException {
    cluster.start();
    client = new InterceptedClient(ClientConfig.of(cluster.address()));
    recordRequests();
    fs = client.files();
    name = test.getTestMethod().orElseThrow().getName();
    file = fs.create(Attr.ROOT, name, 0644, true, "");
  }

  @AfterEach
  void disconnect() {
    client.close();
  }

  private void recordRequests() {
    client.intercept((request, forward) -> {
      if (!(request instanceof ExtentRequest.Renew || request instanceof PosixRequest)) {
        sent.add(request);
      }
      return forward.get();
    });
  }

  private static byte[] content(int pages) {
    byte[] bytes = new byte[pages * PAGE];
    new Random(1).nextBytes(bytes);
    return bytes;
  }

  private ByteBuffer nextPage() {
    return ByteBuffer.wrap(content(pages + 1), pages++ * PAGE, PAGE);
  }

  private void appendAndForce() throws AshlarException {
    fs.append(file, nextPage());
    fs.force(file);
  }

  /**
   * Repeats the sync until an fsync uses only the journal, sending one record to each of the two
   * replicas.
   */
  private ReplicaRequest.AppendJournal journal(Sync sync) throws IOException {
    for (int i = 0; i < 300; i++) {
      sent.clear();
      sync.run();
      if (sent.size() == 2
          && sent.getFirst() instanceof ReplicaRequest.AppendJournal append
          && sent.getLast() instanceof ReplicaRequest.AppendJournal
          && append.record() > 2) {
        return append;
      }
    }
    throw new AssertionError("No fsync took a single round trip; the last one sent " + sent);
  }

  private ReplicaRequest.AppendJournal journal() throws IOException {
    return journal(this::appendAndForce);
  }

  private void assertContent(long inode) throws AshlarException {
    try (FileReader reader = other.reader(inode)) {
      ByteBuffer read = ByteBuffer.allocate((int) reader.size());
      reader.read(0, read);
      assertArrayEquals(content(pages), read.array());
    }
  }

  private void awaitNoJournal() {
    InProcessCluster.await("the journal to end", () -> other.admin().journals().isEmpty());
  }

  @Test
  void everyViewOfTheFileIncludesJournaledWrites() throws Exception {
    long inode = file.inode();
    List<Callable<Attr>> views =
        List.of(
            () -> other.getattr(inode),
            () -> other.lookup(Attr.ROOT, name),
            () -> other.resolve("/" + name).attr(),
            () ->
                other.stream(Attr.ROOT)
                    .filter(e -> e.name().equals(name))
                    .findFirst()
                    .orElseThrow()
                    .attr(),
            () -> other.setattr(inode, AttrChange.NONE.mode(0600)),
            () -> other.link(inode, Attr.ROOT, "link"),
            () -> other.cloneFile(inode, Attr.ROOT, "clone", StageOptions.DEFAULT),
            () -> fs.getattr(inode));
    for (Callable<Attr> view : views) {
      journal();
      Attr seen = view.call();
      assertEquals((long) pages * PAGE, seen.size());
      assertContent(seen.inode());
    }
    journal();
    try (FileHandle copy = other.create(Attr.ROOT, "range", 0644, true, "")) {
      assertContent(other.cloneRange(inode, 0, copy, 0, file.size()).inode());
    }
    journal();
    assertEquals(fs.fsync(file), other.getattr(inode));
  }

  @Test
  void nextWriterGetsSyncedWritesAndNoOthers() throws IOException {
    journal();
    fs.append(file, ByteBuffer.allocate(10));
    fs.abort(file);
    try (FileHandle next = other.open(file.inode(), OpenMode.WRITE)) {
      assertEquals((long) pages * PAGE, next.size());
    }
    assertContent(file.inode());
  }

  @Test
  void fsyncOfADeletedFileFails() throws IOException {
    journal();
    other.unlink(Attr.ROOT, name);
    assertEquals(
        ErrorCode.LEASE_LOST, assertThrows(AshlarException.class, this::appendAndForce).code());
  }

  @Test
  void firstRecordOfADeletedJournalIsNotAcknowledged() throws IOException {
    AtomicBoolean delayed = new AtomicBoolean();
    client.once(
        ReplicaRequest.AppendJournal.class,
        (request, forward) -> {
          ReplicaRequest append = (ReplicaRequest) request;
          var record =
              new MasterRequest.BlockEntry(
                  JournalFormat.block(append.token().chunk(), 1),
                  JournalFormat.GROUP,
                  1,
                  0,
                  1,
                  true);
          InProcessCluster.await(
              "the journal to be folded and deleted",
              () -> {
                other.getattr(file.inode());
                return other
                    .admin()
                    .explainBlocks(append.disk(), List.of(record))
                    .contains(MasterReply.BlockFate.GARBAGE);
              });
          delayed.set(true);
          return forward.get();
        });
    while (!delayed.get() && pages < 300) {
      appendAndForce();
    }
    assertTrue(delayed.get());
    fs.abort(file);
    assertContent(file.inode());
  }

  @Test
  void refusedRecordFallsBackToACommit() throws IOException {
    journal();
    client.once(
        ReplicaRequest.AppendJournal.class,
        (_, _) -> InterceptedClient.failure(ErrorCode.NO_SPACE, "full"));
    appendAndForce();
    assertTrue(other.admin().journals().stream().noneMatch(j -> j.inode() == file.inode()));
    assertContent(file.inode());
  }

  @Test
  void idleWriterCommitsItsJournal() throws IOException {
    journal();
    awaitNoJournal();
    assertEquals(0, other.internal().usage(file.inode()).usage().foreignBytes());
    assertContent(file.inode());
  }

  @Test
  void ownLookupsAndListingsLeaveTheJournalOpen() throws IOException {
    try (PosixFileSystem posix = new PosixFileSystem(fs);
        OpenFile shared = posix.create(Attr.ROOT, "shared", 0644, new Owner(0, 0), true)) {
      journal(() -> {
        assertEquals((long) pages * PAGE, posix.lookup(Attr.ROOT, "shared").size());
        assertEquals((long) pages * PAGE, posix.getattr(shared.inode()).size());
        assertEquals(
            List.of((long) pages * PAGE),
            posix.readdir(Attr.ROOT, "", 1000).entries().stream()
                .filter(entry -> entry.name().equals("shared"))
                .map(entry -> entry.attr().size())
                .toList());
        sent.clear();
        shared.append(nextPage());
        shared.force();
      });
      assertContent(shared.inode());
    }
  }

  @Test
  void replicasCheckTokensAndBounds() throws IOException {
    ReplicaRequest.AppendJournal append = journal();
    long disk = append.disk();
    String server = serverOf(disk);
    String address =
        other.admin().status().servers().stream()
            .filter(s -> s.name().equals(server))
            .findFirst()
            .orElseThrow()
            .address();
    Map<Message, ErrorCode> refusals =
        Map.of(
            new ReplicaRequest.FenceJournal(disk, append.token()), ErrorCode.BAD_TOKEN,
            new ReplicaRequest.DeleteJournal(disk, append.token()), ErrorCode.BAD_TOKEN,
            new ReplicaRequest.AppendJournal(disk, other.admin().readAllToken(), 1, new int[0]),
                ErrorCode.BAD_TOKEN,
            new ReplicaRequest.AppendJournal(disk, append.token(), 0, new int[0]),
                ErrorCode.INVALID);
    try (RpcClient rpc = new RpcClient("test", Role.CHUNK_SERVER)) {
      refusals.forEach((request, code) ->
          assertEquals(
              code,
              assertThrows(
                      AshlarException.class,
                      () -> rpc.call(address, request, Duration.ofSeconds(30)))
                  .code()));
    }
  }

  private static String serverOf(long disk) throws AshlarException {
    return other.admin().status().disks().stream()
        .filter(d -> d.id() == disk)
        .findFirst()
        .orElseThrow()
        .server();
  }

  @Test
  void lossOfAllReplicasIsReportedAndCanBeSalvaged() throws IOException {
    int journaled = journal().record();
    fs.append(file, ByteBuffer.allocate(10)); // an unsynced write keeps the writer from committing
    assertEquals(
        ErrorCode.INVALID,
        assertThrows(AshlarException.class, () -> other.admin().salvageJournal(file.inode()))
            .code());
    for (Object request : sent) {
      if (request instanceof ReplicaRequest append) {
        cluster.stopServer(Integer.parseInt(serverOf(append.disk()).substring("server-".length())));
      }
    }
    AshlarException e = assertThrows(AshlarException.class, () -> other.reader(file.inode()));
    assertEquals(ErrorCode.DATA_AWAY, e.code());
    assertTrue(e.getMessage().contains("last fsyncs of /" + name), e::getMessage);
    assertEquals(
        ErrorCode.CONFLICT,
        assertThrows(AshlarException.class, () -> other.admin().salvageJournal(file.inode()))
            .code());
    fs.abort(file);
    InProcessCluster.await(
        "health to name the file",
        () ->
            other.admin().health().reasons().stream()
                .anyMatch(r -> r.code().equals("JOURNAL_STUCK") && r.message().contains(name)));
    for (Shell.Result result :
        List.of(cluster.run("journal", "list", "--json"), cluster.run("fsck", "/" + name))) {
      assertTrue(
          result.exit() == 1 && (result.out() + result.err()).contains("last fsyncs of /" + name),
          result::toString);
    }
    assertTrue(cluster.run("journal", "salvage", "/" + name).err().contains("--yes"));
    cluster.run("journal", "salvage", "/" + name, "--yes").mustSucceed();
    pages -= journaled;
    cluster.start();
    assertContent(file.inode());
  }
}
