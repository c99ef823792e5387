package dev.ashlar.cluster;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpServer;
import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.protocol.message.AlertReply;
import dev.ashlar.protocol.message.AlertRequest;
import dev.ashlar.protocol.message.ChunkRequest;
import dev.ashlar.protocol.message.Message;
import dev.ashlar.protocol.rpc.Role;
import dev.ashlar.protocol.rpc.RpcClient;
import dev.ashlar.protocol.rpc.RpcReply;
import dev.ashlar.torture.Await;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** A webhook and the history, while the processes of a real cluster are killed. */
@Tag("slow")
class NotificationTest {
  private static final Duration LIMIT = Duration.ofMinutes(3);
  private static final Pattern CHANGE =
      Pattern.compile(
          "\"kind\":\"(\\w+)\",\"severity\":\"\\w+\",\"code\":\"(\\w+)\",\"subject\":\"([^\"]*)");

  private final List<String> received = new CopyOnWriteArrayList<>();
  private final AtomicInteger refusals = new AtomicInteger();

  private void accept(HttpExchange exchange) throws IOException {
    try (exchange) {
      String body = new String(exchange.getRequestBody().readAllBytes(), UTF_8);
      boolean refused = refusals.getAndDecrement() > 0;
      if (!refused) {
        CHANGE
            .matcher(body)
            .results()
            .forEach(m -> received.add((m.group(1) + " " + m.group(2) + " " + m.group(3)).strip()));
      }
      exchange.sendResponseHeaders(refused ? 503 : 204, -1);
    }
  }

  private void await(String change) {
    Await.until(change, LIMIT, () -> received.contains(change));
  }

  /** A message is repeated if its sender or all masters die before the delivery is stored. */
  private static void awaitStoredDelivery(LocalCluster cluster) {
    Await.until(
        "the leader to store the delivery",
        LIMIT,
        () ->
            cluster
                .run("notify", "list")
                .out()
                .lines()
                .anyMatch(line -> line.matches(".* 0 +ok *")));
  }

  private static int told(RpcClient client, String address, Message request) throws IOException {
    try (RpcReply reply = client.call(address, request, LIMIT)) {
      return ((AlertReply.Told) reply.message()).targets().length;
    }
  }

  @Test
  void eachChangeArrivesOnce() throws IOException {
    HttpServer hook =
        HttpServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 0);
    hook.createContext("/", this::accept);
    hook.start();
    try (LocalCluster cluster = LocalCluster.start(3, 4, "rs-2-1");
        AshlarFileSystem fs = cluster.connect();
        RpcClient toMasters = new RpcClient("test", Role.MASTER, null);
        RpcClient toServers = new RpcClient("test", Role.CHUNK_SERVER, null)) {
      String sender =
          fs.admin().inventory().servers().stream()
              .filter(server -> server.name().equals("server-2"))
              .findAny()
              .orElseThrow()
              .address();
      String master = cluster.address().split(",", -1)[0];
      assertEquals(0, told(toMasters, master, new AlertRequest.GetMasterTold(1)));
      cluster
          .run(
              "notify",
              "add",
              "--webhook",
              "http://127.0.0.1:" + hook.getAddress().getPort() + "/secret")
          .mustSucceed();
      assertFalse(cluster.run("notify", "list").mustSucceed().out().contains("secret"));
      cluster.run("notify", "test").mustSucceed();
      refusals.set(1);
      assertEquals(1, cluster.run("notify", "test", "1").exit());
      cluster.run("mkdir", "/projects").mustSucceed();
      cluster.run("quota", "set", "/projects", "--files", "10").mustSucceed();

      assertEquals(1, cluster.run("masters", "transfer", "nobody").exit());
      String follower = cluster.leader().equals("master-1") ? "master-2" : "master-1";
      cluster.run("masters", "transfer", follower).mustSucceed();

      refusals.set(1);
      cluster.kill("server-1");
      await("problem SERVER_DOWN server-1");
      awaitStoredDelivery(cluster);
      String leader = cluster.leader();
      cluster.kill(leader);
      await("problem MASTER_DOWN " + leader);
      awaitStoredDelivery(cluster);
      Stream.of("master-1", "master-2", "master-3").filter(cluster::runs).forEach(cluster::kill);
      await("problem NO_LEADER");
      Await.until(
          "the sender to know it",
          LIMIT,
          () -> told(toServers, sender, new ChunkRequest.GetServerTold(1)) == 1);
      cluster.up();
      await("recovery NO_LEADER");
      await("recovery SERVER_DOWN server-1");
      await("recovery MASTER_DOWN " + leader);
      assertEquals(received.stream().distinct().toList(), received);

      String events = cluster.run("events").mustSucceed().out();
      for (String text :
          List.of(
              "set the quota of /projects",
              "masters transfer " + follower,
              "Server server-1",
              "ERROR NO_LEADER",
              "configured notifications")) {
        assertTrue(events.contains(text), events);
      }
      assertFalse(events.contains("secret") || events.contains("nobody"), events);
      cluster.mustHaveMetNoBug();
    } finally {
      hook.stop(0);
    }
  }
}
