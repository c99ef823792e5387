package dev.ashlar.maintenance.site;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.internal.CopyHolds;
import dev.ashlar.protocol.message.ReplicaState;
import dev.ashlar.protocol.message.ReplicaState.Role;
import dev.ashlar.protocol.message.SiteJob;
import dev.ashlar.protocol.message.SiteJob.Member;
import dev.ashlar.protocol.message.TreeCommand;
import dev.ashlar.protocol.message.TreeReply;
import dev.ashlar.replication.Change;
import dev.ashlar.replication.internal.JobSettings;
import dev.ashlar.replication.internal.Promotion;
import dev.ashlar.replication.internal.ReplicationJob;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Runs a job between the site that has set it up and the other one, in the direction that their
 * records give. It keeps no state of its own, so each operation can be repeated after a kill. For
 * one thread.
 */
public final class SiteReplication {
  /** Receives what a user should see. */
  public interface Listener {
    void notice(String line);

    void progress(Change change);

    /** Receives, after each complete round, what the copy lacks until its owner acts. */
    default void lacks(List<String> lines) {}
  }

  private final SiteAccess home;
  private final SiteAccess peer;
  private final String name;
  private final JobSettings.Options options;
  private final Listener listener;
  private final IdleVolumes idle = new IdleVolumes();

  public SiteReplication(
      SiteAccess home, SiteAccess peer, String name, JobSettings.Options given, Listener listener)
      throws AshlarException {
    if (home.cluster == peer.cluster) {
      throw new AshlarException(
          ErrorCode.INVALID, "A job for a site needs another cluster: check --to");
    }
    this.home = home;
    this.peer = peer;
    this.name = name;
    this.listener = listener;
    // The interval belongs to the job, so that health does not call an idle volume overdue.
    options =
        new JobSettings.Options(
            given.keep(), given.retain(), given.lock(), given.withSnapshots(), Duration.ZERO);
  }

  /**
   * Creates the job at both sites, or changes it.
   *
   * @param scope null to keep it
   * @param every null to keep it
   */
  public void define(SiteJob.@Nullable Scope scope, @Nullable Duration every) throws IOException {
    try (var _ = lock()) {
      boolean isNew = home.find(name).isEmpty();
      if (isNew && scope == null && peer.find(name).isEmpty()) {
        throw new AshlarException(
            ErrorCode.NOT_FOUND,
            "There is no job '" + name + "': give its directories, or --volumes");
      }
      // A first site that was lost and set up again becomes the copy of the site in use.
      Optional<SiteJob> other = peer.find(name);
      SiteJob.Scope wanted =
          scope != null ? scope : home.find(name).or(() -> other).orElseThrow().scope();
      for (String directory :
          scope == null || other.filter(SiteJob::isInUse).isPresent()
              ? List.<String>of()
              : scope.directories()) {
        if (!home.fs.resolve(directory).attr().isDirectory()) {
          throw new AshlarException(ErrorCode.INVALID, directory + " is no directory");
        }
      }
      if (scope != null && scope.s3Keys()) {
        SiteKeys.requireAccess(home, peer);
      }
      boolean peerInUse = other.filter(SiteJob::isInUse).isPresent();
      define(home, peer, peerInUse ? Role.DEMOTED : Role.SOURCE, wanted, every);
      define(peer, home, Role.COPY, wanted, every);
    }
  }

  private void define(
      SiteAccess site, SiteAccess other, Role role, SiteJob.Scope scope, @Nullable Duration every)
      throws AshlarException {
    for (SiteJob each : site.fs.snapshots().siteJobs()) {
      if (!each.name().equals(name) && (role == Role.COPY || each.peerCluster() == other.cluster)) {
        requireDisjoint(scope, each);
      }
    }
    SiteJob stored = site.find(name).orElse(null);
    if (stored != null && stored.peerCluster() != other.cluster && !stored.isInUse()) {
      throw new AshlarException(
          ErrorCode.EXISTS,
          "Job %s at %s is the copy of another cluster, %s: promote it to get its data back, or choose another name"
              .formatted(name, site.address, stored.peer()));
    }
    SiteJob job =
        stored == null
            ? new SiteJob(
                name, 0, role, 0, other.cluster, other.address, scope, 0, 0, List.of(), List.of())
            : stored.withPeer(other.cluster, other.address);
    job = job.withSettings(scope, every == null ? job.everyMs() : every.toMillis());
    if (!job.equals(stored)) {
      var _ = site.store(job);
    }
  }

