package dev.ashlar.pki;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.message.MasterRequest;
import dev.ashlar.protocol.message.Message;
import dev.ashlar.protocol.rpc.EventLoops;
import dev.ashlar.protocol.rpc.FileSlice;
import dev.ashlar.protocol.rpc.Role;
import dev.ashlar.protocol.rpc.RpcClient;
import dev.ashlar.protocol.rpc.RpcHandler;
import dev.ashlar.protocol.rpc.RpcOptions;
import dev.ashlar.protocol.rpc.RpcReply;
import dev.ashlar.protocol.rpc.RpcServer;
import dev.ashlar.protocol.security.Credentials;
import dev.ashlar.protocol.security.IdentityRole;
import dev.ashlar.protocol.security.PeerIdentity;
import dev.ashlar.protocol.security.TlsFailure;
import io.netty.buffer.ByteBufUtil;
import io.netty.buffer.Unpooled;
import java.io.EOFException;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.net.SocketException;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.security.KeyStore;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.IdentityHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.FutureTask;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLException;
import javax.net.ssl.SSLSocket;
import javax.net.ssl.TrustManagerFactory;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Mutual TLS on the RPC transport. It lives in this module because it needs a CA. */
@Timeout(60)
@Tag("extended")
class SecureRpcTest {
  private static final Duration WAIT = Duration.ofSeconds(30);
  private static final Message PING = new MasterRequest.GetStatus();
  private static final PeerIdentity ALICE =
      PeerIdentity.of("alice", IdentityRole.CLIENT).withUser(7, 8).withPath("/a b&c=ü");
  private static final PeerIdentity MASTER = PeerIdentity.of("m1", IdentityRole.MASTER);

  /** Allows two unauthenticated connections. */
  private static final RpcOptions OPTIONS =
      new RpcOptions(
          16, 1024, 8 << 20, 64 << 20, 1024, 128 << 20, 1, WAIT.multipliedBy(4), WAIT, WAIT);

  @TempDir Path dir;
  private final List<AutoCloseable> resources = new ArrayList<>();
  private final List<PeerIdentity> callers = new CopyOnWriteArrayList<>();
  private volatile RpcHandler handler = request -> request.reply(PING, request.payload());
  private CertificateAuthority ca;
  private Credentials master;
  private Credentials alice;
  private int port;

  @BeforeEach
  void start() throws IOException {
    ca = CertificateAuthority.create(dir.resolve("ca"));
    master = ca.issue(MASTER, dir.resolve("m1"));
    alice = ca.issue(ALICE, dir.resolve("alice"));
    serve(master);
  }

  @AfterEach
  void stop() throws Exception {
    for (AutoCloseable resource : resources.reversed()) {
      resource.close();
    }
  }

  private <T extends AutoCloseable> T own(T resource) {
    resources.add(resource);
    return resource;
  }

  private void serve(Credentials credentials) throws IOException {
    RpcHandler recording =
        request -> {
          callers.add(request.identity());
          handler.handle(request);
        };
    InetSocketAddress any = new InetSocketAddress(InetAddress.getLoopbackAddress(), 0);
    port =
        own(RpcServer.start(
                any, "m1", Role.MASTER, recording, own(EventLoops.shared()), OPTIONS, credentials))
            .address()
            .getPort();
  }

  private RpcClient client(Credentials credentials) {
    return own(new RpcClient("test", Role.MASTER, EventLoops.shared(), OPTIONS, credentials));
  }

  private String address() {
    return "127.0.0.1:" + port;
  }

  private void ping(RpcClient client) throws AshlarException {
    client.call(address(), PING, WAIT).close();
  }

  private void assertRefused(Credentials credentials, ErrorCode code, String text) {
    callers.clear();
    AshlarException e = assertThrows(AshlarException.class, () -> ping(client(credentials)));
    assertTrue(e.getMessage().contains(text), e.getMessage());
    assertEquals(code, e.code());
    assertEquals(code == ErrorCode.PERMISSION, TlsFailure.isRefusal(e));
    assertEquals(List.of(), callers);
  }

