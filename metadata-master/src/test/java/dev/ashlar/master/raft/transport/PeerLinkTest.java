package dev.ashlar.master.raft.transport;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.io.UncheckedIOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.net.SocketTimeoutException;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;
import org.apache.ratis.proto.RaftProtos.TermIndexProto;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** The Raft port's own protocol, over real sockets. */
@Timeout(60)
final class PeerLinkTest {
  private static final Duration PATIENCE = Duration.ofSeconds(30);
  private static final TermIndexProto QUESTION = TermIndexProto.newBuilder().setTerm(7).build();

  private int port;
  private PeerServer server;

  @BeforeEach
  void listen() throws IOException {
    try (ServerSocket free = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
      port = free.getLocalPort();
    }
    server = start(question -> TermIndexProto.parseFrom(question.body()));
  }

  private PeerServer start(PeerServer.Handler answers) throws IOException {
    PeerServer made =
        new PeerServer(
            "m1", new InetSocketAddress(InetAddress.getLoopbackAddress(), port), answers, null);
    made.start();
    return made;
  }

  @AfterEach
  void close() throws IOException {
    server.close();
  }

  private PeerLink link() {
    return new PeerLink("m1", "127.0.0.1:" + port, null);
  }

  @Test
  void requestIsAnswered() throws Exception {
    try (PeerLink link = link()) {
      for (int i = 0; i < 3; i++) {
        assertArrayEquals(QUESTION.toByteArray(), link.call(PeerMessage.VOTE, QUESTION, PATIENCE));
      }
    }
  }

  @Test
  void restartedMasterIsReachedOnANewConnection() throws Exception {
    try (PeerLink link = link()) {
      byte[] first = link.call(PeerMessage.VOTE, QUESTION, PATIENCE);
      server.close();
      server = start(question -> TermIndexProto.parseFrom(question.body()));
      assertArrayEquals(first, link.call(PeerMessage.VOTE, QUESTION, PATIENCE));
    }
  }

  @Test
  void refusalHasAReasonAndIsNotRetried() throws Exception {
    AtomicInteger asked = new AtomicInteger();
    server.close();
    server =
        start(question -> {
          asked.incrementAndGet();
          throw new IOException("not now");
        });
    try (PeerLink link = link()) {
      for (int i = 1; i <= 2; i++) {
        IOException e =
            assertThrows(IOException.class, () -> link.call(PeerMessage.VOTE, QUESTION, PATIENCE));
        assertTrue(String.valueOf(e.getMessage()).contains("not now"), e.toString());
        assertEquals(i, asked.get());
      }
    }
  }

  @Test
  void unansweredRequestTimesOut() throws Exception {
    endsAnUnanswered(Duration.ZERO, PeerLink::abortExpired);
  }

  @Test
  void abandonedRequestEndsAtOnce() throws Exception {
    endsAnUnanswered(Duration.ofDays(1), PeerLink::abortAll);
  }

  private void endsAnUnanswered(Duration timeout, Consumer<PeerLink> end) throws Exception {
    CompletableFuture<Void> reached = new CompletableFuture<>();
    CompletableFuture<Void> never = new CompletableFuture<>();
    AtomicInteger asked = new AtomicInteger();
    server.close();
    server =
        start(question -> {
          if (asked.incrementAndGet() > 1) {
            reached.complete(null);
            never.join();
          }
          return QUESTION;
        });
    try (PeerLink link = link()) {
      link.call(PeerMessage.VOTE, QUESTION, PATIENCE); // leaves a reusable connection
      CompletableFuture<byte[]> answer =
          CompletableFuture.supplyAsync(() -> {
            try {
              return link.call(PeerMessage.VOTE, QUESTION, timeout);
            } catch (IOException e) {
              throw new UncheckedIOException(e);
            }
          });
      reached.get(30, TimeUnit.SECONDS);
      end.accept(link);
      assertThrows(ExecutionException.class, () -> answer.get(30, TimeUnit.SECONDS));
    } finally {
      never.complete(null);
    }
  }

  @Test
  void anotherVersionIsRefusedWithAClearError() throws Exception {
    server.close();
    try (ServerSocket later = new ServerSocket(port, 1, InetAddress.getLoopbackAddress());
        PeerLink link = link()) {
      CompletableFuture<Void> greeted =
          CompletableFuture.runAsync(() -> {
            try (Socket socket = later.accept()) {
              new DataOutputStream(socket.getOutputStream())
                  .write(new byte[] {'A', 'S', 'H', 'R', 0, 9});
              var _ = socket.getInputStream().readAllBytes();
            } catch (IOException e) {
              throw new UncheckedIOException(e);
            }
          });
      IOException e =
          assertThrows(IOException.class, () -> link.call(PeerMessage.VOTE, QUESTION, PATIENCE));
      assertTrue(String.valueOf(e.getMessage()).contains("version 9"), e.toString());
      greeted.get(30, TimeUnit.SECONDS);
    }
  }

  /** Ratis threads would take an interrupt for a shutdown, and be restarted after each timeout. */
  @Test
  void timeoutIsNotReportedAsAnInterrupt() throws Exception {
    try (ServerSocket hangs = new ServerSocket(0, 1, InetAddress.getLoopbackAddress());
        PeerLink silent = new PeerLink("m2", "127.0.0.1:" + hangs.getLocalPort(), null)) {
      IOException e =
          assertThrows(IOException.class, () -> silent.call(PeerMessage.VOTE, QUESTION, PATIENCE));
      assertFalse(e instanceof InterruptedIOException, e::toString);
      assertInstanceOf(SocketTimeoutException.class, e.getCause());
    }
  }

  @Test
  void garbageAndWrongLengthsCloseOnlyTheirConnection() throws Exception {
    byte[][] sent = {
      "GET / HTTP/1.1\r\n\r\n".getBytes(US_ASCII),
      {'A', 'S', 'H', 'R', 0, 1, 0x7F, -1, -1, -1, 1},
      {'A', 'S', 'H', 'R', 0, 1, 0, 0, 0, 0, 1},
    };
    for (byte[] bytes : sent) {
      try (Socket socket = new Socket(InetAddress.getLoopbackAddress(), port)) {
        socket.getOutputStream().write(bytes);
        DataInputStream in = new DataInputStream(socket.getInputStream());
        assertEquals(6, in.readNBytes(6).length, "the server greets");
        assertEquals(-1, in.read(), "and ends the connection");
      }
    }
    try (PeerLink link = link()) {
      assertArrayEquals(QUESTION.toByteArray(), link.call(PeerMessage.VOTE, QUESTION, PATIENCE));
    }
  }
}
