package dev.ashlar.cluster;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.ClientConfig;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.BlockKey;
import dev.ashlar.protocol.BlockToken;
import dev.ashlar.protocol.Checksums;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.ChunkPlace;
import dev.ashlar.protocol.message.ChunkRequest;
import dev.ashlar.protocol.message.ErrorReply;
import dev.ashlar.protocol.message.ExtentCommand;
import dev.ashlar.protocol.message.ExtentReply;
import dev.ashlar.protocol.message.ExtentRequest;
import dev.ashlar.protocol.message.MasterRequest;
import dev.ashlar.protocol.message.Message;
import dev.ashlar.protocol.message.Messages;
import dev.ashlar.protocol.rpc.Role;
import dev.ashlar.protocol.rpc.RpcClient;
import dev.ashlar.protocol.rpc.RpcReply;
import dev.ashlar.testing.Fuzz;
import dev.ashlar.testing.RandomRecords;
import dev.ashlar.testing.Seed;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import java.io.EOFException;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.io.TempDir;

/** Sends malformed and unauthorized requests to every port, and checks that data stays intact. */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@Tag("extended")
class HostileWireTest {
  private static final Duration LIMIT = Duration.ofSeconds(10);
  private static final int ROUNDS = Seed.rounds(3);

  private final Fuzz fuzz = new Fuzz(0);
  private final Random random = fuzz.random();
  private LocalCluster cluster;
  private Corpus corpus;

  @BeforeAll
  void prepare(@TempDir Path dir) throws IOException {
    corpus = Corpus.make(dir.resolve("corpus"), Seed.random(), 8, 1 << 20);
    start();
  }

  private void start() throws IOException {
    cluster = LocalCluster.startOneProcess(3, "rs-2-1");
    cluster.run("put", "-r", corpus.root().toString(), "/corpus").mustSucceed();
  }

  @AfterAll
  void stop() throws IOException {
    cluster.close();
  }

  private List<String> servers() throws AshlarException {
    try (AshlarFileSystem files = connect()) {
      return files.admin().status().servers().stream().map(s -> s.address()).toList();
    }
  }

  private AshlarFileSystem connect() throws AshlarException {
    return AshlarFileSystem.connect(ClientConfig.of(cluster.address()));
  }

  private void assertDataIntact(Path dir) throws IOException {
    cluster.run("get", "-r", "/corpus", dir.resolve("after").toString()).mustSucceed();
    corpus.mustEqual(dir.resolve("after"));
    cluster.mustBeClean();
    cluster.mustHaveMetNoBug();
  }

  /** The client port of each process, with the role that it serves. */
  private Map<String, Role> ports() throws AshlarException {
    Map<String, Role> ports = new LinkedHashMap<>();
    ports.put(cluster.address(), Role.MASTER);
    servers().forEach(server -> ports.put(server, Role.CHUNK_SERVER));
    return ports;
  }

  @Test
  void garbageOnEveryPortHarmsNothing(@TempDir Path dir) throws IOException {
    Map<String, Role> ports = ports();
    cluster.raftAddresses().forEach(address -> ports.put(address, Role.MASTER));
    for (Map.Entry<String, Role> port : ports.entrySet()) {
      String address = port.getKey();
      byte[] greeting = Stranger.greeting(1, port.getValue());
      for (int i = 0; i < 10; i++) {
        byte[] bytes = new byte[1 + random.nextInt(5000)];
        random.nextBytes(bytes);
        Stranger.sendRaw(address, bytes);
        Stranger.sendRaw(address, greeting, bytes);
        Stranger.sendRaw(address, PeerStranger.GREETING, bytes);
      }
      Stranger.sendRaw(address, Stranger.greeting(99, port.getValue()));
      Stranger.sendRaw(address, greeting, Stranger.frameHead(Integer.MAX_VALUE, 1, 100));
      Stranger.sendRaw(address, greeting, Stranger.frameHead(-1, 1, -1));
    }
    assertDataIntact(dir);
  }

  /** Sends every request type except Heartbeat, which would register disks that do not exist. */
  @Test
  void requestsOfAllKindsHarmNothing(@TempDir Path dir) throws IOException {
    List<Class<?>> kinds = new ArrayList<>(RandomRecords.members(MasterRequest.class));
    kinds.remove(MasterRequest.Heartbeat.class);
    kinds.addAll(RandomRecords.members(ChunkRequest.class));
    RandomRecords records = new RandomRecords(fuzz.seed());
    for (Map.Entry<String, Role> port : ports().entrySet()) {
      try (Stranger connection = new Stranger(port.getKey(), port.getValue())) {
        for (int i = 0; i < ROUNDS; i++) {
          for (Class<?> kind : kinds) {
            sendIntactAndMutated(connection, (Message) records.record(kind));
          }
        }
      }
    }
    assertDataIntact(dir);
  }

  /** Sends the request intact, then mutated. */
  private void sendIntactAndMutated(Stranger connection, Message request) throws IOException {
    byte[] header = Messages.encode(request);
    byte[] payload = new byte[random.nextInt(3) * 100];
    for (byte[] each : List.of(header, fuzz.changed(header))) {
      String sent = request + " as " + HexFormat.of().formatHex(each) + ", seed " + fuzz.seed();
      try {
        if (connection.ask(each, payload) instanceof ErrorReply e
            && e.code() == ErrorCode.INTERNAL) {
          throw new AssertionError(e.detail() + ": " + sent);
        }
      } catch (EOFException e) {
        throw new AssertionError("No answer to " + sent + "\n" + cluster.logs(), e);
      }
    }
  }

