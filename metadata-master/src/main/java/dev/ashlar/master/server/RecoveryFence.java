package dev.ashlar.master.server;

import dev.ashlar.linux.AtomicFile;
import dev.ashlar.master.backup.KeptDirectory;
import dev.ashlar.master.config.MasterConfig;
import dev.ashlar.master.config.MasterIdentity;
import dev.ashlar.master.leader.Leader;
import dev.ashlar.master.placement.Topology;
import dev.ashlar.master.raft.Replicator;
import dev.ashlar.master.state.cluster.HistoryTable;
import dev.ashlar.master.state.cluster.HistoryTable.Stamp;
import dev.ashlar.master.state.cluster.Roster;
import dev.ashlar.master.store.Applied;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.RealWorld;
import dev.ashlar.protocol.internal.concurrent.Deadline;
import dev.ashlar.protocol.message.ChunkReply;
import dev.ashlar.protocol.message.ChunkRequest;
import dev.ashlar.protocol.message.Command;
import dev.ashlar.protocol.message.MasterRequest;
import dev.ashlar.protocol.message.MasterRequest.DiskReport;
import dev.ashlar.protocol.message.Message;
import dev.ashlar.protocol.message.RecoveryReply.MasterPosition;
import dev.ashlar.protocol.message.RecoveryRequest;
import dev.ashlar.protocol.rpc.RpcReply;
import dev.ashlar.protocol.rpc.RpcSender;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Stops a master for good once its cluster has been recovered without it. The evidence is a disk's
 * stamp, or a master, that has another Raft group and a later timeline. Thread-safe.
 *
 * <p>A master asks the chunk servers and the other masters before it serves its first request. It
 * examines each heartbeat before the leader does. To end a partition too, it keeps asking while it
 * has no leader, and a leader keeps asking the servers and members that are silent.
 */
public final class RecoveryFence {
  static final Duration INTERVAL = Duration.ofSeconds(5);

  private static final Logger LOG = LoggerFactory.getLogger(RecoveryFence.class);
  private static final Duration TIMEOUT = Duration.ofSeconds(2);

  /** After a power cut, the disks that know of a recovery may open later than the masters. */
  private static final Duration DISK_WAIT = Duration.ofSeconds(20);

  private static final Duration ACCEPT_WAIT = Duration.ofMinutes(2);

  /** An empty file that keeps the master from starting again. */
  private static final String FILE = "superseded";

  private final MasterConfig config;
  private final long group;
  private final MasterNode node;
  private final RpcSender toMasters;
  private final RpcSender toServers;
  private final Consumer<AshlarException> stop;
  private final Deadline acceptWait;
  private final Deadline startWait = new Deadline(RealWorld.INSTANCE, DISK_WAIT);
  private final Set<String> heardServers = ConcurrentHashMap.newKeySet();
  private final AtomicReference<@Nullable AshlarException> superseded = new AtomicReference<>();

  private volatile boolean hasSeenDisk;

  /**
   * @param acceptFollows whether clients should wait instead of finding the cluster read-only
   * @param stop is called once, on any thread
   */
  RecoveryFence(
      MasterConfig config,
      MasterIdentity identity,
      MasterNode node,
      RpcSender toMasters,
      RpcSender toServers,
      boolean acceptFollows,
      Consumer<AshlarException> stop) {
    acceptWait = new Deadline(RealWorld.INSTANCE, acceptFollows ? ACCEPT_WAIT : Duration.ZERO);
    this.config = config;
    group = identity.groupHash();
    this.node = node;
    this.toMasters = toMasters;
    this.toServers = toServers;
    this.stop = stop;
  }

  /** Why the master of a directory must not run; empty if it may. */
  public static String refusal(Path dir) {
    return Files.exists(dir.resolve(FILE)) ? message(dir) : "";
  }

  private static String message(Path dir) {
    return "The cluster was recovered without the master in %s, which must never run again. To rejoin, run 'ashlar invite NAME | ssh NAME ashlar join -' on the recovered host, where NAME is this host. A master that was set up by hand needs a new name, an empty directory and --join. In a cluster of 'ashlar up', delete that directory and run 'ashlar up --processes'"
        .formatted(dir);
  }

  /** Empties a superseded directory for a new master. A sibling keeps the content. */
  static void setAside(Path dir) throws IOException {
    if (!refusal(dir).isEmpty()) {
      LOG.warn(
          "The cluster was recovered without {}, which is now in {}", dir, KeptDirectory.keep(dir));
    }
  }

  MasterPosition position() {
    Applied last = node.replicator().lastLogged();
    return node.metadata()
        .read(tables -> {
          HistoryTable.RecoveryRow row = new HistoryTable(tables).recovery();
          return new MasterPosition(
              tables.cluster().cluster(),
              group,
              row.firstChunk(),
              last.term(),
              last.index(),
              row.restored());
        });
  }