  private Credentials expired(PeerIdentity holder) throws IOException {
    return ca.issue(holder, List.of(), Duration.ofHours(-1), dir.resolve("expired"));
  }

  private String handshakeError(SSLContext context, String protocol) throws IOException {
    SSLSocket socket = own((SSLSocket) context.getSocketFactory().createSocket("127.0.0.1", port));
    socket.setEnabledProtocols(new String[] {protocol});
    socket.setSoTimeout((int) WAIT.toMillis());
    IOException e = assertThrows(IOException.class, () -> socket.getInputStream().read());
    // The server may close the connection while the client is still writing its handshake.
    assertTrue(e instanceof SSLException || e instanceof SocketException, e::toString);
    assertEquals(List.of(), master.peers().connected());
    return e.getMessage();
  }

  @Test
  void handlerSeesTheIdentityAndItsLimits() throws IOException {
    ping(client(alice));
    PeerIdentity seen = callers.getFirst();
    assertEquals(
        ALICE.withCertificate(
            alice.certificate().getSerialNumber(), seen.issued(), seen.issued(), seen.expires()),
        seen);
  }

  @Test
  void concurrentPayloadsOfAllSizesArriveIntact() throws Exception {
    RpcClient client = client(alice);
    Random random = new Random(1);
    IdentityHashMap<CompletableFuture<RpcReply>, byte[]> sent = new IdentityHashMap<>();
    for (int bits = 0; bits <= 22; bits++) {
      for (int extra = -1; extra <= 1; extra++) {
        byte[] bytes = new byte[(1 << bits) + extra];
        random.nextBytes(bytes);
        sent.put(client.send(address(), PING, Unpooled.wrappedBuffer(bytes), WAIT), bytes);
      }
    }
    for (var request : sent.entrySet()) {
      try (RpcReply reply = request.getKey().get()) {
        assertArrayEquals(request.getValue(), ByteBufUtil.getBytes(reply.payload()));
      }
    }
  }

  @Test
  void mixedSizesPassOneAtATime() throws IOException {
    RpcClient client = client(alice);
    Random random = new Random(3);
    for (int i = 0; i < 200; i++) {
      byte[] bytes = new byte[random.nextInt(1 << (20 - i % 14))];
      random.nextBytes(bytes);
      try (RpcReply reply = client.call(address(), PING, Unpooled.wrappedBuffer(bytes), WAIT)) {
        assertArrayEquals(bytes, ByteBufUtil.getBytes(reply.payload()));
      }
    }
  }

  @Test
  void fileSlicesAreSentAndAnUnreadableOneIsReported() throws Exception {
    byte[] bytes = new byte[900_000];
    new Random(2).nextBytes(bytes);
    FileChannel file = own(FileChannel.open(Files.write(dir.resolve("f"), bytes)));
    List<FileSlice> slices =
        List.of(new FileSlice(file, 5, 300_000), new FileSlice(file, 300_005, 599_995));
    BlockingQueue<Optional<Throwable>> outcomes = new LinkedBlockingQueue<>();
    handler =
        request ->
            request.reply(PING, slices, failure -> outcomes.add(Optional.ofNullable(failure)));
    RpcClient client = client(alice);
    try (RpcReply reply = client.call(address(), PING, WAIT)) {
      assertArrayEquals(
          Arrays.copyOfRange(bytes, 5, bytes.length), ByteBufUtil.getBytes(reply.payload()));
    }
    assertEquals(Optional.empty(), outcomes.take());
    Files.write(dir.resolve("f"), new byte[200_000]);
    assertThrows(AshlarException.class, () -> ping(client));
    assertInstanceOf(EOFException.class, outcomes.take().orElseThrow());
  }

  @Test
  void plainAndSecureSidesExplainTheMismatch() throws IOException {
    assertRefused(null, ErrorCode.PERMISSION, "requires a TLS certificate: give --credentials");
    serve(null);
    assertRefused(alice, ErrorCode.PERMISSION, "runs without credentials");
  }

