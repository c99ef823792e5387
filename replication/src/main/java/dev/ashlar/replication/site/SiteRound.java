package dev.ashlar.replication.site;

import dev.ashlar.client.Guard;
import dev.ashlar.client.transfer.Change;
import dev.ashlar.client.transfer.Replica;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.internal.concurrent.Retry;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.internal.text.ShellWords;
import dev.ashlar.protocol.internal.volume.VolumeFiles;
import dev.ashlar.protocol.message.CommandChannel;
import dev.ashlar.protocol.message.ExtentCommand;
import dev.ashlar.protocol.message.ReplicaState;
import dev.ashlar.protocol.message.ReplicaState.Role;
import dev.ashlar.protocol.message.SiteJob;
import dev.ashlar.protocol.message.SiteJob.Member;
import dev.ashlar.protocol.message.TreeCommand;
import dev.ashlar.replication.job.JobSettings;
import dev.ashlar.replication.job.Promotion;
import dev.ashlar.replication.job.ReplicationJob;
import dev.ashlar.replication.previous.PreviousRelease;
import dev.ashlar.volume.catalog.VolumeRef;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import java.util.stream.Gatherers;
import org.jspecify.annotations.Nullable;

/**
 * Runs one <i>round</i>, or transfer, of a replication job for a whole site. The job's
 * <i>members</i> are directories and volumes, and its <i>copy</i> is the cluster that receives
 * them. A round takes the snapshots of all members at one moment, and sends them one after the
 * other. It then marks itself as complete in the job's <i>record</i>, which the masters of the copy
 * store. For one thread.
 */
final class SiteRound {
  /**
   * How a round runs.
   *
   * @param force whether to replace changes of the copy, which safety snapshots then keep
   * @param thorough whether to wait for mounts with write-back, to send idle volumes too, and to
   *     finish the first transfers of new members
   */
  record Mode(JobSettings.Options options, boolean force, boolean thorough) {}

  /** Twice what an interrupted volume sends again, so that a first transfer always gets on. */
  private static final long MIN_TURN_BYTES = 128 << 20;

  /** Ends the turn of a first transfer, which the next round resumes. */
  private static final class TurnIsOver extends RuntimeException {
    private static final long serialVersionUID = 1L;
  }

  private final List<String> lacks = new ArrayList<>();
  private final Set<String> leftOut = new HashSet<>();
  private final SiteAccess from;
  private final SiteAccess to;
  private final SiteJob source;
  private final SiteJob copy;
  private final Mode mode;
  private final IdleVolumes idle;
  private final SiteReplication.Listener listener;

  /** See {@link SiteAccess#volumesFrom}; as of the start of the round. */
  private final Map<String, ReplicaState> arrived;

  SiteRound(
      SiteAccess from,
      SiteJob source,
      SiteAccess to,
      SiteJob copy,
      Mode mode,
      IdleVolumes idle,
      SiteReplication.Listener listener)
      throws AshlarException {
    arrived = to.volumesFrom(from, copy);
    this.from = from;
    this.source = source;
    this.to = to;
    this.copy = copy;
    this.mode = mode;
    this.idle = idle;
    this.listener = listener;
  }

  /** Returns the source's record with the new round. */
  SiteJob run() throws IOException {
    List<String> names = names();
    for (String name : names) {
      if (!mayStayOut(name)) {
        requireFreeName(name);
      }
    }
    idle.retain(names);
    Map<String, Member> members = new LinkedHashMap<>();
    for (String name : mode.thorough || mode.force ? List.<String>of() : names) {
      Member last = lastSent(name);
      if (last != null && mayBeSkipped(last) && idle.isIdle(from, last)) {
        members.put(name, last);
      }
    }
    long takenMs = from.world.wallMs();
    Map<String, Replica.Point> snapshots = takeSnapshots(names, members.keySet());
    if (!areIdle(members.values())) { // one was written just before the snapshots of the others
      remove(snapshots);
      members.clear();
      snapshots = takeSnapshots(names, Set.of());
    }
    send(snapshots, takenMs).forEach(member -> members.put(member.name(), member));
    return commit(takenMs, List.copyOf(members.values()));
  }

  /**
   * What the copy has of a volume. It may be from an incomplete round, which is then not in vain.
   */
  private @Nullable Member lastSent(String volume) throws IOException {
    ReplicaState state = arrived.get(volume);
    if (state == null || to.replica(volume).interrupted().isPresent()) {
      return null;
    }
    Member recorded = copy.member(volume).orElse(null);
    if (recorded != null && recorded.round().equals(state.round())) {
      return recorded;
    }
    return job(volume).isSettled(state.round()) && formerRounds(volume).isEmpty()
        ? new Member("", volume, state.round(), state.takenMs(), 0)
        : null;
  }