  /** Sends Raft messages from another cluster, intact and corrupted. */
  @Test
  void foreignRaftMessagesHarmNothing(@TempDir Path dir) throws IOException {
    try (PeerStranger connection = new PeerStranger(cluster.raftAddresses().getFirst())) {
      for (int i = 0; i < ROUNDS; i++) {
        List<byte[]> messages = PeerStranger.messages("master-1", random);
        for (int kind = 1; kind <= messages.size(); kind++) {
          byte[] message = messages.get(kind - 1);
          for (byte[] each : List.of(message, fuzz.changed(message))) {
            String refusal = connection.ask(kind, each);
            assertFalse(refusal.contains("NullPointer"), refusal);
          }
        }
      }
    }
    assertDataIntact(dir);
  }

  private static BlockToken token(long chunk) {
    return new BlockToken(
        chunk, 1, BlockToken.READ | BlockToken.WRITE, 1, 1, Long.MAX_VALUE, 1, new byte[32]);
  }

  @Test
  void forgedOrMismatchedTokensAreRefused(@TempDir Path dir) throws IOException {
    try (AshlarFileSystem files = connect();
        RpcClient masters = new RpcClient("test", Role.MASTER);
        RpcClient servers = new RpcClient("test", Role.CHUNK_SERVER)) {
      Attr big = files.resolve("/corpus/big").attr();
      ChunkPlace chunk;
      try (RpcReply reply =
          masters.call(
              cluster.address(),
              new ExtentRequest.GetExtents(big.inode(), ExtentCommand.LATEST, 0, 1, 1, 0),
              LIMIT)) {
        chunk = ((ExtentReply.Extents) reply.message()).chunks().getFirst().place();
      }
      String address = chunk.blocks().getFirst().server();
      long disk = chunk.blocks().getFirst().disk();
      BlockKey block = new BlockKey(chunk.chunk(), chunk.version(), 0);
      BlockToken good = chunk.token();
      byte[] forged = good.mac().clone();
      forged[3] ^= 1;
      List<BlockToken> bad =
          List.of(
              new BlockToken(
                  good.chunk(),
                  good.version(),
                  good.rights(),
                  good.epoch(),
                  good.group(),
                  good.expiresMs(),
                  good.keyId(),
                  forged),
              new BlockToken(
                  good.chunk(),
                  good.version(),
                  good.rights(),
                  good.epoch(),
                  good.group(),
                  good.expiresMs() + 1,
                  good.keyId(),
                  good.mac()),
              new BlockToken(
                  good.chunk() + 1,
                  good.version(),
                  good.rights(),
                  good.epoch(),
                  good.group(),
                  good.expiresMs(),
                  good.keyId(),
                  good.mac()),
              token(good.chunk()));
      for (BlockToken token : bad) {
        AshlarException refused =
            assertThrows(
                AshlarException.class,
                () ->
                    servers
                        .call(
                            address, new ChunkRequest.ReadBlock(block, disk, token, 0, 100), LIMIT)
                        .close());
        assertEquals(ErrorCode.BAD_TOKEN, refused.code());
      }
      ByteBuf payload = Unpooled.directBuffer(100).writeZero(100);
      int[] crcs = Checksums.slices(payload.nioBuffer());
      BlockKey next = new BlockKey(chunk.chunk(), chunk.version() + 1, 0);
      AshlarException readOnly =
          assertThrows(
              AshlarException.class,
              () ->
                  servers
                      .call(
                          address,
                          new ChunkRequest.WriteBlock(
                              next, disk, chunk.group(), good, 0, 0, 0, crcs, true),
                          payload,
                          LIMIT)
                      .close());
      assertEquals(ErrorCode.BAD_TOKEN, readOnly.code());
      servers.call(address, new ChunkRequest.ReadBlock(block, disk, good, 0, 100), LIMIT).close();
    }
    assertDataIntact(dir);
  }

  @Test
  void wrongRoleAndUnknownVersionGetClearErrors() throws IOException {
    String server = servers().getFirst();
    try (RpcClient client = new RpcClient("test", Role.MASTER)) {
      AshlarException e =
          assertThrows(
              AshlarException.class,
              () -> client.call(server, new MasterRequest.GetStatus(), LIMIT).close());
      assertTrue(e.getMessage().contains(server), e.getMessage());
    }
    String refusal = Stranger.sendRaw(server, Stranger.greeting(99, Role.CHUNK_SERVER));
    assertTrue(refusal.contains("version"), "the refusal says why");
  }

  /**
   * Requests with valid ids and tokens may destroy data, so this test leaves a new cluster to the
   * others. None may cause an internal error.
   */
  @Test
  @Tag("slow")
  void hostileRequestsWithValidNamesCauseNoInternalError() throws IOException {
    List<String> servers = servers();
    try (Stranger master = new Stranger(cluster.address(), Role.MASTER)) {
      List<Insider> insiders = new ArrayList<>();
      for (int i = 0; i < ROUNDS; i++) {
        insiders.add(new Insider(master, random.nextLong()));
      }
      for (Insider insider : insiders) {
        for (String server : servers) {
          try (Stranger connection = new Stranger(server, Role.CHUNK_SERVER)) {
            for (Message request : insider.toServer(server)) {
              sendIntactAndMutated(connection, request);
            }
          }
        }
        for (Message request : insider.toMaster()) {
          sendIntactAndMutated(master, request);
        }
      }
    }
    cluster.run("status").mustSucceed();
    cluster.mustHaveMetNoBug();
    stop();
    start();
  }
}
