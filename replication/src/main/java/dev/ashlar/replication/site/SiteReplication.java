package dev.ashlar.replication.site;

import dev.ashlar.client.transfer.Change;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.internal.names.CopyHolds;
import dev.ashlar.protocol.internal.text.ShellWords;
import dev.ashlar.protocol.message.ReplicaState;
import dev.ashlar.protocol.message.ReplicaState.Role;
import dev.ashlar.protocol.message.SiteJob;
import dev.ashlar.protocol.message.SiteJob.Member;
import dev.ashlar.protocol.message.TreeCommand;
import dev.ashlar.replication.job.JobEnd;
import dev.ashlar.replication.job.JobSettings;
import dev.ashlar.replication.job.Promotion;
import java.io.IOException;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Runs a replication job between two clusters, or <i>sites</i>: the one that has set it up (home)
 * and its peer. Each site stores a <i>record</i> of the job with its own role, and these give the
 * direction in which the data flows. This class keeps no state of its own, so each operation can be
 * repeated after a kill. For one thread.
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
  private final Listener listener;
  private final IdleVolumes idle = new IdleVolumes();

  public SiteReplication(SiteAccess home, SiteAccess peer, String name, Listener listener)
      throws AshlarException {
    if (home.cluster == peer.cluster) {
      throw new AshlarException(
          ErrorCode.INVALID, "A job for a site needs another cluster: check --to");
    }
    this.home = home;
    this.peer = peer;
    this.name = name;
    this.listener = listener;
  }

  /**
   * Creates the job at both sites, or changes it.
   *
   * @param scope null to keep it
   * @param force whether this cluster or the other one may replace a site that the job has had
   */
  public void define(SiteJob.@Nullable Scope scope, JobSettings.Options given, boolean force)
      throws IOException {
    try (var _ = lock()) {
      new SiteDefinition(home, peer, name).store(scope, given, force);
    }
  }

  /** The job at the site that runs it; empty once it has ended. */
  public Optional<SiteJob> find() throws AshlarException {
    return home.find(name);
  }

  /** It is at the same site for all processes, wherever they run. */
  private JobLock lock() throws AshlarException {
    return new JobLock(
        (home.cluster < peer.cluster ? home : peer).fs,
        name,
        JobLock.Kind.ROUND,
        () -> listener.notice("Waiting for a running round"));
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
      try {
        return round(sender(force), force, thorough);
      } catch (AshlarException e) {
        if (e.code() == ErrorCode.CONFLICT && !force) {
          var _ = sender(false); // a promotion may have stopped the round
        }
        throw e;
      }
    }
  }

  private SiteAccess sender(boolean force) throws IOException {
    SiteAccess from = settleRoles();
    SiteAccess to = other(from);
    if (to.require(name).role() == Role.DEMOTED && !force) {
      throw new Promotion.JobStopped(
          "The site at %s has taken over, so %s is read-only and gets no rounds. To fail back, run %s"
              .formatted(
                  from.address,
                  to.address,
                  ShellWords.command("ashlar replication back %s", name)));
    }
    return from;
  }

  private SiteJob round(SiteAccess from, boolean force, boolean thorough) throws IOException {
    SiteAccess to = other(from);
    SiteJob copy = to.require(name);
    SiteJob source = from.require(name);
    if (source.isBeingPromoted()) {
      throw new AshlarException(
          ErrorCode.CONFLICT,
          "The promotion of "
              + from.address
              + " is unfinished: run "
              + ShellWords.command("ashlar replication promote %s", name)
              + " there");
    }
    if (!copy.received()) {
      copy = to.store(copy.withReceived(true));
    }
    // The keys go first, so that a removal arrives even while the data does not.
    SiteKeys keys = new SiteKeys(from, source, to, copy);
    List<String> lacks = new ArrayList<>(keys.copy());
    SiteRound.Mode mode = new SiteRound.Mode(SiteDefinition.history(source), force, thorough);
    SiteRound round = new SiteRound(from, keys.source(), to, keys.target(), mode, idle, listener);
    SiteJob done = round.run();
    lacks.forEach(lack -> listener.notice("The copy lacks " + lack));
    lacks.addAll(round.lacks());
    listener.lacks(lacks);
    return done;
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
          "A handover is unfinished, so both sites are read-only: run %s again. To call it off, run %s at %s"
              .formatted(
                  ShellWords.command(
                      "ashlar replication %s %s", here.isHandingOver() ? "switch" : "back", name),
                  ShellWords.command("ashlar replication promote %s", name),
                  (here.isHandingOver() ? home : peer).address));
    }
    SiteAccess winner =
        here.isInUse() && (!there.isInUse() || here.term() > there.term()) ? home : peer;
    SiteAccess loser = other(winner);
    SiteJob lost = winner == home ? there : here;
    if (lost.isInUse()) {
      // A kill may have kept the last round out of one of the records.
      SiteJob won = winner == home ? here : there;
      if (won.takenMs() > lost.takenMs()) {
        lost =
            lost.withRound(
                won.takenMs(),
                Stream.concat(
                        won.members().stream().filter(m -> !m.removed()),
                        lost.members().stream().filter(m -> m.removed() && !won.has(m.name())))
                    .toList());
      }
      var _ = demoteMembers(loser, lost, true);
      var _ = loser.store(lost.withRole(Role.DEMOTED, Math.max(here.term(), there.term())));
    }
    return winner;
  }

  /**
   * Returns whether any directory or volume was still writable.
   *
   * @param promoted whether the other site has returned to the job's last complete round
   */
  private boolean demoteMembers(SiteAccess site, SiteJob job, boolean promoted) throws IOException {
    Map<String, ReplicaState> roles = site.roles();
    boolean any = false;
    for (String member :
        Stream.concat(site.volumesIn(job).stream(), job.scope().directories().stream()).toList()) {
      boolean exists =
          SiteAccess.isVolume(member)
              || Calls.attempt(() -> site.fs.resolve(member), ErrorCode.NOT_FOUND);
      if (exists && (!roles.containsKey(member) || !roles.get(member).role().isReadOnly())) {
        any |=
            site.member(member, other(site), member, _ -> {}, _ -> {})
                .demoteMember(promoted ? job.member(member).map(Member::round).orElse(null) : null);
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
      boolean resumes = source.isHandingOver() && !copy.isInUse();
      if (!resumes && settleRoles() == to) {
        // The promotion may have been cut short.
        SitePromotion.promote(to, name, source.term(), to == home, _ -> {});
        finishHandover(from);
        listener.notice("The site at " + to.address + " is in use already");
        return;
      }
      if (!resumes) {
        if (to.require(name).role() == Role.DEMOTED && !force) {
          throw new AshlarException(
              ErrorCode.CONFLICT,
              "The site at "
                  + to.address
                  + " has been in use too. To replace its changes, run "
                  + ShellWords.command("ashlar replication sync %s --force", name)
                  + " first");
        }
        // This round does the bulk while the applications still run.
        source = round(from, force, false);
        source = from.store(source.withRole(Role.COPY, source.term() + 1));
      }
      var _ = demoteMembers(from, source, false);
      listener.notice("The site at " + from.address + " is read-only; sending its last changes");
      do {
        source = round(from, false, true);
      } while (demoteMembers(from, source, false)); // a volume that was created meanwhile
      SitePromotion.promote(to, name, source.term(), to == home, listener::notice);
      finishHandover(from);
    }
  }

  private void finishHandover(SiteAccess from) throws AshlarException {
    SiteJob job = from.require(name);
    if (job.isHandingOver()) {
      // With the other site's term, a later promotion here wins.
      var _ =
          from.store(job.withRole(Role.COPY, other(from).require(name).term()).withReceived(true));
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
      from.release(from.find(name).map(SiteJob::members).orElse(List.of()));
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
    SiteJob job = site.find(name).orElse(null);
    if (job == null) {
      return;
    }
    // A first round that was never complete has left members that the record lacks.
    Set<String> members = new LinkedHashSet<>(job.scope().directories());
    job.members().forEach(member -> members.add(member.name()));
    site.roles().values().stream()
        .filter(state -> job.covers(state) && state.peer().endsWith(" at " + job.peer()))
        .forEach(state -> members.add(state.name()));
    if (source != null) {
      members.addAll(source.volumesIn(job));
    }
    for (String member : members) {
      site.releaseAll(member);
      if (source != null) {
        source.releaseAll(member);
      }
      JobEnd.leave(
          source == null ? null : source.side(member),
          site.side(member),
          CopyHolds.jobId(job.peerCluster(), member),
          keep,
          notices);
    }
    site.submit(new TreeCommand.RemoveSiteJob(name));
    notices.accept("Job " + name + " has ended at " + site.address);
  }
}