  private boolean mayStayOut(String name) {
    return !mode.thorough && !copy.has(name) && copy.takenMs() != 0;
  }

  /** Refuses to replace data that the other site has of its own. */
  private void requireFreeName(String name) throws IOException {
    Replica there = to.replica(name);
    if (!mode.force
        && !copy.has(name)
        && !arrived.containsKey(name)
        && there.hasContent()
        && there.interrupted().isEmpty()
        && job(name).newestCommon().isEmpty()) {
      throw new AshlarException(
          ErrorCode.NOT_EMPTY,
          "%s: the site at %s has other data under this name. Rename or remove it there, or replace it with %s, which keeps it in a snapshot"
              .formatted(
                  name,
                  to.address,
                  ShellWords.command("ashlar replication sync %s --force", source.name())));
    }
  }

  /** What the copy lacks after {@link #run}: new members that have failed, and object locks. */
  List<String> lacks() throws IOException {
    for (String directory : source.scope().directories()) {
      job(directory).missingLocks().forEach(lack -> lacks.add("in " + directory + " " + lack));
    }
    return lacks;
  }

  /** The origins of clones come before those, and the directories last. */
  private List<String> names() throws AshlarException {
    Map<String, ReplicaState> roles = from.roles();
    Set<String> names = new LinkedHashSet<>();
    List<String> volumes =
        from.volumesIn(source).stream().filter(name -> !isHistory(roles.get(name))).toList();
    for (String volume : volumes) {
      addWithOrigins(volume, volumes, new HashSet<>(), names);
    }
    if (names.size() > SiteJob.MAX_MEMBERS) {
      throw new AshlarException(
          ErrorCode.TOO_LARGE,
          "A job copies at most %d volumes, but %s has %d: divide them among jobs by --prefix"
              .formatted(SiteJob.MAX_MEMBERS, source.name(), names.size()));
    }
    for (String directory : source.scope().directories()) {
      if (!Calls.attempt(() -> from.fs.resolve(directory), ErrorCode.NOT_FOUND)) {
        throw new AshlarException(
            ErrorCode.NOT_FOUND,
            "%s has been moved or removed at %s. Move it back, or repeat %s without it"
                .formatted(
                    directory,
                    from.address,
                    ShellWords.command("ashlar replication add %s", source.name())));
      }
    }
    names.addAll(source.scope().directories());
    return List.copyOf(names);
  }

  /** Whether a volume had been removed at the other site while that was in use. */
  private boolean isHistory(@Nullable ReplicaState state) {
    return state != null
        && (state.role() == Role.COPY
            || (state.role() == Role.DEMOTED
                && source.member(state.name()).filter(Member::removed).isPresent()));
  }

  private void addWithOrigins(String volume, List<String> all, Set<String> seen, Set<String> names)
      throws AshlarException {
    if (seen.add(volume) && copy.member(volume).isEmpty()) {
      String parent = originOf(volume);
      if (all.contains(parent)) {
        addWithOrigins(parent, all, seen, names);
      }
    }
    names.add(volume);
  }

  /** The volume of which it is a clone, or an empty string. */
  private String originOf(String volume) throws AshlarException {
    String origin = from.volumes.info(new VolumeRef(volume, "")).origin();
    return origin == null ? "" : origin.split("@", 2)[0];
  }

  /** After a change of direction, each member needs a round that makes its other side a copy. */
  private boolean mayBeSkipped(Member last) throws IOException {
    return job(last.name()).isOwnRound(last.round())
        && from.replica(last.name()).snapshots().stream()
            .reduce((_, later) -> later)
            .filter(newest -> newest.name().equals(last.round()))
            .isPresent();
  }

  private boolean areIdle(Collection<Member> members) throws AshlarException {
    for (Member member : members) {
      if (!idle.isIdle(from, member)) {
        return false;
      }
    }
    return true;
  }

  private ReplicationJob job(String name) {
    return job(name, listener::progress);
  }

  private ReplicationJob job(String name, Consumer<Change> progress) {
    return from.member(name, to, name, progress, notice -> listener.notice(name + ": " + notice));
  }

