package dev.ashlar.master.server;

import dev.ashlar.master.backup.BackupSource;
import dev.ashlar.master.backup.RestoredDirectory;
import dev.ashlar.master.backup.ScratchDirectory;
import dev.ashlar.master.backup.ScratchStores;
import dev.ashlar.master.config.MasterConfig;
import dev.ashlar.master.config.MasterIdentity;
import dev.ashlar.master.leader.ClusterStatusBuilder;
import dev.ashlar.master.leader.Leader;
import dev.ashlar.master.leader.LeadershipMonitor;
import dev.ashlar.master.leader.content.Migrator;
import dev.ashlar.master.leader.metadata.Metadata;
import dev.ashlar.master.leader.metadata.StateApplier;
import dev.ashlar.master.raft.FatalHandler;
import dev.ashlar.master.raft.RaftSetup;
import dev.ashlar.master.raft.Replicator;
import dev.ashlar.master.raft.Replicator.Member;
import dev.ashlar.master.raft.replication.RatisReplicator;
import dev.ashlar.master.state.AppliedChanges;
import dev.ashlar.master.state.MetadataState;
import dev.ashlar.master.state.log.LogCommand;
import dev.ashlar.master.store.KeyValueStore;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.RealWorld;
import dev.ashlar.protocol.World;
import dev.ashlar.protocol.codec.RecordCodec;
import dev.ashlar.protocol.internal.job.ProgressMeter;
import dev.ashlar.protocol.internal.text.ShellWords;
import dev.ashlar.protocol.message.ClusterStatus;
import dev.ashlar.protocol.rpc.RpcSender;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import org.jspecify.annotations.Nullable;

/**
 * The components of a master that has started Raft, including the thread that follows its role and
 * runs the leader's duties.
 *
 * @param replicator owned and closed by this node
 */
record MasterNode(
    Replicator replicator,
    Metadata metadata,
    LeadershipMonitor leadership,
    ClusterStatusBuilder status,
    MasterAdministration administration,
    LongActions longActions,
    BackupSource backups)
    implements AutoCloseable {
  /**
   * @param identity must already belong to a Raft group
   */
  static MasterNode start(
      MasterConfig config,
      MasterIdentity identity,
      Map<String, String> raftAddresses,
      MasterClient others,
      RpcSender toServers,
      ProgressMeter progress,
      FatalHandler fatal)
      throws AshlarException {
    requireLog(config, identity);
    List<Member> members =
        identity.founders().stream().map(f -> new Member(f.name(), f.raftAddress())).toList();
    RaftSetup setup =
        new RaftSetup(
            config.name(),
            UUID.fromString(identity.group()),
            config.dir(),
            config.raftAddress(),
            members,
            raftAddresses,
            config.raft(),
            config.credentials(),
            progress);
    RestoredDirectory.install(setup);
    MetadataState state = new MetadataState();
    RatisReplicator replicator =
        RatisReplicator.start(
            setup,
            new StateApplier(state),
            () -> RecordCodec.encodeTagged(new LogCommand.Tick()),
            fatal);
    boolean done = false;
    try {
      MasterIdentity started = identity.withStarted();
      started.update(config.dir());
      MasterNode node =
          of(
              config,
              started,
              replicator,
              replicator.store(),
              others::introduce,
              others.sender(),
              toServers,
              new ScratchDirectory(config.dir(), replicator.store(), config.raft().mapSizeBytes()),
              RealWorld.INSTANCE,
              state.applied());
      done = true;
      return node;
    } finally {
      if (!done) {
        replicator.close();
      }
    }
  }

  /**
   * Creates a node on a running replicator and its store.
   *
   * @param replicator ownership passes to the node
   */
  static MasterNode of(
      MasterConfig config,
      MasterIdentity identity,
      Replicator replicator,
      KeyValueStore store,
      MasterAdministration.PeerClient others,
      RpcSender toMasters,
      RpcSender toServers,
      ScratchStores scratch,
      World world,
      @Nullable AppliedChanges applied) {
    Metadata metadata = new Metadata(replicator, store, world, applied);
    MasterAdministration administration = new MasterAdministration(config, metadata, others);
    Migrator migrator = new Migrator(metadata, administration::supportedLevel);
    return new MasterNode(
        replicator,
        metadata,
        new LeadershipMonitor(config, identity, metadata, toMasters, toServers, scratch, migrator),
        new ClusterStatusBuilder(config, metadata),
        administration,
        new LongActions(world, toMasters),
        new BackupSource(store));
  }

  /**
   * Rejects a directory that has lost its log, and with it its vote. The acknowledgement file must
   * exist too, or a truncated log would look complete.
   */
  private static void requireLog(MasterConfig config, MasterIdentity identity)
      throws AshlarException {
    Path log = config.dir().resolve("raft").resolve("log").resolve(identity.group());
    Path acknowledgementFile = RatisReplicator.acknowledgements(config.dir());
    boolean kept =
        !identity.hasAcknowledgementFile()
            || Files.isRegularFile(acknowledgementFile)
                && acknowledgementFile.toFile().length() > 0;
    if (identity.started() && (!kept || Files.notExists(log) || Files.isRegularFile(log))) {
      throw new AshlarException(
          ErrorCode.CORRUPT,
          (kept ? "The Raft log" : "The record of acknowledged entries")
              + " of master "
              + config.name()
              + " is missing from "
              + (kept ? log : acknowledgementFile)
              + ", so it cannot safely vote. Give it an empty directory and a new name, run "
              + ShellWords.command(
                  "ashlar masters replace %s NEW-NAME RAFT-ADDRESS CLIENT-ADDRESS", config.name())
              + " against a running master, and start it with --join");
    }
  }

  @Override
  public void close() {
    leadership.close();
    backups.close();
    replicator.close();
  }

  ClusterStatus currentStatus() {
    Leader leader = leadership.leader();
    return leader == null ? status.ofFollower() : leader.status();
  }
}