  private static void requireDisjoint(SiteJob.Scope scope, SiteJob other) throws AshlarException {
    SiteJob.Scope taken = other.scope();
    TreeReply.Copies mine = new TreeReply.Copies(scope.directories());
    TreeReply.Copies theirs = new TreeReply.Copies(taken.directories());
    if ((scope.volumes()
            && taken.volumes()
            && (scope.covers(taken.prefix()) || taken.covers(scope.prefix())))
        || scope.directories().stream().anyMatch(theirs::contains)
        || taken.directories().stream().anyMatch(mine::contains)) {
      throw new AshlarException(
          ErrorCode.EXISTS,
          "Job "
              + other.name()
              + " already copies some of these: change that job, or leave them out");
    }
  }

  private JobLock lock() throws AshlarException {
    return new JobLock(
        home.fs, name, JobLock.Kind.ROUND, () -> listener.notice("Waiting for a running round"));
  }

  /**
   * Runs one round from the site in use to its copy.
   *
   * @param force whether to replace the changes of a side that has been in use too
   * @param thorough see {@link SiteRound.Mode}
   * @throws Promotion.JobStopped if the sites have diverged, and {@code force} is false
   */
  public SiteJob round(boolean force, boolean thorough) throws IOException {
    try (var _ = lock()) {
      SiteAccess from = settleRoles();
      SiteAccess to = other(from);
      if (to.require(name).role() == Role.DEMOTED && !force) {
        throw new Promotion.JobStopped(
            "The site at %s has taken over, so %s is read-only and gets no rounds. To fail back, run 'ashlar replication back %s'"
                .formatted(from.address, to.address, name));
      }
      return round(from, force, thorough);
    }
  }

  private SiteJob round(SiteAccess from, boolean force, boolean thorough) throws IOException {
    SiteAccess to = other(from);
    SiteJob copy = to.require(name);
    SiteJob source = from.require(name);
    if (source.isInUse()
        && from.roles().values().stream().anyMatch(s -> awaitsPromotion(source, s))) {
      throw new AshlarException(
          ErrorCode.CONFLICT,
          "The promotion of "
              + from.address
              + " is unfinished: run 'ashlar replication promote "
              + name
              + "' there");
    }
    for (Member member :
        force && copy.role() == Role.DEMOTED ? copy.members() : List.<Member>of()) {
      Promotion.revoke(to.side(member.name()));
    }
    // The keys go first, so that a removal arrives even while the data does not.
    SiteKeys keys = new SiteKeys(from, source, to, copy);
    List<String> lacks = new ArrayList<>(keys.copy());
    SiteRound.Mode mode = new SiteRound.Mode(options, force, thorough);
    SiteRound round = new SiteRound(from, keys.source(), to, keys.target(), mode, idle, listener);
    SiteJob done = round.run();
    lacks.forEach(lack -> listener.notice("The copy lacks " + lack));
    lacks.addAll(round.missingLocks());
    listener.lacks(lacks);
    return done;
  }

  private static boolean awaitsPromotion(SiteJob job, ReplicaState state) {
    return state.role().isReadOnly()
        && job.member(state.name()).filter(m -> !m.removed()).isPresent();
  }

  private SiteAccess other(SiteAccess site) {
    return site == home ? peer : home;
  }

  /** Returns the site in use. If both claim that, it demotes the one that was promoted earlier. */
  private SiteAccess settleRoles() throws IOException {
    SiteJob here = home.require(name);
    SiteJob there = peer.require(name);
    if (!here.isInUse() && !there.isInUse()) {
      throw new AshlarException(
          ErrorCode.CONFLICT,
          "A handover is unfinished, so both sites are read-only: run 'ashlar replication %s %s' again"
              .formatted(here.term() > there.term() ? "switch" : "back", name));
    }
    SiteAccess winner =
        here.isInUse() && (!there.isInUse() || here.term() > there.term()) ? home : peer;
    SiteAccess loser = other(winner);
    SiteJob lost = winner == home ? there : here;
    if (lost.isInUse()) {
      var _ = demoteMembers(loser, lost);
      var _ = loser.store(lost.withRole(Role.DEMOTED, Math.max(here.term(), there.term())));
    }
    return winner;
  }