  private Map<String, Replica.Point> takeSnapshots(List<String> names, Set<String> skipped)
      throws IOException {
    Map<String, String> rounds = new LinkedHashMap<>();
    List<TreeCommand.CreateSnapshot> directories = new ArrayList<>();
    List<ExtentCommand.Freeze.File> logs = new ArrayList<>();
    Guard sameVolumes = from.fs.guard();
    long volumes = 0;
    for (String name : names.stream().filter(each -> !skipped.contains(each)).toList()) {
      String round = job(name).nextRoundName();
      rounds.put(name, round);
      if (SiteAccess.isVolume(name)) {
        long log = from.volumes.identity(new VolumeRef(name, ""));
        logs.add(new ExtentCommand.Freeze.File(log, name + "@" + round));
        volumes = volumes != 0 ? volumes : from.fs.resolve(VolumeFiles.DIRECTORY).attr().inode();
        sameVolumes = sameVolumes.named(volumes, name, log);
      } else {
        directories.add(
            new TreeCommand.CreateSnapshot(
                from.fs.resolve(name).attr().inode(),
                round,
                from.world.secure().nextLong(),
                mode.thorough,
                0));
      }
    }
    if (!rounds.isEmpty()) {
      sameVolumes.run(
          () -> from.submit(new TreeCommand.CreateSnapshotSet(directories, freezes(logs))));
    }
    Map<String, Replica.Point> points = new LinkedHashMap<>();
    for (Map.Entry<String, String> round : rounds.entrySet()) {
      points.put(round.getKey(), from.replica(round.getKey()).named(round.getValue()));
    }
    return points;
  }

  private List<ExtentCommand.Freeze> freezes(List<ExtentCommand.Freeze.File> logs)
      throws AshlarException {
    if (logs.isEmpty()) {
      return List.of();
    }
    long directory = from.fs.resolve(VolumeFiles.DIRECTORY).attr().inode();
    CommandChannel channel = from.channel();
    return logs.stream()
        .gather(Gatherers.windowFixed(ExtentCommand.Freeze.MAX_FILES))
        .map(part -> new ExtentCommand.Freeze(directory, channel.uid(), channel.gid(), part))
        .toList();
  }

  private void remove(Map<String, Replica.Point> snapshots) throws IOException {
    for (Map.Entry<String, Replica.Point> each : snapshots.entrySet()) {
      remove(each.getKey(), each.getValue());
    }
  }

  /** It is gone already if its volume has been removed. */
  private void remove(String name, Replica.Point snapshot) throws IOException {
    var _ = Calls.attempt(() -> from.replica(name).remove(snapshot), ErrorCode.NOT_FOUND);
  }

  /** A renamed volume has taken its snapshots along, and a round without it would be torn. */
  private boolean isRemoved(String name, String round) throws AshlarException {
    return SiteAccess.isVolume(name)
        && from.volumes.names().stream()
            .noneMatch(each -> each.volume().equals(name) || each.snapshot().equals(round));
  }

  /** Stops at the first failure, and then removes the snapshots that have not had their turn. */
  private List<Member> send(Map<String, Replica.Point> snapshots, long takenMs) throws IOException {
    Map<String, Replica.Point> waiting = new LinkedHashMap<>(snapshots);
    List<Member> sent = new ArrayList<>();
    try {
      for (String name : snapshots.keySet()) {
        if (to.require(copy.name()).revision() != copy.revision()) {
          throw new AshlarException(
              ErrorCode.CONFLICT, "The copy's role has changed during the round");
        }
        Replica.Point snapshot = Objects.requireNonNull(waiting.remove(name));
        try {
          if (mayStayOut(name)) {
            sendNew(name, snapshot, takenMs).ifPresent(sent::add);
          } else {
            sent.add(send(name, snapshot, takenMs, listener::progress));
          }
        } catch (AshlarException e) {
          if (e.code() != ErrorCode.NOT_FOUND || !isRemoved(name, snapshot.name())) {
            throw e;
          }
        }
      }
      return sent;
    } catch (IOException | RuntimeException e) {
      try {
        remove(waiting);
      } catch (IOException other) {
        e.addSuppressed(other); // the next complete round removes them
      }
      throw e;
    }
  }

  /**
   * A new member must not hold up the others. If it fails, or is a volume that needs longer than
   * the job's interval, the round goes on without it.
   */
  private Optional<Member> sendNew(String name, Replica.Point snapshot, long takenMs)
      throws IOException {
    boolean volume = SiteAccess.isVolume(name);
    String origin = volume ? originOf(name) : "";
    if (leftOut.contains(origin)) { // it would not arrive as a clone
      remove(name, snapshot);
    } else {
      AtomicLong bytes = new AtomicLong();
      try {
        try {
          requireFreeName(name);
        } catch (AshlarException e) {
          remove(name, snapshot);
          throw e;
        }
        return Optional.of(
            send(
                name,
                snapshot,
                takenMs,
                change -> {
                  listener.progress(change);
                  if (volume
                      && bytes.addAndGet(change.dataBytes()) > MIN_TURN_BYTES
                      && from.world.wallMs() - takenMs > source.everyMs()) {
                    throw new TurnIsOver();
                  }
                }));
      } catch (TurnIsOver e) {
        listener.notice(name + ": its first transfer goes on in the next round");
      } catch (AshlarException e) {
        if (Retry.isOutage(e) || e.code() == ErrorCode.NOT_FOUND) {
          throw e;
        }
        listener.notice("The round goes on without " + e.getMessage());
        lacks.add(String.valueOf(e.getMessage()));
      }
    }
    leftOut.add(name);
    return Optional.empty();
  }