  /** Must precede every request. A superseded master looks like one that does not run. */
  void admit(MasterRequest request) throws AshlarException {
    if (request instanceof MasterRequest.Heartbeat heartbeat) {
      if (node.metadata().topology().servers().containsKey(heartbeat.server())) {
        heardServers.add(heartbeat.server());
      }
      examine(heartbeat.disks());
    }
    AshlarException known = superseded.get();
    if (known != null) {
      throw new AshlarException(ErrorCode.UNAVAILABLE, String.valueOf(known.getMessage()));
    }
    if (isWrite(request) && !acceptWait.expired() && isReadOnly()) {
      throw new AshlarException(ErrorCode.RETRY, "The cluster is being recovered");
    }
    if (!hasSeenDisk && isWrite(request) && !startWait.expired()) {
      throw new AshlarException(
          ErrorCode.RETRY, "Master " + config.name() + " has just started, and waits for a disk");
    }
  }

  private boolean isReadOnly() {
    Leader leader = node.leadership().leader();
    return position().restored() || (leader != null && leader.rollback().held());
  }

  private static boolean isWrite(MasterRequest request) {
    return request instanceof MasterRequest.Submit submit
        && !(submit.command() instanceof Command.OpenSession
            || submit.command() instanceof Command.CloseSession);
  }

  /** Asks everybody who may know of a recovery, and returns the pause before the next round. */
  Duration round(boolean first) {
    Replicator raft = node.replicator();
    boolean asksAll = first || raft.leader().isEmpty();
    Set<String> heard = Set.copyOf(heardServers);
    heardServers.clear();
    if (superseded.get() != null || !(asksAll || raft.isLeader())) {
      return INTERVAL;
    }
    List<CompletableFuture<Optional<Message>>> answers = new ArrayList<>();
    Topology topology = node.metadata().read(Topology::load);
    if (topology.disks().isEmpty()) {
      hasSeenDisk = true; // a new cluster has nothing to wait for
    }
    topology.servers().values().stream()
        .filter(server -> asksAll || !heard.contains(server.server()))
        .filter(server -> !topology.lifecycle().server(server.server()).removed())
        .forEach(server ->
            answers.add(ask(toServers, server.address(), new ChunkRequest.GetServerState())));
    Set<String> masters = new TreeSet<>();
    if (asksAll) {
      config.others().forEach(peer -> masters.add(peer.clientAddress()));
    }
    node.metadata().read(Roster::all).stream()
        .filter(row -> !row.retired() && (asksAll || !raft.reachable().contains(row.name())))
        .forEach(row -> masters.add(row.clientAddress()));
    masters.remove(config.clientAddress());
    masters.forEach(
        address -> answers.add(ask(toMasters, address, new RecoveryRequest.GetMasterPosition())));
    for (CompletableFuture<Optional<Message>> answer : answers) {
      Message message = answer.join().orElse(null); // the sender enforces the timeout
      if (message instanceof ChunkReply.ServerState server) {
        examine(server.disks());
      } else if (message instanceof MasterPosition other && !other.restored()) {
        examine(other.cluster(), other.group(), other.timeline());
      }
    }
    return INTERVAL;
  }

  private static CompletableFuture<Optional<Message>> ask(
      RpcSender sender, String address, Message request) {
    return sender
        .send(address, request, null, TIMEOUT)
        .handle((reply, _) -> {
          try (reply) {
            return Optional.ofNullable(reply).map(RpcReply::message);
          }
        });
  }

  private void examine(List<DiskReport> disks) {
    for (DiskReport disk : disks) {
      MasterRequest.DiskHistory history = disk.history();
      // A standby cannot tell the stamp of an earlier recovery from that of a later one.
      if (history != null && node.metadata().topology().cluster().cluster() != 0) {
        Stamp.parse(history.stamp())
            .ifPresent(stamp -> examine(history.cluster(), stamp.group(), stamp.timeline()));
      }
    }
    if (disks.stream().anyMatch(disk -> disk.state() != MasterRequest.DiskState.OPENING)) {
      hasSeenDisk = true;
    }
  }

  private void examine(long cluster, long otherGroup, long timeline) {
    if (otherGroup == 0 || otherGroup == group || timeline == 0) {
      return;
    }
    MasterPosition own = position();
    // Restored masters may go back on purpose. A standby has no metadata, and no cluster id.
    boolean isStandby = own.cluster() == 0 && config.join() && own.index() < 0;
    if ((own.cluster() == cluster || isStandby) && !own.restored() && timeline > own.timeline()) {
      supersede();
    }
  }

  private synchronized void supersede() {
    if (superseded.get() != null) {
      return;
    }
    try {
      AtomicFile.replace(config.dir().resolve(FILE), new byte[0]);
    } catch (IOException e) {
      LOG.warn("Cannot mark {} as superseded: {}", config.dir(), e.toString());
    }
    AshlarException reason = new AshlarException(ErrorCode.INVALID, message(config.dir()));
    superseded.set(reason);
    stop.accept(reason);
  }
}
