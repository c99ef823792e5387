package dev.ashlar.master.raft.transport;

import dev.ashlar.master.raft.lease.ReadLease;
import dev.ashlar.protocol.security.Credentials;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.Map;
import org.apache.ratis.conf.Parameters;
import org.apache.ratis.rpc.RpcFactory;
import org.apache.ratis.rpc.RpcType;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.server.RaftServerRpc;
import org.apache.ratis.server.ServerFactory;
import org.apache.ratis.server.leader.FollowerInfo;
import org.apache.ratis.server.leader.LeaderState;
import org.apache.ratis.server.leader.LogAppender;
import org.jspecify.annotations.Nullable;

/** Plugs {@link PeerRpc} into Ratis, which instantiates this class by name. */
public final class PeerRpcType implements RpcType {
  private static final String SELF = "self";

  /** Called by Ratis through reflection. */
  public PeerRpcType() {}

  /**
   * The local master and its listening address.
   *
   * @param others see {@code RaftSetup#addresses}
   */
  public record Self(
      String name,
      InetSocketAddress address,
      Map<String, String> others,
      Duration electionTimeout,
      ReadLease lease,
      @Nullable Credentials credentials) {}

  /** Returns the parameters that Ratis passes to {@link #newFactory}. */
  public static Parameters of(Self self) {
    Parameters parameters = new Parameters();
    parameters.put(SELF, self, Self.class);
    return parameters;
  }

  @Override
  public String name() {
    return PeerRpcType.class.getName();
  }

  @Override
  public RpcFactory newFactory(Parameters parameters) {
    return new Factory(this, parameters.getNonNull(SELF, Self.class));
  }

  private record Factory(PeerRpcType type, Self self) implements ServerFactory {
    @Override
    public RaftServerRpc newRaftServerRpc(RaftServer server) {
      try {
        return new PeerRpc(server, type, self);
      } catch (IOException e) {
        throw new UncheckedIOException("Cannot create a socket for the Raft port", e);
      }
    }

    @Override
    public LogAppender newLogAppender(
        RaftServer.Division server, LeaderState state, FollowerInfo follower) {
      LogAppender appender = LogAppender.newLogAppenderDefault(server, state, follower);
      ((PeerRpc) server.getRaftServer().getServerRpc()).registerAppender(appender);
      return appender;
    }

    @Override
    public RpcType getRpcType() {
      return type;
    }
  }
}
