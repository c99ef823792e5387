package dev.ashlar.master.server;

import dev.ashlar.master.raft.LogApplier;
import dev.ashlar.master.raft.Replicator;
import dev.ashlar.master.state.LogCommand;
import dev.ashlar.master.state.MetadataState;
import dev.ashlar.master.store.KeyValueStore;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.World;
import dev.ashlar.protocol.message.MasterReply.Introduced;
import dev.ashlar.protocol.message.RecordCodec;
import dev.ashlar.protocol.rpc.RpcHandler;
import dev.ashlar.protocol.rpc.RpcSender;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * A master whose replicator, store, network and {@link World} are supplied by the caller, as in the
 * simulation. Its request handling and leader logic are those of a real master.
 */
public final class EmbeddedMaster implements AutoCloseable {
  private final MasterConfig config;
  private final World world;
  private final MasterIdentity identity;
  private final RequestPools pools;
  private final MasterRequestHandler requestHandler;
  private volatile @Nullable MasterNode node;

  /** Creates a master that answers requests as one that is still starting. */
  public EmbeddedMaster(MasterConfig config, World world) {
    this.config = config;
    this.world = world;
    pools = RequestPools.of(config.name(), world);
    identity = new MasterIdentity(config.name(), 1, "embedded", List.of(), true, true);
    requestHandler =
        new MasterRequestHandler(config, pools, new IdentityService(identity), () -> node);
  }

  /**
   * Joins the Raft group. May be called only once.
   *
   * @param replicator ownership passes to this master
   * @param store the store that the replicator applies to; the caller closes it
   */
  public void begin(Replicator replicator, KeyValueStore store, RpcSender network) {
    node =
        MasterNode.of(
            config,
            identity,
            replicator,
            store,
            EmbeddedMaster::noPeers,
            network,
            network,
            world,
            null);
  }

  private static Introduced noPeers(String address, long incarnation) throws AshlarException {
    throw new AshlarException(
        ErrorCode.UNAVAILABLE,
        "The masters of this cluster are given, there is none at " + address);
  }

  /** Returns the applier that connects a replicated log to this state machine. */
  public static LogApplier applier(MetadataState state) {
    return new StateApplier(state);
  }

  /** Returns an encoded command that only advances the time. */
  public static byte[] tick() {
    return RecordCodec.encodeTagged(new LogCommand.Tick());
  }

  public RpcHandler handler() {
    return requestHandler;
  }

  /** Whether this master is the leader and ready to serve. */
  public boolean leads() {
    MasterNode n = node;
    return n != null && n.leadership().leader() != null;
  }

  @Override
  public void close() {
    pools.close();
    MasterNode n = node;
    if (n != null) {
      n.close();
    }
  }
}
