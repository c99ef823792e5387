package dev.ashlar.replication.site;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.transfer.Change;
import dev.ashlar.client.transfer.Replica;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.World;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.internal.names.CopyHolds;
import dev.ashlar.protocol.message.ClusterStatus;
import dev.ashlar.protocol.message.CommandChannel;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.ReplicaState;
import dev.ashlar.protocol.message.SiteJob;
import dev.ashlar.protocol.message.SiteJob.Member;
import dev.ashlar.protocol.message.TreeCommand;
import dev.ashlar.protocol.message.TreeReply;
import dev.ashlar.replication.DirectoryReplica;
import dev.ashlar.replication.directory.CopySettings;
import dev.ashlar.replication.job.JobNotes;
import dev.ashlar.replication.job.ReplicationJob;
import dev.ashlar.volume.catalog.VolumeRef;
import dev.ashlar.volume.lifecycle.VolumeService;
import dev.ashlar.volume.replica.VolumeReplica;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.function.Consumer;

/**
 * The access to one of the two clusters of a replication job: to its directories, its volumes and
 * its job records. A <i>record</i> has the scope of a job, the role of this site, and the snapshots
 * of the last complete transfer.
 */
public final class SiteAccess {
  private static final Duration IO_TIMEOUT = Duration.ofSeconds(30);

  final AshlarFileSystem fs;
  final World world;
  final VolumeService volumes;
  final long cluster;

  /** Names the cluster for people. */
  final String address;

  private final Consumer<String> notices;

  /**
   * @param process describes this process to others while it writes a volume
   */
  public SiteAccess(AshlarFileSystem fs, World world, String process, Consumer<String> notices)
      throws AshlarException {
    this.fs = fs;
    this.world = world;
    this.notices = notices;
    ClusterStatus status = fs.admin().status();
    cluster = status.cluster();
    address =
        status.masters().stream().map(ClusterStatus.Master::clientAddress).findFirst().orElse("?");
    volumes = volumes(fs, world, process);
  }

  public static VolumeService volumes(AshlarFileSystem fs, World world, String process) {
    return new VolumeService(fs, world, process, IO_TIMEOUT);
  }

  static boolean isVolume(String name) {
    return !name.startsWith("/");
  }

  /**
   * @param name the path of a directory, or the name of a volume
   */
  Replica replica(String name) {
    return isVolume(name)
        ? new VolumeReplica(volumes, new VolumeRef(name, ""), notices)
        : new DirectoryReplica(fs, world, name, notices);
  }

  /** This site's side of a member, which is the same in every job that has it. */
  public ReplicationJob.Side side(String name) {
    return new ReplicationJob.Side(
        replica(name), CopyHolds.jobId(cluster, name), name + " at " + address);
  }

  public Optional<SiteJob> find(String name) throws AshlarException {
    return fs.snapshots().siteJobs().stream().filter(job -> job.name().equals(name)).findFirst();
  }

  SiteJob require(String name) throws AshlarException {
    return find(name)
        .orElseThrow(() ->
            new AshlarException(
                ErrorCode.NOT_FOUND,
                address + " has no job '" + name + "': see 'ashlar replication list'"));
  }

  /** Fails with CONFLICT if the stored record has changed since this one was read. */
  SiteJob store(SiteJob job) throws AshlarException {
    submit(new TreeCommand.PutSiteJob(job));
    return job.revised();
  }

  void submit(TreeCommand command) throws AshlarException {
    var _ = channel().submit(command, MasterReply.Done.class);
  }

  CommandChannel channel() throws AshlarException {
    return fs.internal().commandChannel();
  }

  /** The role of each directory and volume that is no ordinary source, by its name. */
  Map<String, ReplicaState> roles() throws AshlarException {
    Map<String, ReplicaState> roles = new TreeMap<>();
    for (ReplicaState state : fs.snapshots().replicas(0, "")) {
      if (state.role() != ReplicaState.Role.SOURCE) {
        roles.put(state.name(), state);
      }
    }
    return roles;
  }

  /** The volumes that a job has sent here, whether or not a complete round has them. */
  Map<String, ReplicaState> volumesFrom(SiteAccess source, SiteJob job) throws AshlarException {
    Map<String, ReplicaState> copies = roles();
    copies
        .values()
        .removeIf(state ->
            state.role() != ReplicaState.Role.COPY
                || !isVolume(state.name())
                || !job.covers(state)
                || (job.member(state.name()).isEmpty()
                    && !state
                        .peer()
                        .equals(JobNotes.shortened(source.side(state.name()).title()))));
    return copies;
  }

  /** The names of the volumes that a job covers. */
  public List<String> volumesIn(SiteJob job) throws AshlarException {
    return volumesIn(volumes, job);
  }

  public static List<String> volumesIn(VolumeService volumes, SiteJob job) throws AshlarException {
    SiteJob.Scope scope = job.scope();
    List<String> names = new ArrayList<>();
    if (scope.volumes()) {
      for (VolumeRef name : volumes.names(scope.prefix())) {
        if (!name.isSnapshot() && DrillVolumes.cloneIdentity(volumes, job, name).isEmpty()) {
          names.add(name.volume());
        }
      }
    }
    return names;
  }

  /** Keeps the snapshot of a round while later rounds are incomplete. */
  void hold(Member member) throws IOException {
    protector(member).hold(point(member), CopyHolds.SITE, "", null);
  }

  void release(List<Member> members) throws IOException {
    for (Member member : members) {
      try {
        protector(member).release(point(member), CopyHolds.SITE);
      } catch (AshlarException e) {
        if (e.code() != ErrorCode.NOT_FOUND) { // the volume was removed
          throw e;
        }
      }
    }
  }

  /** Also ends the holds that a killed process has left on the snapshots of incomplete rounds. */
  void releaseOthers(Member kept) throws IOException {
    releaseAllBut(kept.name(), kept.round());
  }

  void releaseAll(String name) throws IOException {
    var _ = Calls.attempt(() -> releaseAllBut(name, ""), ErrorCode.NOT_FOUND);
  }

  private void releaseAllBut(String name, String kept) throws IOException {
    Replica.Protector protector = replica(name).protector();
    for (Map.Entry<String, TreeReply.Protection> each : protector.protections().entrySet()) {
      if (!each.getKey().equals(kept) && each.getValue().holders().contains(CopyHolds.SITE)) {
        protector.release(new Replica.Point(each.getKey(), 0, 0), CopyHolds.SITE);
      }
    }
  }

  private Replica.Protector protector(Member member) throws IOException {
    return replica(member.name()).protector();
  }

  private static Replica.Point point(Member member) {
    return new Replica.Point(member.round(), 0, 0);
  }

  /** Gives the copy of a volume its snapshot schedule. A directory's round has done that. */
  void copySchedule(String name, SiteAccess to, String copy) throws IOException {
    if (isVolume(name)) {
      CopySettings.copySchedule(fs, name, to.fs, copy);
    }
  }

  /** Replicates a member from this site to another, where it is named {@code copy}. */
  ReplicationJob member(
      String name,
      SiteAccess to,
      String copy,
      Consumer<Change> progress,
      Consumer<String> messages) {
    return new ReplicationJob(world, side(name), to.side(copy), progress, messages);
  }
}