  @Test
  void tlsWithoutACertificateIsRefused() throws Exception {
    KeyStore anchors = KeyStore.getInstance("PKCS12");
    anchors.load(null, null);
    anchors.setCertificateEntry("ca", ca.certificate());
    TrustManagerFactory trust = TrustManagerFactory.getInstance("PKIX");
    trust.init(anchors);
    SSLContext anonymous = SSLContext.getInstance("TLS");
    anonymous.init(null, trust.getTrustManagers(), null);
    handshakeError(anonymous, "TLSv1.3");
  }

  @Test
  void olderTlsIsRefused() throws IOException {
    assertTrue(handshakeError(alice.sslContext(), "TLSv1.2").contains("protocol_version"));
  }

  @Test
  void bothSidesRefuseAnotherCa() throws IOException {
    Credentials other =
        CertificateAuthority.create(dir.resolve("ca2")).issue(ALICE, dir.resolve("other"));
    assertRefused(other, ErrorCode.PERMISSION, "issued by another CA");
    Files.writeString(
        dir.resolve("other/ca.pem"),
        Files.readString(dir.resolve("ca/ca.pem")),
        StandardOpenOption.APPEND);
    other.reload();
    assertRefused(other, ErrorCode.PERMISSION, "rejected this side's certificate");
  }

  @Test
  void bothSidesRefuseAnExpiredClient() throws IOException {
    Credentials expired = expired(ALICE);
    assertRefused(expired, ErrorCode.PERMISSION, "expired at");
    handshakeError(expired.sslContext(), "TLSv1.3");
  }

  @Test
  void clientRefusesAnExpiredServerUntilItIsRenewed() throws IOException {
    Credentials expired = expired(MASTER);
    serve(expired);
    assertRefused(alice, ErrorCode.UNAVAILABLE, "its certificate has expired");
    ca.renew(expired.directory(), Duration.ofDays(1));
    expired.reload();
    ping(client(alice));
  }

  @Test
  void clientChecksTheRoleOfTheServer() throws IOException {
    serve(alice);
    assertRefused(alice, ErrorCode.UNAVAILABLE, "it is client 'alice', not a master");
  }

  @Test
  void revocationEndsOpenConnectionsAndRefusesNewOnes() {
    handler =
        request -> {
          resources.add(() -> request.reply(PING));
          revoke(master, "alice");
        };
    AshlarException e = assertThrows(AshlarException.class, () -> ping(client(alice)));
    assertTrue(e.getMessage().contains("is revoked"), e.getMessage());
    assertRefused(alice, ErrorCode.PERMISSION, "client 'alice' is revoked");
  }

  @Test
  void clientRefusesARevokedServer() {
    revoke(alice, "m1");
    assertRefused(alice, ErrorCode.UNAVAILABLE, "master 'm1' is revoked");
  }

  private static void revoke(Credentials at, String name) {
    at.peers().revoke(Map.of(name, Long.MAX_VALUE));
  }

  @Test
  void runningClientSwitchesToARenewedCertificateWithoutAFailure() throws Exception {
    RpcClient client = client(alice);
    ping(client);
    PeerIdentity renewed = ca.renew(alice.directory(), Duration.ofDays(9)).identity();
    assertNotEquals(renewed, callers.getLast());
    while (!callers.getLast().equals(renewed)) {
      ping(client);
    }
  }

  @Test
  void damagedFilesLeaveThePreviousCredentialsInUse() throws IOException {
    Files.writeString(dir.resolve("m1/cert.pem"), "half a file");
    master.reload();
    ping(client(alice));
    assertEquals(List.of(master.identity()), alice.peers().connected());
  }

  @Test
  void idleSocketsAreEvictedAndDoNotLockOutAClient() throws Exception {
    CountDownLatch evicted = new CountDownLatch(4);
    for (int i = 0; i < 6; i++) {
      Socket idle = own(new Socket(InetAddress.getLoopbackAddress(), port));
      Thread.startVirtualThread(
          new FutureTask<>(() -> {
            int end = idle.getInputStream().read();
            evicted.countDown();
            return end;
          }));
    }
    assertTrue(evicted.await(WAIT.toSeconds(), TimeUnit.SECONDS));
    ping(client(alice));
  }
}