  private Member send(String name, Replica.Point snapshot, long takenMs, Consumer<Change> progress)
      throws IOException {
    boolean volume = SiteAccess.isVolume(name);
    ReplicationJob job = job(name, progress);
    // A new volume may have the name of a removed one, whose snapshots then stay as its history.
    boolean force = mode.force || (arrived.containsKey(name) && job.newestCommon().isEmpty());
    try {
      Replica.Point former = volume && copy.member(name).isEmpty() ? formerRound(name) : null;
      String round = job.roundOf(snapshot, former, mode.options, force).name();
      if (volume) {
        for (Replica.Point old : formerRounds(name)) {
          remove(name, old);
        }
      }
      from.copySchedule(name, to, name);
      return new Member(volume ? "" : name, volume ? name : "", round, takenMs, 0);
    } catch (Promotion.JobStopped e) {
      throw new AshlarException(
          ErrorCode.CONFLICT,
          "%s: its copy has been promoted. Rename or remove that, or replace it with %s"
              .formatted(
                  name, ShellWords.command("ashlar replication sync %s --force", source.name())),
          e);
    } catch (AshlarException e) {
      throw new AshlarException(e.code(), name + ": " + e.getMessage(), e.reason(), e.argument());
    }
  }

  /** The rounds that a renamed volume has from its former names. */
  private List<Replica.Point> formerRounds(String volume) throws IOException {
    ReplicationJob own = job(volume);
    return from.replica(volume).snapshots().stream()
        .filter(point -> !own.isOwnRound(point.name()) && formerName(point).isPresent())
        .toList();
  }

  private Optional<String> formerName(Replica.Point round) {
    return arrived.keySet().stream().filter(name -> job(name).isOwnRound(round.name())).findFirst();
  }

  /** The newest of those that the copy has, under the former name. */
  private Replica.@Nullable Point formerRound(String volume) throws IOException {
    if (PreviousRelease.lacksVolumeRows(to.fs)) {
      return null;
    }
    for (Replica.Point point : formerRounds(volume).reversed()) {
      if (to.replica(formerName(point).orElseThrow()).snapshots().stream()
          .anyMatch(each -> each.guid() == point.guid())) {
        return new Replica.Point(volume + "@" + point.name(), point.guid(), point.createdNs());
      }
    }
    return null;
  }

  /** The round is complete once the copy's record has it. A promotion goes by that record. */
  private SiteJob commit(long takenMs, List<Member> all) throws IOException {
    List<Member> sent =
        all.stream()
            .filter(
                member -> !copy.members().contains(member) || !source.members().contains(member))
            .toList();
    List<Member> there = RemovedVolumes.update(to, withStrays(), all, listener::notice);
    List<Member> here = RemovedVolumes.update(from, source, all, listener::notice);
    for (Member member : sent) {
      to.hold(member);
      // A volume that has been removed or renamed since its turn leaves with the next round.
      var _ = Calls.attempt(() -> from.hold(member), ErrorCode.NOT_FOUND);
    }
    var _ =
        to.store(
            copy.withRole(Role.COPY, source.isInUse() ? source.term() : copy.term())
                .withSettings(source.settings())
                .withRound(takenMs, there));
    SiteJob done = from.store(source.withRound(takenMs, here));
    for (Member member : sent) {
      to.releaseOthers(member);
      from.releaseOthers(member);
    }
    to.release(without(copy.members(), all));
    from.release(without(source.members(), all));
    return done;
  }

  /** The copy's record, and the volumes that the source has removed before a round was complete. */
  private SiteJob withStrays() throws AshlarException {
    List<String> present = from.volumesIn(source);
    List<Member> members = new ArrayList<>(copy.members());
    arrived.forEach((name, state) -> {
      if (copy.member(name).isEmpty() && !present.contains(name)) {
        members.add(new Member("", name, state.round(), state.takenMs(), 0));
      }
    });
    return copy.withRound(copy.takenMs(), members);
  }

  /** The members of the last round that have left with this one. */
  private static List<Member> without(List<Member> last, List<Member> next) {
    return last.stream()
        .filter(m -> !m.removed() && next.stream().noneMatch(n -> n.name().equals(m.name())))
        .toList();
  }
}