  /** Returns whether any directory or volume was still writable. */
  private boolean demoteMembers(SiteAccess site, SiteJob job) throws IOException {
    Map<String, ReplicaState> roles = site.roles();
    boolean any = false;
    for (String member :
        Stream.concat(site.volumesIn(job).stream(), job.scope().directories().stream()).toList()) {
      if (!roles.containsKey(member) || !roles.get(member).role().isReadOnly()) {
        any |=
            new ReplicationJob(
                    site.world, site.side(member), other(site).side(member), _ -> {}, _ -> {})
                .demoteSource();
      }
    }
    return any;
  }

  /** A planned switch to the other site, without any loss. */
  public void switchOver() throws IOException {
    handOver(home, false);
  }

  /** Returns to this site, also after a promotion. Safety snapshots keep its unsent writes. */
  public void failBack() throws IOException {
    handOver(peer, true);
  }

  private void handOver(SiteAccess from, boolean force) throws IOException {
    SiteAccess to = other(from);
    try (var _ = lock()) {
      SiteJob source = from.require(name);
      SiteJob copy = to.require(name);
      boolean resumes = !source.isInUse() && !copy.isInUse() && source.term() > copy.term();
      if (!resumes && settleRoles() == to) {
        SitePromotion.promote(to, name, source.term(), _ -> {}); // it may have been cut short
        listener.notice("The site at " + to.address + " is in use already");
        return;
      }
      if (!resumes) {
        if (to.require(name).role() == Role.DEMOTED && !force) {
          throw new AshlarException(
              ErrorCode.CONFLICT,
              "The site at "
                  + to.address
                  + " has been in use too. To replace its changes, run 'ashlar replication sync "
                  + name
                  + " --force' first");
        }
        // This round does the bulk while the applications still run.
        source = round(from, force, false);
        source = from.store(source.withRole(Role.COPY, source.term() + 1));
      }
      var _ = demoteMembers(from, source);
      listener.notice("The site at " + from.address + " is read-only; sending its last changes");
      do {
        source = round(from, false, true);
      } while (demoteMembers(from, source)); // a volume that was created meanwhile
      SitePromotion.promote(to, name, source.term(), listener::notice);
    }
  }

  /**
   * Ends the job. The copies become ordinary directories and volumes.
   *
   * @param keep the number of rounds that stay on the copy; null for all
   */
  public void end(@Nullable Integer keep) throws IOException {
    try (var _ = lock()) {
      SiteAccess from = peer.find(name).filter(SiteJob::isInUse).isPresent() ? peer : home;
      end(other(from), from, name, keep, listener::notice);
      for (Member member : from.find(name).map(SiteJob::members).orElse(List.of())) {
        from.release(List.of(member));
      }
      from.submit(new TreeCommand.RemoveSiteJob(name));
    }
  }

  /**
   * Ends the job at one site.
   *
   * @param source null if the other site is gone
   */
  public static void end(
      SiteAccess site,
      @Nullable SiteAccess source,
      String name,
      @Nullable Integer keep,
      Consumer<String> notices)
      throws IOException {
    List<Member> members = site.find(name).map(SiteJob::members).orElse(List.of());
    site.release(members);
    if (source != null) {
      source.release(members);
    }
    for (Member member : members) {
      ReplicationJob.leave(
          source == null || member.removed() ? null : source.side(member.name()),
          site.side(member.name()),
          site.find(name).map(job -> CopyHolds.jobId(job.peerCluster(), member.name())).orElse(""),
          keep);
    }
    site.submit(new TreeCommand.RemoveSiteJob(name));
    notices.accept("Job " + name + " has ended at " + site.address);
  }
}
