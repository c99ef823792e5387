package dev.ashlar.master.leader;

import dev.ashlar.master.config.MasterConfig;
import dev.ashlar.master.leader.metadata.Metadata;
import dev.ashlar.master.placement.Topology;
import dev.ashlar.master.raft.Replicator;
import dev.ashlar.master.state.cluster.Roster;
import dev.ashlar.master.state.table.Rows.ServerRow;
import dev.ashlar.protocol.message.ChunkRequest;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.MonitorReply.Link;
import dev.ashlar.protocol.message.MonitorReply.Links;
import dev.ashlar.protocol.message.MonitorRequest;
import dev.ashlar.protocol.rpc.PortCheck;
import dev.ashlar.protocol.rpc.RpcReply;
import dev.ashlar.protocol.rpc.RpcSender;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;

/**
 * Tests one master's connections with the chunk servers and the other masters, in both directions:
 * it asks each to call back. The call back uses a new connection, because most firewalls spare
 * those that exist, which hides them from heartbeats but not from new clients. Thread-safe.
 */
public final class LinkSurvey {
  /** The longest that a survey takes. */
  static final Duration TIMEOUT = PortCheck.TIMEOUT.plusSeconds(1);

  private static final int MAX_CALLERS = 64;

  private final MasterConfig config;
  private final Metadata metadata;
  private final RpcSender toMasters;
  private final RpcSender toServers;

  /** The masters that have asked for a call back, and so run. Guarded by itself. */
  private final Set<String> callers = new HashSet<>();

  LinkSurvey(MasterConfig config, Metadata metadata, RpcSender toMasters, RpcSender toServers) {
    this.config = config;
    this.metadata = metadata;
    this.toMasters = toMasters;
    this.toServers = toServers;
  }

  /** Answers the survey of another master. Never blocks. */
  public CompletableFuture<MasterReply.Text> callBack(MonitorRequest.CallBack request) {
    synchronized (callers) {
      if (callers.size() < MAX_CALLERS) {
        callers.add(request.master());
      }
    }
    return PortCheck.callMaster(toMasters, request.address());
  }

  /** Returns the masters whose surveys have arrived since the last call. */
  Set<String> takeCallers() {
    synchronized (callers) {
      Set<String> taken = Set.copyOf(callers);
      callers.clear();
      return taken;
    }
  }

  /** The client addresses of the other members, by name. */
  Map<String, String> otherMasters() {
    Map<String, String> others = new TreeMap<>();
    for (Replicator.Member member : metadata.replicator().members()) {
      Roster.MasterRow row = metadata.read(t -> Roster.find(t, member.name()));
      if (row != null && !row.clientAddress().isEmpty() && !row.name().equals(config.name())) {
        others.put(row.name(), row.clientAddress());
      }
    }
    return others;
  }

  /** Starts a survey. It reads the store, but does not wait for the network. */
  public CompletableFuture<Links> run() {
    Topology topology = metadata.reload();
    String own = config.clientAddress();
    List<CompletableFuture<Link>> links = new ArrayList<>();
    for (ServerRow server : topology.servers().values()) {
      if (!topology.lifecycle().serverRemoved(server.server(), server.startedMs())) {
        var reply =
            toServers.send(server.address(), new ChunkRequest.CallMaster(own), null, TIMEOUT);
        links.add(link(false, server.server(), server.address(), reply));
      }
    }
    otherMasters()
        .forEach((name, address) -> {
          var request = new MonitorRequest.CallBack(config.name(), own);
          links.add(link(true, name, address, toMasters.send(address, request, null, TIMEOUT)));
        });
    boolean fit = metadata.replicator().slowDisk() == null && metadata.storeFull().isEmpty();
    return CompletableFuture.allOf(links.toArray(CompletableFuture<?>[]::new))
        .thenApply(_ ->
            new Links(
                config.name(), own, fit, links.stream().map(CompletableFuture::join).toList()));
  }

  private static CompletableFuture<Link> link(
      boolean isMaster, String name, String address, CompletableFuture<RpcReply> answer) {
    return answer.handle((reply, failure) -> {
      if (reply == null) {
        return new Link(isMaster, name, address, false, PortCheck.silence(failure), "");
      }
      try (reply) {
        String incoming = reply.message() instanceof MasterReply.Text text ? text.text() : "";
        return new Link(isMaster, name, address, true, "", incoming);
      }
    });
  }
}
