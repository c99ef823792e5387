package dev.ashlar.protocol.message;

import dev.ashlar.protocol.message.ReplicaState.Role;
import java.util.List;
import java.util.Optional;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * A replication job for several directories and volumes, as the masters of one of its two sites
 * store it. Fields may only be appended.
 *
 * @param revision counts the changes of this record; 0 before it is stored
 * @param role of this site
 * @param term grows with each promotion and handover. Of two sites in use, the higher term wins
 * @param peerCluster the id of the other cluster
 * @param peer names the other site for people
 * @param takenMs the moment of the last complete round, by the clock of its source; or 0
 * @param members the snapshots that make up that round, and the copies at this site that have left
 *     the job
 * @param sharedKeys the ids of the S3 keys that the job has found or created at both sites
 * @param received whether a round has begun to write to this site since it was last in use. It ends
 *     when a promotion is complete
 */
public record SiteJob(
    String name,
    long revision,
    Role role,
    long term,
    long peerCluster,
    String peer,
    Settings settings,
    long takenMs,
    List<Member> members,
    List<String> sharedKeys,
    boolean received) {
  public static final Pattern NAME = Pattern.compile("\\w[\\w.-]{0,63}");

  /** The most directories and volumes of a job, which one log entry must freeze. */
  public static final int MAX_MEMBERS = 256;

  public static final int MAX_DIRECTORIES = 32;

  /**
   * What a job copies.
   *
   * @param volumes whether it copies the volumes whose names begin with the prefix
   * @param s3Keys whether it copies the S3 keys
   */
  public record Scope(List<String> directories, boolean volumes, String prefix, boolean s3Keys) {
    public boolean covers(String volume) {
      return volumes && volume.startsWith(prefix);
    }
  }

  /**
   * What the owner has chosen. All processes of a job go by the record. Null leaves the history of
   * each directory and volume as it is.
   *
   * @param everyMs the interval of the rounds, or 0
   */
  public record Settings(
      Scope scope,
      long everyMs,
      @Nullable Integer keep,
      @Nullable String retain,
      @Nullable Long lockMs,
      @Nullable Boolean withSnapshots) {
    public Settings(Scope scope, long everyMs) {
      this(scope, everyMs, null, null, null, null);
    }
  }

  /**
   * A directory or a volume in a round.
   *
   * @param directory its path; empty for a volume
   * @param volume its name; empty for a directory
   * @param round its snapshot. That of an unchanged volume is from an earlier round
   * @param takenMs when that snapshot was taken
   * @param leftMs when the job found that the source no longer has it; otherwise 0
   */
  public record Member(String directory, String volume, String round, long takenMs, long leftMs) {
    public boolean removed() {
      return leftMs != 0;
    }

    public Member leftAt(long wallMs) {
      return new Member(directory, volume, round, takenMs, wallMs);
    }

    /** The path of the directory, or the name of the volume. */
    public String name() {
      return directory + volume;
    }
  }

  public Scope scope() {
    return settings.scope;
  }

  public long everyMs() {
    return settings.everyMs;
  }

  /** Whether this site has stopped writing, and the other has not taken over yet. */
  public boolean isHandingOver() {
    return role == Role.COPY && !received && takenMs > 0;
  }

  /** Whether some members may not have returned to the last complete round yet. */
  public boolean isBeingPromoted() {
    return isInUse() && received;
  }

  /** Whether the last complete round has a directory or volume. */
  public boolean has(String directoryOrVolume) {
    return member(directoryOrVolume).filter(each -> !each.removed()).isPresent();
  }

  public boolean isInUse() {
    return !role.isReadOnly();
  }

  public Optional<Member> member(String directoryOrVolume) {
    return members.stream().filter(each -> each.name().equals(directoryOrVolume)).findFirst();
  }

  /** Whether a directory or volume is in the job's scope. */
  public boolean covers(ReplicaState side) {
    return side.volume().isEmpty()
        ? scope().directories.contains(side.directory())
        : scope().covers(side.volume());
  }

  /** The number of directories and volumes in the last complete round. */
  public long size() {
    return members.stream().filter(member -> !member.removed()).count();
  }

  /** The number of directories and volumes that an incomplete round has sent. */
  public long ahead(List<ReplicaState> sides) {
    return sides.stream()
        .filter(side -> covers(side) && side.role() == (isInUse() ? Role.SOURCE : Role.COPY))
        .filter(side ->
            !side.round().isEmpty()
                && member(side.name()).filter(each -> each.round.equals(side.round())).isEmpty())
        .count();
  }

  /** When a side was last known to be current. An unchanged volume is as current as its job. */
  public long takenMs(ReplicaState side) {
    return has(side.name()) ? Math.max(takenMs, side.takenMs()) : side.takenMs();
  }

  public SiteJob withRole(Role next, long nextTerm) {
    return new SiteJob(
        name,
        revision,
        next,
        nextTerm,
        peerCluster,
        peer,
        settings,
        takenMs,
        members,
        sharedKeys,
        received);
  }

  public SiteJob withPeer(long cluster, String address) {
    return new SiteJob(
        name,
        revision,
        role,
        term,
        cluster,
        address,
        settings,
        takenMs,
        members,
        sharedKeys,
        received);
  }

  public SiteJob withSettings(Settings next) {
    return new SiteJob(
        name,
        revision,
        role,
        term,
        peerCluster,
        peer,
        next,
        takenMs,
        members,
        sharedKeys,
        received);
  }

  public SiteJob withRound(long nextTakenMs, List<Member> nextMembers) {
    return new SiteJob(
        name,
        revision,
        role,
        term,
        peerCluster,
        peer,
        settings,
        nextTakenMs,
        nextMembers,
        sharedKeys,
        received);
  }

  public SiteJob withSharedKeys(List<String> ids) {
    return new SiteJob(
        name, revision, role, term, peerCluster, peer, settings, takenMs, members, ids, received);
  }

  public SiteJob withReceived(boolean next) {
    return new SiteJob(
        name,
        revision,
        role,
        term,
        peerCluster,
        peer,
        settings,
        takenMs,
        members,
        sharedKeys,
        next);
  }

  /** This record as it is stored. */
  public SiteJob revised() {
    return new SiteJob(
        name,
        revision + 1,
        role,
        term,
        peerCluster,
        peer,
        settings,
        takenMs,
        members,
        sharedKeys,
        received);
  }
}
